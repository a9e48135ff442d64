"""Replies of Marathon 1.11 about applications and pods, and settings of an ingress."""

from typing import Any

from mesostack_node.follower.settings import Settings

Json = dict[str, Any]

CREATED = "2026-01-01T10:00:00.815Z"
STARTED = "2026-01-01T10:00:02.794Z"
LATER = "2026-01-01T10:00:03.7Z"
ROUTER = "127.0.0.254"


def settings(**changes: Any) -> Settings:
    values: Json = {
        "address": "127.0.0.1",
        "masters": ["127.0.0.1"],
        "network": "127.0.0.0/8",
        "router": ROUTER,
        "groups": ["external"],
        "internal_groups": ["internal"],
        "client_addresses": False,
        "http_port": 80,
        "https_port": 443,
        "ports": [10000],
        "proxy_ports": [18407, 18408, 18409],
        "masters_ports": [15050],
        "own_ports": [5051],
        "agent_port": 0,
        "certificates": None,
        "acme_directory": None,
        "leaders_port": 0,
        "status_port": 0,
        "dns_port": 0,
        "state_directory": "",
        "run_directory": "",
        "refusing_file": "",
        "avoided_file": "",
    }
    return Settings(**(values | changes))


def task(port: int, **changes: Any) -> Json:
    """Returns a healthy task, whose id is `task-PORT`."""
    instance = f"instance [web.instance-6b1a5861-00d1-11f2-921c-5551520{port}]"
    result = {"alive": True, "consecutiveFailures": 0, "firstSuccess": LATER, "instanceId": instance, "lastSuccess": LATER}
    return {
        "appId": "/web",
        "healthCheckResults": [result],
        "host": "127.0.0.1",
        "id": f"task-{port}",
        "ipAddresses": [{"ipAddress": "192.168.254.2", "protocol": "IPv4"}],
        "ports": [port],
        "servicePorts": [],
        "slaveId": "c15c64fe-1062-466e-9e9e-e9a028f19589-S0",
        "state": "TASK_RUNNING",
        "stagedAt": CREATED,
        "startedAt": STARTED,
        "version": CREATED,
        "localVolumes": [],
        "role": "*",
    } | changes


def failing(port: int) -> Json:
    return task(port, healthCheckResults=[{"alive": False, "consecutiveFailures": 1, "lastFailure": LATER}])


def labels(**of_first_port: str) -> dict[str, str]:
    return {"HAPROXY_GROUP": "external"} | {f"HAPROXY_0_{name}": value for name, value in of_first_port.items()}


def application(app_id: str, its_labels: dict[str, str], tasks: list[Json], changed_at: str = CREATED, **changes: Any) -> Json:
    return {
        "id": app_id,
        "cmd": "exec python3 -m http.server $PORT0",
        "healthChecks": [{"gracePeriodSeconds": 300, "intervalSeconds": 2, "portIndex": 0, "protocol": "MESOS_HTTP"}],
        "instances": len(tasks),
        "labels": its_labels,
        "networks": [{"mode": "host"}],
        "portDefinitions": [{"port": 10007, "name": "http", "protocol": "tcp"}],
        "version": changed_at,
        "versionInfo": {"lastScalingAt": changed_at, "lastConfigChangeAt": changed_at},
        "deployments": [],
        "readinessCheckResults": [],
        "tasks": tasks,
    } | changes


def pod(pod_id: str, its_labels: dict[str, str], ports: dict[int, str]) -> Json:
    """Returns the status of a pod. `ports` has each instance's port and status."""
    server = {"name": "server", "endpoints": [{"name": "http", "hostPort": 0}], "healthCheck": {"tcp": {"endpoint": "http"}}}
    containers = [{"name": "writer"}, server]
    instances = [
        {
            "id": f"instance-{port}",
            "status": status,
            "agentHostname": "127.0.0.1",
            "agentId": "c15c64fe-1062-466e-9e9e-e9a028f19589-S0",
            "containers": [
                {"name": "server", "status": "TASK_RUNNING", "endpoints": [{"name": "http", "allocatedHostPort": port}]},
                {"name": "writer", "status": "TASK_RUNNING", "endpoints": []},
            ],
        }
        for port, status in ports.items()
    ]
    scaling = {"kind": "fixed", "instances": len(ports)}
    spec = {"id": pod_id, "labels": its_labels, "version": CREATED, "containers": containers, "scaling": scaling}
    return {"id": pod_id, "spec": spec, "status": "STABLE", "instances": instances}
