"""A web server for the masters: `/metrics` and `/report` for gateways, `/memory` and `/requests` for followers, and `/state`
for the watch.
"""

import json
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from .. import http_client, http_server
from . import memory, report
from .settings import Settings


def _requests_of_all(settings: Settings) -> str:
    """Lists the counters of each master that answers within a second."""

    def of_master(master: str) -> Any:
        with suppress(*http_client.ERRORS):
            return http_client.request(f"{master}:{settings.status_port}", "/requests", 1).json()
        return []

    with ThreadPoolExecutor() as threads:
        return json.dumps({"applications": [one for found in threads.map(of_master, settings.masters) for one in found]})


def start(settings: Settings, metrics: Callable[[], str], state: Callable[[], str], requests: Callable[[], str]) -> None:
    pages = {"/metrics": metrics, "/state": state, "/memory": settings.state(memory.FILE).read_text}
    pages["/report"] = settings.state(report.FILE).read_text
    pages |= {"/requests": requests, "/report?embed=requests": lambda: _requests_of_all(settings)}

    class Handler(http_server.SilentHandler):
        def do_GET(self) -> None:
            try:
                body = pages[self.path]().encode()
            except (KeyError, FileNotFoundError):
                self.send_error(404)
                return
            self.send_response(200)
            self.send_body(body)

    class Server(http_server.Server):
        clients = ("127.0.0.1", *settings.masters)

    server = Server((settings.address, settings.status_port), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
