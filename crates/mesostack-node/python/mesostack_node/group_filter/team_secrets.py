"""The requests of a team's login about the secrets of its users. The service `team-secrets` judges and answers them.

`GET PATH` lists the secrets. `POST PATH/set/NAME?user=USER` has `{"base64": …}` as its body, and
`POST PATH/remove/NAME?user=USER` removes a secret. The parameter can be repeated.
So the log of changes has the names, and no value.
"""

from typing import Any

from .. import unix_requests
from ..teams import Team
from .groups import Group, RefusedError, Request
from .settings import Settings

_TIMEOUT = 35


def answer(settings: Settings, group: Group, team: Team, request: Request) -> Any:
    """Raises `RefusedError`, or `OSError` if the same request can succeed later."""
    changes = _changes(request.path.removeprefix(settings.secrets_path), request)
    if changes and len(group.names) > 1:
        raise RefusedError(f"The secrets are those of the whole team, so only a login for /{team.name} can change them.")
    reply = unix_requests.ask(
        settings.secrets_socket, {"users": [user.name for user in team.users], "changes": changes}, _TIMEOUT
    )
    if "refusal" in reply:
        raise RefusedError(reply["refusal"])
    if "failure" in reply:
        raise OSError(reply["failure"])
    return reply


def _changes(page: str, request: Request) -> dict[str, str | None] | None:
    users = [user for name, user in request.query if name == "user"]
    match request.method, page.split("/"), request.body:
        case "GET", [""], _:
            return None
        case "POST", ["", "set", name], {"base64": str(value)} if users:
            return {f"{user}/{name}": value for user in users}
        case "POST", ["", "remove", name], _ if users:
            return {f"{user}/{name}": None for user in users}
    raise RefusedError("The gateway knows no such request about secrets. Use `mesostack secrets`.")
