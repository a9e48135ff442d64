"""The state of a schedule for `mesostack apps`, `mesostack status` and Prometheus. `schedules.rs` reads the JSON."""

import json
from dataclasses import asdict
from datetime import datetime, timezone, tzinfo
from itertools import islice
from typing import Any

from . import runs, schedules
from .cron import InvalidError
from .records import FAILED, MISSED, SUCCEEDED, WAITING, Record, Run
from .schedules import Schedule, time_text
from .settings import Settings

# Seconds after which a run that has not started is a problem. An election takes less time.
_OVERDUE_SECONDS = 120


def of_schedule(definition: Any, record: Record, settings: Settings, now: int) -> Any:
    report, zone = _summary(definition, record, settings, now)
    return report | {"runs": [_of_run(run, zone) for run in reversed(record.runs)]}


def _summary(definition: Any, record: Record, settings: Settings, now: int) -> tuple[Any, tzinfo]:
    labels = definition["labels"]
    report = {"id": definition["id"], "schedule": str(labels[settings.labels.schedule]), "paused": False, "next": []}
    zone: tzinfo = timezone.utc
    try:
        schedule = schedules.parse(definition, settings, now)
    except InvalidError as error:
        report["problem"] = _problem("invalid", str(error))
    else:
        zone = schedule.cron.zone
        report["paused"] = schedule.is_paused
        report["time_limit_seconds"] = schedule.limit_seconds
        report["next"] = [time_text(time, zone) for time in islice(schedule.cron.times_after(now), 3)]
        if not schedule.is_paused:
            report["problem"] = _overdue(runs.aligned(record, schedule), schedule, now) or _last_failure(record, zone)
    return report, zone


def _of_run(run: Run, zone: tzinfo) -> Any:
    times = {"due_at": run.due_at, "started_at": run.started_at, "ended_at": run.ended_at, "missed_until": run.missed_until}
    return {name: time and time_text(time, zone) for name, time in times.items()} | {
        "id": run.id or None,
        "state": run.state,
        "manual": run.is_manual,
        "exit_code": run.exit_code,
        "reason": run.reason,
        "missed": run.missed,
        "task": run.task and asdict(run.task),
    }


def _problem(kind: str, message: str) -> dict[str, str]:
    return {"kind": kind, "message": message}


def _overdue(record: Record, schedule: Schedule, now: int) -> dict[str, str] | None:
    zone = schedule.cron.zone
    if record.handled_until > now + _OVERDUE_SECONDS:
        until = time_text(record.handled_until, zone)
        return _problem("wrong_clock", f"no run starts until {until}, since the clock of a master has shown that time")
    run = record.unfinished()
    due = next(schedule.cron.times_after(record.handled_until))
    reason = "an earlier run has not ended" if run else "no master has asked for it"
    if run and run.state == WAITING:
        due = run.due_at
        reason = "no agent has taken its task"
    if now <= due + _OVERDUE_SECONDS:
        return None
    return _problem("overdue", f"the run of {time_text(due, zone)} has not started, since {reason}")


def _last_failure(record: Record, zone: tzinfo) -> dict[str, str] | None:
    """Describes a failed or missed run until a later run succeeds. The late run that ends an outage does not hide the outage."""
    success = None
    for run in reversed(record.runs):
        due = time_text(run.due_at, zone)
        if run.state == MISSED and (success is None or success.due_at <= (run.ended_at or 0)):
            what = f"the run of {due} was" if run.missed == 1 else f"{run.missed} runs from {due} on were"
            return _problem("missed", f"{what} missed: {run.reason}")
        if success:
            break
        if run.state == FAILED:
            return _problem("failed", f"the run of {due} has failed: {run.reason or f'its exit code is {run.exit_code}'}")
        if run.state == SUCCEEDED:
            success = run
    return None


def log_line(id: str, run: Run) -> str:
    """Describes a run that has ended for the master's journal, which keeps more than ten runs."""
    return f"{id} {json.dumps(_of_run(run, timezone.utc) | {'task': run.task and run.task.id})}"


def metrics(definition: Any, record: Record, settings: Settings, now: int) -> str:
    report, _ = _summary(definition, record, settings, now)
    is_active = report["next"] and not report["paused"]
    values = {
        "failing": int(bool(report.get("problem"))),
        "paused": int(report["paused"]),
        "failed_runs_total": record.failed_total,
        "missed_runs_total": record.missed_total,
        "last_success_timestamp_seconds": record.succeeded_at,
        "next_run_timestamp_seconds": int(datetime.fromisoformat(report["next"][0]).timestamp()) if is_active else None,
    }
    label = f"{{schedule={json.dumps(report['id'])}}}"
    return "".join(f"mesostack_schedule_{name}{label} {value}\n" for name, value in values.items() if value is not None)
