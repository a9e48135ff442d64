"""The growth of a Java heap by class.

A heap's size differs by more from one collection to the next than a few rounds leak. But a leak keeps objects of the same classes
in each round, while caches and the compiler's data fill up early.
"""

from typing import NamedTuple

from .measurement import Heap, Instances

_NONE = Instances(0, 0)
# The bytes a round from which a class grows without new objects, as an array does. ZooKeeper has room for twice as much.
_GROWING_BYTES = 1024


class ClassGrowth(NamedTuple):
    name: str
    # Both numbers are for one round.
    objects: float
    size: float


def growing_classes(start: Heap, at_n: Heap, at_2n: Heap, rounds: int) -> list[ClassGrowth]:
    """Returns the classes that gain an object or a kB a round in both halves, each with its lower gain. The largest is first."""
    found = []
    for name, last in at_2n.items():
        first, middle = start.get(name, _NONE), at_n.get(name, _NONE)
        objects = min(middle.objects - first.objects, last.objects - middle.objects)
        size = min(middle.size - first.size, last.size - middle.size)
        if (objects >= rounds and size > 0) or size >= _GROWING_BYTES * rounds:
            found.append(ClassGrowth(name, objects / rounds, size / rounds))
    return sorted(found, key=lambda growth: -growth.size)


def size_of(heap: Heap) -> int:
    return sum(instances.size for instances in heap.values())
