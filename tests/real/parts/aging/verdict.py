"""The decision for each quantity and each kind of work, from the measurements after N and after 2N rounds."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import Enum
from itertools import pairwise
from typing import NamedTuple

from . import heaps, quantities
from .bounds import BOUNDS, Bound, Observation, Sighting, observe
from .heaps import ClassGrowth
from .kinds import DAYS_BETWEEN_UPGRADES, Kind
from .measurement import Measurement, unit_of
from .places import general
from .quantities import Quantity, Unit

# The growth from N to 2N rounds that counts as noise, unless the growth is steady. The other units have none.
TOLERANCES = {
    # Numbers in a text can get more digits.
    Unit.ZNODE_BYTES: 128,
    Unit.FILE_BYTES: 128,
    # Clients keep a varying number of connections open.
    Unit.OPEN_FILES: 3,
    Unit.HEAP: 1 << 20,
    Unit.MEMORY: 2 << 20,
}
# A restart of Marathon for its heap is a bound only if the heap lasts for these days.
_DAYS_BETWEEN_RESTARTS = 1
# Java's compiler and the allocators take more memory in larger processes.
_MEMORY_SHARE = 0.03


class Verdict(Enum):
    FLAT = "flat"
    BOUNDED = "bounded"
    GROWS = "GROWS"
    # The quantity grows, and the test has not seen its bound at work.
    UNPROVEN = "GROWS, bound not seen"
    # A restart during the work would hide a leak of memory.
    RESTARTED = "RESTARTED"


class Series(NamedTuple):
    kind: Kind
    rounds: int
    start: Measurement
    at_n: Measurement
    at_2n: Measurement
    later: list[Measurement]

    @property
    def compared(self) -> list[Measurement]:
        return [self.start, self.at_n, self.at_2n]


@dataclass(frozen=True)
class Row:
    quantity: Quantity
    kind: Kind
    rounds: int
    at_n: int
    at_2n: int
    # The growth in one round.
    slope: float
    verdict: Verdict
    classes: tuple[ClassGrowth, ...] = ()
    # The quantity is a heap whose process `upkeep` restarts before the heap is full.
    has_heap_limit: bool = False

    @property
    def passes(self) -> bool:
        return self.verdict in (Verdict.FLAT, Verdict.BOUNDED)

    @property
    def days_of_growth(self) -> int | None:
        """Returns the days of the load in which the quantity grows, or None if it grows without an end."""
        if self.has_heap_limit:
            return _DAYS_BETWEEN_RESTARTS
        if self.verdict is Verdict.BOUNDED:
            return self.quantity.bound.days if self.quantity.bound else DAYS_BETWEEN_UPGRADES
        return 0 if self.verdict is Verdict.FLAT else None


@dataclass(frozen=True)
class Judgement:
    rows: list[Row]
    observations: list[Observation]
    has_seen_heap_limit: bool

    @property
    def passes(self) -> bool:
        is_exceeded = any(observation.sighting is Sighting.EXCEEDED for observation in self.observations)
        return bool(self.rows) and all(row.passes for row in self.rows) and not is_exceeded


def judge(measurements: list[Measurement]) -> Judgement:
    observations = [observe(bound, measurements) for bound in BOUNDS]
    sightings = {observation.bound: observation.sighting for observation in observations}
    freed = _heaps_freed_by_restarts(measurements)
    has_seen_heap_limit = any(
        _is_marathon(name)
        for pair in pairwise(measurements)
        if pair[1].follows_heap_limit
        for name in _heaps_freed_by_restarts(list(pair))
    )
    rows = []
    for series in _all_series(measurements):
        rows += [*_tree_rows(series, sightings), *_process_rows(series), *_heap_rows(series, freed, has_seen_heap_limit)]
    return Judgement(rows, observations, has_seen_heap_limit)


def tolerance(unit: Unit, value: int) -> float:
    return max(TOLERANCES.get(unit, 0), value * _MEMORY_SHARE if unit is Unit.MEMORY else 0)


def _all_series(measurements: list[Measurement]) -> Iterator[Series]:
    for first in range(len(measurements) - 2):
        start, at_n, at_2n, *later = measurements[first:]
        if at_n.kind and at_2n.kind is at_n.kind and at_2n.rounds == 2 * at_n.rounds:
            yield Series(at_n.kind, at_n.rounds, start, at_n, at_2n, later)


def _noise(unit: Unit, values: list[int], rounds: int) -> float:
    """Returns the growth that counts as noise, given the values at the start, at N and at 2N. Memory grows by whole pages."""
    is_steady = unit is not Unit.MEMORY and all(later - earlier >= max(rounds, 2) for earlier, later in pairwise(values))
    return 0 if is_steady else tolerance(unit, values[1])


def _compare(series: Series, totals: list[Counter[Quantity]], seen: dict[Bound, Sighting]) -> Iterator[Row]:
    """Judges the totals at the start, at N and at 2N."""
    for quantity in totals[1].keys() | totals[2].keys():
        values = [total[quantity] for total in totals]
        _, earlier, later = values
        if later - earlier <= _noise(quantity.unit, values, series.rounds):
            verdict = Verdict.FLAT
        elif quantity.bound is None or seen[quantity.bound] is Sighting.EXCEEDED:
            verdict = Verdict.GROWS
        else:
            verdict = Verdict.BOUNDED if seen[quantity.bound] is Sighting.SEEN else Verdict.UNPROVEN
        yield Row(quantity, series.kind, series.rounds, earlier, later, (later - earlier) / series.rounds, verdict)


def _tree_rows(series: Series, sightings: dict[Bound, Sighting]) -> Iterator[Row]:
    yield from _compare(series, [quantities.of_trees(one) for one in series.compared], sightings)
    yield from _compare(series, quantities.of_appended_entries(series.compared), sightings)


def _restarted_units(earlier: Measurement, later: Measurement) -> set[str]:
    units = {unit_of(process.name) for process in earlier.processes}
    return {unit for unit in units if later.pids(unit) and not earlier.pids(unit) & later.pids(unit)}


def _process_rows(series: Series) -> Iterator[Row]:
    restarted = {general(unit) for unit in _restarted_units(series.at_n, series.at_2n)}
    for row in _compare(series, [quantities.of_processes(one) for one in series.compared], {}):
        if row.quantity.unit is Unit.PROCESSES or unit_of(row.quantity.place) not in restarted:
            yield replace(row, verdict=Verdict.FLAT) if not row.passes and _is_given_back(row, series) else row
    if not series.kind.restarts_services:
        for unit in restarted:
            yield Row(Quantity(Unit.PROCESSES, unit), series.kind, series.rounds, 0, 0, 0, Verdict.RESTARTED)


def _is_given_back(row: Row, series: Series) -> bool:
    """Returns whether the same process later returns to its value at N, which it cannot do with what it has leaked."""
    unit = unit_of(row.quantity.place)
    values = [quantities.of_processes(one)[row.quantity] for one in series.compared]
    highest = row.at_n + _noise(row.quantity.unit, values, series.rounds)
    same = (later for later in series.later if later.pids(unit) & series.at_2n.pids(unit))
    return any(quantities.of_processes(later)[row.quantity] <= highest for later in same)


def _is_marathon(process: str) -> bool:
    return unit_of(process).endswith(" marathon.service")


def _heap_rows(series: Series, freed: set[str], has_seen_heap_limit: bool) -> Iterator[Row]:
    """Judges heaps. Without upkeep's limit, a heap's bound is the restart at each upgrade, which can come too late."""
    restarted = _restarted_units(series.at_n, series.at_2n)
    for name in series.at_n.heaps.keys() & series.at_2n.heaps.keys():
        if unit_of(name) not in restarted:
            at_n, at_2n = series.at_n.heaps[name], series.at_2n.heaps[name]
            earlier, later = heaps.size_of(at_n), heaps.size_of(at_2n)
            classes = tuple(heaps.growing_classes(series.start.heaps.get(name, {}), at_n, at_2n, series.rounds))
            slope = sum(growth.size for growth in classes)
            if later - earlier > tolerance(Unit.HEAP, earlier):
                slope = max(slope, (later - earlier) / series.rounds)
            verdict = Verdict.FLAT if slope == 0 else Verdict.BOUNDED if name in freed else Verdict.UNPROVEN
            has_limit = has_seen_heap_limit and _is_marathon(name)
            yield Row(Quantity(Unit.HEAP, name), series.kind, series.rounds, earlier, later, slope, verdict, classes, has_limit)


def _heaps_freed_by_restarts(measurements: list[Measurement]) -> set[str]:
    return {
        name
        for earlier, later in pairwise(measurements)
        for name in earlier.heaps.keys() & later.heaps.keys()
        if unit_of(name) in _restarted_units(earlier, later)
        and heaps.size_of(later.heaps[name]) < heaps.size_of(earlier.heaps[name])
    }
