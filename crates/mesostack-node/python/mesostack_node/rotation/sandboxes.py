"""The search for the sandboxes of the containers that run."""

import os
from itertools import islice
from pathlib import Path

# A task can make any number of folders that look like the sandboxes of nested containers.
_MAX_NESTED = 1000
# The number of ended executors that one search checks for a new run. An agent can have thousands, and few get a new run.
_MAX_CHECKED = 200
# The folder of a sandbox that has the output of a job's command.
_JOB_FOLDER = "tasks/mesostack-job"


class Sandboxes:
    def __init__(self, work_directory: Path) -> None:
        self._work_directory = work_directory
        # The sandboxes of each executor's ended runs.
        self._ended: dict[str, set[str]] = {}
        # The executors whose runs have all ended. The executor that was checked longest ago is the first.
        self._idle: dict[str, None] = {}

    def outputs(self) -> list[Path]:
        """Lists the paths of `stdout` and `stderr` of all executors that run, and of their nested containers, such as a pod's."""
        work = self._work_directory.resolve()
        executors = {path for parent in _below(work / "slaves", "*/frameworks/*/executors") for path in _folders(parent, None)}
        for gone in self._ended.keys() - executors:
            del self._ended[gone]
            self._idle.pop(gone, None)
        checked = [*(executors - self._idle.keys()), *islice(self._idle, _MAX_CHECKED)]
        running = [Path(run) for executor in checked for run in self._running(work, executor)]
        folders = running + [Path(nested) for run in running for nested in _folders(run / "containers")]
        folders += filter(os.path.isdir, (run / _JOB_FOLDER for run in running))
        return [folder / name for folder in folders for name in ("stdout", "stderr")]

    def _running(self, work: Path, executor: str) -> set[str]:
        """Lists the runs of an executor that have not ended. A run is listed one more time after its end."""
        runs = set(_folders(f"{executor}/runs"))
        running = runs - self._ended.get(executor, set())
        left = {run for run in running if not (work / "meta" / Path(run).relative_to(work) / "executor.sentinel").exists()}
        self._ended[executor] = runs - left
        self._idle.pop(executor, None)
        if runs and not left:
            self._idle[executor] = None
        return running


def _below(folder: Path, pattern: str) -> list[Path]:
    try:
        return list(folder.glob(pattern))
    except OSError:
        # Mesos has just removed a folder.
        return []


def _folders(parent: Path | str, limit: int | None = _MAX_NESTED) -> list[str]:
    try:
        with os.scandir(parent) as entries:
            return [entry.path for entry in islice(entries, limit) if entry.is_dir(follow_symlinks=False)]
    except OSError:
        return []
