"""The judgement of a team's container of the type DOCKER, and the parameters with which it runs as the team's user."""

import re

from ..teams import Team, User
from .fields import Json, LimitError

_SECRETS = "/etc/task-secrets"
# The options of `docker run` that act only inside the container.
_OPTIONS = {"add-host", "dns", "dns-option", "dns-search", "entrypoint", "env", "hostname", "init", "pids-limit", "read-only"}
_OPTIONS |= {"shm-size", "stop-signal", "stop-timeout", "tmpfs", "workdir"}
# The reasons against options that look harmless.
_REASONS = dict.fromkeys(
    ("label", "label-file"), "other programs on the agent can take for their settings, unlike the field `labels`"
)
_REASONS |= dict.fromkeys(("log-driver", "log-opt"), "would replace the agent's limits for the output of containers")
_REASONS |= {"ulimit": "can raise a limit above that of the agent"}
_NO_PRIVILEGES = {"security-opt": "no-new-privileges", "cap-drop": "ALL"}
# The value of the parameter `user` that asks for the group 0, and leaves the user to the gateway.
_WITH_GROUP_0 = ":0"
_LOW_PORTS = "NET_BIND_SERVICE"
# The options that the gateway replaces with its own, each with the values that a definition may have.
_OWN_OPTIONS = {"cap-add": _LOW_PORTS, "cap-drop": ".*", "security-opt": "no-new-privileges([:=]true)?"}
# The executor runs as root, and the agent lets it keep the variables with these beginnings.
_OF_EXECUTOR = ("MESOS_", "LIBPROCESS_")
# The entries of a sandbox that belong to Mesos and to jobs.
_RESERVED = {"containers", "stderr", "stdout", "tasks", "volumes"}


def is_docker(app: Json) -> bool:
    return "container" in app and app["container"].get("type", "DOCKER") == "DOCKER"


def user_of_parameters(team: Team, app: Json) -> User | None:
    """Returns the team's user whose id the last parameter `user` has."""
    value = _user_parameter(app)
    return next((user for user in team.users if value in (f"{user.id}", f"{user.id}:{user.id}", f"{user.id}:0")), None)


def _user_parameter(app: Json) -> object:
    parameters = app.get("container", {}).get("docker", {}).get("parameters", [])
    return next((one.get("value") for one in reversed(parameters) if one.get("key") == "user"), None)


def can_gain_privileges(app: Json) -> bool:
    """Returns true for a stored container that lacks one of the parameters which `confine` adds."""
    parameters = app.get("container", {}).get("docker", {}).get("parameters", [])
    return is_docker(app) and any({"key": key, "value": value} not in parameters for key, value in _NO_PRIVILEGES.items())


def named_user(team: Team, definition: Json) -> User:
    """Returns the user of a definition without the field `user`."""
    return user_of_parameters(team, definition) or team.users[0]


def check_sandbox_entry(name: str, path: str) -> None:
    """Refuses all but a plain name. Root mounts there, and the agent checks only the sandbox's own entries for links."""
    if not re.fullmatch(r"\w[\w.-]*", name, re.ASCII) or name in _RESERVED:
        raise LimitError(
            path, f"is {name!a:.60}, and root mounts there", "Write the name of a folder in the sandbox, such as data"
        )


def confine(team: Team, user: User, app: Json) -> None:
    """Checks the container, and adds the parameters and the volume with the user's secrets."""
    container = app["container"]
    docker = container.get("docker")
    if docker is None:
        # Marathon refuses this container, or runs it without an image.
        raise LimitError("/container/type", "is DOCKER by default, and the container has no image", "Write MESOS")
    if not re.fullmatch(r"[A-Za-z0-9][\w.:/@-]*", docker.get("image", ""), re.ASCII):
        raise LimitError("/container/docker/image", "is no name of an image", "Write a name such as registry.example.org/shop:1")
    if docker.get("network", "HOST") not in ("HOST", "BRIDGE"):
        raise LimitError("/container/docker/network", "can name a network of others", "Write HOST or BRIDGE")
    for name in app.get("env", {}):
        if name.startswith(_OF_EXECUTOR):
            advice = f"Give the variable another name, or write Docker's parameter `env` with the value {name}=…"
            raise LimitError(f"/env/{name}", "also configures Mesos' executor, which runs as root", advice)
    # Without capabilities, the group 0 gives only the files of that group. No secret on an agent is among them.
    group = 0 if str(_user_parameter(app)).endswith(":0") else user.id
    own = {"user": f"{user.id}:{group}"} | _NO_PRIVILEGES
    # Linux refuses to start a program such as Caddy, whose file asks for this capability, unless the container has it.
    if is_in_bridge(app):
        own["cap-add"] = _LOW_PORTS
    for at, parameter in enumerate(docker.get("parameters", [])):
        path = f"/container/docker/parameters/{at}"
        _check_parameter(team, parameter, path)
        if parameter["key"] == "cap-add" and "cap-add" not in own:
            advice = 'Write "networks": [{"mode": "container/bridge"}], or remove the parameter'
            raise LimitError(path, "would let the container take the agent's own ports", advice)
    kept = [one for one in docker.get("parameters", []) if one["key"] not in own]
    docker["parameters"] = kept + [{"key": key, "value": value} for key, value in own.items()]
    volumes = container.setdefault("volumes", [])
    for at, volume in enumerate(volumes):
        if "hostPath" in volume:
            _check_mount(team, volume, f"/container/volumes/{at}")
    secrets = f"{_SECRETS}/{user.name}"
    if not any(secrets in (one.get("hostPath", "").rstrip("/"), one.get("containerPath")) for one in volumes):
        volumes.append({"containerPath": secrets, "hostPath": secrets, "mode": "RO"})


def is_in_bridge(app: Json) -> bool:
    modes = {one["mode"] for one in app.get("networks", [])} | {app["container"]["docker"].get("network")}
    return modes - {None} in ({"container/bridge"}, {"BRIDGE"})


def _check_parameter(team: Team, parameter: Json, path: str) -> None:
    key, value = parameter.get("key", ""), parameter.get("value", "")
    if key == "user":
        if value != _WITH_GROUP_0 and user_of_parameters(team, {"container": {"docker": {"parameters": [parameter]}}}) is None:
            advice = f"Remove the parameter, or write {_WITH_GROUP_0} for the group 0. The field `user` chooses the team's user"
            raise LimitError(path, f"runs the container as {value!a:.40}, which is not the id of a user of the team", advice)
    elif key not in _OPTIONS and not (key in _OWN_OPTIONS and re.fullmatch(_OWN_OPTIONS[key], value)):
        advice = f"Remove the parameter. A team may use {', '.join(sorted(_OPTIONS))}"
        reason = _REASONS.get(key, "is not known to act only inside the container")
        raise LimitError(path, f"is Docker's option {key!a:.40}, which {reason}", advice)


def _check_mount(team: Team, volume: Json, path: str) -> None:
    source = volume["hostPath"]
    if not source.startswith("/"):
        check_sandbox_entry(source, f"{path}/hostPath")
    elif source.rstrip("/") not in [f"{_SECRETS}/{user.name}" for user in team.users]:
        advice = f"Use a volume with `persistent`. The container has its secrets in {_SECRETS}/USER without a volume"
        raise LimitError(f"{path}/hostPath", f"is the agent's folder {source!a:.80}", advice)
    elif volume.get("mode") != "RO":
        raise LimitError(f"{path}/mode", "would let the task change secrets", "Write RO")
    # Mesos joins the paths and the mode with colons.
    if ":" in volume.get("containerPath", ""):
        raise LimitError(f"{path}/containerPath", "has a colon, after which Docker reads options", "Write a path without a colon")
