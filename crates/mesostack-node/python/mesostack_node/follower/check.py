"""Remarks about the labels of definitions that Marathon has not seen yet."""

from contextlib import suppress
from dataclasses import replace

from . import labels, workloads
from .settings import Settings
from .workloads import Json, Workload


def remarks(definition: Json, settings: Settings) -> list[str]:
    # Marathon will assign a port of its range to an application's service port 0. That can be one of ingress.ports.
    unlisted = next(port for port in labels.SERVICE_PORTS if port not in (*settings.ports, *settings.masters_ports))
    listed = next((port for port in settings.ports if port in labels.SERVICE_PORTS), unlisted)
    with suppress(AttributeError, LookupError, TypeError, ValueError):
        workload = _workload(definition | {"version": "", "labels": definition.get("labels") or {}})
        routes, found = labels.routes(_with_service_port(workload, unlisted), settings)
        certain = list(filter(None, map(labels.bypass, routes)))
        possible = filter(None, map(labels.bypass, labels.routes(_with_service_port(workload, listed), settings)[0]))
        return (
            certain + [f"if Marathon assigns the service port {listed}, {one}" for one in possible if one not in certain] + found
        )
    return ["its labels were not checked: its id, its labels or its ports are not in Marathon's format"]


def _with_service_port(workload: Workload, assigned: int) -> Workload:
    """Gives this service port to each port of an application that has none. A pod has no service ports."""
    ports = tuple(replace(one, service_port=one.service_port or assigned) for one in workload.ports)
    return workload if workload.is_pod else replace(workload, ports=ports)


def _workload(definition: Json) -> Workload:
    """Reads a definition with Marathon's defaults, and with its older forms of ports."""
    if "containers" in definition:
        return workloads.of_pod({"spec": definition})
    container = definition.get("container") or {}
    docker = container.get("docker") or {}
    modes = {network.get("mode", "container") for network in definition.get("networks") or []} | {docker.get("network")}
    mappings = container.get("portMappings") or docker.get("portMappings") or []
    if modes & {"container/bridge", "BRIDGE"}:
        mappings = [{"hostPort": 0} | one for one in mappings or [{}]]
    elif modes & {"container", "USER"}:
        mappings = mappings or [{}]
    ports = definition.get("portDefinitions", [{"port": port} for port in definition.get("ports", [0])])
    return workloads.of_application(
        definition | {"instances": 0, "container": {"portMappings": mappings}, "portDefinitions": ports}
    )
