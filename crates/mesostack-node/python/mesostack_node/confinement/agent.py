"""The tasks that the Mesos agent has."""

from typing import Any

from .. import mesos_api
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


def _ask(settings: Settings, call: str) -> Any:
    return mesos_api.ask(settings.agent, settings.login_file, "/api/v1", {"type": call})[call.lower()]
