"""The tasks that the Mesos agent has."""

import json
from pathlib import Path
from typing import Any

from .. import http_client
from .settings import Settings


def tasks(settings: Settings) -> dict[str, Any]:
    """Returns the tasks that have not ended by their ids, also those that wait for their executor."""
    login = http_client.basic_authorization(Path(settings.login_file).read_bytes())
    reply = http_client.request(settings.agent, "/api/v1", 10, "POST", json.dumps({"type": "GET_TASKS"}), login).json()
    lists = (reply["get_tasks"].get(f"{kind}_tasks", []) for kind in ("pending", "queued", "launched"))
    return {task["task_id"]["value"]: task for one in lists for task in one}
