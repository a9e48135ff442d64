"""A schedule as Marathon has it, and the definition of a run."""

import json
import shlex
from dataclasses import dataclass
from datetime import datetime, tzinfo
from typing import Any

from . import cron, jobs
from .cron import Cron, InvalidError
from .left_behind import START_SECONDS, unix_time
from .records import Run
from .settings import Settings

_DEFAULT_LIMIT = "6h"
_MAX_LIMIT_DAYS = 30
# The quotes of a run's script can make a command seven times as long, and Marathon exits for a definition of a megabyte.
_MAX_BYTES = 100_000
# The seconds between SIGTERM and SIGKILL, unless the definition has `taskKillGracePeriodSeconds`.
_DEFAULT_GRACE = 5


@dataclass(frozen=True)
class Schedule:
    definition: Any
    text: str
    cron: Cron
    limit_seconds: int
    grace_seconds: int
    is_paused: bool
    # The time of the definition's last change.
    changed_at: int


def parse(definition: Any, settings: Settings, now: int) -> Schedule:
    """Raises `InvalidError` for a definition that cannot run."""
    labels = definition["labels"]
    text = labels[settings.labels.schedule]
    if not all(isinstance(value, str) for value in labels.values()):
        raise InvalidError("the value of each label needs double quotes")
    if len(json.dumps(definition)) > _MAX_BYTES:
        raise InvalidError(f"the definition has more than {_MAX_BYTES} bytes; let the run fetch large files")
    times = cron.parse(text)
    if next(times.times_after(now), None) is None:
        raise InvalidError(f"the schedule {text!a:.60} is never due, since the calendar has no such time")
    if definition.get("instances") != 0 or settings.labels.runs_in not in labels:
        raise InvalidError("the definition has been sent or scaled without `mesostack apps deploy`")
    container = definition.get("container") or {}
    if not definition.get("cmd") and ("docker" in container or not definition.get("args")):
        raise InvalidError("the definition needs `cmd`, since a run does not use the entry point of an image")
    if any("persistent" in volume or "external" in volume for volume in container.get("volumes") or []):
        raise InvalidError("a run cannot have a persistent or an external volume")
    return Schedule(
        definition=definition,
        text=text,
        cron=times,
        limit_seconds=_seconds(labels.get(settings.labels.time_limit, _DEFAULT_LIMIT)),
        grace_seconds=int(definition.get("taskKillGracePeriodSeconds") or _DEFAULT_GRACE),
        is_paused=labels[settings.labels.runs_in] != settings.cluster,
        changed_at=unix_time(definition["version"]) if "version" in definition else now,
    )


def _seconds(text: str) -> int:
    seconds = cron.duration_seconds(text)
    if seconds is None or not 1 <= seconds <= _MAX_LIMIT_DAYS * 86_400:
        raise InvalidError(f"the time limit {text!a:.40} is no duration from 1s to {_MAX_LIMIT_DAYS}d, such as 90s, 20m or 1h30m")
    return round(seconds)


def time_text(time: int, zone: tzinfo) -> str:
    return datetime.fromtimestamp(time, zone).isoformat()


def definition_of_run(schedule: Schedule, run: Run, settings: Settings) -> Any:
    """Returns the job. Its id begins with the schedule's id, so the job stays in the group of the schedule's author."""
    own = schedule.definition
    command = ["sh", "-c", own["cmd"]] if own.get("cmd") else own["args"]
    variables = f"mesostack_id={run.random()}\nmesostack_seconds={run.longest_seconds}\nmesostack_folder=\n"
    is_of_team = any(own["id"].startswith(f"/{team}/") for team in settings.teams)
    fields = [*settings.fields, "disk"] if is_of_team else settings.fields
    job = jobs.of_application(own, fields, f"http://127.0.0.1:{settings.launches_port}/once/{run.ticket}")
    return job | {
        "id": run.id,
        "cmd": f"{shlex.join(['set', '--', *command])}\n{variables}{settings.script}",
        "env": job.get("env", {}) | {"MESOSTACK_DUE_AT": time_text(run.due_at, schedule.cron.zone)},
        "labels": {settings.labels.job: str(2 * START_SECONDS + run.longest_seconds), settings.labels.run_of: own["id"]},
        # The command can still run on an agent that the masters do not reach, so the next run has to wait.
        "unreachableStrategy": "disabled",
    }
