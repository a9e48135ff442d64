"""Adds a measurement up to quantities. Each path and each process belongs to one, whether or not the test knows it."""

from collections import Counter
from enum import Enum
from functools import cache
from itertools import pairwise
from typing import NamedTuple

from .bounds import Bound, bound_of
from .measurement import Measurement, Tree
from .places import folder_of, general, is_counted, node_of


class Unit(Enum):
    ZNODES = "znodes"
    ZNODE_BYTES = "bytes of znodes"
    FILES = "files"
    FILE_BYTES = "bytes of files"
    MEMBERS = "members of lists"
    RESOURCES = "resources"
    TAG_BYTES = "bytes of tags"
    PROCESSES = "processes"
    OPEN_FILES = "open files"
    MEMORY = "bytes of memory"
    HEAP = "bytes of heap"


class Quantity(NamedTuple):
    unit: Unit
    # A folder or a process. With a bound, it is only the node, which znodes do not have.
    place: str
    bound: Bound | None = None


_COUNTS = {Tree.ZNODES: Unit.ZNODES, Tree.FILES: Unit.FILES, Tree.LISTS: Unit.MEMBERS, Tree.CLOUD: Unit.RESOURCES}
_BYTES = {Tree.ZNODES: Unit.ZNODE_BYTES, Tree.FILES: Unit.FILE_BYTES, Tree.CLOUD: Unit.TAG_BYTES}


def of_trees(measurement: Measurement) -> Counter[Quantity]:
    """Returns the entries and their bytes by folder. All entries that a bound covers on a node are one quantity."""
    totals: Counter[Quantity] = Counter()
    for tree, sizes in measurement.trees.items():
        for path, size in sizes.items():
            for quantity in _quantities_of(tree, path):
                totals[quantity] += 1 if quantity.unit is _COUNTS[tree] else size
    return totals


@cache
def _quantities_of(tree: Tree, path: str) -> list[Quantity]:
    bound = bound_of(tree, path)
    place = folder_of(path) if bound is None else "" if tree is Tree.ZNODES else node_of(path)
    return [Quantity(units[tree], place, bound) for units in (_COUNTS, _BYTES) if tree in units and is_counted(tree, path)]


def of_processes(measurement: Measurement) -> Counter[Quantity]:
    totals: Counter[Quantity] = Counter()
    for process in measurement.processes:
        totals[Quantity(Unit.PROCESSES, general(process.name))] += 1
        totals[Quantity(Unit.OPEN_FILES, general(process.name))] += process.open_files
        totals[Quantity(Unit.MEMORY, general(process.name))] += process.memory
    return totals


def of_appended_entries(measurements: list[Measurement]) -> list[Counter[Quantity]]:
    """Returns the bytes of the entries that grow with each measurement, below a bound that limits only their number."""
    totals = [Counter[Quantity]() for _ in measurements]
    for tree, unit in _BYTES.items():
        for path in measurements[0].tree(tree):
            sizes = [measurement.tree(tree).get(path, 0) for measurement in measurements]
            grows = all(earlier < later for earlier, later in pairwise(sizes))
            if grows and (bound := bound_of(tree, path)) and not bound.limits_appending:
                for total, size in zip(totals, sizes, strict=True):
                    total[Quantity(unit, general(path))] += size
    return totals
