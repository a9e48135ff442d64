"""The requests of a team's login to the agents' service `teams`: sessions in its tasks, and the list of their sandboxes."""

import re
from dataclasses import replace

from . import changes, stored
from .groups import UUID, Group, ReadMarathon, RefusedError, ReplyFilter, Request
from .settings import Limits
from .stored import Member

_PAGE = r"/agent/[0-9]+(?:\.[0-9]+){3}/(exec|open|sandboxes)"
_PARAMETERS = {("POST", "exec"): ["task"], ("POST", "open"): ["port", "task"], ("GET", "sandboxes"): ["of"]}


def is_for_agent(request: Request) -> bool:
    return re.fullmatch(_PAGE, request.path) is not None


def judge(group: Group, limits: Limits, request: Request, read: ReadMarathon) -> tuple[Request, ReplyFilter | None]:
    """Raises `RefusedError` unless the login could change the task's definition. Returns the request to send."""
    page = request.path.rpartition("/")[2]
    if sorted(name for name, _ in request.query) != _PARAMETERS.get((request.method, page)):
        raise RefusedError("The gateway cannot judge the method or the parameters of this request.")
    if page == "sandboxes":
        return request, lambda tasks: [one for one in tasks if group.has_task(one["id"])]
    task = dict(request.query)["task"]
    found = re.fullmatch(rf"(([a-z0-9_.-]+)\.instance-{UUID})\.[\w-]+\.[0-9]+", task, re.ASCII)
    group.require(group.has_task(task))
    member = found and stored.read(limits.team, read).get("/" + found[2].replace("_", "/"))
    # The task can be older than the present definition.
    of_task = found and member and member.versions.get(found[1]) and read(member.versions[found[1]])
    if not member or not of_task:
        raise RefusedError("No application or pod of the team has this task.")
    if reason := changes.lock(limits, member) or changes.lock(limits, Member(member.kind, stored.cleaned(of_task))):
        raise RefusedError(f"Only an operator can enter this task of {member.definition['id']}, since {reason.problem()}.")
    if not isinstance(request.body, dict):
        raise RefusedError("The gateway cannot judge the body: it lacks a JSON object.")
    return replace(request, body=request.body | {"team": limits.team.name}), None
