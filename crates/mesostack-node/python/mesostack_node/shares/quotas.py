"""The changes that Mesos' quotas need."""

from typing import Any

from ..teams import Team

# A limit of a resource that no agent has. It tells these quotas from those that an operator has set.
_MARK = "mesostack_team"

Limits = dict[str, float]


def leaving_roles(agents: list[Any]) -> set[str]:
    """Returns the roles with tasks on deactivated agents. The agents are those of `/slaves`."""
    used = (one for agent in agents if agent.get("deactivated") for one in agent.get("used_resources_full", []))
    return {one.get("allocation_info", {}).get("role", "") for one in used}


def updates(teams: list[Team], leaving: set[str], configs: list[Any]) -> dict[str, Limits]:
    """Returns the limits of each role whose quota has to change. The configs are those of `GET_QUOTA`."""
    present = {one["role"]: {name: amount["value"] for name, amount in one.get("limits", {}).items()} for one in configs}
    wanted: dict[str, Limits] = {role: {} for role, limits in present.items() if _MARK in limits}
    wanted |= {team.name: {_MARK: 1} | ({} if team.name in leaving else team.share) for team in teams if team.share}
    return {role: limits for role, limits in wanted.items() if _rounded(present.get(role, {})) != _rounded(limits)}


def call(changed: dict[str, Limits]) -> Any:
    """Returns the call of Mesos' API. Without `force`, Mesos refuses a limit below the present use."""
    configs = [{"role": role, "limits": {name: {"value": one} for name, one in new.items()}} for role, new in changed.items()]
    return {"type": "UPDATE_QUOTA", "update_quota": {"force": True, "quota_configs": configs}}


def _rounded(limits: Limits) -> Limits:
    return {name: round(amount, 3) for name, amount in limits.items()}
