"""Requests to a Mesos master or agent, with the login of a node."""

import json
from pathlib import Path
from typing import Any

from . import http_client


def ask(server: str, login_file: str, path: str, call: object = None, seconds: float = 10) -> Any:
    """Gets a page, or posts the `call`. Returns None for an empty reply."""
    # A rotation replaces the file.
    login = http_client.basic_authorization(Path(login_file).read_bytes())
    reply = http_client.request(server, path, seconds, "POST" if call else "GET", json.dumps(call) if call else None, login)
    return json.loads(reply.text() or "null")
