"""The part of a job that follows from its application. `definition.rs` makes it too, and `job-examples.json` tests both."""

from copy import deepcopy
from typing import Any

# Seconds before Marathon launches a second task, whose ticket would be refused.
_RELAUNCH_SECONDS = 3600


def of_application(application: Any, fields: list[str], ticket_url: str) -> Any:
    job = {name: deepcopy(application[name]) for name in fields if application.get(name) is not None}
    _remove_ports(job)
    if container := job.get("container"):
        _remove_own_volumes(container)
    # The ticket is the last download, so that it is used only if the others have succeeded.
    if job.get("uris"):
        job["uris"].append(ticket_url)
    else:
        job.pop("uris", None)
        job["fetch"] = [*job.get("fetch", []), {"uri": ticket_url, "extract": False}]
    return job | {"backoffSeconds": _RELAUNCH_SECONDS, "maxLaunchDelaySeconds": _RELAUNCH_SECONDS}


def _remove_ports(job: Any) -> None:
    container = job.get("container", {})
    docker = container.get("docker") or {}
    container.pop("portMappings", None)
    docker.pop("portMappings", None)
    if docker.get("network", "HOST") == "HOST" and all(network.get("mode") == "host" for network in job.get("networks", [])):
        job["portDefinitions"] = []


def _remove_own_volumes(container: Any) -> None:
    """Removes the persistent and external volumes, and the volumes that give these another path."""
    if volumes := container.get("volumes"):
        own = [one for one in volumes if "persistent" in one or "external" in one]
        paths = {one.get("containerPath") for one in own}
        container["volumes"] = [one for one in volumes if one not in own and one.get("hostPath", "").split("/")[0] not in paths]
