"""The applications of the test. All have a route."""

from pathlib import Path
from typing import Any

from cluster import Cluster, Failure, wait_for

# The number of agents on which each application has a healthy task. The application `unhealthy` never has one.
HEALTHY = {"web": 2, "single": 1, "database": 1}
NAMES = (*HEALTHY, "unhealthy")
PREFIX = "/faults-"


def definition(name: str, volume: bool) -> dict[str, Any]:
    # Without `portIndex`, Marathon accepts the check, and no task becomes healthy.
    check = {"protocol": "MESOS_HTTP", "portIndex": 0, "intervalSeconds": 3, "timeoutSeconds": 10, "delaySeconds": 0}
    common = {
        "id": PREFIX + name,
        "instances": HEALTHY.get(name, 1),
        "cpus": 0.1,
        "mem": 64,
        "cmd": 'exec python3 -c "$SERVER"',
        "env": {"SERVER": Path(__file__).with_name("server.py").read_text()},
        "constraints": [["hostname", "UNIQUE"]],
        "healthChecks": [check],
        "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": f"{name}.faults.example"},
    }
    own: dict[str, dict[str, Any]] = {
        # Marathon runs a check of this protocol itself, and looks up the agent's name for it.
        "single": {"healthChecks": [check | {"protocol": "HTTP"}]},
        "unhealthy": {
            "cmd": "exec sleep infinity",
            "healthChecks": [check | {"intervalSeconds": 30, "maxConsecutiveFailures": 0}],
        },
        "database": {
            "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 50}}]},
            "unreachableStrategy": "disabled",
            "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0},
        }
        if volume
        else {},
    }
    return common | own.get(name, {})


def start(cluster: Cluster, name: str, volume: bool = False) -> None:
    cluster.marathon.ask("POST", "/v2/apps", definition(name, volume))


def remove(cluster: Cluster, names: tuple[str, ...]) -> None:
    """Removes those of the applications that exist, and waits until their tasks are gone."""
    ids = {PREFIX + name for name in names}

    def are_gone() -> bool:
        try:
            existing = ids & {app["id"] for app in cluster.marathon.ask("GET", "/v2/apps")["apps"]}
            for one in existing:
                cluster.marathon.ask("DELETE", f"/v2/apps{one}?force=true")
            deployments = cluster.marathon.ask("GET", "/v2/deployments")
        except Failure:
            return False
        return not existing and not any(ids & set(deployment["affectedApps"]) for deployment in deployments)

    wait_for("the test's applications are removed", 120, are_gone)


def agents_of_tasks(cluster: Cluster) -> dict[str, set[str]]:
    """Returns the agents with a healthy task of each application."""
    agents: dict[str, set[str]] = {}
    for name in HEALTHY:
        tasks = cluster.marathon.ask("GET", f"/v2/apps{PREFIX}{name}")["app"].get("tasks", [])
        running = [task for task in tasks if task["state"] == "TASK_RUNNING"]
        hosts = [task["host"] for task in running if any(result["alive"] for result in task.get("healthCheckResults", []))]
        agents[name] = {cluster.node_of_host.get(host) or cluster.node_of_host.get(host.split(".")[0], host) for host in hosts}
    return agents


def await_tasks(cluster: Cluster) -> None:
    """Waits until the applications have their healthy tasks, and their routes."""

    def answer() -> bool:
        try:
            return all(cluster.routed(name).ask("GET", "/") for name in HEALTHY)
        except Failure:
            return False

    wait_for("the test's applications answer", 120, answer)
