"""The decision whether a job is left behind."""

from datetime import datetime
from typing import Any

# Seconds in which a job has to get its task.
_START_SECONDS = 600
# The states of a task that has not ended. Marathon also lists an ended task until the next launch, which a job delays by an hour.
_NOT_ENDED = ("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING", "TASK_UNREACHABLE")


def is_left_behind(application: Any, label: str, now: float) -> bool:
    limit = application["labels"].get(label, "")
    age = now - datetime.fromisoformat(application["version"][:19] + "+00:00").timestamp()
    has_task = any(task["state"] in _NOT_ENDED for task in application["tasks"])
    return limit.isdecimal() and (age > float(limit) or (age > _START_SECONDS and not has_task))
