"""Loads the rules on the traffic of teams, and logs what they refuse.

Each launch of a task loads them first, so no task listens at a port whose rules are those of an earlier task.
"""

import json
import pwd
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from .. import http_client, locks
from ..teams import OTHERS
from . import agent, hardware_address, networks, traffic_rules
from .settings import Separation, Settings
from .traffic_rules import Task

_LOCK_FILE = Path("/run/mesostack-traffic.lock")
_RETRY_SECONDS = 2
# The seconds after which a refusal is in the log.
_LOG_SECONDS = 10
# The seconds after which the ports of ended tasks leave the rules, and after which removed rules return.
_RELOAD_SECONDS = 60
# The time for which a launch waits for an agent that restarts.
_LAUNCH_SECONDS = 30
_TIMEOUT = 60
_SSH_PORT = 22
_ERRORS = (*http_client.ERRORS, subprocess.SubprocessError)


def prepare_launch(settings: Settings) -> dict[str, Any]:
    """Loads the rules, also from the network of a new container. Returns the agent's tasks."""
    deadline = time.monotonic() + _LAUNCH_SECONDS
    while True:
        try:
            return networks.call_in(networks.OF_AGENT, lambda: _load(settings))
        except _ERRORS as error:
            if time.monotonic() > deadline:
                sys.exit(f"the task has not started, since its agent could not load the rules on the traffic of teams: {error}")
        time.sleep(_RETRY_SECONDS)


def hardware_address_of(settings: Settings, task: Any) -> str:
    """Returns the MAC address for a team's container in Docker's bridge network, and else an empty text."""
    label = settings.label_of(task.get("user"))
    is_in_bridge = task.get("container", {}).get("docker", {}).get("network") == "BRIDGE"
    return hardware_address.new(label) if label and is_in_bridge else ""


def task_of(listed: Any, of_executors: dict[str, list[Any]], executor_user_id: int | None = None) -> Task:
    """Reads a task of the agent's `GET_TASKS`. The ports of a pod are among the resources of its executor."""
    name, is_of_marathon, _ = listed["task_id"]["value"].rpartition(".instance-")
    resources = listed.get("resources", []) + of_executors.get(listed.get("executor_id", {}).get("value"), [])
    ranges = (one for resource in resources if resource["name"] == "ports" for one in resource["ranges"]["range"])
    ports = [port for one in ranges for port in range(int(one["begin"]), int(one["end"]) + 1)]
    return Task("/" + name.replace("_", "/") if is_of_marathon else "", listed.get("user"), ports, executor_user_id)


def explanation(separation: Separation, tasks: list[Task], label: int, port: int) -> str:
    names = {number: f"the team {name}" for name, number in separation.traffic.labels.items()}
    sender = names.get(label, f"a client {OTHERS}" if label == traffic_rules.OF_OTHERS else "an unknown team")
    if port == _SSH_PORT:
        return f"refused {sender} at the port of sshd, which each `mesostack audit` tries as a team"
    if application := next((task.application for task in tasks if port in task.ports), ""):
        return f"refused {sender} at the port {port} of {application}: [clients] in mesostack.toml says who may connect"
    return f"refused {sender} at the port {port}, which no application has: use an agent's address and a definition's port"


def watch(settings: Settings) -> None:
    separation = settings.separation
    due_at, last_problem = 0.0, ""
    logged: set[tuple[int, int]] = set()
    while True:
        try:
            if time.monotonic() >= due_at:
                _load(settings)
                due_at = time.monotonic() + _RELOAD_SECONDS
            refused = _refused(separation.table) if separation.traffic.is_separated else set()
            if new := refused - logged:
                tasks = _with_ports(settings, agent.tasks(settings))
                print("\n".join(explanation(separation, tasks, *one) for one in sorted(new)), flush=True)
            logged, last_problem = refused, ""
        except _ERRORS as error:
            if str(error) != last_problem:
                print(f"could not load the rules on traffic, and tries again: {error}", flush=True)
            due_at, last_problem = 0, str(error)
        time.sleep(_RETRY_SECONDS if last_problem else _LOG_SECONDS)


def _load(settings: Settings) -> dict[str, Any]:
    separation = settings.separation
    with locks.held(_LOCK_FILE):
        tasks = agent.tasks(settings)
        trusted_here = [separation.pod_user_id, pwd.getpwnam(separation.login).pw_uid]
        _nft("-f", "-", given=traffic_rules.text(settings, _with_ports(settings, tasks), trusted_here))
    return tasks


def _with_ports(settings: Settings, tasks: dict[str, Any]) -> list[Task]:
    of_executors = agent.resources_of_executors(settings) if any("executor_id" in one for one in tasks.values()) else {}
    return [task_of(one, of_executors, agent.executor_user_id(settings, one)) for one in tasks.values()]


def _refused(table: str) -> set[tuple[int, int]]:
    """Lists the labels and the ports of the last minute's refusals."""
    listed = json.loads(_nft("-j", "list", "set", *table.split(), "refused"))
    pairs = (one["elem"]["val"]["concat"] for one in listed["nftables"][-1]["set"].get("elem", []))
    return {(label, port) for label, port in pairs}


def _nft(*arguments: str, given: str = "") -> str:
    ended = subprocess.run(["/usr/sbin/nft", *arguments], input=given, capture_output=True, text=True, timeout=_TIMEOUT)
    if ended.returncode:
        raise OSError(f"nft says {ended.stderr[:300]!a}")
    return ended.stdout
