"""The pages for the gateways. They have checked that a path or a task is the team's.

A session begins with two requests. The gateway judges the first, which returns a ticket. The second has only that ticket, so the
gateway can pass its connection on as it is.
"""

import json
import os
import socket
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from threading import Lock
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from .. import http_server, typed_json
from . import output, sessions
from .frames import Connection
from .sessions import RefusedError, Wish
from .settings import Settings

# The ticket for a port serves further connections, so that the log of changes does not get a line for each.
_TICKET_SECONDS = 600
# The limits of each team on this agent.
_MAX_TICKETS, _MAX_SESSIONS = 200, 50
_MAX_BODY = 100_000


@dataclass(frozen=True)
class _Ticket:
    wish: Wish
    login: str
    ends: float


class _Tickets:
    def __init__(self) -> None:
        self._by_name: dict[str, _Ticket] = {}
        self._sessions = Counter[str]()
        self._lock = Lock()

    def add(self, wish: Wish, login: str) -> str:
        name, now = os.urandom(16).hex(), time.monotonic()
        with self._lock:
            of_team = [key for key, one in self._by_name.items() if one.wish.team == wish.team]
            surplus = set(of_team[:-_MAX_TICKETS])
            self._by_name = {key: one for key, one in self._by_name.items() if one.ends > now and key not in surplus}
            self._by_name[name] = _Ticket(wish, login, now + _TICKET_SECONDS)
        return name

    @contextmanager
    def used(self, name: str, login: str) -> Iterator[Wish]:
        with self._lock:
            ticket = self._by_name.get(name)
            if ticket is None or ticket.login != login or ticket.ends < time.monotonic():
                raise RefusedError("The ticket is not valid.")
            team = ticket.wish.team.name
            if self._sessions[team] >= _MAX_SESSIONS:
                raise RefusedError(f"The team has {_MAX_SESSIONS} sessions on this agent already. Close some of them.")
            if ticket.wish.port is None:
                del self._by_name[name]
            self._sessions[team] += 1
        try:
            yield ticket.wish
        finally:
            with self._lock:
                self._sessions[team] -= 1


def create(settings: Settings, settings_file: Path, address: str = "") -> http_server.Server:
    class Handler(_Handler):
        own_settings, own_file, tickets = settings, settings_file, _Tickets()

    class Server(http_server.Server):
        request_queue_size = 64
        clients = settings.masters

    return Server((address, settings.port), Handler)


class _Handler(http_server.SilentHandler):
    own_settings: Settings
    own_file: Path
    tickets: _Tickets
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        url, work = urlsplit(self.path), Path(self.own_settings.work_directory)
        query = dict(parse_qsl(url.query))
        # HAProxy sets this header.
        login = self.headers["X-Mesostack-Login"] or ""
        self.close_connection = True
        try:
            if self.command == "POST" and url.path in ("/exec", "/open"):
                self._reply(HTTPStatus.OK, json.dumps(self.tickets.add(self._wish(query), login)).encode())
            elif url.path.startswith("/sessions/"):
                with self.tickets.used(url.path.removeprefix("/sessions/"), login) as wish:
                    self._attach(wish)
            elif url.path == "/sandboxes":
                self._reply(HTTPStatus.OK, json.dumps(output.sandboxes(work, query.get("of", ""))).encode())
            else:
                self._reply(*output.answer(work, query))
        except RefusedError as refusal:
            self._reply(HTTPStatus.CONFLICT, f"{refusal}\n".encode(), "text/plain")

    do_POST = do_GET

    def _reply(self, status: HTTPStatus, body: bytes, kind: str = "application/json") -> None:
        self.send_response_only(status)
        self.send_body(body, {"Content-Type": kind, "Connection": "close"})

    def _wish(self, query: dict[str, str]) -> Wish:
        try:
            length = int(self.headers["Content-Length"] or 0)
            if not 0 < length <= _MAX_BODY:
                raise RefusedError(f"The request needs a body of up to {_MAX_BODY} bytes.")
            body: dict[str, Any] = json.loads(self.rfile.read(length))
            (team,) = (one for one in self.own_settings.teams if one.name == body["team"])
            port = int(query["port"]) if self.path.startswith("/open") else None
            command = typed_json.read(list[str], [] if port is not None else body["command"])
            container, terminal = (None if body.get(name) is None else str(body[name]) for name in ("container", "terminal"))
            wish = Wish(team, query["task"], container, command, terminal, port)
        except (KeyError, *typed_json.ERRORS):
            raise RefusedError("The request names no team of this agent, no task, or neither a command nor a port.") from None
        if port is None and (not command or "\0" in "".join([*command, terminal or ""])):
            raise RefusedError("The command is empty, or has a zero byte.")
        wish.check()
        return wish

    def _attach(self, wish: Wish) -> None:
        with ExitStack() as stack:
            server = None if wish.port is None else stack.enter_context(wish.connect())
            self.send_response_only(HTTPStatus.SWITCHING_PROTOCOLS)
            self.send_header("Connection", "upgrade")
            self.send_header("Upgrade", "mesostack-session")
            self.end_headers()
            self.connection.settimeout(None)
            self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection = Connection(self.connection, self.rfile)
            if server:
                sessions.relay(connection, server)
            else:
                sessions.run(connection, wish, self.own_file)
