"""The search for the sandboxes of the containers that run."""

import os
from itertools import islice
from pathlib import Path

# A task can make any number of folders that look like the sandboxes of nested containers.
_MAX_NESTED = 1000
# The folder of a sandbox that has the output of a job's command.
_JOB_FOLDER = "tasks/mesostack-job"


class Sandboxes:
    def __init__(self, work_directory: Path) -> None:
        self._work_directory = work_directory
        # The sandboxes of ended executors. An agent keeps them for a week.
        self._ended: set[Path] = set()

    def outputs(self) -> list[Path]:
        """Lists the paths of `stdout` and `stderr` of all executors that run, and of their nested containers, such as a pod's."""
        work = self._work_directory.resolve()
        runs = {run for executor in _below(work / "slaves", "*/frameworks/*/executors/*") for run in _folders(executor / "runs")}
        self._ended &= runs
        # A sandbox is listed one more time after its executor has ended.
        running = runs - self._ended
        self._ended |= {run for run in running if (work / "meta" / run.relative_to(work) / "executor.sentinel").exists()}
        folders = [folder for run in running for folder in (run, *_folders(run / "containers"))]
        folders += filter(os.path.isdir, (run / _JOB_FOLDER for run in running))
        return [folder / name for folder in folders for name in ("stdout", "stderr")]


def _below(folder: Path, pattern: str) -> list[Path]:
    try:
        return list(folder.glob(pattern))
    except OSError:
        # Mesos has just removed a folder.
        return []


def _folders(parent: Path) -> list[Path]:
    try:
        with os.scandir(parent) as entries:
            return [Path(entry.path) for entry in islice(entries, _MAX_NESTED) if entry.is_dir(follow_symlinks=False)]
    except OSError:
        return []
