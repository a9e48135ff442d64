"""The files that the test deploys: known pairs of a file and its edit, and random files with random edits."""

from __future__ import annotations

import copy
from collections.abc import Iterator
from random import Random

import shapes
from shapes import Json

VOLUME = {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}


def app(name: str = "/TOP/a", /, **fields: Json) -> Json:
    return {"id": name, "cmd": "sleep 60", "instances": 0, **fields}


def pod(name: str = "/TOP/pod", /, **fields: Json) -> Json:
    container = {"name": "one", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": "sleep 60"}}}
    return {"id": name, "scaling": {"kind": "fixed", "instances": 0}, "containers": [container], **fields}


def pod_with_volume(volume: Json, **fields: Json) -> Json:
    made = pod(volumes=[{"name": "data", **volume}], **fields)
    made["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "data"}]
    return made


def group(*apps: Json, **fields: Json) -> Json:
    return {"id": "/TOP", "apps": list(apps), **fields}


def known_pairs() -> Iterator[tuple[Json, Json]]:
    """Lists files, each with an edit for which a plan has been wrong. Each accepted file is also planned a second time."""
    check = {"protocol": "MESOS_HTTP", "portIndex": 0}
    yield app(portDefinitions=[{"port": 0}]), app(portDefinitions=[{"port": 0}, {"port": 0}])
    yield app(), app(portDefinitions=[])
    yield app(), app(healthChecks=[{"protocol": "HTTP", "path": "/", "portIndex": 0}])
    yield app(healthChecks=[{**check, "maxConsecutiveFailures": 0}]), app(healthChecks=[check])
    yield app(upgradeStrategy={"minimumHealthCapacity": 0, "maximumOverCapacity": 0}), app()
    yield app(cmd=None, args=["sleep", "60"]), app(cmd=None, args=["sleep", "60", "0"])
    yield group(app()), group(app(), dependencies=["/missing"])
    yield app(), app(readinessChecks=[{"portName": "default"}])
    yield app(), app(dependencies=["../b"])
    yield app(), app(healthChecks=[{"protocol": "TCP", "path": "/"}])
    yield app(), app(instance=2, container={"type": "MESOS", "unknown": 1})
    yield app(resourceLimits={"cpus": 2}), app(resourceLimits={"cpus": 2, "mem": "unlimited"})
    yield group(app(executorResources={"cpus": 0.2})), group(app(executorResources={"cpus": 0.2}, labels={"env": "test"}))
    yield app(), app(executorResources={"cpus": 0.2})
    yield app(), app(uris=["https://example.org/a.zip"], fetch=[])
    yield (
        app(portDefinitions=[]),
        app(portDefinitions=[None], healthChecks=["/"], unreachableStrategy="enabled"),
    )
    for refused in ({"secrets": {"s": {"source": "path"}}}, {"acceptedResourceRoles": ["slave_public"]}, {"env": {"A": 1}}):
        yield app(), [app(cmd="sleep 61"), app("/TOP/b", **refused)]
    yield app(), app(unreachableStrategy={"inactiveAfterSeconds": 60})
    yield app(container=VOLUME), app(container=VOLUME, mem=64)
    yield app(container=VOLUME), app(container=VOLUME, ports=[0, 0])
    yield app(container=VOLUME), app()
    yield pod_with_volume({"persistent": {"size": 10}}), pod_with_volume({"persistent": {"size": 20}})
    yield app(dependencies=["/TOP/b"]), app("/TOP/b", dependencies=["/TOP/a"])
    yield app(), app("/TOP/a/b")
    yield app(), pod("/TOP/a")
    yield pod(), [app(), pod(role="other")]
    yield group(app()), group(app("/TOP/inner/c"))
    yield group(app()), group(app(ports=[0, 0], healthChecks=[{"protocol": "MESOS_HTTP"}]))
    yield group(app()), group(app(healthChecks=[{"protocol": "MESOS_HTTP"}]))
    yield group(app(), groups=[{"id": "empty"}]), group(app(), groups=[])


def random_file(random: Random) -> Json:
    def new_app(name: str) -> Json:
        start: Json = random.choice(
            ({}, {}, {"container": VOLUME}, {"container": {"docker": {"image": "busybox"}}}, {"ports": [0, 0]})
        )
        if random.random() < 0.2:
            start = {**start, "networks": [{"mode": "container/bridge"}]}
        return app(name, **{**start, **shapes.make(shapes.APP, random, 0.03)})

    def new_pod() -> Json:
        volume = random.choice((None, None, {}, {"host": "/tmp"}, {"persistent": {"size": 10}}))
        made = pod() if volume is None else pod_with_volume(volume)
        made["containers"][0]["endpoints"] = [{"name": "http"}, {"name": "default"}][: random.randrange(3)]
        return made

    chance = random.random()
    if chance < 0.4:
        return new_app(random.choice(("/TOP/a", "/TOP-a", "TOP/inner/c")))
    if chance < 0.65:
        return new_pod()
    if chance < 0.8:
        return [new_app("/TOP/a"), new_pod(), new_app("/TOP/b")]
    inner = {"id": "inner", "apps": [new_app("c")]}
    extras = random.choice(({}, {}, {"groups": [inner]}, {"pods": [new_pod()]}, {"enforceRole": True}))
    return group(new_app("a"), new_app("/TOP/b"), **extras)


def edited(file: Json, random: Random) -> Json:
    """Returns the file with one edit in one of its definitions. Ids and numbers of instances stay."""
    if isinstance(file, list):
        at = random.randrange(len(file))
        return [*file[:at], edited(file[at], random), *file[at + 1 :]]
    if "apps" not in file:
        return shapes.edit_object(file, shapes.POD if "containers" in file else shapes.APP, random)
    name, chance = random.choice([name for name in ("apps", "apps", "groups", "pods") if name in file]), random.random()
    if chance < 0.15:
        return shapes.edit_object(file, shapes.GROUP, random)
    if chance < 0.22 and name != "pods":
        return {**file, name: file[name][1:]}
    if not file[name]:
        return {**file, name: [app("a") if name == "apps" else {"id": "inner", "apps": [app("c")]}]}
    return {**file, name: edited(copy.deepcopy(file[name]), random)}
