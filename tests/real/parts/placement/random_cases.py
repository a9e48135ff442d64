"""Random agents, quotas, reservations and definitions."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any

Json = Any

# Marathon's own role. A definition in the group /team can have the role `team`, and no framework has the role `other`.
ROLE = "marathon"
ROLES = (ROLE, "team", "other")
MARATHON_FLAGS: list[dict[str, str]] = [
    {},
    {"enable_features": "gpu_resources"},
    {
        "enable_features": "gpu_resources",
        "gpu_scheduling_behavior": "unrestricted",
        "accepted_resource_roles_default_behavior": "unreserved",
    },
]
FIELDS = {
    "hostname": ["agent-1", "agent-2"],
    "@hostname": ["agent-3"],
    "rack": ["a", "b"],
    "row": ["1", "1.0", "2.5", "2.50"],
    "@zone": ["z1", "z2"],
    "@region": ["here"],
}


def domain(zone: str) -> Json:
    return {"fault_domain": {"region": {"name": "here"}, "zone": {"name": zone}}}


def scalar(name: str, value: float) -> Json:
    return {"name": name, "type": "SCALAR", "scalar": {"value": value}}


def ports(first: int, last: int) -> Json:
    return {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": first, "end": last}]}}


def reserved(resources: list[Json], kind: str, role: str) -> list[Json]:
    return [{**one, "reservations": [{"type": kind, "role": role}]} for one in resources]


def agent(random: Random, number: int, folder: Path) -> Json:
    """Returns the flags of an agent. Its disks are in `folder`."""
    resources = [
        scalar("cpus", random.choice([1, 2, 4])),
        scalar("mem", random.choice([512, 1024, 2048])),
        scalar("disk", random.choice([300, 1000])),
        ports(31000, 31000 + random.choice([1, 3, 20])),
    ]
    if random.random() < 0.25:
        resources.append(scalar("gpus", random.choice([1, 2])))
    if random.random() < 0.4:
        own = [scalar("cpus", 1), scalar("mem", 512), scalar("disk", 400), ports(32000, 32001)]
        resources += reserved(random.sample(own, random.randint(2, 4)), "STATIC", random.choice(ROLES))
    for kind in ("path", "mount"):
        if random.random() < 0.3:
            root = folder / f"{kind}-{number}"
            resources.append({**scalar("disk", 600), "disk": {"source": {"type": kind.upper(), kind: {"root": str(root)}}}})
    attributes = [f"{name}:{random.choice(FIELDS[name])}" for name in ("rack", "row") if random.random() < 0.85]
    flags = {"hostname": f"agent-{number}", "resources": resources, "attributes": ";".join(attributes)}
    return {**flags, "domain": domain(random.choice(FIELDS["@zone"]))} if random.random() < 0.7 else flags


def reservation(random: Random, static_roles: list[str]) -> list[Json]:
    """Returns a dynamic reservation for a further role. Marathon cannot divide a pod's container between two reservations."""
    role = random.choice([role for role in ROLES if role not in static_roles])
    return reserved([scalar("cpus", 0.5), scalar("mem", 256), ports(31001, 31001)], "DYNAMIC", role)


def quota(random: Random, role: str) -> Json:
    amounts = random.choice([{"cpus": {"value": random.choice([1.6, 3, 4])}}, {"mem": {"value": random.choice([700, 1500])}}])
    kinds = random.choice([["limits"], ["limits"], ["guarantees"], ["limits", "guarantees"]]) if random.random() < 0.2 else []
    return {"role": role, **dict.fromkeys(kinds, amounts)}


def constraint(random: Random) -> list[str]:
    field = random.choice([*FIELDS, "hostname", "hostname", "rack"])
    value = random.choice(FIELDS[field])
    pattern = random.choice([value, ".*[1a]", f"{value}|b|.*2", "agent"])
    number = str(random.randint(1, 3))
    by_count = [["UNIQUE"], ["CLUSTER"], ["GROUP_BY", number], ["GROUP_BY", "2"], ["MAX_PER", number]]
    by_value = [["CLUSTER", value], ["IS", value], ["LIKE", pattern], ["UNLIKE", pattern]]
    return [field, *random.choice(by_count + by_value)]


def volume(random: Random) -> Json:
    persistent: Json = {"type": random.choice(["root", "root", "root", "path", "mount"]), "size": random.choice([100, 250, 700])}
    if persistent["type"] == "mount" and random.random() < 0.3:
        persistent["maxSize"] = persistent["size"] + 400
    if persistent["type"] != "root" and random.random() < 0.3:
        persistent["constraints"] = [["path", "LIKE", ".*-[12]"]]
    return persistent


def definition(random: Random, name: str, has_gpus: bool) -> Json:
    """Returns an application or a pod."""
    role = random.choice([ROLE, ROLE, "team"])
    volumes = [volume(random) for _ in range(random.choice([1, 1, 2]))] if random.random() < 0.25 else []
    host_ports = random.choice([[], [], [0], [0], [0], [0, 0, 0], [31000], [31001, 0], [32000]])
    app: Json = {
        "id": f"/team/{name}",
        "role": role,
        "cmd": "true",
        "instances": random.choice([1, 2, 2, 3, 4]),
        "cpus": random.choice([0.1, 0.1, 0.3, 0.5, 1, 1.5]),
        "mem": random.choice([32, 32, 128, 256, 600]),
        "disk": random.choice([0, 0, 0, 50, 350]),
        "gpus": int(has_gpus and random.random() < 0.15),
        "constraints": [constraint(random) for _ in range(random.choice([0, 1, 1, 1, 2]))],
        "labels": {},
    }
    if len(app["constraints"]) == 2 and app["constraints"][0] == app["constraints"][1]:
        app["constraints"].pop()
    if random.random() < 0.2:
        # Small instances leave room for several changes of their number.
        groups = [random.choice(["hostname", "hostname", "hostname", "rack"]), "GROUP_BY", random.choice("12223")]
        app.update(cpus=0.1, mem=32, disk=0, gpus=0, constraints=[groups])
        host_ports = []
    if random.random() < 0.2:
        app["labels"]["GPU_SCHEDULING_BEHAVIOR"] = random.choice(["restricted", "unrestricted"])
    if not volumes and random.random() < 0.3:
        app["acceptedResourceRoles"] = random.choice([["*"], [role], ["*", role]])
    if random.random() < 0.3:
        # Marathon stops all launches if a container of a pod needs both reserved and unreserved parts of one resource.
        app["acceptedResourceRoles"] = ["*" if volumes or random.random() < 0.8 else role]
        return as_pod(app, volumes, host_ports)
    mounts = [{"containerPath": f"v{at}", "mode": "RW", "persistent": one} for at, one in enumerate(volumes)]
    app["container"] = {"type": "MESOS", "volumes": mounts}
    # With `requirePorts`, Marathon replaces the port 0 with a service port, which no agent offers.
    fixed = [port for port in host_ports if port]
    return {**app, "requirePorts": bool(fixed), "portDefinitions": [{"port": port} for port in fixed or host_ports]}


def as_pod(app: Json, volumes: list[Json], host_ports: list[int]) -> Json:
    placement = {"constraints": [dict(zip(("fieldName", "operator", "value"), one, strict=False)) for one in app["constraints"]]}
    placement["acceptedResourceRoles"] = app["acceptedResourceRoles"]
    container = {
        "name": "main",
        "exec": {"command": {"shell": "true"}},
        "resources": {name: app[name] for name in ("cpus", "mem", "disk", "gpus")},
        "endpoints": [{"name": f"p{at}", "hostPort": port} for at, port in enumerate(host_ports)],
        "volumeMounts": [{"name": f"v{at}", "mountPath": f"v{at}"} for at in range(len(volumes))],
    }
    return {
        **{name: app[name] for name in ("id", "role", "labels")},
        "scaling": {"kind": "fixed", "instances": app["instances"]},
        "scheduling": {"placement": placement},
        "containers": [container],
        "networks": [{"mode": "host"}],
        "volumes": [{"name": f"v{at}", "persistent": one} for at, one in enumerate(volumes)],
    }
