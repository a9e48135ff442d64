"""The parts that the HTTP servers of the programs share."""

from collections.abc import Collection, Mapping
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer


class Handler(BaseHTTPRequestHandler):
    timeout = 10

    def send_body(self, body: bytes, headers: Mapping[str, str] | None = None) -> None:
        """Sends what follows the status of a reply: the headers, the length of the body, and the body."""
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class SilentHandler(Handler):
    def log_message(self, format: str, *args: object) -> None:
        """Writes no line for a request."""
        pass


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    # The addresses that get an answer, or None for all.
    clients: Collection[str] | None = None

    def verify_request(self, request: object, client_address: tuple[str, int] | str) -> bool:
        return self.clients is None or client_address[0] in self.clients
