"""Takes a measurement of the cluster, of its cloud and of the watcher."""

import json
import os
import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster import Cluster, Failure

from . import lists
from .kinds import Kind
from .measurement import Heap, Instances, Measurement, Process, Tree
from .places import CLIENT
from .probes import files, processes

_PROBES = Path(__file__).resolve().parent / "probes"
# `send_steps` of ../../shared/steps.sh has put the package `mesostack_node` into this folder.
_PYTHON = ("env", "PYTHONPATH=/var/tmp/steps", "python3", "-B")
_SYSTEMD = "/run/systemd/"
_WAIT_FOR_JOBS = "while systemctl list-jobs --no-legend | grep -q service; do sleep 1; done"
# These lists have no resources. CloudStack itself deletes old events and jobs.
_NO_RESOURCES = ("listApis", "listEvents", "listAsyncJobs")
_REQUIRED_VALUES = {"templatefilter": "self"}


@dataclass(frozen=True)
class _OfNode:
    files: dict[str, int]
    processes: list[Process]
    heaps: dict[str, Heap]


def probe(cluster: Cluster, node: str, name: str, *arguments: str) -> Any:
    """Runs a program of `probes` on a node. It needs no SSH, so it adds nothing to the node's logs."""
    program = (_PROBES / f"{name}.py").read_text()
    return json.loads(cluster.on_machine("exec", node, "--", *_PYTHON, "-c", program, *arguments, seconds=300))


def probe_znodes(cluster: Cluster, *new: str) -> dict[str, int]:
    master = cluster.masters[0]
    return dict(probe(cluster, master, "znodes", _address(cluster, master), *new))


def run_upkeep(cluster: Cluster) -> None:
    """Does now what each node's timer does within a minute. A node of 0.1.6 has no such service."""
    unit = "mesostack-upkeep.service"
    # The first start can join a run that has begun before the last round's end.
    script = f"if systemctl cat {unit} >/dev/null 2>&1; then systemctl start {unit} && systemctl start {unit}; fi"
    for node in cluster.masters + cluster.agents:
        cluster.on_machine("exec", node, "--", "sh", "-c", script, seconds=300)


def journals_folder() -> Path:
    return Path(os.environ["XDG_STATE_HOME"])


def measure(cluster: Cluster, watcher: int, kind: Kind | None = None, rounds: int = 0) -> Measurement:
    znodes = probe_znodes(cluster)
    with ThreadPoolExecutor() as pool:
        resources = pool.submit(_resources, cluster)
        nodes = list(pool.map(lambda node: _of_node(cluster, node), cluster.masters + cluster.agents))
    parts = [*nodes, _of_client(watcher)]
    trees = {
        Tree.ZNODES: znodes,
        Tree.FILES: {path: size for part in parts for path, size in part.files.items()},
        Tree.LISTS: _lists(cluster),
        Tree.CLOUD: resources.result(),
    }
    heaps = {name: heap for part in parts for name, heap in part.heaps.items()}
    return Measurement(kind, rounds, trees, [process for part in parts for process in part.processes], heaps)


def _address(cluster: Cluster, node: str) -> str:
    return next(host for host, name in cluster.node_of_host.items() if name == node and host[0].isdigit())


def _of_node(cluster: Cluster, node: str) -> _OfNode:
    sizes = probe(cluster, node, "files", "/")
    running = [Process(**fields | {"name": f"{node} {fields['name']}"}) for fields in probe(cluster, node, "processes")]
    heaps = {
        process.name: {name: Instances(*values) for name, values in probe(cluster, node, "heap", str(process.pid)).items()}
        for process in running
        if process.name.endswith(" java")
    }
    # A service that a timer has started has files there until its job ends.
    cluster.on_machine("exec", node, "--", "sh", "-c", _WAIT_FOR_JOBS, seconds=300)
    lasting = probe(cluster, node, "files", _SYSTEMD)
    sizes = {path: size for path, size in sizes.items() if path in lasting or not path.startswith(_SYSTEMD)}
    return _OfNode(_on(node, sizes), running, heaps)


def _of_client(watcher: int) -> _OfNode:
    folder = str(journals_folder())
    journals = {path.removeprefix(folder): size for path, size in files.walk(folder).items()}
    running = [Process(f"{CLIENT} watcher mesostack", pid, **values) for pid, values in processes.lowest([watcher]).items()]
    return _OfNode(_on(CLIENT, journals), running, {})


def _on(node: str, sizes: dict[str, int]) -> dict[str, int]:
    return {f"{node}:{path}": size for path, size in sizes.items()}


def _lists(cluster: Cluster) -> dict[str, int]:
    paths = {f"leader:{path}": path for path in ("/state", "/registrar(1)/registry")}
    paths |= {f"{agent}:/state": f"/agent/{_address(cluster, agent)}/state" for agent in cluster.agents}
    return {member: 0 for name, path in paths.items() for member in lists.members(cluster.mesos.ask("GET", path), name)}


def _resources(cluster: Cluster) -> dict[str, int]:
    """Calls each list command that needs no id. Only tags have bytes, which are those of their values."""
    found: dict[str, int] = {}
    for api in cluster.cloud("listApis")["api"]:
        command, required = api["name"], [parameter["name"] for parameter in api["params"] if parameter["required"]]
        if command.startswith("list") and command not in _NO_RESOURCES and set(required) <= set(_REQUIRED_VALUES):
            reply = _listed(cluster, command, {name: _REQUIRED_VALUES[name] for name in required})
            for members in (value for value in reply.values() if isinstance(value, list)):
                found |= {f"/{command}/{number}": _size_of_value(member) for number, member in enumerate(members)}
    return found


def _size_of_value(member: Any) -> int:
    """Counts a time without the fraction of its second, whose number of digits is random."""
    return len(re.sub(r"(?<=:\d\d)\.\d+Z", "Z", member.get("value", "")))


def _listed(cluster: Cluster, command: str, parameters: dict[str, str]) -> Any:
    try:
        return cluster.cloud(command, **parameters)
    except Failure as failure:
        # Some commands need one of several ids, and mark none as required.
        if " got 431: " in str(failure):
            return {}
        raise
