"""The fields of Marathon 1.11 that a team's definition may have. Every other field is refused.

A shape is a type, a dictionary of an object's fields, or a list with the shape of its entries.
"""

from dataclasses import dataclass
from typing import Any

from .groups import RefusedError

Json = dict[str, Any]


class LimitError(RefusedError):
    """A field that exceeds a team's limits. `field` is a JSON pointer, and `reason` continues a sentence after its name."""

    def __init__(self, field: str, reason: str, advice: str) -> None:
        self.id = ""
        self.field = field
        self.reason = reason
        self.advice = advice

    def problem(self) -> str:
        name = self.field[1:].replace("/", ".")
        return f"`{ascii(name[:120])[1:-1]}` {self.reason}"

    def __str__(self) -> str:
        return f"The gateway refuses {self.id or 'the request'}: {self.problem()}. {self.advice}."


@dataclass(frozen=True)
class _Closed:
    """A field that may only be empty, as Marathon itself writes it."""

    reason: str
    advice: str = "Remove the field, or let an operator deploy the application"


@dataclass(frozen=True)
class _Texts:
    """An object with any names, and texts as its values."""

    pass


# A part without effect on users, files or resources, which Marathon checks.
_ANY = object
_TEXTS = _Texts()
_KINDS = {str: "a text", float: "a number", bool: "true or false", dict: "an object", list: "a list"}
# The fields that a running Marathon adds to a definition, and ignores in a request.
ADDED = {"deployments", "lastTaskFailure", "readinessCheckResults", "taskStats", "tasks", "tasksStats", "version", "versionInfo"}
ADDED |= {"tasksHealthy", "tasksRunning", "tasksStaged", "tasksUnhealthy"}

USE_DOCKER = "Run the image as an application whose container has the type DOCKER"
_SECRET = _Closed("can name the secrets of others", "Read the files in /etc/task-secrets/USER, which `mesostack secrets` writes")
_LOGIN = _Closed("can name the logins of others", "Ask an operator to add the registry to `tasks.registry_logins`")
_LINUX = _Closed("can turn off the isolation of a container", "Remove the field. Docker's parameter `shm-size` sizes /dev/shm")
_BURST = _Closed("lets a task use more than the team's share counts", "Ask for the whole amount in `cpus` and `mem`")
_GPUS = _Closed("is not part of the team's share")
_AMOUNTS = dict.fromkeys(("cpus", "mem", "disk"), float)
_TIMES = dict.fromkeys(
    ("delaySeconds", "gracePeriodSeconds", "intervalSeconds", "maxConsecutiveFailures", "timeoutSeconds"), _ANY
)
_FILE = {"uri": str, "destPath": str, "cache": bool, "executable": bool, "extract": bool}
_NETWORK = {"mode": str, "name": _Closed("can name a network of others"), "labels": _Closed("goes to a plugin that runs as root")}
_PORT = {"name": str, "protocol": str, "labels": _TEXTS}
_MAPPINGS = [_PORT | {"containerPort": float, "hostPort": float, "servicePort": float, "networkNames": _NETWORK["name"]}]
_PERSISTENT = {"type": str, "size": float, "maxSize": float, "profileName": str, "constraints": _ANY}
_PROBE = {"endpoint": str, "path": str, "port": float, "portIndex": float, "scheme": str}
_CHECK = _TIMES | {"http": _PROBE, "tcp": _PROBE, "exec": {"command": {"shell": str, "argv": [str]}}}
_POD_CHECK = _CHECK | {
    "exec": _Closed("lets root write the check's output into a folder of the task", "Check with `http` or `tcp`")
}
_COMMON = {"id": str, "labels": _TEXTS, "networks": [_NETWORK], "role": str, "secrets": _SECRET, "user": str}

APP = {
    **_COMMON,
    **_AMOUNTS,
    **dict.fromkeys(("backoffFactor", "backoffSeconds", "dependencies", "killSelection", "maxLaunchDelaySeconds"), _ANY),
    **dict.fromkeys(("residency", "taskKillGracePeriodSeconds", "unreachableStrategy", "upgradeStrategy"), _ANY),
    "acceptedResourceRoles": [str],
    "args": [str],
    "check": _CHECK,
    "cmd": str,
    "constraints": [[str]],
    "container": {
        "type": str,
        "docker": {
            "credential": _LOGIN,
            "forcePullImage": bool,
            "image": str,
            "network": str,
            "parameters": [{"key": str, "value": str}],
            "portMappings": _MAPPINGS,
            "privileged": _Closed("makes the container root on its agent"),
            "pullConfig": _LOGIN,
        },
        "linuxInfo": _LINUX,
        "portMappings": _MAPPINGS,
        "volumes": [
            {
                "containerPath": str,
                "external": _Closed("can name the data of others", "Use a volume with `persistent`"),
                "hostPath": str,
                "mode": str,
                "persistent": _PERSISTENT,
                "secret": _SECRET,
            }
        ],
    },
    "env": _TEXTS,
    "executor": _Closed("gets a token with which it can start processes as root", "Write the command in `cmd`"),
    "executorResources": _AMOUNTS,
    "fetch": [_FILE],
    "gpus": _GPUS,
    "healthChecks": [
        _TIMES | _PROBE | {"command": {"value": str}, "ignoreHttp1xx": bool, "ipProtocol": str, "protocol": str},
    ],
    "instances": float,
    "ipAddress": _Closed("can name a network of others", "Write `networks` with the mode host or container/bridge"),
    "portDefinitions": [_PORT | {"port": float}],
    "ports": [float],
    "readinessChecks": [
        _TIMES
        | dict.fromkeys(("name", "path", "portName", "protocol"), str)
        | {"httpStatusCodesForReady": [float], "preserveLastResponse": bool}
    ],
    "requirePorts": bool,
    "resourceLimits": _BURST,
    "tty": bool,
    "uris": [str],
}

POD = {
    **_COMMON,
    "containers": [
        {
            "artifacts": [_FILE],
            "check": _POD_CHECK,
            "endpoints": [_MAPPINGS[0] | {"protocol": [str]}],
            "environment": _TEXTS,
            "exec": {"command": {"shell": str, "argv": [str]}, "overrideEntrypoint": bool},
            "healthCheck": _POD_CHECK,
            "image": _Closed("is unpacked and mounted by Mesos as root, which follows the image's links", USE_DOCKER),
            "labels": _TEXTS,
            "lifecycle": _ANY,
            "linuxInfo": _LINUX,
            "name": str,
            "resourceLimits": _BURST,
            "resources": _AMOUNTS | {"gpus": _GPUS},
            "tty": bool,
            "user": str,
            "volumeMounts": [{"name": str, "mountPath": str, "readOnly": bool}],
        }
    ],
    "environment": _TEXTS,
    "executorResources": _AMOUNTS,
    "legacySharedCgroups": bool,
    "linuxInfo": _LINUX,
    "scaling": {"kind": str, "instances": float},
    "scheduling": {
        **dict.fromkeys(("backoff", "killSelection", "unreachableStrategy", "upgrade"), _ANY),
        "placement": {"acceptedResourceRoles": [str], "constraints": [dict.fromkeys(("fieldName", "operator", "value"), str)]},
    },
    "volumes": [
        {
            "host": _Closed("is a folder of the agent", "Use a volume with `persistent`. Secrets need no volume in a pod"),
            "name": str,
            "persistent": _PERSISTENT,
            "secret": _SECRET,
        }
    ],
}

GROUP = {
    "apps": [dict],
    "dependencies": _ANY,
    "enforceRole": bool,
    "groups": [dict],
    "id": str,
    "pods": _Closed("is ignored by Marathon in a group", "Send each pod to /v2/pods"),
    "scaleBy": float,
    "version": _Closed("brings back definitions that the gateway has not judged", "Use `mesostack apps rollback ID`"),
}


def known(value: Any, shape: Any, path: str = "") -> Any:
    """Returns a copy without the fields that are null. Raises `LimitError` unless the value has the shape."""
    if isinstance(shape, _Closed):
        if value:
            raise LimitError(path, shape.reason, shape.advice)
        return value
    if isinstance(shape, _Texts):
        return {name: known(text, str, f"{path}/{name}") for name, text in known(value, dict, path).items()}
    if isinstance(shape, list):
        return [known(one, shape[0], f"{path}/{at}") for at, one in enumerate(known(value, list, path))]
    if isinstance(shape, dict):
        given = {name: one for name, one in known(value, dict, path).items() if one is not None}
        for name in sorted(given.keys() - shape.keys()):
            raise LimitError(f"{path}/{name}", "is no field that the gateway knows", "Correct its spelling, or remove it")
        return {name: known(one, shape[name], f"{path}/{name}") for name, one in given.items()}
    if not (type(value) in (int, float) if shape is float else isinstance(value, shape)):
        raise LimitError(path, f"has to be {_KINDS[shape]}", "Correct the definition")
    return value
