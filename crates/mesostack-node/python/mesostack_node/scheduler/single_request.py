"""A connection that systemd has accepted, with one HTTP request and an answer in JSON."""

import json
import socket
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus
from socketserver import BaseServer
from typing import Any

from .. import http_server
from .daemons import ERRORS


@dataclass(frozen=True)
class Request:
    method: str
    # The path with the query.
    path: str
    read_body: Callable[[], bytes]


def answer(connection: socket.socket, compute: Callable[[Request], tuple[HTTPStatus, Any]]) -> None:
    """Answers, and closes the connection. The status is 503 if a daemon does not answer."""

    class Handler(http_server.Handler):
        timeout = 30

        def do_GET(self) -> None:
            request = Request(self.command, self.path, lambda: self.rfile.read(int(self.headers["Content-Length"] or 0)))
            try:
                status, reply = compute(request)
            except (AttributeError, *ERRORS) as error:
                status = HTTPStatus.SERVICE_UNAVAILABLE
                reply = {"message": str(error)}
            body = json.dumps(reply).encode()
            self.send_response_only(status)
            self.send_body(body, {"Content-Type": "application/json"})

        do_POST = do_GET

    with connection:
        Handler(connection, ("client", 0), BaseServer(("", 0), Handler))
