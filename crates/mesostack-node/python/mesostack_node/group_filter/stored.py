"""The applications and pods that Marathon has in a team's group."""

from dataclasses import dataclass

from ..teams import Team
from .definitions import Kind
from .fields import ADDED, Json
from .groups import ReadMarathon


@dataclass(frozen=True)
class Member:
    kind: Kind
    definition: Json
    # The number of instances that Marathon has placed. With persistent volumes, each keeps its resources also without a task.
    placed: int = 0
    running: int = 0


# The members by their ids.
Members = dict[str, Member]


def of_kind(members: Members, kind: Kind, id: str) -> Member | None:
    member = members.get(id)
    return member if member and member.kind is kind else None


def cleaned(definition: Json) -> Json:
    """Removes the fields that a running Marathon adds, and those that are null."""
    return {name: value for name, value in definition.items() if name not in ADDED and value is not None}


def read(team: Team, read_marathon: ReadMarathon) -> Members:
    members: Members = {}
    top = read_marathon(f"/v2/groups/{team.name}?embed=group.groups&embed=group.apps&embed=group.apps.tasks&embed=group.pods")
    groups = [top] if top else []
    for group in groups:
        groups += group.get("groups", [])
        for app in group.get("apps", []):
            states = [task.get("state") for task in app.get("tasks", [])]
            members[app["id"]] = Member(Kind.APP, cleaned(app), len(states), states.count("TASK_RUNNING"))
        for pod in group.get("pods", []):
            states = [instance.get("status") for instance in pod.get("instances", [])]
            members[pod["id"]] = Member(Kind.POD, cleaned(pod.get("spec", pod)), len(states), states.count("STABLE"))
    return members
