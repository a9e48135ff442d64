"""The work of one minute: a round over all schedules, and further rounds over the schedules that have an unfinished run."""

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

from .. import files, typed_json, zookeeper
from . import report, runs, schedules, store
from .cron import InvalidError
from .daemons import ERRORS, Agents, Marathon
from .left_behind import is_left_behind
from .records import WAITING, Record, Run, Ticket
from .runs import Observation, Times
from .schedules import Schedule
from .settings import Settings
from .store import Store, Stored

_PAUSE_SECONDS = 3
# The largest number of schedules for which a request each costs Marathon less than the list of all schedules.
_FEW = 5
# The largest number of jobs without a running task. Each is a deployment, and with 100 deployments Marathon refuses all changes.
_MAX_STARTING = 40
_RESTORE_ATTEMPTS = 20


class Master:
    """The settings with the passwords, which only root can read."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.marathon = Marathon(settings)
        self.zookeeper_login = zookeeper.read_login(settings.zookeeper_login_file)
        self.gateway_login = b""
        with suppress(FileNotFoundError):
            self.gateway_login = Path(settings.gateway_login_file).read_bytes().strip()

    def times(self) -> Times:
        restored = Path(self.settings.restored_file)
        return Times(int(time.time()), int(restored.stat().st_mtime) if restored.exists() else 0)

    def check_no_restore(self) -> None:
        if Path(self.settings.restoring_file).exists():
            raise ConnectionError("a restore has not finished")


def until_next_minute(master: Master, only: set[str] | None) -> None:
    """Makes rounds until no run is unfinished, or until the timer starts the program again. None stands for all schedules."""
    end = time.monotonic() + 60 - time.time() % 60 - _PAUSE_SECONDS - 1
    logged = ""
    while True:
        try:
            only = one_round(master, only)
        except ERRORS as error:
            if logged != (logged := ascii(error)):
                print(f"the jobs cannot be looked after, and are tried again: {logged}", flush=True)
        if only == set() or time.monotonic() > end:
            return
        time.sleep(_PAUSE_SECONDS)


def revoke_restored(master: Master) -> None:
    """Keeps the waiting runs of a backup from starting, since these runs can have started after the backup."""
    for _ in range(_RESTORE_ATTEMPTS):
        with suppress(*zookeeper.ERRORS), store.opened(master.settings, master.zookeeper_login) as opened:
            _revoke_restored_runs(opened, _read_records(opened, opened.ids()), master.times())
            return
        time.sleep(_PAUSE_SECONDS)
    raise SystemExit("the runs of schedules could not be checked, since ZooKeeper does not answer; run the restore again")


def _read_records(opened: Store, ids: list[str]) -> dict[str, Stored]:
    """Leaves out the records that cannot be read. `mesostack status` gets that error with its own request."""
    found = {}
    for id in ids:
        with suppress(KeyError, *typed_json.ERRORS):
            found[id] = opened.read(id)
    return found


def _revoke_restored_runs(opened: Store, found: dict[str, Stored], times: Times) -> None:
    for stored in found.values():
        if (run := stored.record.unfinished()) and run.requested_at <= times.restored_at:
            opened.revoke(run, times.now)


def one_round(master: Master, only: set[str] | None) -> set[str]:
    """Returns the ids of the schedules that need another round."""
    settings = master.settings
    with store.opened(settings, master.zookeeper_login) as opened:
        master.check_no_restore()
        times = master.times()
        # The records are read first, so Marathon's lists are never older than the records.
        ids = opened.ids() if only is None else sorted(only)
        found = _read_records(opened, ids)
        _revoke_restored_runs(opened, found, times)
        filters = [None] if only is None or len(only) > _FEW else [*only]
        definitions = {id: one for text in filters for id, one in master.marathon.schedules(text).items()}
        if only is None:
            found |= dict.fromkeys(definitions.keys() - ids, Stored(Record()))
        current = _Round(master, opened, times, found)
        # An agent that does not answer delays no start of another schedule. The run that has waited longest gets the next job.
        order = sorted(found, key=lambda id: (run.requested_at if (run := found[id].record.unfinished()) else 0, id))
        records = {id: current.advance(id, definitions.get(id), found[id]) for id in order}
        if only is None:
            current.remove_left_behind()
            newest = {id: records[id] or opened.read(id).record for id in sorted(definitions.keys() & records)}
            _write_metrics(settings, definitions, newest, times.now)
    return {id for id, record in records.items() if record is None or record.unfinished()}


def _write_metrics(settings: Settings, definitions: dict[str, Any], records: dict[str, Record], now: int) -> None:
    lines = [report.metrics(definitions[id], one, settings, now) for id, one in records.items()]
    if lines:
        lines.append(f"mesostack_schedules_checked_timestamp_seconds {now}\n")
    # An image of an early release has no node exporter.
    with suppress(OSError):
        files.write(Path(settings.metrics_file), "".join(lines))


class _Round:
    def __init__(self, master: Master, opened: Store, times: Times, found: dict[str, Stored]) -> None:
        self._settings = master.settings
        self._marathon = master.marathon
        self._agents = Agents(master.settings, master.gateway_login)
        self._store = opened
        self._times = times
        self._jobs = master.marathon.jobs()
        self._starting = sum(all(task["state"] != "TASK_RUNNING" for task in job["tasks"]) for job in self._jobs.values())
        held_back = (self._lacks_job(stored.record.unfinished()) for stored in found.values())
        self._is_crowded = self._starting >= _MAX_STARTING and any(held_back)

    def advance(self, id: str, definition: Any, before: Stored) -> Record | None:
        """Decides, writes the record, and then acts. Returns None if another master has written the record first."""
        now = self._times.now
        schedule = None
        # The report names the problem of an invalid schedule.
        with suppress(InvalidError):
            schedule = definition and schedules.parse(definition, self._settings, now)
        record = before.record
        if run := record.unfinished():
            record = runs.observed(record, self._observe(run, schedule), now)
        if definition is None:
            record = runs.ending(record, "the schedule has been removed")
        if schedule:
            record = runs.with_due_run(record, schedule, self._times, os.urandom(16).hex())
        saved = self._save(id, before, record)
        run = record.unfinished()
        lacks_job = self._lacks_job(run)
        # The job counts also if another master creates it.
        self._starting += lacks_job
        if saved is None:
            return None
        for job in runs.jobs_to_remove(before.record, record) & self._jobs.keys():
            self._marathon.remove(job)
        if schedule and run and lacks_job and self._starting <= _MAX_STARTING:
            refusal = self._marathon.create(schedules.definition_of_run(schedule, run, self._settings))
            if refusal and self._store.revoke(run, now) is Ticket.REVOKED:
                self._save(id, saved, runs.not_started(record, refusal, now))
        if definition is None and run is None:
            self._store.delete(id, saved)
        return record

    def _lacks_job(self, run: Run | None) -> bool:
        return run is not None and run.state == WAITING and run.id not in self._jobs

    def _save(self, id: str, before: Stored, record: Record) -> Stored | None:
        saved = self._store.save(id, before, record)
        if saved and saved is not before:
            for run in [run for run in record.runs if run.ended_at and run not in before.record.runs]:
                print(report.log_line(id, run), flush=True)
        return saved

    def _observe(self, run: Run, schedule: Schedule | None) -> Observation:
        now = self._times.now
        job = self._jobs.get(run.id)
        ticket = self._store.ticket(run, now)
        gives_way = self._is_crowded and runs.has_had_its_turn(run, job, now)
        if ticket is Ticket.UNUSED and (gives_way or not runs.may_still_start(run, schedule, job, now)):
            ticket = self._store.revoke(run, now)
        task = run.task
        if ticket is not Ticket.UNUSED and task is None and (listed := runs.task_with_command(job)):
            task = self._agents.locate(listed)
        return Observation(job, ticket, task, self._agents.exit_code(run, task) if task else None)

    def remove_left_behind(self) -> None:
        for id, job in self._jobs.items():
            if is_left_behind(job, self._settings.labels.job, self._times.now):
                print(f"{id} is left behind, and is removed", flush=True)
                self._marathon.remove(id)
