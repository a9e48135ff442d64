"""The choice of the snapshots that a folder keeps. Ages count from the newest run, so a cluster that has stopped loses no run."""

import calendar
import time

from ..restic import Snapshot

_DAY = 24 * 3600
_RUN_FORM = "%Y%m%dT%H%M%SZ"
# Up to each age, the first run of each such period stays. The first run is known at once, so a later thinning does not miss it.
_PERIODS = [(_DAY, 1), (14 * _DAY, _DAY), (56 * _DAY, 7 * _DAY), (float("inf"), 28 * _DAY)]


def run_at(seconds: int) -> str:
    return time.strftime(_RUN_FORM, time.gmtime(seconds))


def unneeded(snapshots: list[Snapshot], keep_seconds: int, now: int) -> list[str]:
    """Lists the ids of the snapshots to delete. Snapshots that mesostack has not made stay."""
    own = {one.id: (one, _time_of(one.tag("run"))) for one in snapshots if one.tag("run")}
    runs = sorted((seconds, id) for id, (one, seconds) in own.items() if one.tag("part") == "cluster")
    if not runs:
        return []
    # A run from the future would make all others old.
    newest = min(runs[-1][0], now)
    young = [(seconds, id) for seconds, id in runs if newest - seconds <= keep_seconds]
    kept = set()
    for age, period in _PERIODS:
        first_runs = {seconds // period: id for seconds, id in reversed(young)}
        kept |= {id for id in first_runs.values() if newest - own[id][1] <= age}
    # The last run of each application stays, since the application may have been removed by mistake.
    applications = {id[:8]: one.tag("application") for id, (one, _) in own.items()}
    kept |= set({applications.get(used): id for _, id in young for used in own[id][0].tags.get("uses", [])}.values())
    used = {short for id in kept for short in own[id][0].tags.get("uses", [])}
    return [id for id, (_, seconds) in own.items() if id not in kept and id[:8] not in used and seconds < newest]


def _time_of(run: str) -> int:
    return calendar.timegm(time.strptime(run, _RUN_FORM))
