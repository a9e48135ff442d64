"""A web server for the masters: `/metrics` and `/report` for gateways, `/memory` for followers, and `/state` for the watch."""

import threading
from collections.abc import Callable

from .. import http_server
from . import memory, report
from .settings import Settings


def start(settings: Settings, metrics: Callable[[], str], state: Callable[[], str]) -> None:
    pages = {"/metrics": metrics, "/state": state, "/memory": settings.state(memory.FILE).read_text}
    pages["/report"] = settings.state(report.FILE).read_text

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
