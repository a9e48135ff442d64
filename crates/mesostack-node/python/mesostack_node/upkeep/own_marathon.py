"""The Marathon of this master: whether it leads, its deployments, and its restart."""

import subprocess
import time

from .. import http_client
from .settings import MarathonHeap


def leads(address: str, settings: MarathonHeap) -> bool:
    own = f"{address}:{settings.port}"
    try:
        return bool(http_client.request(own, "/v2/leader", 10).json()["leader"] == own)
    except http_client.ERRORS:
        # `mesostack status` reports a Marathon that does not answer.
        return False


def running_deployments(address: str, settings: MarathonHeap) -> set[str]:
    # Marathon lists a deployment that it has just stored only after the deployment's first step has begun.
    time.sleep(5)
    return {one["id"] for one in http_client.request(f"{address}:{settings.port}", "/v2/deployments", 30).json()}


def restart(settings: MarathonHeap, reason: str) -> None:
    print(f"Marathon restarts, since {reason}", flush=True)
    subprocess.run(["systemctl", "try-restart", "--no-block", settings.unit], check=True, timeout=60)
