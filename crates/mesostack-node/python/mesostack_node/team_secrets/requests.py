"""A master's answers to its group filter and to operators. A connection has one request and one reply, both in JSON.

A request has `users`, which are all users of one team, and perhaps `changes`: a value in Base64, or None, for each `USER/NAME`.
Only root can leave out `users`. It then gets the values of all entries, and its changes have no limit.
"""

import json
import os
import pwd
import socket
import socketserver
import struct
from base64 import b64decode
from dataclasses import dataclass
from pathlib import Path
from threading import Lock

from .. import http_client, typed_json
from ..user_files import Secrets
from .exchange import Caller
from .settings import Master, Settings
from .store import Entry, Store, is_key, stamp_after

Values = dict[str, str | None]
_CREDENTIALS = struct.Struct("3i")


@dataclass(frozen=True, repr=False)
class Request:
    users: list[str] | None
    changes: dict[str, str | None] | None


class RefusedError(Exception):
    """The text of a refusal."""

    pass


def of_team(of_operators: Values, entries: dict[str, Entry], users: list[str]) -> dict[str, str]:
    """Returns the values that the tasks of these users have."""
    values = of_operators | {key: entry.base64 for key, entry in entries.items()}
    return {key: value for key, value in values.items() if value is not None and key.partition("/")[0] in users}


def check(limits: Master, users: list[str], present: dict[str, str], changes: Values) -> None:
    """Refuses the changes of a team that name another user, or that make its secrets grow beyond its limits."""
    for key, value in changes.items():
        user, _, name = key.partition("/")
        if user not in users:
            raise RefusedError(f"{user!a:.40} is no user of the team. Name {' or '.join(users)}.")
        if not is_key(key):
            raise RefusedError(f"{name!a:.80} is no name of a secret.")
        if value is not None and not 0 < _size(value) <= limits.max_size:
            raise RefusedError(f"A value has 1 to {limits.max_size} bytes.")
    before = list(map(_size, present.values()))
    after = [_size(value) for value in (present | changes).values() if value is not None]
    if len(after) > max(limits.max_count, len(before)) or sum(after) > max(limits.max_total_size, sum(before)):
        raise RefusedError(
            f"A team has at most {limits.max_count} secrets, with {limits.max_total_size} bytes in all. Remove some."
        )


def _size(value: str) -> int:
    try:
        return len(b64decode(value, validate=True))
    except ValueError:
        raise RefusedError("The value is not in Base64.") from None


class Answers:
    def __init__(self, settings: Settings, master: Master, store: Store, caller: Caller) -> None:
        self._masters, self._master, self._store, self._caller = settings.masters, master, store, caller
        self._lock = Lock()

    def answer(self, request: Request) -> dict[str, object]:
        # Each change has reached a majority, so one of these masters has it.
        self._call_masters("nothing was changed")
        if request.changes is not None:
            return self._change(request.users, request.changes)
        if request.users is None:
            return {"values": {key: entry.base64 for key, entry in self._store.newer_than({}).items()}}
        present = of_team(self._of_operators(), self._store.of_users(request.users), request.users)
        return {"sizes": {key: _size(value) for key, value in present.items()}, "users": request.users}

    def _change(self, users: list[str] | None, changes: Values) -> dict[str, object]:
        try:
            agents, absent = self._caller.agents()
        except http_client.ERRORS:
            raise OSError("nothing was changed, since no Mesos master lists the agents") from None
        with self._lock:
            hidden = self._of_operators()
            if users is not None:
                present = of_team(hidden, self._store.of_users(users), users)
                check(self._master, users, present, changes)
                changes = {key: value for key, value in changes.items() if value != present.get(key)}
            stamps = self._store.stamps()
            entries = {key: Entry(stamp_after(stamps.get(key, "")), value, key in hidden) for key, value in changes.items()}
            self._store.merge(entries)
        self._call_masters("the change may be lost")
        silent = self._caller.call_all(list(agents))
        return {"changed": bool(changes), "silent_agents": sorted([*absent, *(agents[address] for address in silent)])}

    def _call_masters(self, consequence: str) -> None:
        if 2 * len(self._caller.call_all(self._masters)) >= len(self._masters):
            raise OSError(f"{consequence}, since no majority of the masters answers")

    def _of_operators(self) -> Values:
        stored = json.loads(Path(self._master.secrets_file).read_text()).get("of_tasks")
        by_name = typed_json.read(Secrets, stored).by_name if stored else {}
        return {f"{user}/{name}": one.base64 for name, ones in by_name.items() for one in ones for user in one.users}


def create_server(master: Master, answers: Answers) -> socketserver.BaseServer:
    class Handler(socketserver.StreamRequestHandler):
        timeout = 60

        def handle(self) -> None:
            _, user, _ = _CREDENTIALS.unpack(self.connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _CREDENTIALS.size))
            try:
                request = typed_json.read(Request, json.load(self.rfile))
                if request.users is None and user != 0:
                    raise RefusedError("The request names no team.")
                reply = answers.answer(request)
            except RefusedError as refusal:
                reply = {"refusal": str(refusal)}
            except OSError as error:
                reply = {"failure": str(error)}
            except typed_json.ERRORS:
                # The text of such an error can have a value.
                reply = {"refusal": "The request or the master's secrets cannot be read."}
            self.wfile.write(json.dumps(reply).encode())

    class Server(socketserver.ThreadingUnixStreamServer):
        daemon_threads = True
        request_queue_size = 64

    Path(master.socket).unlink(missing_ok=True)
    server = Server(master.socket, Handler)
    os.chown(master.socket, pwd.getpwnam(master.filter_user).pw_uid, -1)
    return server
