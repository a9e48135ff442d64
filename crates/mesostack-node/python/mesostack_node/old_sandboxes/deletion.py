"""The choice and the deletion of sandboxes."""

import os
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

# The number of ended jobs that stay for each schedule or application. `mesostack apps logs` reads the last ten runs.
KEPT_JOBS = 12
# The id of a job's executor begins with the job's id, which begins with the id of its schedule or application.
_EXECUTOR = r"(?P<job>(?P<origin>.+-(?:run|job))-[0-9a-f]{8})\.instance-.+"
_MOUNTS = Path("/proc/self/mountinfo")


class EndedExecutor(NamedTuple):
    ended_at: float
    # The path of the sandbox below the work directory. The agent's records have the same path below `meta`.
    path: Path


def old_executors(ended: Iterable[EndedExecutor], kept_since: float) -> list[EndedExecutor]:
    """Chooses the executors to delete. A job has further executors if Marathon has launched it again."""
    newest_jobs: dict[str, set[str]] = defaultdict(set)
    old = []
    for executor in sorted(ended, reverse=True):
        if executor.ended_at < kept_since:
            old.append(executor)
        elif found := re.fullmatch(_EXECUTOR, executor.path.name):
            jobs = newest_jobs[found["origin"]]
            if len(jobs) < KEPT_JOBS:
                jobs.add(found["job"])
            if found["job"] not in jobs:
                old.append(executor)
    return old


def delete_old(work: Path, kept_since: float) -> None:
    """Deletes the sandboxes of old jobs, and all sandboxes that have ended before a Unix time."""
    # A restarting agent never finds half of an executor's records, since each folder is renamed first.
    trash = work / "mesostack-deleted"
    # `rm` would empty a volume that is still mounted.
    mounts = _MOUNTS.read_text(errors="replace")
    for executor in old_executors(_ended_executors(work), kept_since):
        if f"/{executor.path.name}/" in mounts:
            continue
        trash.mkdir(mode=0o700, exist_ok=True)
        for folder in (work / executor.path, work / "meta" / executor.path):
            with suppress(FileNotFoundError):
                folder.rename(trash / os.urandom(8).hex())
    if trash.exists():
        subprocess.run(["rm", "-rf", "--one-file-system", trash], check=True)


def _ended_executors(work: Path) -> list[EndedExecutor]:
    ended = []
    for executors in (work / "meta").glob("slaves/*/frameworks/*/executors"):
        # `slaves/latest` is a link to the folder of the present agent id.
        if executors.parents[2].is_symlink():
            continue
        with suppress(FileNotFoundError):
            for name in [entry.name for entry in os.scandir(executors)]:
                if ended_at := _end(executors / name):
                    ended.append(EndedExecutor(ended_at, (executors / name).relative_to(work / "meta")))
    return ended


def _end(records: Path) -> float | None:
    """Returns the time of an executor's end. The agent writes the file when the last update of the task is acknowledged."""
    with suppress(FileNotFoundError):
        return (records / "runs/latest/executor.sentinel").stat().st_mtime
    return None
