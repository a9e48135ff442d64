"""The known bounds, and the decision whether the test has seen each of them at work. ../aging.sh sets the low values."""

import re
from collections import Counter
from dataclasses import dataclass
from enum import Enum
from functools import cache
from itertools import pairwise

from .measurement import Measurement, Tree

# The values of mesostack.toml in the test.
MAX_VERSIONS = 3
MAX_COMPLETED = 5
# The tasks that `work` keeps running.
_RUNNING_TASKS = 4
# The values that `lowering` uses.
JOURNAL_BYTES = 4 << 20
EXPIRED_TICKET = "e" * 32
# The values that no setting changes.
CLIENT_JOURNALS = 20
CHANGE_NODES = 128
_SANDBOXES = 12
_SNAPSHOTS = 5


class Sighting(Enum):
    # Entries were deleted, and no more than the bound allows have stayed.
    SEEN = "seen at work"
    UNSEEN = "not seen at work"
    EXCEEDED = "exceeded"


@dataclass(frozen=True)
class Bound:
    name: str
    tree: Tree
    # A regular expression for the entries that the bound deletes, each with all that is below it. The expression's groups name
    # what has a limit of its own, such as a node or an application.
    entries: str
    limit: int
    # The limit is one of bytes, and not of entries.
    limits_bytes: bool = False
    # The bound also limits the growth of a single file.
    limits_appending: bool = False
    # The bound is low only after the work.
    is_lowered_last: bool = False
    # The days for which entries stay, if the bound is one of time.
    days: int = 0
    # The entries that count for the limit, if not all do.
    limited: str | None = None

    def covers(self, path: str) -> bool:
        return re.match(f"(?:{self.entries})(?:/|$)", path) is not None


_JOB = r"-(?:run|job)-[0-9a-f]+"
_STORED = r"/marathon/state/(apps|pods|taskFailures)/[0-9a-f]"
_EXECUTORS = r"([^:]+:/var/lib/mesos/agent(?:/meta)?)/slaves/[^/]+/frameworks/[^/]+/executors"
_ZOOKEEPER_DATA = r"([^:]+):/var/lib/zookeeper/(?:.+/)?version-2"

# The first bound that covers a path is its bound.
BOUNDS = (
    Bound("versions of the root group (zk_max_versions)", Tree.ZNODES, r"/marathon/state/group/./root/[^/]+", 2 * MAX_VERSIONS),
    Bound("definitions of removed runs and jobs (upkeep)", Tree.ZNODES, rf"{_STORED}/[^/]+{_JOB}", 2 * MAX_VERSIONS),
    Bound("versions of applications (zk_max_versions)", Tree.ZNODES, rf"{_STORED}/([^/]+)/[^/]+", 2 * MAX_VERSIONS),
    Bound(
        "tickets (a day after their end)",
        Tree.ZNODES,
        r"/mesostack-jobs/\d+-[0-9a-f]+",
        0,
        is_lowered_last=True,
        days=2,
        limited=rf"/mesostack-jobs/\d+-{EXPIRED_TICKET}",
    ),
    Bound(
        "the log of changes (upkeep)",
        Tree.ZNODES,
        r"/marathon/mesostack-changes/\d+",
        CHANGE_NODES,
        limits_appending=True,
        is_lowered_last=True,
    ),
    Bound("sandboxes of runs and jobs (upkeep)", Tree.FILES, rf"{_EXECUTORS}/([^/]+){_JOB}\.[^/]+", _SANDBOXES),
    Bound("other sandboxes (gc_delay)", Tree.FILES, rf"{_EXECUTORS}/[^/]+", _RUNNING_TASKS, is_lowered_last=True, days=7),
    Bound(
        "systemd's journal (SystemMaxUse)",
        Tree.FILES,
        r"([^:]+):/var/log/journal/[^/]+/[^/]+",
        JOURNAL_BYTES,
        limits_bytes=True,
        limits_appending=True,
        is_lowered_last=True,
    ),
    # The purge keeps one log more than snapshots. ZooKeeper's start then adds one of each, the last job can add one, and the
    # transactions of the measurement can add two.
    Bound(
        "ZooKeeper's snapshots and logs (autopurge)",
        Tree.FILES,
        rf"{_ZOOKEEPER_DATA}/(snapshot|log)\.[0-9a-f]+",
        _SNAPSHOTS + 5,
        limits_appending=True,
        is_lowered_last=True,
        days=1,
    ),
    Bound(
        "Mesos' replicated log (LevelDB's compaction)",
        Tree.FILES,
        r"([^:]+):/var/lib/mesos/master/replicated_log/[^/]+",
        64 << 10,
        limits_bytes=True,
        limits_appending=True,
        is_lowered_last=True,
        days=31,
    ),
    Bound(
        "journals of runs (the last 20)", Tree.FILES, r"client:/mesostack/[^/]+/\d+\.jsonl", CLIENT_JOURNALS, is_lowered_last=True
    ),
    Bound(
        "ended tasks and executors (max_completed_…)",
        Tree.LISTS,
        r"([^:]+):/state/frameworks/[^/]+/completed_(?:tasks|executors)/[^/]+",
        MAX_COMPLETED,
    ),
    Bound(
        "removed agents (registry_max_agent_age)",
        Tree.LISTS,
        r"([^:]+):/registrar\(1\)/registry/(?:gone|unreachable)/slaves/[^/]+",
        0,
        is_lowered_last=True,
        days=14,
    ),
)


@cache
def bound_of(tree: Tree, path: str) -> Bound | None:
    return next((bound for bound in BOUNDS if bound.tree is tree and bound.covers(path)), None)


@dataclass(frozen=True)
class Observation:
    bound: Bound
    sighting: Sighting
    # The highest value while the bound was low.
    highest: int
    deleted: int


def observe(bound: Bound, measurements: list[Measurement]) -> Observation:
    """Judges a bound. The last two measurements are those before and after the lowering, unless they belong to the work."""
    if bound.is_lowered_last:
        was_lowered = len(measurements) > 2 and not any(last.kind for last in measurements[-2:])
        compared = measurements[-2:] if was_lowered else []
    else:
        compared = measurements[:1] + [measurement for measurement in measurements if measurement.kind]
    entries = [_limited_entries(bound, measurement) for measurement in compared]
    highest = max((_highest(bound, found) for found in entries[1:]), default=0)
    deleted = sum(len(earlier.keys() - later.keys()) for earlier, later in pairwise(entries))
    sighting = Sighting.EXCEEDED if highest > bound.limit else Sighting.SEEN if deleted else Sighting.UNSEEN
    return Observation(bound, sighting, highest, deleted)


def _limited_entries(bound: Bound, measurement: Measurement) -> dict[str, int]:
    pattern = re.compile(bound.limited or bound.entries)
    sizes = measurement.tree(bound.tree).items()
    return {path: size for path, size in sizes if pattern.fullmatch(path) and bound_of(bound.tree, path) is bound}


def _highest(bound: Bound, entries: dict[str, int]) -> int:
    totals: Counter[object] = Counter()
    for path, size in entries.items():
        owner = re.fullmatch(bound.entries, path)
        totals[owner and owner.groups()] += size if bound.limits_bytes else 1
    return max(totals.values(), default=0)
