"""The restart of a leading Marathon whose heap is filling.

Marathon 1.11 keeps a launcher and some locks for each application id that it has ever launched. That is about 10 kB for each job,
so one schedule that is due each minute fills a heap of 300 MB within two weeks. No flag changes that, and a restart frees it all.

Java tells the use of its pool for old objects only after a collection of that pool, so the use can jump to 99 %. The pools for
new objects then still have room for days.
"""

from typing import Any

from .. import http_client
from .own_marathon import leads, restart
from .settings import MarathonHeap

# The percentage from which the restart no longer waits for the end of deployments, since a deployment can last forever.
_URGENT_PERCENT = 90
# The names of the pool for old objects, in Java's collectors.
_OLD_POOLS = ("tenured-gen", "g1-old-gen", "ps-old-gen", "cms-old-gen", "zheap", "zgc-old-generation", "shenandoah")


def restart_if_due(address: str, settings: MarathonHeap) -> None:
    if not leads(address, settings):
        return
    metrics = http_client.request(f"{address}:{settings.port}", "/metrics", 30).json()
    if is_due(metrics, settings):
        restart(settings, f"{used_percent(metrics)} % of its heap for old objects are in use")


def is_due(metrics: Any, settings: MarathonHeap) -> bool:
    # After few deployments, the heap has only what a restart would read again.
    if _find(metrics["counters"], "deployments.counter").get("count", 0) < settings.deployments:
        return False
    is_deploying = _find(metrics["gauges"], "deployments.active.gauge")["value"] > 0
    return used_percent(metrics) >= (_URGENT_PERCENT if is_deploying else settings.percent)


def used_percent(metrics: Any) -> int:
    """Returns the share of the pool for old objects that the last collection has left in use."""
    gauges = metrics["gauges"]
    for pool in _OLD_POOLS:
        if used := _find(gauges, f"jvm.memory.pools.{pool}.used-after-gc.gauge.bytes"):
            return int(100 * used["value"] / _find(gauges, f"jvm.memory.pools.{pool}.max.gauge.bytes")["value"])
    raise ValueError("Marathon has an unknown garbage collector: remove its option from [environment.marathon]")


def _find(metrics: dict[str, Any], name: str) -> Any:
    """Returns the fields of a metric, or no fields. Each name begins with the value of the flag `metrics_name_prefix`."""
    return next((fields for whole, fields in metrics.items() if whole.endswith(f".{name}")), {})
