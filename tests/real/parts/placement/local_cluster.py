"""ZooKeeper, a Mesos master, Marathon and agents as processes on 127.0.0.1. The mounts of the agents' disks need root.

The agents start `sleep` in place of each executor. So a task takes its resources and stays in TASK_STAGING, and a deployment
never ends the tasks of an earlier version.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Collection, Iterator
from pathlib import Path

from random_cases import ROLE, Json, domain

ZOOKEEPER_PORT = 22181
MASTER_PORT = 25050
FIRST_AGENT_PORT = 25061
MARATHON_PORT = 28080
PATIENCE_SECONDS = 180
POLL_SECONDS = 0.1
JAVA_OPTIONS = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.lang=ALL-UNNAMED"]
ZOOKEEPER_CLASSES = ":".join(f"/usr/share/java/{name}.jar" for name in ("zookeeper", "slf4j-api", "slf4j-simple"))


class RefusedError(Exception):
    """A daemon has answered with an error."""


def ask(port: int, method: str, path: str, body: Json = None) -> Json:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        headers = {"Content-Type": "application/json", "Accept": "application/json"}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        reply = connection.getresponse()
        text = reply.read().decode()
    if reply.status >= 300:
        raise RefusedError(f"{method} {path} {json.dumps(body)}: {reply.status} {text}")
    return json.loads(text or "null")


def master(path: str) -> Json:
    return ask(MASTER_PORT, "GET", path)


def marathon(path: str, method: str = "GET", body: Json = None) -> Json:
    return ask(MARATHON_PORT, method, path, body)


def call_master(name: str, arguments: Json) -> None:
    ask(MASTER_PORT, "POST", "/api/v1", {"type": name.upper(), name: arguments})


def wait_for(what: str, is_done: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError, RefusedError):
            if is_done():
                return
        time.sleep(POLL_SECONDS)
    raise TimeoutError(f"waited {PATIENCE_SECONDS} s for {what}")


@contextlib.contextmanager
def running(command: list[str], log: Path, end: signal.Signals = signal.SIGKILL) -> Iterator[None]:
    environment = {**os.environ, "LIBPROCESS_IP": "127.0.0.1", "JAVA_OPTS": " ".join(JAVA_OPTIONS)}
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output, env=environment) as process:
        try:
            yield
        finally:
            process.send_signal(end)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(30)
            process.kill()


@contextlib.contextmanager
def mounted(folder: Path) -> Iterator[None]:
    folder.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True, timeout=60)
    try:
        yield
    finally:
        subprocess.run(["umount", folder], check=True, timeout=60)


def options(flags: Json) -> list[str]:
    return [f"--{name}={value if isinstance(value, str) else json.dumps(value)}" for name, value in flags.items()]


@contextlib.contextmanager
def masters(folder: Path, marathon_flags: dict[str, str]) -> Iterator[None]:
    folder.mkdir(parents=True)
    settings = folder / "zoo.cfg"
    settings.write_text(
        f"dataDir={folder}\nclientPortAddress=127.0.0.1\nclientPort={ZOOKEEPER_PORT}\nadmin.enableServer=false\nforceSync=no\n"
    )
    zookeeper = ["java", *JAVA_OPTIONS, "-cp", ZOOKEEPER_CLASSES, "org.apache.zookeeper.server.ZooKeeperServerMain"]
    of_master = {
        "ip": "127.0.0.1",
        "hostname": "127.0.0.1",
        "port": MASTER_PORT,
        "registry": "in_memory",
        "allocation_interval": "50ms",
        "max_completed_tasks_per_framework": 0,
        "domain": domain("z1"),
    }
    of_marathon = {
        "master": f"127.0.0.1:{MASTER_PORT}",
        "zk": f"zk://127.0.0.1:{ZOOKEEPER_PORT}/marathon",
        "zk_connection_timeout": "60000",
        "zk_session_timeout": "60000",
        "hostname": "127.0.0.1",
        "http_address": "127.0.0.1",
        "http_port": str(MARATHON_PORT),
        "mesos_role": ROLE,
        "mesos_authentication_principal": "marathon",
        "min_revive_offers_interval": "100",
        "decline_offer_duration": "400",
        "task_launch_confirm_timeout": "3600000",
        "task_launch_timeout": "3600000",
        "task_reservation_timeout": "5000",
        # A reconciliation would take the staging instances out of the queue.
        "reconciliation_initial_delay": "3600000",
        "offer_matching_timeout": "30000",
        "launch_tokens": "10000",
        "logging_level": "warn",
        **marathon_flags,
    }
    words = [word for name, value in of_marathon.items() for word in (f"--{name}", value)]
    with (
        running([*zookeeper, str(settings)], folder / "zookeeper.log"),
        running(["mesos-master", *options(of_master)], folder / "master.log"),
        running(["marathon", *words], folder / "marathon.log"),
    ):
        wait_for("Marathon to register", lambda: marathon("/v2/info").get("frameworkId"))
        yield


@contextlib.contextmanager
def agents(folder: Path, own_flags: list[Json]) -> Iterator[None]:
    folder.mkdir(parents=True, exist_ok=True)
    for name in ("mesos-containerizer", "mesos-executor", "mesos-default-executor"):
        (folder / name).write_text("#!/bin/sh\nexec sleep 3600\n")
        (folder / name).chmod(0o755)
    with contextlib.ExitStack() as stack:
        for port, own in enumerate(own_flags, FIRST_AGENT_PORT):
            for source in (one["disk"]["source"] for one in own["resources"] if "disk" in one):
                stack.enter_context(mounted(Path(source[source["type"].lower()]["root"])))
            flags = {
                "ip": "127.0.0.1",
                "port": port,
                "master": f"127.0.0.1:{MASTER_PORT}",
                "work_dir": f"{folder}/{port}",
                "runtime_dir": f"{folder}/{port}/run",
                "fetcher_cache_dir": f"{folder}/{port}/cache",
                "launcher": "posix",
                "launcher_dir": str(folder),
                "isolation": "filesystem/posix",
                "systemd_enable_support": False,
                "switch_user": False,
                "registration_backoff_factor": "100ms",
                "executor_registration_timeout": "1hrs",
                "executor_shutdown_grace_period": "10ms",
                **own,
            }
            # With this signal, an agent ends its executors and unregisters.
            stack.enter_context(running(["mesos-agent", *options(flags)], folder / f"{port}.log", signal.SIGUSR1))
        wait_for("the agents to register", lambda: len(master("/slaves")["slaves"]) == len(own_flags))
        yield
    wait_for("the agents to leave", lambda: not master("/slaves")["slaves"])


@contextlib.contextmanager
def without_offers(agent_ids: Collection[str]) -> Iterator[None]:
    # Marathon also launches on an offer that Mesos has rescinded.
    wait_for("the end of all offers", lambda: not any(one["offered_resources_full"] for one in master("/slaves")["slaves"]))
    for one in agent_ids:
        call_master("deactivate_agent", {"agent_id": {"value": one}})
    yield
    for one in agent_ids:
        call_master("reactivate_agent", {"agent_id": {"value": one}})


def all_agents() -> set[str]:
    return {agent["id"] for agent in master("/slaves")["slaves"]}


def end_executors(folder: Path, name: str) -> None:
    """Ends the executors whose ids contain this name. An agent would wait for their registration first."""
    for file in folder.glob(f"*/meta/slaves/latest/frameworks/*/executors/*{name}*/runs/latest/pids/forked.pid"):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(file.read_text()), signal.SIGKILL)
        file.unlink()
