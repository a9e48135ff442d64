"""The applications and pods that Marathon has in a team's group."""

from dataclasses import dataclass, field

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
    healthy: int = 0
    # The path of each instance's own definition at Marathon, by the instance's id.
    versions: dict[str, str] = field(default_factory=dict)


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
        members |= {app["id"]: _of_app(app) for app in group.get("apps", [])}
        members |= {pod["id"]: _of_pod(pod) for pod in group.get("pods", [])}
    return members


def _of_app(app: Json) -> Member:
    def is_healthy(task: Json) -> bool:
        passed = [one for one in task.get("healthCheckResults", []) if one.get("alive")]
        return task.get("state") == "TASK_RUNNING" and len(passed) >= len(app.get("healthChecks", []))

    tasks = app.get("tasks", [])
    versions = {task["id"].rsplit(".", 2)[0]: f"/v2/apps{app['id']}/versions/{task.get('version')}" for task in tasks}
    return Member(Kind.APP, cleaned(app), len(tasks), sum(map(is_healthy, tasks)), versions)


def _of_pod(pod: Json) -> Member:
    instances = pod.get("instances", [])
    versions = {one["id"]: one.get("specReference", "") for one in instances}
    healthy = sum(one.get("status") == "STABLE" for one in instances)
    return Member(Kind.POD, cleaned(pod.get("spec", pod)), len(instances), healthy, versions)
