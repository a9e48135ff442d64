"""Applies one fault to a cluster, ends it, and waits until the cluster is in order again."""

import json
import random
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import applications
from clients import Clients
from cluster import Cluster, Failure, wait_for
from goals import INTERRUPTED_BY_UPGRADE, RECOVERY_SECONDS, ROUTER, SERVICES_SECONDS, THROUGH_MASTERS
from history import Fault
from schedule import Planned

# The services that a fault can hit, each with a port that is open when the service is back. A node has only some.
SERVICES = {
    "zookeeper": "2181",
    "mesos-master": "5050",
    "marathon": "8080",
    "mesos-agent": "5051",
    "mesos-gateway": "15050",
    "mesostack-ingress": "80",
    "mesostack-follower": "",
    "mesostack-names": "",
    "mesostack-resolver": "",
    "mesostack-watch": "",
    "mesostack-encryption": "",
    "mesostack-wg1": "",
}
LED_SERVICES = {"zookeeper-leader": "zookeeper", "mesos-leader": "mesos-master", "marathon-leader": "marathon"}
# Seconds for a node to restart its services, for the cluster to be in order again, and for a long command.
RESTART_SECONDS = 120
SETTLE_SECONDS = 300
COMMAND_SECONDS = 1800


def settle(cluster: Cluster, clients: Clients, since: float, watch: float = 0) -> dict[str, list[str]]:
    """Waits until the cluster is healthy, all tasks run and requests succeed. Returns the roles of each node.

    The requests of the `watch` seconds after `since` get their outcome first.
    """
    tasks: dict[str, set[str]] = {}
    reason = ""

    def is_in_order() -> bool:
        nonlocal tasks, reason
        asked, status = clients.status
        if asked < since or not status["healthy"]:
            reason = f"status says {status.get('problems')}"
        elif clients.known_until() < since + watch or clients.quiet_for() < 5:
            reason = "requests fail"
        else:
            try:
                tasks = applications.agents_of_tasks(cluster)
            except Failure as error:
                reason = str(error)
            else:
                reason = f"healthy tasks are on {tasks}"
                return all(len(tasks[name]) == count for name, count in applications.HEALTHY.items())
        return False

    try:
        wait_for("the cluster is in order", SETTLE_SECONDS, is_in_order)
    except Failure as error:
        raise Failure(f"{error}; {reason}") from None
    status = clients.status[1]
    holders = {
        "zookeeper-leader": {server["node"] for server in status["zookeeper"] if server["role"] == "leader"},
        "mesos-leader": {status["leading_master"]},
        "marathon-leader": {status["leading_marathon"]},
        **tasks,
    }
    return {node: [role for role, nodes in holders.items() if node in nodes] for node in cluster.masters + cluster.agents}


class Injection:
    """One fault. `roles` are those of each node: the present ones at first, and those after the fault when `run` has ended."""

    def __init__(self, cluster: Cluster, clients: Clients, planned: Planned, roles: dict[str, list[str]], untimed: bool) -> None:
        self.longest = SETTLE_SECONDS if untimed else SERVICES_SECONDS + 10
        self.cluster, self.clients, self.planned, self.roles = cluster, clients, planned, roles
        self.chance = random.Random(planned.seed)
        groups = {"master": cluster.masters, "agent": cluster.agents}
        nodes = [node for node in roles if planned.target in (node, *roles[node])] or groups.get(planned.target)
        if not nodes:
            raise Failure(f"no node has the name or the role {planned.target}: {roles}")
        self.node = self.chance.choice(nodes)
        self.detail = ""
        self.problems: list[str] = []
        self.start = self.end = 0.0

    def run(self, number: int, record: Callable[[Fault], None]) -> None:
        kind = self.planned.kind
        with self.prepared():
            roles = self.roles[self.node]
            self.apply(kind)
            try:
                # A request that fails just after the goal's time has to be seen.
                self.roles = settle(self.cluster, self.clients, self.end, RECOVERY_SECONDS + 2)
            except Failure as error:
                self.problems.append(str(error))
                raise
            finally:
                node, roles = ("the network", []) if kind == ROUTER else (self.node, roles)
                record(Fault(number, kind, node, roles, self.detail, self.start, self.end, time.time(), self.problems))
            # These requests count for this fault, so the next fault must not make them fail.
            recorded_at = time.time()
            wait_for("the requests of the fault have ended", SETTLE_SECONDS, lambda: self.clients.known_until() >= recorded_at)

    @contextmanager
    def prepared(self) -> Iterator[None]:
        """Does what a fault needs before and afterwards. The requests of these times belong to no fault."""
        cluster, kind = self.cluster, self.planned.kind
        if kind == "disk" and self.node in cluster.masters:
            units = self.services()
            cluster.script(self.node, "master-disk.sh", "mount", *units)
            try:
                self.roles = settle(cluster, self.clients, time.time())
                yield
            finally:
                cluster.script(self.node, "master-disk.sh", "unmount", *units)
        elif kind in INTERRUPTED_BY_UPGRADE:
            role = kind.removeprefix("upgrade-")
            if not json.loads(cluster.run("upgrade", "--only", role, "--dry-run", "--json", codes=(0, 2)))[role]:
                cluster.run("image", "build", seconds=COMMAND_SECONDS)
            # An upgrade would wait a minute for this application at each agent.
            applications.remove(cluster, ("unhealthy",))
            self.roles = settle(cluster, self.clients, time.time())
            yield
            applications.start(cluster, "unhealthy")
        else:
            yield
            return
        self.roles = settle(cluster, self.clients, time.time())

    def apply(self, kind: str) -> None:
        """Applies the fault, and returns when the fault has ended."""
        cluster, node = self.cluster, self.node
        if kind in INTERRUPTED_BY_UPGRADE:
            self.during_upgrade(kind.removeprefix("upgrade-"))
            return
        if kind.startswith("cut-") or kind == "loss":
            self.hold_between(lambda: self.cut(kind), lambda: cluster.on_machine("reconnect", node))
        elif kind == "freeze":
            self.hold_between(lambda: cluster.on_machine("freeze", node), lambda: cluster.on_machine("thaw", node))
        elif kind in ("kill", "hang-one", "hang-all"):
            self.signal(kind)
        elif kind == "disk":
            script = "master-disk.sh" if node in cluster.masters else "agent-disk.sh"
            self.hold_between(lambda: cluster.script(node, script, "fill"), lambda: cluster.script(node, script, "free"))
        elif kind == "stop":
            units, machine = self.services(), cluster.machines[node]
            self.hold_between(
                lambda: cluster.cloud("stopVirtualMachine", id=machine, forced="true"),
                lambda: cluster.cloud("startVirtualMachine", id=machine),
            )
            self.await_services([], units)
        elif kind == "destroy":
            # A master needs its address again, which a destroyed machine keeps until it is expunged.
            machine, is_master = cluster.machines[node], node in cluster.masters
            expunge = str(is_master).lower()
            self.hold_between(lambda: cluster.cloud("destroyVirtualMachine", id=machine, expunge=expunge), self.heal)
            if not is_master:
                # The cloud would otherwise refuse to delete the cluster's network at the end.
                cluster.cloud("expungeVirtualMachine", id=machine)
        else:
            self.start = time.time()
            cluster.cloud("restartNetwork", id=cluster.network, cleanup="true")
        self.end = time.time()

    def hold_between(self, begin: Callable[[], object], end: Callable[[], object]) -> None:
        """Keeps a fault for its planned time, and longer while requests fail: its end must not be what meets a goal."""
        try:
            with self.clients.no_status:
                self.start = time.time()
                begin()
            began = time.time()
            time.sleep(self.planned.seconds)
            while self.clients.quiet_for(THROUGH_MASTERS) < 5 and time.time() < began + self.longest:
                time.sleep(0.2)
            if time.time() >= began + SETTLE_SECONDS > began + self.planned.seconds:
                self.problems.append(f"requests still fail after {SETTLE_SECONDS} s")
        finally:
            end()

    def cut(self, kind: str) -> None:
        cluster, chance = self.cluster, self.chance
        others = [node for node in cluster.masters + cluster.agents if node != self.node]
        masters = [node for node in others if node in cluster.masters]
        peers = {
            "cut-masters": masters,
            "cut-agents": [node for node in others if node in cluster.agents],
            # Agents have no traffic with each other.
            "cut-one": [chance.choice(others if self.node in cluster.masters else masters)],
        }.get(kind)
        if peers:
            self.detail = f"from {','.join(peers)}"
            cluster.on_machine("cut", self.node, "--from", ",".join(cluster.machines[peer] for peer in peers))
            return
        router = chance.choice([[], ["--keep-router"]])
        options = {
            "cut-all": [],
            "cut-nodes": ["--keep-router"],
            "cut-incoming": ["--only", "incoming", *router],
            "cut-outgoing": ["--only", "outgoing", *router],
            "loss": ["--loss", chance.choice(["5", "15", "30"]), *router],
        }[kind]
        self.detail = " ".join(options)
        cluster.on_machine("cut", self.node, *options)

    def services(self) -> list[str]:
        listed = self.cluster.on_machine("exec", self.node, "--", "systemctl", "list-units", "--plain", "--state=running")
        return [unit for unit in SERVICES if f"{unit}.service" in listed.split()]

    def signal(self, kind: str) -> None:
        """Kills or stops processes. The node has to restart their services, and the fault ends when it has."""
        units = self.services()
        if kind != "hang-all":
            # A leader loses the service that it leads in half of the cases.
            led = LED_SERVICES.get(self.planned.target) if self.chance.random() < 0.5 else None
            self.detail = self.planned.service or led or self.chance.choice(units)
            if self.detail not in units:
                raise Failure(f"{self.node} runs no service {self.detail}, but {', '.join(units)}")
            units = [self.detail]
        with self.clients.no_status:
            self.start = time.time()
            processes = self.cluster.script(self.node, "signal.sh", "KILL" if kind == "kill" else "STOP", *units).split()
        restarted = False
        try:
            restarted = self.await_services(processes, units)
        finally:
            if not restarted:
                # The run goes on with a whole cluster.
                self.cluster.on_machine("exec", self.node, "--", "sh", "-c", 'kill -KILL "$@" || true', "sh", *processes)

    def await_services(self, processes: list[str], units: list[str]) -> bool:
        lists = [" ".join(words) for words in (processes, units, [SERVICES[unit] for unit in units])]
        missing = self.cluster.script(self.node, "await-services.sh", str(RESTART_SECONDS), *lists).strip()
        if missing:
            self.problems.append(f"after {RESTART_SECONDS} s, {missing}")
        return not missing

    def heal(self) -> None:
        self.cluster.run("heal", "--yes", seconds=COMMAND_SECONDS)
        self.cluster.refresh()

    def during_upgrade(self, role: str) -> None:
        """Applies a fault while an upgrade runs. An upgrade that the fault ends has to succeed when it is run again."""

        def upgrade() -> None:
            self.cluster.run("upgrade", "--only", role, "--yes", "--wait", seconds=COMMAND_SECONDS)

        kind = self.chance.choice(["cut-nodes", "freeze"])
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(upgrade)
            time.sleep(self.chance.uniform(5, 20))
            if first.done():
                first.result()
                raise Failure("the upgrade has ended before the fault")
            self.apply(kind)
            self.detail = f"with {kind}"
            if error := first.exception():
                print(f"the fault has ended the upgrade, which runs again: {error}", flush=True)
                self.detail += ", run twice"
                upgrade()
        self.cluster.refresh()
        self.roles = settle(self.cluster, self.clients, time.time())
