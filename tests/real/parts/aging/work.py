"""The applications of the test, and one round of each kind of work. A round ends with the tasks and agents that it began with."""

import json
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import Cluster, Failure, wait_for

from .kinds import APPLICATIONS, Kind

_SECONDS = 600
# The task of /crashing fails when it has read a line from this pipe.
_PIPE = "/run/aging-crash"
# In a mixed round, each fast kind has this number of rounds.
_MIXED_ROUNDS = 3


class Work:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._agent = cluster.agents[0]

    def prepare(self, download: str) -> None:
        """Deploys the applications. The idle ones give each version of the root group the size that it has in the load."""
        self._cluster.on_machine("exec", self._agent, "--", "sh", "-c", f"[ -p {_PIPE} ] || mkfifo -m 666 {_PIPE}")
        yearly = {"MESOSTACK_SCHEDULE": "@yearly"}
        busy = [
            self._application("report", "cat index.html", labels=yearly, fetch=[{"uri": download}]),
            self._application("crashing", f"read line <{_PIPE}; exit 1", backoffSeconds=0),
            self._application("workers", "exec sleep infinity"),
            self._application("spread", "exec sleep infinity", constraints=[["hostname", "UNIQUE"]]),
            self._web(),
        ]
        idle = [self._application(f"idle-{number}", "true", instances=0) for number in range(APPLICATIONS - len(busy))]
        self._run("apps", "deploy", _write("applications.json", busy + idle), "--yes")

    def round(self, kind: Kind) -> None:
        rounds: dict[Kind, Callable[[], object]] = {
            Kind.RUNS: lambda: self._run("apps", "start", "/report"),
            Kind.JOBS: lambda: self._run("apps", "run", _write("job.json", self._application("migrate", "true")), "--", "true"),
            Kind.DEPLOYMENTS: lambda: self._run("apps", "deploy", _write("web.json", self._web()), "--yes"),
            Kind.ROLLBACKS: self._roll_back,
            Kind.CRASHES: self._crash,
            Kind.SCALING: lambda: self._scale_and_back("/workers"),
            Kind.BACKUPS: self._back_up,
            Kind.GROWTH: self._grow_and_shrink,
            Kind.ELECTIONS: self._elect,
            Kind.MIXED: self._mix,
        }
        rounds[kind]()

    def settle(self) -> None:
        """Waits until Marathon has no deployment, and no task is ending."""
        _wait("Marathon has no deployment", lambda: not self._cluster.marathon.ask("GET", "/v2/deployments"))
        # Executors last some seconds longer than their tasks.
        time.sleep(3)

    def _run(self, *arguments: str) -> str:
        return self._cluster.run(*arguments, seconds=_SECONDS)

    def _application(self, name: str, command: str, **fields: object) -> dict[str, object]:
        """Returns a definition for the first agent. So that agent stays when the cluster shrinks, and has all sandboxes."""
        place = [["hostname", "LIKE", f".*-{self._agent}"]]
        return {"id": f"/{name}", "cmd": command, "cpus": 0.1, "mem": 32, "constraints": place, **fields}

    def _web(self) -> dict[str, object]:
        """Returns a new version of a web server with a route. Marathon checks its health, since Mesos would log each check."""
        return self._application(
            "web",
            "exec python3 -m http.server $PORT0 2>/dev/null",
            env={"RELEASE": str(time.time_ns())},
            labels={"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "web.example"},
            healthChecks=[
                {
                    "protocol": "HTTP",
                    "path": "/",
                    "portIndex": 0,
                    "intervalSeconds": 2,
                    "timeoutSeconds": 1,
                    "maxConsecutiveFailures": 0,
                }
            ],
        )

    def _roll_back(self) -> None:
        if len(self._cluster.marathon.ask("GET", "/v2/apps/web/versions")["versions"]) < 2:
            self.round(Kind.DEPLOYMENTS)
        self._run("apps", "rollback", "/web", "--yes")

    def _crash(self) -> None:
        def running() -> set[str]:
            tasks = self._cluster.marathon.ask("GET", "/v2/apps/crashing/tasks")["tasks"]
            return {task["id"] for task in tasks if task["state"] == "TASK_RUNNING"}

        before = running()
        self._cluster.on_machine("exec", self._agent, "--", "timeout", "100", "sh", "-c", f"echo >{_PIPE}")
        _wait("/crashing has a new task", lambda: bool(running() - before))

    def _scale_and_back(self, application: str) -> None:
        for instances in ("2", "1"):
            self._run("apps", "scale", application, instances, "--yes")

    def _back_up(self) -> None:
        path = Path("aging.tar.gz")
        path.unlink(missing_ok=True)
        self._run("backup", str(path))

    def _grow_and_shrink(self) -> None:
        def has_shrunk() -> bool:
            time.sleep(2)
            return bool(self._cluster.cloud("listVirtualMachines")["count"] == len(self._cluster.machines))

        self._scale_and_back("/spread")
        _wait("the watcher has removed the new agent", has_shrunk)
        _wait("the watcher has released the lease", lambda: not self._has_lease())

    def _has_lease(self) -> bool:
        return any(".lease" in group["name"] for group in self._cluster.cloud("listAffinityGroups").get("affinitygroup", []))

    def _elect(self) -> None:
        for master in self._cluster.masters:
            self._cluster.on_machine("exec", master, "--", "systemctl", "restart", "zookeeper", "mesos-master", "marathon")
            self._run("status", "--wait-healthy", "8m")

    def _mix(self) -> None:
        """Does all kinds side by side, apart from those that need the same application. Ends with an election."""

        def one_after_another(kinds: list[Kind]) -> None:
            for kind in kinds:
                self.round(kind)

        fast = [[Kind.RUNS], [Kind.JOBS], [Kind.DEPLOYMENTS, Kind.ROLLBACKS], [Kind.CRASHES], [Kind.SCALING]]
        with ThreadPoolExecutor(len(fast) + 2) as pool:
            started = [pool.submit(one_after_another, kinds * _MIXED_ROUNDS) for kinds in fast]
            started += [pool.submit(self.round, kind) for kind in (Kind.BACKUPS, Kind.GROWTH)]
        for future in started:
            future.result()
        self._elect()


def _write(name: str, definitions: Any) -> str:
    Path(name).write_text(json.dumps(definitions))
    return name


def _wait(what: str, holds: Callable[[], bool]) -> None:
    """Waits for a condition. A request that fails on a busy host is sent again."""

    def is_known_to_hold() -> bool:
        try:
            return holds()
        except Failure as failure:
            print(failure, flush=True)
            return False

    wait_for(what, _SECONDS, is_known_to_hold)
