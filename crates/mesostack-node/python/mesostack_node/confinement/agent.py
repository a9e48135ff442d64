"""The tasks that the Mesos agent has."""

from pathlib import Path
from typing import Any

from .. import enter_task, mesos_api
from .settings import Settings


def tasks(settings: Settings) -> dict[str, Any]:
    """Returns the tasks that have not ended by their ids, also those that wait for their executor."""
    reply = _ask(settings, "GET_TASKS")
    lists = (reply.get(f"{kind}_tasks", []) for kind in ("pending", "queued", "launched"))
    return {task["task_id"]["value"]: task for one in lists for task in one}


def resources_of_executors(settings: Settings) -> dict[str, list[Any]]:
    """Returns the resources of the executors that have not ended, by their ids."""
    executors = (one["executor_info"] for one in _ask(settings, "GET_EXECUTORS").get("executors", []))
    return {one["executor_id"]["value"]: one.get("resources", []) for one in executors}


def executor_user_id(settings: Settings, task: Any) -> int | None:
    """Returns the user of the executor of a pod's task. The process id is from a file that only root can write."""
    if "executor_id" not in task:
        return None
    executor = Path("frameworks", task["framework_id"]["value"], "executors", task["executor_id"]["value"])
    record = Path(settings.work_directory, "meta/slaves/latest", executor, "runs/latest/pids/forked.pid")
    try:
        return int(enter_task.status_of(Path("/proc", str(int(record.read_text()))))["Uid:"][0])
    except (OSError, ValueError):
        return None


def _ask(settings: Settings, call: str) -> Any:
    return mesos_api.ask(settings.agent, settings.login_file, "/api/v1", {"type": call})[call.lower()]
