"""A web server for the masters: `/metrics` and `/report` for gateways, `/memory` for followers, and `/state` for the watch."""

import socket
import socketserver
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler

from . import memory, report
from .settings import Settings


def start(settings: Settings, metrics: Callable[[], str], state: Callable[[], str]) -> None:
    pages = {"/metrics": metrics, "/state": state, "/memory": settings.state(memory.FILE).read_text}
    pages["/report"] = settings.state(report.FILE).read_text

    class Handler(BaseHTTPRequestHandler):
        timeout = 10

        def do_GET(self) -> None:
            try:
                body = pages[self.path]().encode()
            except (KeyError, FileNotFoundError):
                self.send_error(404)
                return
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            """Writes no line for a request."""
            pass

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = True
        daemon_threads = True

        def verify_request(self, request: socket.socket | tuple[bytes, socket.socket], client: tuple[str, int] | str) -> bool:
            return client[0] in ("127.0.0.1", *settings.masters)

    server = Server((settings.address, settings.status_port), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
