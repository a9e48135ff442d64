"""The decision whether a job is left behind."""

from datetime import datetime
from typing import Any

# Seconds in which a job has to get its task.
_START_SECONDS = 600


def is_left_behind(application: Any, label: str, now: float) -> bool:
    limit = application["labels"].get(label, "")
    age = now - datetime.fromisoformat(application["version"][:19] + "+00:00").timestamp()
    return limit.isdecimal() and (age > float(limit) or (age > _START_SECONDS and not application["tasks"]))
