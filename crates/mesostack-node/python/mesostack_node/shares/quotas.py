"""The changes that Mesos' quotas need."""

from typing import Any

from ..teams import Team

# A limit of a resource that no agent has. It tells these quotas from those that an operator has set.
_MARK = "mesostack_team"

Limits = dict[str, float]


def is_moving(agents: list[Any]) -> bool:
    """Returns true if an agent of `/slaves` is deactivated. A move can still need room after that agent's last task has ended."""
    return any(agent.get("deactivated") for agent in agents)


def updates(teams: list[Team], configs: list[Any], *, is_lifted: bool) -> dict[str, Limits]:
    """Returns the limits of each role whose quota has to change. The configs are those of `GET_QUOTA`."""
    present = {one["role"]: {name: amount["value"] for name, amount in one.get("limits", {}).items()} for one in configs}
    wanted: dict[str, Limits] = {role: {} for role, limits in present.items() if _MARK in limits}
    wanted |= {team.name: {_MARK: 1} | ({} if is_lifted else team.share) for team in teams if team.share}
    return {role: limits for role, limits in wanted.items() if _rounded(present.get(role, {})) != _rounded(limits)}


def call(changed: dict[str, Limits]) -> Any:
    """Returns the call of Mesos' API. Without `force`, Mesos refuses a limit below the present use."""
    configs = [{"role": role, "limits": {name: {"value": one} for name, one in new.items()}} for role, new in changed.items()]
    return {"type": "UPDATE_QUOTA", "update_quota": {"force": True, "quota_configs": configs}}


def _rounded(limits: Limits) -> Limits:
    return {name: round(amount, 3) for name, amount in limits.items()}
