"""The restart of a leading Marathon whose heap is filling.

Marathon 1.11 keeps a launcher and some locks for each application id that it has ever launched. That is about 10 kB for each job,
so one schedule that is due each minute fills a heap of 300 MB within two weeks. No flag changes that, and a restart frees it all.
"""

import subprocess
from typing import Any

from .. import http_client
from .settings import MarathonHeap

# The percentage from which the restart no longer waits for the end of deployments, since a deployment can last forever.
_URGENT_PERCENT = 90
# The names of the pool for old objects, in Java's collectors.
_OLD_POOLS = ("tenured-gen", "g1-old-gen", "ps-old-gen", "cms-old-gen")


def restart_if_due(address: str, settings: MarathonHeap) -> None:
    own = f"{address}:{settings.port}"
    try:
        leader = http_client.request(own, "/v2/leader", 10).json()["leader"]
    except http_client.ERRORS:
        # `mesostack status` reports a Marathon that does not answer.
        return
    if leader != own:
        return
    metrics = http_client.request(own, "/metrics", 30).json()
    if is_due(metrics, settings):
        print(f"Marathon restarts, since {used_percent(metrics)} % of its heap for old objects are in use", flush=True)
        subprocess.run(["systemctl", "try-restart", "--no-block", settings.unit], check=True, timeout=60)


def is_due(metrics: Any, settings: MarathonHeap) -> bool:
    # After few deployments, the heap has only what a restart would read again.
    if metrics["counters"].get("marathon.deployments.counter", {}).get("count", 0) < settings.deployments:
        return False
    is_deploying = metrics["gauges"]["marathon.deployments.active.gauge"]["value"] > 0
    return used_percent(metrics) >= (_URGENT_PERCENT if is_deploying else settings.percent)


def used_percent(metrics: Any) -> int:
    """Returns the share of the pool for old objects that the last collection has left in use, or 0 without such a pool."""
    gauges = metrics["gauges"]
    for pool in _OLD_POOLS:
        if used := gauges.get(f"marathon.jvm.memory.pools.{pool}.used-after-gc.gauge.bytes"):
            return int(100 * used["value"] / gauges[f"marathon.jvm.memory.pools.{pool}.max.gauge.bytes"]["value"])
    return 0
