"""The tasks that the Mesos agent has."""

import json
from pathlib import Path
from typing import Any

from .. import http_client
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
    login = http_client.basic_authorization(Path(settings.login_file).read_bytes())
    return http_client.request(settings.agent, "/api/v1", 10, "POST", json.dumps({"type": call}), login).json()[call.lower()]
