"""The decision whether a job is left behind."""

from datetime import datetime
from typing import Any

# Seconds in which a job has to get its task.
START_SECONDS = 600
# The states of a task that has not ended. Marathon also lists an ended task until the next launch, which a job delays by an hour.
NOT_ENDED = ("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING", "TASK_UNREACHABLE")


def unix_time(of_marathon: str) -> int:
    return int(datetime.fromisoformat(of_marathon[:19] + "+00:00").timestamp())


def is_left_behind(application: Any, label: str, now: float) -> bool:
    limit = application["labels"].get(label, "")
    age = now - unix_time(application["version"])
    has_task = any(task["state"] in NOT_ENDED for task in application["tasks"])
    return limit.isdecimal() and (age > float(limit) or (age > START_SECONDS and not has_task))
