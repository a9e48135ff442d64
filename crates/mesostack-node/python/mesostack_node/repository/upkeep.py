"""The daily work after a run: the thinning, and the check of a part of the data."""

from contextlib import suppress

from ..restic import Restic, StoreError
from . import thinning
from .report import Report

_DAY = 24 * 3600
# The number of checks that read all data.
_PARTS = 30
_IDS_OF_COMMAND = 1000


def is_due(known: Report, now: int) -> bool:
    return known.upkept // _DAY != now // _DAY


def remove_stale_locks(restic: Restic) -> None:
    """Removes the locks of commands that were killed. A store that forbids deletions has only locks that hold no backup up."""
    with suppress(StoreError):
        restic.run("unlock", stalled_seconds=5)


def thin_and_check(restic: Restic, keep_seconds: int, now: int, earlier_checks: int) -> dict[str, str | None]:
    """Returns the report's fields for the failures."""
    failures: dict[str, str | None] = dict.fromkeys(("thinning_failure", "check_failure"))
    try:
        _thin(restic, keep_seconds, now)
    except StoreError as error:
        failures["thinning_failure"] = str(error)
    try:
        restic.run("check", "--no-lock", f"--read-data-subset={earlier_checks % _PARTS + 1}/{_PARTS}")
    except StoreError as error:
        failures["check_failure"] = str(error)
    return failures


def _thin(restic: Restic, keep_seconds: int, now: int) -> None:
    unneeded = thinning.unneeded(restic.snapshots(), keep_seconds, now)
    if not unneeded:
        return
    remove_stale_locks(restic)
    # A thinning locks all backups out, so it begins only if the store has deleted the locks of this run.
    if restic.run("list", "locks", "--no-lock").strip():
        raise StoreError("the folder has locks, which the store does not delete, or which another program holds")
    # A store that forbids deletions gets only one attempt.
    restic.run("forget", unneeded[0])
    if any(one.id == unneeded[0] for one in restic.snapshots()):
        raise StoreError("the store has not deleted a snapshot")
    for start in range(1, len(unneeded), _IDS_OF_COMMAND):
        restic.run("forget", *unneeded[start : start + _IDS_OF_COMMAND])
    restic.run("prune")
