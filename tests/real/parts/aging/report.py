"""The tables and sentences that the part prints."""

from collections.abc import Iterable, Sequence

from . import forecast
from .bounds import Sighting
from .forecast import Outlook
from .kinds import DAYS_BETWEEN_UPGRADES, DAYS_OF_A_YEAR, Kind, rounds_in_load
from .quantities import Quantity, Unit
from .verdict import Judgement, Row, Verdict, tolerance

_CLASSES_OF_A_HEAP = 12


def slopes(judgement: Judgement) -> str:
    """Returns a row for each quantity that is not flat. Heaps and the bounds of znodes also have their rows of runs."""

    def is_shown(row: Row) -> bool:
        is_main = row.quantity.unit is Unit.HEAP or (row.quantity.unit is Unit.ZNODES and row.quantity.bound is not None)
        return row.verdict is not Verdict.FLAT or (is_main and row.kind is Kind.RUNS)

    shown = sorted(
        filter(is_shown, judgement.rows), key=lambda row: (not row.passes, _name(row.quantity), row.quantity.unit.value)
    )
    table = _table(
        ("quantity", "unit", "work", "N", "at N", "at 2N", "a round", "verdict"),
        (
            (
                _name(row.quantity),
                row.quantity.unit.value,
                row.kind.value,
                *(f"{number:,}" for number in (row.rounds, row.at_n, row.at_2n)),
                f"{row.slope:,.1f}",
                row.verdict.value,
            )
            for row in shown
        ),
    )
    flat = {row.quantity for row in judgement.rows} - {row.quantity for row in shown}
    return f"{table}\n{len(flat):,} other quantities are flat in each kind of work."


def bounds(judgement: Judgement) -> str:
    table = _table(
        ("bound", "limit", "highest", "deleted", "result"),
        (
            (it.bound.name, f"{it.bound.limit:,}", f"{it.highest:,}", f"{it.deleted:,}", it.sighting.value)
            for it in judgement.observations
        ),
    )
    sighting = Sighting.SEEN if judgement.has_seen_heap_limit else Sighting.UNSEEN
    return f"{table}\nThe restart of Marathon at upkeep's limit for its heap was {sighting.value}."


def classes(judgement: Judgement) -> str:
    """Returns the classes of which each run keeps objects, since runs are by far the most rounds of the load."""
    return _table(
        ("heap", "class", "objects a run", "bytes a run"),
        (
            (row.quantity.place, growth.name, f"{growth.objects:.1f}", f"{growth.size:,.0f}")
            for row in judgement.rows
            if row.kind is Kind.RUNS
            for growth in row.classes[:_CLASSES_OF_A_HEAP]
        ),
    )


def outlooks(found: list[Outlook]) -> str:
    return _table(
        ("limit", "room", "used in ten years", "reached", "without upgrades"),
        (
            (it.limit.name, f"{it.limit.room:,}", f"{it.share:,.1%}", _time(it.day), _time(it.day_without_upgrades))
            for it in found
        ),
    )


def blind_spot(judgement: Judgement) -> str:
    """Says which leak of memory is too small for this number of runs, and how many runs would show each leak that matters."""
    rows = [row for row in judgement.rows if row.kind is Kind.RUNS and row.quantity.unit is Unit.MEMORY]
    if not rows:
        return "No runs were measured, so the forecast lacks most of the load."
    noises = [tolerance(Unit.MEMORY, row.at_n) for row in rows]
    least, most = (f"{noise / rows[0].rounds / 1024:,.0f}" for noise in (min(noises), max(noises)))
    harmful = forecast.MEMORY / rounds_in_load(Kind.RUNS, DAYS_BETWEEN_UPGRADES)
    return (
        f"Outside of Java's heaps, a process counts as flat with up to {least} to {most} kB of memory a run. "
        f"A leak of {harmful / 1024:.0f} kB a run fills a master between two upgrades, "
        f"and shows in a small process from ROUNDS={min(noises) / harmful:.0f}."
    )


def first_limit(found: list[Outlook]) -> str:
    if not found or found[0].day is None:
        return f"The load reaches no limit in {forecast.LAST_DAY // DAYS_OF_A_YEAR} years."
    return f"The load reaches its first limit {_time(found[0].day)}: {found[0].limit.name}."


def _time(day: int | None) -> str:
    if day is None:
        return f"not in {forecast.LAST_DAY // DAYS_OF_A_YEAR} years"
    return f"after {day} days" if day < 2 * DAYS_OF_A_YEAR else f"after {day / DAYS_OF_A_YEAR:.1f} years"


def _name(quantity: Quantity) -> str:
    return f"{quantity.place} {quantity.bound.name if quantity.bound else ''}".strip()


def _table(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(cells)} |" for cells in (titles, ["---"] * len(titles), *rows))
