"""Marathon's applications and pods, reduced to what routes and names depend on."""

import re
from dataclasses import dataclass
from enum import Enum
from typing import Any

Json = dict[str, Any]

# Marathon's own rule is narrower. An id becomes part of names in HAProxy's configuration.
_ID = re.compile(r"/[a-z0-9][a-z0-9./-]{0,999}")


class Health(Enum):
    HEALTHY = "healthy"
    FAILING = "failing"
    # Marathon has no result: the task is new, or another Marathon has just begun to lead.
    UNKNOWN = "unknown"
    # The task runs, and its definition has no health check.
    UNCHECKED = "unchecked"
    # Mesos has lost the connection to the task's agent. The task may still run.
    UNREACHABLE = "unreachable"


@dataclass(frozen=True, slots=True)
class Port:
    name: str | None
    protocols: tuple[str, ...]
    service_port: int | None
    # False for a port that exists only inside a container's network.
    is_on_host: bool


@dataclass(frozen=True, slots=True)
class Task:
    """A running or unreachable task of an application, or such an instance of a pod."""

    id: str
    host: str
    agent_id: str
    # The agent's port for each port of the definition.
    ports: tuple[int | None, ...]
    health: Health


@dataclass(frozen=True, slots=True)
class Workload:
    """An application or a pod."""

    id: str
    is_pod: bool
    # Time of the last change of its definition, apart from scaling.
    changed_at: str
    # Time of the last change of any kind, as Marathon writes it.
    version: str
    wanted: int
    # Labels that begin with HAPROXY_, in any case.
    labels: dict[str, str]
    ports: tuple[Port, ...]
    tasks: tuple[Task, ...]
    user: str | None


def is_id(text: object) -> bool:
    return isinstance(text, str) and _ID.fullmatch(text) is not None


def of_application(app: Json) -> Workload:
    """Reads an application with its embedded tasks and results of readiness checks."""
    mappings = (app.get("container") or {}).get("portMappings")
    if mappings:
        ports = [_port(one, one.get("servicePort"), "hostPort" in one) for one in mappings]
    else:
        ports = [_port(one, one.get("port"), True) for one in app.get("portDefinitions", [])]
    ready = {result["taskId"] for result in app.get("readinessCheckResults", []) if result["ready"]}
    # Marathon checks the readiness of new tasks only, and only during their deployment.
    checks_readiness = bool(app.get("readinessChecks") and app.get("deployments"))
    tasks = []
    for task in app.get("tasks", []):
        if task.get("state") not in ("TASK_RUNNING", "TASK_UNREACHABLE"):
            continue
        health = _health(task, len(app.get("healthChecks", [])))
        awaits_readiness = checks_readiness and task["version"] == app["version"] and task["id"] not in ready
        if task["state"] == "TASK_UNREACHABLE":
            health = Health.UNREACHABLE
        elif health is not Health.FAILING and awaits_readiness:
            health = Health.UNKNOWN
        numbers = iter(task.get("ports", []))
        allocated = tuple(_number(next(numbers, None)) if port.is_on_host else None for port in ports)
        tasks.append(Task(task["id"], task["host"], task.get("slaveId", ""), allocated, health))
    changed_at = app.get("versionInfo", {}).get("lastConfigChangeAt", app["version"])
    return _workload(app, False, changed_at, app["instances"], ports, tasks)


def of_pod(status: Json) -> Workload:
    """Reads the status of a pod. Its ports are the endpoints of its containers, in their order."""
    pod = status["spec"]
    endpoints = [endpoint for container in pod["containers"] for endpoint in container.get("endpoints", [])]
    ports = [_port(endpoint, None, "hostPort" in endpoint) for endpoint in endpoints]
    is_checked = any("healthCheck" in container for container in pod["containers"])
    tasks = []
    for instance in status.get("instances", []):
        containers = instance.get("containers", [])
        # A container that prepares something can have finished.
        states = {container["status"] for container in containers} - {"TASK_FINISHED"}
        if states not in ({"TASK_RUNNING"}, {"TASK_UNREACHABLE"}):
            continue
        found = {one["name"]: one for container in containers for one in container.get("endpoints", [])}
        allocated = tuple(_number(found.get(port.name, {}).get("allocatedHostPort")) for port in ports)
        if states == {"TASK_UNREACHABLE"}:
            health = Health.UNREACHABLE
        elif instance["status"] == "STABLE":
            health = Health.HEALTHY if is_checked else Health.UNCHECKED
        else:
            health = Health.FAILING
        host, agent_id = instance["agentHostname"], instance.get("agentId", "")
        tasks.append(Task(instance["id"], host, agent_id, allocated, health))
    return _workload(pod, True, pod["version"], pod.get("scaling", {}).get("instances", 1), ports, tasks)


def _workload(definition: Json, is_pod: bool, changed_at: str, wanted: int, ports: list[Port], tasks: list[Task]) -> Workload:
    if not is_id(definition["id"]):
        raise ValueError("its id has characters that Marathon does not allow")
    labels = {
        key: str(value) for key, value in definition.get("labels", {}).items() if key.strip().upper().startswith("HAPROXY_")
    }
    version = str(definition["version"])
    user = definition.get("user")
    return Workload(definition["id"], is_pod, _time(changed_at), version, int(wanted), labels, tuple(ports), tuple(tasks), user)


def _port(definition: Json, service_port: object, is_on_host: bool) -> Port:
    protocols = definition.get("protocol") or "tcp"
    known = tuple(protocol for protocol in ("tcp", "udp") if protocol in protocols)
    return Port(definition.get("name"), known, _number(service_port), is_on_host)


def _number(port: object) -> int | None:
    return port if isinstance(port, int) and 0 < port < 65536 else None


def _health(task: Json, checks: int) -> Health:
    """Judges a task by its own results. A task that replaces another inherits that one's results at first."""
    if not checks:
        return Health.UNCHECKED
    started = _time(task.get("startedAt"))
    results = task.get("healthCheckResults", [])
    if any(not result["alive"] and _time(result.get("lastFailure")) > started for result in results):
        return Health.FAILING
    passed = sum(result["alive"] and _time(result.get("lastSuccess")) >= started for result in results)
    return Health.HEALTHY if passed >= checks else Health.UNKNOWN


def _time(text: str | None) -> str:
    """Returns a time in UTC as text that sorts by time. Marathon omits zeros at the end of a fraction."""
    return (text or "").rstrip("Z")
