"""The judgement of one application or pod of a team, and the defaults that the definition gets.

The agents' program `confinement` does the part that no definition shows.
"""

import re
from collections.abc import Iterator
from enum import Enum
from typing import Any

from ..teams import TEAM_LABEL, Team, User
from . import docker, fields
from .fields import Json, LimitError
from .settings import Limits

# A task without these amounts would have no limit. Mesos adds 32 MB for each executor, which no quota counts.
_LEAST = {"cpus": 0.001, "mem": 16}
_URI = r"(https?|ftps?)://.+|(file://)?/.*"


class Kind(Enum):
    APP = "application"
    POD = "pod"


def confined(limits: Limits, kind: Kind, given: Json, present: Json | None) -> Json:
    """Returns the definition with the team's user and role. Raises `LimitError` for a field that gives more rights."""
    team = limits.team
    definition: Json = fields.known(given, fields.APP if kind is Kind.APP else fields.POD)
    user = _user(team, definition.setdefault("user", docker.named_user(team, definition).name), "/user")
    _set_role(limits, definition, present)
    for path, network in entries(definition, "networks"):
        if network.get("mode") not in ("host", "container/bridge"):
            raise LimitError(f"{path}/mode", "can name a network of others", "Write host or container/bridge")
    if kind is Kind.APP:
        _confine_app(team, user, definition)
    else:
        _check_pod(team, definition)
    if limits.is_separated:
        for path in _ports_of_trusted_checks(kind, definition):
            advice = "Name one of the definition's ports, with `portIndex` or in a pod with `endpoint`"
            raise LimitError(path, "can lead the check to the task of another team", advice)
    return definition


def entries(parent: Json, name: str, path: str = "") -> Iterator[tuple[str, Any]]:
    """Lists the entries of a list, each with its JSON pointer."""
    return ((f"{path}/{name}/{at}", one) for at, one in enumerate(parent.get(name, [])))


def volume_sizes(definition: Json) -> list[float]:
    """Lists the sizes of the persistent volumes of an application or a pod."""
    volumes = definition.get("container", definition).get("volumes", [])
    return [one["persistent"].get("size", 0) for one in volumes if "persistent" in one]


def runs_as_team(team: Team, definition: Json) -> bool:
    """Returns true if each task of a stored definition has one of the team's users."""
    if docker.is_docker(definition):
        return docker.user_of_parameters(team, definition) is not None
    return all(team.user(one.get("user", definition.get("user"))) for one in definition.get("containers", [definition]))


def _user(team: Team, name: str, path: str) -> User:
    if user := team.user(name):
        return user
    names = " or ".join(user.name for user in team.users)
    raise LimitError(path, f"is {name!a:.40}, which is no user of the team {team.name}", f"Remove the field, or write {names}")


def _set_role(limits: Limits, definition: Json, present: Json | None) -> None:
    """Gives the definition the team's role. Persistent volumes cannot leave the role that they have."""
    team, present_role = limits.team, (present or {}).get("role")
    earlier = (None, limits.default_role, present_role)
    role = definition.get("role")
    if role != team.name and role not in earlier:
        raise LimitError("/role", f"is {role!a:.40}, which is outside of the team's share", "Remove the field")
    if role != team.name:
        role = present_role if present and present_role and volume_sizes(present) else team.name
    definition["role"] = role
    placement = definition.get("scheduling", {}).get("placement", definition)
    if "acceptedResourceRoles" in placement:
        accepted = (role if one != "*" and one in earlier else one for one in placement["acceptedResourceRoles"])
        placement["acceptedResourceRoles"] = list(dict.fromkeys(accepted))
        if not set(placement["acceptedResourceRoles"]) <= {"*", role}:
            path = "" if placement is definition else "/scheduling/placement"
            raise LimitError(f"{path}/acceptedResourceRoles", "names the resources of another role", "Remove the field")


def _confine_app(team: Team, user: User, app: Json) -> None:
    _check_amounts(app, "")
    _check_variables(app, "env", "")
    _check_files(app, "fetch", "")
    _check_argv(app)
    if app["role"] != team.name:
        app["labels"] = app.get("labels", {}) | {TEAM_LABEL: team.name}
    for path, uri in entries(app, "uris"):
        _check_uri(uri, path)
    for path, constraint in entries(app, "constraints"):
        _, operator, value = [*constraint, "", "", ""][:3]
        _check_constraint(operator, value, path)
    # A master sends these requests to the task's address, followed by the path.
    for path, check in entries(app, "readinessChecks"):
        if not check.get("path", "/").startswith("/"):
            raise LimitError(f"{path}/path", "can lead the check to another host", "Begin the path with /")
    container = app.get("container", {})
    for path, volume in entries(container, "volumes", "/container"):
        if "persistent" in volume:
            docker.check_sandbox_entry(volume.get("containerPath", ""), f"{path}/containerPath")
        if "hostPath" in volume and not docker.is_docker(app):
            advice = "Use a volume with `persistent`. Without an image, a task reads /etc/task-secrets/USER without a volume"
            raise LimitError(f"{path}/hostPath", "is mounted by root among the agent's own files", advice)
    if docker.is_docker(app):
        docker.confine(team, user, app)
    elif "docker" in container:
        reason = "is MESOS, for which Mesos runs checks and mounts the image's folders as root"
        raise LimitError("/container/type", reason, "Write DOCKER")


def _check_pod(team: Team, pod: Json) -> None:
    _check_variables(pod, "environment", "")
    if pod.get("executorResources", {}).get("disk", 1) < 1:
        raise LimitError("/executorResources/disk", "is below 1, which leaves the pod's disk without a limit", "Remove the field")
    for path, constraint in entries(pod.get("scheduling", {}).get("placement", {}), "constraints", "/scheduling/placement"):
        _check_constraint(constraint.get("operator", ""), constraint.get("value", ""), path)
    for path, volume in entries(pod, "volumes"):
        docker.check_sandbox_entry(volume.get("name", ""), f"{path}/name")
    is_on_host = any(network["mode"] == "host" for network in pod.get("networks", []))
    for path, container in entries(pod, "containers"):
        _user(team, container.get("user", pod["user"]), f"{path}/user")
        _check_amounts(container.get("resources", {}), f"{path}/resources")
        _check_variables(container, "environment", path)
        _check_files(container, "artifacts", path)
        for of_mount, mount in entries(container, "volumeMounts", path):
            docker.check_sandbox_entry(mount.get("mountPath", ""), f"{of_mount}/mountPath")
        for of_endpoint, endpoint in entries(container, "endpoints", path):
            if not set(endpoint.get("protocol", [])) <= {"tcp", "udp"}:
                raise LimitError(f"{of_endpoint}/protocol", "goes into a command of root", "Write tcp or udp")
            if not is_on_host and "containerPort" not in endpoint:
                reason = "has neither the host's network nor a containerPort, so Marathon would launch nothing any more"
                raise LimitError(of_endpoint, reason, 'Give the pod "networks": [{"mode": "host"}]')


def _ports_of_trusted_checks(kind: Kind, definition: Json) -> Iterator[str]:
    """Lists the fixed ports of the checks that reach each task of an agent: Marathon's, and those of some executors."""
    # The executor of a command has the team's user. That of Docker checks a container in the bridge from within.
    is_docker_on_host = kind is Kind.APP and docker.is_docker(definition) and not docker.is_in_bridge(definition)
    checked = [("", definition)] if is_docker_on_host else entries(definition, "containers")
    of_executor = [(f"{path}/{name}", one.get(name, {})) for path, one in checked for name in ("check", "healthCheck")]
    yield from (f"{path}/{name}/port" for path, one in of_executor for name in ("http", "tcp") if "port" in one.get(name, {}))
    for path, check in entries(definition, "healthChecks"):
        protocol = check.get("protocol", "HTTP")
        if "port" in check and protocol != "COMMAND" and (is_docker_on_host or not protocol.startswith("MESOS_")):
            yield f"{path}/port"


def _check_amounts(amounts: Json, path: str) -> None:
    for name, least in _LEAST.items():
        if amounts.get(name, least) < least:
            raise LimitError(f"{path}/{name}", "is too small for the team's share to count it", f"Ask for at least {least}")


def _check_variables(parent: Json, field: str, path: str) -> None:
    for name in parent.get(field, {}):
        if not re.fullmatch(r"\w[\w.-]*", name, re.ASCII):
            raise LimitError(f"{path}/{field}/{name}", "is no name of a variable", "Use letters, digits, `_`, `.` and `-`")
        if name.upper().startswith("CONTAINER_LOGGER_"):
            raise LimitError(f"{path}/{field}/{name}", "configures a program of the agent", "Give the variable another name")


def _check_files(parent: Json, field: str, path: str) -> None:
    for of_file, file in entries(parent, field, path):
        _check_uri(file.get("uri", ""), f"{of_file}/uri")
        if ".." in file.get("destPath", "").split("/"):
            raise LimitError(f"{of_file}/destPath", "leaves the sandbox", "Write a path without `..`")


def _check_uri(uri: str, path: str) -> None:
    if not re.fullmatch(_URI, uri):
        raise LimitError(path, "needs a further program of the agent", "Write a URL with https, http or ftp, or an absolute path")


def _check_constraint(operator: str, value: str, path: str) -> None:
    if operator.upper() == "GROUP_BY" and not re.fullmatch(r"inf|0*[1-9][0-9]{0,8}", value):
        reason = "is a GROUP_BY without a number, so Marathon would launch nothing any more"
        raise LimitError(path, reason, "Write the number of groups as its value")


def _check_argv(app: Json) -> None:
    if "argv" in app.get("check", {}).get("exec", {}).get("command", {}):
        raise LimitError("/check/exec/command/argv", "would keep Marathon from listing any application", "Write `shell` instead")
