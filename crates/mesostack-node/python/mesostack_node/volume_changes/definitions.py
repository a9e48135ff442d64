"""Definitions of applications and pods, and the placeholders that are made of them."""

import re
from collections import Counter
from enum import Enum
from typing import Any

Json = dict[str, Any]

# Mesos fails a launch of this user before it creates a container. The command is for agents that do not switch users.
NO_USER = "mesostack-placeholder"
_COMMAND = "exit 1"
# The fields that tell where an instance fits, at any depth.
_PLACING = {
    *("cpus", "mem", "disk", "gpus", "resources", "executorResources", "containers", "container", "role"),
    *("requirePorts", "portDefinitions", "portMappings", "endpoints", "port", "hostPort", "volumes", "persistent", "size"),
    *("scheduling", "placement", "acceptedResourceRoles", "constraints", "fieldName", "operator", "value", "type"),
}


class Kind(str, Enum):
    APP = "application"
    POD = "pod"


def instances(kind: Kind, definition: Json) -> int:
    return int((definition if kind is Kind.APP else definition.get("scaling", {})).get("instances", 1))


def with_instances(kind: Kind, definition: Json, number: int) -> Json:
    return definition | ({"instances": number} if kind is Kind.APP else {"scaling": {"kind": "fixed", "instances": number}})


def volume_sizes(kind: Kind, definition: Json) -> dict[str, int]:
    """Returns the size of each persistent volume in MiB, by the path of an application's volume or the name of a pod's."""
    volumes = (definition.get("container", {}) if kind is Kind.APP else definition).get("volumes", [])
    name = "containerPath" if kind is Kind.APP else "name"
    return {volume[name]: volume["persistent"]["size"] for volume in volumes if volume.get("persistent")}


def placeholder(kind: Kind, definition: Json, number: int, hosts: list[str], labels: dict[str, str]) -> Json:
    """Returns a definition that reserves the same resources, and runs nothing. `hosts` has the agent of each instance, if any."""
    common = with_instances(kind, definition, number) | {"user": NO_USER, "labels": definition.get("labels", {}) | labels}
    constraints = _pinning(hosts)
    if kind is Kind.APP:
        common.pop("args", None)
        # A delay would hold back the launches of the other instances.
        delay = {"backoffSeconds": 0, "backoffFactor": 1}
        return common | delay | {"cmd": _COMMAND, "constraints": definition.get("constraints", []) + constraints}
    containers = [one | {"user": NO_USER, "exec": {"command": {"shell": _COMMAND}}} for one in definition["containers"]]
    scheduling = definition.get("scheduling", {})
    placement = scheduling.get("placement", {})
    named = [{"fieldName": field, "operator": operator, "value": value} for field, operator, value in constraints]
    placement = placement | {"constraints": placement.get("constraints", []) + named}
    scheduling = scheduling | {"placement": placement, "backoff": {"backoff": 0, "backoffFactor": 1}}
    return common | {"containers": containers, "scheduling": scheduling}


def is_placeholder(definition: Json, label: str) -> bool:
    """A team can copy the label, and cannot name the user."""
    return label in definition.get("labels", {}) and definition.get("user") == NO_USER


def _pinning(hosts: list[str]) -> list[list[str]]:
    counts = Counter(hosts)
    constraints = [["hostname", "LIKE", "|".join(map(re.escape, sorted(counts)))]] if hosts else []
    if len(counts) > 1:
        constraints.append(["hostname", "MAX_PER", str(max(counts.values()))])
    return constraints


def needs(value: Any) -> Any:
    """Reduces a definition to the resources and the constraints of an instance, so that another team may see it."""
    if isinstance(value, dict):
        return {name: needs(one) for name, one in value.items() if name in _PLACING}
    return list(map(needs, value)) if isinstance(value, list) else value
