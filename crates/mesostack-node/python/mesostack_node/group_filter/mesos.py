"""The requests to Mesos that a login may send: those that check a definition, or find the output and the use of its tasks."""

import re
from dataclasses import replace
from typing import Any

from .groups import Group, ReadMarathon, RefusedError, ReplyFilter, Request

_PAGES = r"/slaves|/agent/[0-9]+(?:\.[0-9]+){3}/(?:users/\w[\w.-]*|(state|files/read|monitor/statistics))"
# The end of the path of a task's output. The tasks of a pod and the command of a job have folders in the sandbox.
_OUTPUT = r"frameworks/([\w-]+)/executors/([\w.-]+)/runs/[\w-]+/(?:tasks/[\w.-]+/)?std(?:out|err)(?:\.1|\.offsets)?"
# The flags that `mesostack apps deploy` compares with a definition. Other flags can have passwords, such as `docker_config`.
_FLAGS = ("containerizers", "frameworks_home", "image_providers", "isolation", "network_cni_config_dir")


def judge(group: Group, request: Request, read: ReadMarathon) -> ReplyFilter | None:
    """Raises `RefusedError` unless the request stays inside the group. Returns the filter that its reply needs."""
    found = re.fullmatch(_PAGES, request.path, re.ASCII)
    parameters = dict(request.query)
    allowed = {"path", "offset", "length"} if found and found[1] == "files/read" else set()
    if not found or request.method != "GET" or len(parameters) < len(request.query) or not parameters.keys() <= allowed:
        raise RefusedError("A login for deployments may ask Mesos only for the agents, and about its own tasks.")
    if not found[1]:
        return None
    marathon = read("/v2/info")["frameworkId"]
    if found[1] == "state":
        return lambda state: _own_part(group, marathon, state)
    if found[1] == "monitor/statistics":
        return lambda usage: [one for one in usage if one["framework_id"] == marathon and group.has_executor(one["executor_id"])]
    path = parameters.get("path", "")
    output = re.fullmatch(rf"(?:/.*)?/{_OUTPUT}", path, re.ASCII)
    is_plain = path.count("/executors/") == 1 and not {"", ".", ".."} & set(path.split("/")[1:])
    group.require(output is not None and is_plain and output[1] == marathon and group.has_executor(output[2]))
    return None


def judge_for_team(group: Group, request: Request, read: ReadMarathon) -> tuple[Request, ReplyFilter | None]:
    """Judges like `judge`, and also shows the team its quota. Returns the request to send.

    The agents' service `confinement` reads the output, since a task can make Mesos follow a link to any file of the agent.
    """
    if request == Request("GET", "/roles"):
        return request, lambda reply: {"roles": [one for one in reply["roles"] if one["name"] == group.names[0]]}
    keep = judge(group, replace(request, path=re.sub("/output$", "/files/read", request.path)), read)
    return replace(request, path=re.sub("/files/read$", "/output", request.path)), keep


def _without_commands(executor: Any) -> Any:
    """Removes the commands of the tasks that wait for their executor. These commands have the values of the variables."""
    for task in executor.get("queued_tasks", []):
        task.pop("command", None)
    return executor


def _own_part(group: Group, marathon: str, state: Any) -> Any:
    """Reduces an agent's state to some flags, and to the executors of the group."""

    def shown(executors: Any) -> Any:
        return [_without_commands(one) for one in executors if group.has_executor(one["id"])]

    def own(framework: Any) -> Any:
        return {"id": marathon} | {key: shown(framework.get(key, [])) for key in ("executors", "completed_executors")}

    lists = {
        key: [own(one) for one in state.get(key, []) if one["id"] == marathon] for key in ("frameworks", "completed_frameworks")
    }
    return {"flags": {name: value for name, value in state.get("flags", {}).items() if name in _FLAGS}, **lists}
