"""All fields of applications, pods and groups in the RAML of Marathon 1.11, with values to choose from, and random edits.

The values include each default, so that an edit often changes only the text of a definition. A few values are invalid.
"""

from __future__ import annotations

import copy
from dataclasses import dataclass
from random import Random
from typing import Any

Json = Any
# A tuple has values to choose from, a list has the shape of its entries, and a dict has fields. A field with "!" is required.
Shape = Any
# Values that replace a field of any type now and then.
WRONG: tuple[Json, ...] = (None, None, 7, -1, "", "text", True, [], {}, [None], 0.5)


@dataclass
class Either:
    """One of several shapes."""

    shapes: tuple[Shape, ...]


FLAG = (True, False)
LABELS = {"env": ("test", "0", ""), "mode": ("host", "false")}
VARIABLES = {"A": ("1", "0", "", "false", 1), "PASSWORD": ("secret", "secret", "secret", {"secret": "s"})}
NAME = ("http", "http-api", "default", "admin")
PROTOCOL = ("tcp", "udp", "udp,tcp", "TCP")
SCHEME = ("HTTP", "HTTP", "HTTPS", "http")
PATH = ("/", "/health")
URI = ("https://example.org/a.tar.gz", "https://example.org/a.zip?v=1", "/srv/run.sh", "https://example.org/a.tgz.sig")
ARTIFACT = {"uri!": URI, "extract": FLAG, "executable": FLAG, "cache": FLAG, "destPath": ("a", "b")}
COMMAND = ({"shell": "sleep 60"}, {"shell": "sleep 61"}, {"argv": ["sleep", "60"]})
TIMES = {"intervalSeconds": (60, 30), "timeoutSeconds": (20, 5, 0), "delaySeconds": (15, 0)}
HEALTH_TIMES = {**TIMES, "gracePeriodSeconds": (300, 0), "maxConsecutiveFailures": (3, 0)}
CAPACITY = (1, 1.0, 0, 0.5)
UNREACHABLE = Either((("disabled",), {"inactiveAfterSeconds": (0, 0, 60), "expungeAfterSeconds": (0, 60, 600)}))
KILL_SELECTION = ("YOUNGEST_FIRST", "OLDEST_FIRST", "oldest_first")
LIMITS = {"cpus": (2, 2.0, "unlimited"), "mem": (512, "unlimited", 1)}
EXECUTOR = {"cpus": (0.1, 0.2), "mem": (32, 64), "disk": (10, 20)}
VERSION = ("2026-01-01T00:00:00.000Z",)
SECRETS = {"s": {"source!": ("path",)}}
ROLES: Shape = (["*"], ["*"], ["marathon"], ["*", "marathon"], ["marathon", "*"], ["slave_public"], [])
# TOP stands for the name of the group at the top level.
ROLE = ("marathon", "marathon", "TOP", "*")
DEPENDENCIES = [("/TOP/a", "/TOP/b", "/TOP/inner", "/TOP/inner/c", "/TOP", "b", "inner", "../a", "../inner", "./a", "/missing")]
LINUX = {
    "seccomp": Either((({"unconfined": True},), {"profileName": ("a.json",), "unconfined": FLAG})),
    "ipcInfo": {"mode!": ("PRIVATE", "SHARE_PARENT"), "shmSize": (16,)},
}
NETWORKS = Either(
    (
        ([], [{"mode": "host"}], [{"mode": "container/bridge"}], [{"name": "net"}], [{"name": "net"}, {"name": "other"}]),
        [{"mode": ("host", "container", "container/bridge"), "name": ("net",), "labels": LABELS}],
    )
)
PERSISTENT = {
    "size!": (10, 20),
    "type": ("root", "mount", "path"),
    "maxSize": (100,),
    "profileName": ("fast",),
    "constraints": ([], [["path", "LIKE", "/a.*"]]),
}
MAPPING = {
    "containerPort": (0, 80, 81),
    "hostPort": (0, 0, 31500),
    "servicePort": (0, 0, 10001, 9000),
    "name": NAME,
    "protocol": PROTOCOL,
    "labels": LABELS,
    "networkNames": ([], ["net"]),
}
DOCKER = {
    "image!": ("busybox", "nginx"),
    "credential": {"principal!": ("me",), "secret": ("x",)},
    "pullConfig": {"secret!": ("s",)},
    "forcePullImage": FLAG,
    "network": ("HOST", "BRIDGE", "BRIDGE", "USER", "NONE"),
    "parameters": [{"key!": ("label", "init"), "value!": ("", "0")}],
    "portMappings": [MAPPING],
    "privileged": FLAG,
}
CSI = {
    "pluginName!": ("nfs",),
    "capability!": {
        "accessMode!": ("SINGLE_NODE_WRITER",),
        "accessType!": ("block", "mount"),
        "fsType": ("ext4",),
        "mountFlags": (["ro"],),
    },
    **dict.fromkeys(("nodeStageSecret", "nodePublishSecret", "volumeContext"), LABELS),
}
EXTERNAL = Either(
    (
        {"name": ("disk",), "provider": ("dvdi",), "size": (1,), "options": ({"dvdi/driver": "rexray"},), "shared": FLAG},
        {"name!": ("disk",), "provider!": ("csi",), "options!": CSI},
    )
)
HOST_VOLUME = {"containerPath!": ("/data", "data"), "hostPath!": ("/tmp", "data"), "mode!": ("RO", "RW")}
APP_VOLUME = Either(
    (
        HOST_VOLUME,
        HOST_VOLUME,
        {"containerPath!": ("data", "more"), "mode!": ("RW",), "persistent!": PERSISTENT},
        {"containerPath!": ("data",), "mode!": ("RW",), "external!": EXTERNAL},
        {"containerPath!": ("data",), "secret!": ("s",)},
    )
)
PORT_OF_CHECK = {"portIndex": (0, 0, 1), "port": (8080,)}
APP = {
    "acceptedResourceRoles": ROLES,
    "args": [("sleep", "0", "", "60")],
    "backoffFactor": (1.15, 1, 2.5),
    "backoffSeconds": (1, 0, 5),
    "check": Either(
        (
            {"http!": {**PORT_OF_CHECK, "path": PATH, "scheme": SCHEME}, **TIMES},
            {"tcp!": PORT_OF_CHECK, **TIMES},
            {"exec!": {"command!": COMMAND}, **TIMES},
        )
    ),
    "cmd": ("sleep 60", "sleep 61", "x"),
    "constraints": [
        (["hostname", "UNIQUE"], ["rack", "CLUSTER"], ["rack", "CLUSTER", ""], ["rack", "MAX_PER", "0"], ["a", "like", "b"])
    ],
    "container": Either(
        (
            {
                "type": ("DOCKER", "MESOS", "docker"),
                "docker!": DOCKER,
                "volumes": [APP_VOLUME],
                "portMappings": [MAPPING],
                "linuxInfo": LINUX,
            },
            {"type!": ("MESOS",), "volumes": [APP_VOLUME], "portMappings": [MAPPING], "linuxInfo": LINUX},
        )
    ),
    "cpus": (1, 1.0, 0.1, 0),
    "dependencies": DEPENDENCIES,
    "disk": (0, 0.0, 10),
    "env": VARIABLES,
    "executor": ("", "//cmd", "/bin/executor", "a//b"),
    "executorResources": EXECUTOR,
    "fetch": [ARTIFACT],
    "gpus": (0, 0, 1),
    "healthChecks": [
        Either(
            (
                {
                    "protocol": ("HTTP", "HTTPS", "TCP", "MESOS_HTTP", "MESOS_HTTPS", "MESOS_TCP", "mesos_http"),
                    "path": PATH,
                    "ignoreHttp1xx": FLAG,
                    "ipProtocol": ("IPv4", "IPv4", "IPv6"),
                    **PORT_OF_CHECK,
                    **HEALTH_TIMES,
                },
                {"protocol!": ("COMMAND",), "command!": {"value!": ("true", "")}, "portIndex": (0,), **HEALTH_TIMES},
            )
        )
    ],
    "ipAddress": {
        "discovery": {"ports": [{"number": (0, 80), "name!": NAME, "protocol": PROTOCOL, "labels": LABELS}]},
        "groups": (["a"],),
        "labels": LABELS,
        "networkName!": ("net", "mesos-bridge"),
    },
    "killSelection": KILL_SELECTION,
    "labels": {**LABELS, "MARATHON_SINGLE_INSTANCE_APP": ("true", "false")},
    "maxLaunchDelaySeconds": (300, 0, 3600),
    "mem": (128, 128.0, 32, 0),
    "networks": NETWORKS,
    "portDefinitions": [{"port": (0, 0, 10001, 9000), "name": NAME, "protocol": PROTOCOL, "labels": LABELS}],
    "ports": [(0, 0, 10002)],
    "readinessChecks": [
        {
            "name": ("readinessCheck", "ready"),
            "protocol": SCHEME,
            "path": PATH,
            "portName": ("default", "default", "http-api", "http"),
            "intervalSeconds": (30, 60),
            "timeoutSeconds": (10, 1),
            "httpStatusCodesForReady": ([200], [200, 204], [204, 200]),
            "preserveLastResponse": FLAG,
        }
    ],
    "requirePorts": FLAG,
    "residency": {"relaunchEscalationTimeoutSeconds": (3600, 10), "taskLostBehavior": ("WAIT_FOREVER", "RELAUNCH_AFTER_TIMEOUT")},
    "resourceLimits": LIMITS,
    "role": ROLE,
    "secrets": SECRETS,
    "taskKillGracePeriodSeconds": (0, 30),
    "tty": FLAG,
    "unreachableStrategy": UNREACHABLE,
    "upgradeStrategy": {"minimumHealthCapacity!": CAPACITY, "maximumOverCapacity!": CAPACITY},
    "uris": [URI],
    "user": ("nobody", "root", ""),
    "version": VERSION,
    "versionInfo": {"lastScalingAt!": VERSION, "lastConfigChangeAt!": VERSION},
    "unknownField": (1, "text"),
}
POD_CHECKS = (
    {"http!": {"endpoint!": NAME, "path": PATH, "scheme": SCHEME}},
    {"tcp!": {"endpoint!": NAME}},
    {"exec!": {"command!": COMMAND}},
)
POD_CONTAINER = {
    "name!": ("one", "two", "three"),
    "resources!": {"cpus!": (1, 0.1, 0.2), "mem!": (128, 32), "disk": (0, 10), "gpus": (0, 0, 1)},
    "artifacts": [ARTIFACT],
    "check": Either(tuple({**kind, **TIMES} for kind in POD_CHECKS)),
    "endpoints": [
        {
            "name!": NAME,
            "containerPort": (80, 81),
            "hostPort": (0, 0, 31500),
            "protocol": (["tcp"], ["udp", "tcp"], ["tcp", "udp"]),
            "labels": LABELS,
            "networkNames": ([], ["net"]),
        }
    ],
    "environment": VARIABLES,
    "exec": {"command!": COMMAND, "overrideEntrypoint": FLAG},
    "healthCheck": Either(tuple({**kind, **HEALTH_TIMES} for kind in POD_CHECKS)),
    "image": {
        "kind!": ("DOCKER",),
        "id!": ("busybox", "nginx"),
        "forcePull": FLAG,
        "labels": LABELS,
        "pullConfig": {"secret!": ("s",)},
    },
    "labels": LABELS,
    "lifecycle": {"killGracePeriodSeconds": (0, 2.5)},
    "linuxInfo": LINUX,
    "resourceLimits": LIMITS,
    "tty": FLAG,
    "user": ("nobody", "root"),
    "volumeMounts": [{"name!": ("data",), "mountPath!": ("data", "more"), "readOnly": FLAG}],
}
POD = {
    "containers!": [POD_CONTAINER],
    "environment": VARIABLES,
    "executorResources": EXECUTOR,
    "labels": LABELS,
    "legacySharedCgroups": FLAG,
    "linuxInfo": LINUX,
    "networks": NETWORKS,
    "role": ROLE,
    "scheduling": {
        "backoff": {"backoff": (1, 0, 0.5), "backoffFactor": (1.15, 2), "maxLaunchDelay": (300, 3600)},
        "killSelection": KILL_SELECTION,
        "placement": {
            "acceptedResourceRoles": ROLES,
            "constraints": [
                {"fieldName!": ("hostname", "rack"), "operator!": ("UNIQUE", "CLUSTER", "IS", "unique"), "value": ("a", "")}
            ],
        },
        "unreachableStrategy": UNREACHABLE,
        "upgrade": {"minimumHealthCapacity": CAPACITY, "maximumOverCapacity": CAPACITY},
    },
    "secrets": SECRETS,
    "user": ("nobody", "root", ""),
    "version": VERSION,
    "volumes": [{"name!": ("data",), "host": ("/tmp",), "persistent": PERSISTENT, "secret": ("s",)}],
}
GROUP = {"dependencies": DEPENDENCIES, "enforceRole": FLAG, "scaleBy": (2,)}


def make(shape: Shape, random: Random, share: float = 0.25) -> Json:
    """Returns a value of a shape, with this share of the optional fields."""
    if isinstance(shape, Either):
        return make(random.choice(shape.shapes), random, share)
    if isinstance(shape, tuple):
        return copy.deepcopy(random.choice(shape))
    if isinstance(shape, list):
        return [make(shape[0], random) for _ in range(random.choice((0, 1, 1, 1, 2)))]
    chosen = [name for name in shape if name.endswith("!") or random.random() < share]
    return {name.rstrip("!"): make(shape[name], random) for name in chosen}


def edit(value: Json, shape: Shape, random: Random) -> Json:
    """Returns the value with one field or entry added, removed, moved or changed, at any depth."""
    if random.random() < 0.01:
        return copy.deepcopy(random.choice(WRONG))
    if isinstance(shape, Either):
        fitting = [one for one in shape.shapes if fits(value, one)]
        return edit(value, random.choice(fitting), random) if fitting and random.random() < 0.8 else make(shape, random)
    if not fits(value, shape):
        return make(shape, random)
    return edit_list(value, shape[0], random) if isinstance(shape, list) else edit_object(value, shape, random)


def fits(value: Json, shape: Shape) -> bool:
    if isinstance(shape, dict):
        return isinstance(value, dict) and all(name[:-1] in value for name in shape if name.endswith("!"))
    return isinstance(shape, list) and isinstance(value, list)


def edit_list(entries: list[Json], shape: Shape, random: Random) -> list[Json]:
    chance = random.random()
    if not entries or chance < 0.2:
        return [*entries, make(shape, random)]
    at = random.randrange(len(entries))
    if chance < 0.3:
        return entries[:at] + entries[at + 1 :]
    if chance < 0.4 and len(entries) > 1:
        return entries[::-1]
    return [*entries[:at], edit(entries[at], shape, random), *entries[at + 1 :]]


def edit_object(fields: dict[str, Json], shape: dict[str, Shape], random: Random) -> dict[str, Json]:
    """Prefers the objects and lists that the value has, since they have most of the fields."""
    nested = [name for name in shape if isinstance(fields.get(name.rstrip("!")), (dict, list))]
    chosen = random.choice(nested if nested and random.random() < 0.5 else list(shape))
    name = chosen.rstrip("!")
    if name not in fields:
        return {**fields, name: make(shape[chosen], random)}
    if name == chosen and random.random() < 0.2:
        return {other: value for other, value in fields.items() if other != name}
    return {**fields, name: edit(fields[name], shape[chosen], random)}
