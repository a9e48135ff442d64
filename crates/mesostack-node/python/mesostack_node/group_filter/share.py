"""The resources that a team's definitions ask for, beside the team's share.

Mesos' quota limits what runs. This sum lets the gateway refuse what would wait for ever. It also covers the definitions whose
persistent volumes have another role. It does not count the runs of schedules, which only the quota holds back.
"""

import math
from collections.abc import Collection, Iterable

from ..teams import Team
from .definitions import Kind, volume_sizes
from .fields import LimitError
from .stored import Member

# Marathon's defaults.
_OF_TASK = {"cpus": 1.0, "mem": 128.0, "disk": 0.0}
_OF_EXECUTOR = {"cpus": 0.1, "mem": 32.0, "disk": 10.0}
_UNITS = {"cpus": "processors", "mem": "MB of memory", "disk": "MB of disk"}


def instances(member: Member) -> float:
    counted = member.definition if member.kind is Kind.APP else member.definition.get("scaling", {})
    return float(counted.get("instances", 1))


def of_instance(member: Member, resource: str) -> float:
    definition = member.definition
    volumes = sum(volume_sizes(definition)) if resource == "disk" else 0
    if member.kind is Kind.APP:
        return float(definition.get(resource, _OF_TASK[resource]) + volumes)
    tasks = sum(one.get("resources", {}).get(resource, _OF_TASK[resource]) for one in definition.get("containers", []))
    return float(tasks + definition.get("executorResources", {}).get(resource, _OF_EXECUTOR[resource]) + volumes)


def _idle_reservations(member: Member) -> float:
    """Returns the number of instances beyond the definition's whose resources Marathon keeps for their volumes."""
    return max(member.placed - instances(member), 0) if volume_sizes(member.definition) else 0


def total(members: Iterable[Member], resource: str) -> float:
    return round(sum((instances(one) + _idle_reservations(one)) * of_instance(one, resource) for one in members), 3)


def describe(amount: float, resource: str) -> str:
    return f"{amount:.10g} {_UNITS[resource]}"


def check(team: Team, before: Iterable[Member], after: Collection[Member], changed: Member, present: Member | None) -> None:
    """Raises `LimitError` if a change raises a sum above the share. A team above its share can still shrink."""
    of_instances = "/instances" if changed.kind is Kind.APP else "/scaling/instances"
    # Marathon refuses such a number too. Here it would lower the sum for the other definitions of a request.
    if instances(changed) < 0:
        raise LimitError(of_instances, "is below 0", "Correct the definition")
    for resource, limit in team.share.items():
        needed = total(after, resource)
        # A schedule has no instances, and each of its runs needs the resources of one.
        one = of_instance(changed, resource)
        is_larger = present is None or one > of_instance(present, resource)
        if needed > limit and needed > total(before, resource):
            reason = f"would bring the team {team.name} to {describe(needed, resource)}"
        elif is_larger and one > limit:
            reason = f"asks for {describe(one, resource)}"
        else:
            continue
        of_size = f"/{resource}" if changed.kind is Kind.APP else "/containers"
        advice = f"Ask for less, shrink another application first, or ask an operator for a larger share in [teams.{team.name}]"
        if idle := [one.definition["id"] for one in after if _idle_reservations(one)]:
            advice += f". The stopped instances of {idle[0]} count too, since Marathon keeps their resources with their volumes"
        raise LimitError(of_size if is_larger else of_instances, f"{reason}, and the team's share is {limit:.10g}", advice)


def check_replacement(team: Team, after: Collection[Member], changed: Member, present: Member) -> None:
    """Raises `LimitError` if the share has no room for a new instance beside the old ones that Marathon keeps meanwhile."""
    definition, wanted = changed.definition, instances(changed)
    field = "/upgradeStrategy" if changed.kind is Kind.APP else "/scheduling/upgrade"
    strategy = definition.get("upgradeStrategy") or definition.get("scheduling", {}).get("upgrade")
    capacity = strategy.get("minimumHealthCapacity", 1) if isinstance(strategy, dict) else 1
    # A new task with persistent volumes takes the resources of the old one. Marathon refuses other capacities.
    if volume_sizes(definition) or not isinstance(capacity, int | float) or not 0 <= capacity <= 1:
        return
    # The quota holds back only the tasks in the team's role.
    if {definition.get("role"), present.definition.get("role")} != {team.name}:
        return
    in_quota = [one for one in after if one is not changed and one.definition.get("role") == team.name]
    others = {resource: total(in_quota, resource) for resource in team.share}

    def lacking(kept: int) -> str | None:
        """Each healthy new instance ends an old one, so the first or the last step needs the most."""
        for resource, limit in team.share.items():
            old, new = of_instance(present, resource), of_instance(changed, resource)
            needed = round(others[resource] + max(kept * old + new, old + kept * new), 3)
            if kept and new and needed > limit:
                return f"{describe(needed, resource)} for that, and the team's share is {limit:.10g}"
        return None

    kept = min(present.healthy, math.ceil(wanted * capacity))
    if needs := lacking(kept):
        possible = next(fewer for fewer in reversed(range(kept)) if not lacking(fewer))
        lower = next(percent / 100 for percent in reversed(range(100)) if math.ceil(wanted * (percent / 100)) <= possible)
        strategy = f'{{"minimumHealthCapacity": {lower:g}, "maximumOverCapacity": 0}}'
        advice = f"Write {strategy} there, so that an old task ends first, or ask an operator for a larger share"
        raise LimitError(field, f"keeps the old tasks until a new one is healthy. The team would need {needs}", advice)
