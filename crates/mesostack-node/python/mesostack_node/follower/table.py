"""The table of routes: which tasks get requests, and which workload has a location or a port."""

from bisect import insort
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from . import labels
from .labels import Route
from .settings import Settings
from .workloads import Health, Task, Workload


@dataclass(frozen=True)
class Memory:
    """The data that a table keeps from the one before. It outlasts a reboot, and a new master takes it from the others."""

    # Ids of the tasks that were healthy.
    healthy: frozenset[str] = frozenset()
    # Times since which workloads ask for locations, ports and their names, by `ID LOCATION`, `ID PORT` or `ID name`.
    claims: Mapping[str, str] = field(default_factory=dict)

    def merged(self, other: "Memory") -> "Memory":
        claims = {key: min(time, self.claims.get(key, time)) for key, time in other.claims.items()}
        return Memory(self.healthy | other.healthy, {**self.claims, **claims})


class _Claim(NamedTuple):
    """A route's request for a location or a port. The smallest one wins."""

    is_internal: bool
    # True for a port that no label names, and for every port of a workload that is scaled to 0.
    lacks_label: bool
    is_idle: bool
    # The first to ask keeps a location, also when its definition changes later.
    since: str
    owner: str
    port_index: int


@dataclass(frozen=True, slots=True)
class Target:
    """A task, with the address of its agent."""

    address: str
    ports: tuple[int | None, ...]

    def server(self, index: int) -> str | None:
        return f"{self.address}:{self.ports[index]}" if self.ports[index] else None


@dataclass(frozen=True, slots=True)
class Entry:
    workload: Workload
    routes: list[Route]
    # Tasks that get new requests.
    serving: list[Target]
    # Healthy tasks that get no new requests, because they are about to be stopped.
    draining: list[Target]
    remarks: list[str]
    # Time since which the workload asks for its name.
    named_at: str
    # Tasks that were healthy until their agents became unreachable. HAProxy tries them if there are no others.
    unreachable: list[Target]
    # Tasks without a health check that wait for a first connection, by id. Each has only the ports that ask for routes.
    unopened: dict[str, Target]
    # Ids of the serving and the draining tasks.
    task_ids: list[str]
    # Addresses of agents that lose packets. Their tasks get no new requests, unless more than half of the tasks are there.
    avoided: Collection[str] = ()

    def servers(self, route: Route) -> list[str]:
        every = {server: one.address for one in self.serving or self.unreachable if (server := one.server(route.index))}
        others = [server for server, address in every.items() if address not in self.avoided]
        return sorted(others if 2 * len(others) >= len(every) else every)


def build(
    workloads: Iterable[Workload],
    settings: Settings,
    memory: Memory,
    addresses: Mapping[str, str],
    drained: Collection[str],
    opened: Collection[str] = (),
) -> tuple[list[Entry], Memory]:
    """Makes the table, sorted by id. `addresses` are the agents' by host name.

    `drained` has ids of tasks, and `opened` those of tasks that have accepted a connection.
    """
    asked = [(one, *labels.routes(one, settings)) for one in sorted(workloads, key=lambda one: one.id)]
    claims: dict[str, str] = {}
    rivals: dict[str, list[_Claim]] = {}
    for workload, routes, _ in asked:
        claims[f"{workload.id} name"] = memory.claims.get(f"{workload.id} name", workload.changed_at)
        is_idle = not any(_is_healthy(task, memory, task.id in opened) or _is_away(task, memory) for task in workload.tasks)
        for route in routes:
            port = {f"port {route.port}": route.is_port_internal} if route.port else {}
            for wanted, is_internal in (dict.fromkeys(route.locations, route.is_internal) | port).items():
                key = f"{workload.id} {wanted}"
                claims[key] = memory.claims.get(key, workload.changed_at)
                lacks_label = wanted in port and not (route.has_port_label and workload.wanted)
                claim = _Claim(is_internal, lacks_label, is_idle, claims[key], workload.id, route.index)
                insort(rivals.setdefault(wanted, []), claim)
    entries, healthy = [], set[str]()
    own_ports = frozenset(settings.own_ports)
    running = [task for one, _, _ in asked for task in one.tasks if task.health is not Health.UNREACHABLE]
    taken = {(task.host, port) for task in running for port in task.ports if port}

    def target(task: Task, only: Collection[int] | None = None) -> Target:
        ports = (port if only is None or index in only else None for index, port in enumerate(task.ports))
        return Target(addresses[task.host], tuple(None if port in own_ports else port for port in ports))

    for workload, routes, remarks in asked:
        granted = [_granted(workload, route, rivals, remarks) for route in routes]
        granted = [route for route in granted if route.locations or route.port]
        tasks = [task for task in workload.tasks if _is_healthy(task, memory, not routes or task.id in opened)]
        located = [task for task in workload.tasks if task.host in addresses]
        # Another task can have the port by now, on a new machine with the same name.
        away = [task for task in located if _is_away(task, memory)]
        away = [task for task in away if taken.isdisjoint((task.host, port) for port in task.ports)]
        healthy.update(task.id for task in tasks + away)
        serving = [target(task) for task in tasks if task.host in addresses and task.id not in drained]
        draining = [target(task) for task in tasks if task.host in addresses and task.id in drained]
        waiting = (task for task in located if task.health is Health.UNCHECKED and task.id not in healthy)
        unopened = {task.id: target(task, [route.index for route in routes]) for task in waiting}
        with_address = (task for task in workload.tasks if task.id in healthy or task.health is Health.UNCHECKED)
        if unknown := next((task.host for task in with_address if task.host not in addresses), None):
            remarks.append(f"its agent {unknown[:80]!a} has no address in the cluster's network")
        if not serving:
            # The last tasks serve until they are stopped.
            serving, draining = draining, []
        if unopened and not serving:
            remarks.append("its tasks have accepted no connection at a routed port yet")
        named_at = claims[f"{workload.id} name"]
        unreachable = list(map(target, away))
        task_ids = [task.id for task in tasks if task.host in addresses]
        entries.append(Entry(workload, granted, serving, draining, remarks, named_at, unreachable, unopened, task_ids))
    return entries, Memory(frozenset(healthy), claims)


def _is_healthy(task: Task, memory: Memory, is_open: bool) -> bool:
    if task.health is Health.UNCHECKED:
        return is_open or task.id in memory.healthy
    return task.health is Health.HEALTHY or (task.health is Health.UNKNOWN and task.id in memory.healthy)


def _is_away(task: Task, memory: Memory) -> bool:
    return task.health is Health.UNREACHABLE and task.id in memory.healthy


def _granted(workload: Workload, route: Route, rivals: Mapping[str, list[_Claim]], remarks: list[str]) -> Route:
    """Returns the part of a route that nobody else has. Adds a remark for each other part, unless the workload is suspended."""

    def has(wanted: str) -> bool:
        first = rivals[wanted][0]
        own = next(claim for claim in rivals[wanted] if (claim.owner, claim.port_index) == (workload.id, route.index))
        if own != first and workload.wanted:
            why = "which has healthy tasks" if own.is_idle > first.is_idle else "which asked for it first"
            why = "which names it in a label" if own.lacks_label > first.lacks_label else why
            why = "whose route is public" if own.is_internal > first.is_internal else why
            remarks.append(f"{wanted} stays with {first.owner}, {why}")
        return own == first

    port = route.port if route.port and has(f"port {route.port}") else None
    return replace(route, locations=tuple(filter(has, route.locations)), port=port)
