"""The record of the copies, as docs/formats.md describes it, and the decision whether a run is due."""

import json
from dataclasses import asdict, dataclass, field, replace

from .. import typed_json

FORMAT = 1
# The time between two attempts after a first failure.
_RETRY_SECONDS = 600
# The timer starts the program once a minute, and a run must not slip by a minute each time.
_EARLY_SECONDS = 20


@dataclass(frozen=True)
class SavedVolume:
    bytes: int
    owner: list[int] | None


@dataclass(frozen=True)
class Copy:
    snapshot: str
    time: int
    pause_seconds: float
    volumes: dict[str, SavedVolume]


@dataclass(frozen=True)
class Instance:
    application: str
    agent: str
    # The ids of the volumes by their names.
    volumes: dict[str, str]
    # The time from which the instance is known.
    since: int
    copy: Copy | None = None
    # The reason why the last attempt has made no copy.
    failure: str | None = None


@dataclass(frozen=True)
class Report:
    folder: str
    # The folder of the cluster from which this one has its data, or its own earlier folder.
    follows: str | None
    every_seconds: int
    instances: list[Instance] = field(default_factory=list)
    # True if the data is from a restore, so the cluster of the folder `follows` can still run.
    is_restored: bool = False
    # The beginnings of the last attempt, and of the last run that has tried all instances and has saved the cluster's data.
    tried: int = 0
    whole: int = 0
    # The number of runs in a row that have asked the agents for copies, and have ended with a failure.
    failed_runs: int = 0
    # The number of the last request of `mesostack backup` whose run has ended.
    answered: int = 0
    # What an unfinished run does, and why the last run has not saved the cluster's data.
    note: str | None = None
    failure: str | None = None
    # The digest of the operators' keys for which the store has the folder's key.
    operators: str | None = None
    # The time of the last thinning and check, the number of all checks, and the last failures.
    upkept: int = 0
    checks: int = 0
    thinning_failure: str | None = None
    check_failure: str | None = None

    def in_folder(self, folder: str, now: int, restored_at: float) -> "Report":
        """Returns the report for a folder that can be new. `restored_at` is the time of the last restore of ZooKeeper's data."""
        if folder == self.folder:
            return self
        instances = [replace(one, since=now, copy=None, failure=None) for one in self.instances]
        fresh = Report(folder, self.folder or None, self.every_seconds, instances, answered=self.answered, upkept=now)
        if restored_at > self.tried:
            return replace(fresh, is_restored=True)
        # A folder without a run is nobody's origin.
        return fresh if self.whole else replace(fresh, follows=self.follows, is_restored=self.is_restored)

    def is_whole_due(self, now: int) -> bool:
        # A time in the future is from a wrong clock.
        return abs(now - self.whole) >= self.every_seconds - _EARLY_SECONDS

    def is_due(self, now: int) -> bool:
        # Each attempt pauses tasks, so a lasting failure does that no more often than the runs would.
        waiting = _RETRY_SECONDS << min(max(self.failed_runs - 1, 0), 20)
        may_retry = abs(now - self.tried) >= min(waiting, self.every_seconds) - _EARLY_SECONDS
        if self.failure:
            return may_retry
        is_new = any(one.copy is None and one.failure is None for one in self.instances)
        return self.is_whole_due(now) or is_new or bool(self.note) or (may_retry and any(one.failure for one in self.instances))

    def overdue(self, now: int) -> list[Instance]:
        """Lists the instances that have missed a whole run."""
        return [one for one in self.instances if now - (one.copy.time if one.copy else one.since) > 2 * self.every_seconds]


def merged(known: list[Instance], present: list[Instance]) -> list[Instance]:
    """Gives the present instances their copies. After a growth or a move, an instance has the copy of one that is gone."""
    by_volumes = {min(one.volumes.values()): one for one in known}
    kept = [by_volumes.pop(min(one.volumes.values()), None) for one in present]
    result = []
    for instance, same in zip(present, kept, strict=True):
        if same:
            result.append(replace(same, agent=instance.agent))
        elif gone := next((key for key, one in by_volumes.items() if one.application == instance.application), None):
            earlier = by_volumes.pop(gone)
            result.append(replace(instance, since=earlier.since, copy=earlier.copy, failure=earlier.failure))
        else:
            result.append(instance)
    return result


def encode(report: Report) -> bytes:
    return json.dumps({"format": FORMAT} | asdict(report), separators=(",", ":")).encode()


def decode(data: bytes) -> Report:
    fields = json.loads(data)
    if fields["format"] != FORMAT:
        raise ValueError("a newer mesostack has written the report of the repository")
    return typed_json.read(Report, fields)
