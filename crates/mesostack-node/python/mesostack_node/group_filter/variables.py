"""The removal of the variables' values from the replies to a read-only login. Such values are often passwords."""

from typing import Any

_HIDDEN = "(hidden)"


def hidden(reply: Any) -> Any:
    """Replaces the values at any depth, since lists of groups, deployments and launches have whole definitions."""
    if isinstance(reply, list):
        return [hidden(one) for one in reply]
    if not isinstance(reply, dict):
        return reply
    if reply.get("key") in ("env", "e") and isinstance(reply.get("value"), str):
        # A parameter of Docker.
        return {**reply, "value": f"{reply['value'].partition('=')[0]}={_HIDDEN}"}
    return {key: _of_field(key, value) for key, value in reply.items()}


def _of_field(key: str, value: Any) -> Any:
    return dict.fromkeys(value, _HIDDEN) if key in ("env", "environment") and isinstance(value, dict) else hidden(value)
