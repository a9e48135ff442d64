"""The day on which the load of `kinds` reaches each limit, from the slopes of the kinds of work that ran alone."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from .kinds import DAYS_OF_A_YEAR, rounds_in_load
from .places import node_of
from .quantities import Unit
from .verdict import Row

GOAL_DAYS = 10 * DAYS_OF_A_YEAR
LAST_DAY = 100 * DAYS_OF_A_YEAR

_MB = 1 << 20
# Marathon's client of ZooKeeper refuses a list of more than 4 MB.
_CHILDREN = 150_000
# A master with 1 GB gives 200 MB to ZooKeeper's heap, and 300 MB to Marathon's. Both use about 50 MB on a new cluster, and Java's
# collector needs a fifth.
_ZOOKEEPER_HEAP, _MARATHON_HEAP = 110 * _MB, 190 * _MB
# The heap that a znode takes beside its data.
_BYTES_OF_A_ZNODE = 400
# The memory that such a master has left beside the heaps, and one half of a disk with 10 GB.
MEMORY = 100 * _MB
_DISK, _INODES = 5_000 * _MB, 320_000
_BYTES_OF_A_BLOCK = 4096
# The defaults of systemd and of a CloudStack account. Mesos' longest list by default is that of its registry.
_OPEN_FILES, _PROCESSES, _RESOURCES, _TAG_BYTES, _MEMBERS = 1024, 1024, 20, 255, 102_400


class Limit(NamedTuple):
    name: str
    # The growth that a new cluster has room for.
    room: int


class Outlook(NamedTuple):
    limit: Limit
    # The part of the room that is used after ten years.
    share: float
    # The first day without room, or None if it is after the last day.
    day: int | None
    # The same, if no upgrade restarts the processes.
    day_without_upgrades: int | None


class _Use(NamedTuple):
    row: Row
    # The room that one unit of the row's quantity takes.
    weight: int


def outlooks(rows: list[Row]) -> list[Outlook]:
    """Returns an outlook for each limit that the load comes closer to. The earliest is first."""
    uses = defaultdict(list)
    for row in rows:
        if row.days_of_growth != 0 and row.slope > 0:
            for limit, weight in _limits(row):
                uses[limit].append(_Use(row, weight))
    found = [
        Outlook(limit, _used(own, GOAL_DAYS, True) / limit.room, _day(limit, own, True), _day(limit, own, False))
        for limit, own in uses.items()
    ]
    return sorted((outlook for outlook in found if outlook.share), key=lambda it: (it.day or LAST_DAY + 1, -it.share))


def meets_goal(found: list[Outlook]) -> bool:
    return all(outlook.day is None or outlook.day > GOAL_DAYS for outlook in found)


def _limits(row: Row) -> Iterator[tuple[Limit, int]]:
    unit, place, bound = row.quantity
    node = node_of(place)
    # All masters have the same znodes.
    zookeeper_heap = Limit("ZooKeeper's heap, by its znodes", _ZOOKEEPER_HEAP)
    match unit:
        case Unit.ZNODES:
            yield Limit(f"children in one list: {bound.name if bound else place}", _CHILDREN), 1
            yield zookeeper_heap, _BYTES_OF_A_ZNODE
        case Unit.ZNODE_BYTES:
            yield zookeeper_heap, 1
        case Unit.FILES:
            yield Limit(f"inodes of {node}", _INODES), 1
            yield Limit(f"disk of {node}", _DISK), _BYTES_OF_A_BLOCK
        case Unit.FILE_BYTES:
            yield Limit(f"disk of {node}", _DISK), 1
        case Unit.HEAP:
            yield Limit(f"heap of {place}", _ZOOKEEPER_HEAP if "zookeeper" in place else _MARATHON_HEAP), 1
        case Unit.MEMORY:
            yield Limit(f"memory of {node}", MEMORY), 1
        case _:
            rooms = {Unit.OPEN_FILES: _OPEN_FILES, Unit.PROCESSES: _PROCESSES, Unit.RESOURCES: _RESOURCES}
            rooms |= {Unit.TAG_BYTES: _TAG_BYTES, Unit.MEMBERS: _MEMBERS}
            yield Limit(f"{unit.value}: {place}", rooms[unit]), 1


def _used(uses: list[_Use], day: int, has_upgrades: bool) -> float:
    total = 0.0
    for row, weight in uses:
        days = row.days_of_growth if has_upgrades or row.quantity.unit is not Unit.HEAP else None
        total += weight * row.slope * rounds_in_load(row.kind, day if days is None else min(day, days))
    return total


def _day(limit: Limit, uses: list[_Use], has_upgrades: bool) -> int | None:
    day = bisect_left(range(LAST_DAY + 1), True, key=lambda day: _used(uses, day, has_upgrades) >= limit.room)
    return day if day <= LAST_DAY else None
