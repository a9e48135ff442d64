"""The decision to restart Marathon. The part `aging` of tests/real has the real Marathon."""

import unittest
from typing import Any

from mesostack_node.upkeep.marathon_heap import is_due
from mesostack_node.upkeep.settings import MarathonHeap

SETTINGS = MarathonHeap("marathon.service", 8080, percent=75, deployments=1000)


def metrics(pool: str, percent: int, deployments: int, active: int, prefix: str = "marathon") -> Any:
    gauges = {
        "deployments.active.gauge": active,
        f"jvm.memory.pools.{pool}.used-after-gc.gauge.bytes": 2 * percent,
        f"jvm.memory.pools.{pool}.used.gauge.bytes": 199,
        f"jvm.memory.pools.{pool}.max.gauge.bytes": 200,
    }
    return {
        "gauges": {f"{prefix}.{name}": {"value": float(value)} for name, value in gauges.items()},
        "counters": {f"{prefix}.deployments.counter": {"count": deployments}},
    }


class Restarts(unittest.TestCase):
    def test_a_filled_heap_restarts_marathon_after_many_deployments_and_waits_for_a_running_deployment(self) -> None:
        for pool in ("tenured-gen", "g1-old-gen", "zheap", "shenandoah"):
            for percent, deployments, active, wanted in (
                (74, 1000, 0, False),
                (75, 1000, 0, True),
                (99, 999, 0, False),
                (89, 1000, 1, False),
                (90, 1000, 1, True),
            ):
                self.assertEqual(is_due(metrics(pool, percent, deployments, active), SETTINGS), wanted, (pool, percent))

    def test_the_metrics_can_have_another_prefix(self) -> None:
        self.assertTrue(is_due(metrics("tenured-gen", 75, 1000, 0, prefix="prod.shop"), SETTINGS))

    def test_an_unknown_collector_is_an_error(self) -> None:
        self.assertRaisesRegex(ValueError, "unknown garbage collector", is_due, metrics("other", 99, 9999, 0), SETTINGS)
