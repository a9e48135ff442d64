"""The exchange of entries between nodes.

Only masters call, and only masters and the agents that Mesos has admitted. So a node needs no password for an exchange, and
a digest that a task sends in its agent's name gets that task nothing.
"""

import json
import socket
import time
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import asdict
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from .. import http_client, http_server, mesos_api, typed_json
from .settings import Master, Settings
from .store import Entry, Store

_TIMEOUT = 5
_DIGEST_SECONDS = 2
# The least time between two calls of a node, and between two questions to Mesos. A new agent sends its digest that often.
_SHORT_PAUSE = 0.5
_MAX_CALLS = 32


def create_server(settings: Settings, store: Store) -> http_server.Server:
    """Creates the server that answers the masters' calls."""

    class Handler(http_server.SilentHandler):
        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if self.path == "/stamps":
                reply = {"stamps": store.stamps(), "entries": _as_json(store.newer_than(body))}
            else:
                store.merge(typed_json.read(dict[str, Entry], body))
                reply = {}
                if settings.agent:
                    Path(settings.agent.called_file).touch()
            self.send_response_only(HTTPStatus.OK)
            self.send_body(json.dumps(reply).encode())

    class Server(http_server.Server):
        clients = settings.masters

    return Server((settings.address, settings.port), Handler)


def send_digests(settings: Settings, store: Store) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.bind((settings.address, 0))
        while True:
            # A new agent wants a call also if no master has an entry, since its tasks wait for that.
            awaits_call = settings.agent is not None and not Path(settings.agent.called_file).exists()
            for master in set(settings.masters) - {settings.address}:
                with suppress(OSError):
                    sender.sendto(b"-" if awaits_call else store.digest, (master, settings.port))
            time.sleep(_SHORT_PAUSE if awaits_call else _DIGEST_SECONDS)


class Caller:
    """The calls of a master."""

    def __init__(self, settings: Settings, master: Master, store: Store) -> None:
        self._settings, self._master, self._store = settings, master, store
        self._pool = ThreadPoolExecutor(_MAX_CALLS)

    def agents(self) -> tuple[dict[str, str], list[str]]:
        """Returns the host names of the registered agents by their addresses, and those that a new leader still expects."""
        listed = mesos_api.ask(self._master.gateway, self._master.login_file, "/slaves", seconds=_TIMEOUT)
        registered = {agent["pid"].rpartition("@")[2].partition(":")[0]: agent["hostname"] for agent in listed["slaves"]}
        return registered, [agent["hostname"] for agent in listed.get("recovered_slaves", [])]

    def call_all(self, addresses: list[str]) -> list[str]:
        """Exchanges entries with these nodes. Returns those that have not answered."""
        others = [address for address in addresses if address != self._settings.address]
        return [address for address, is_done in zip(others, self._pool.map(self._call, others), strict=True) if not is_done]

    def answer_digests(self) -> None:
        calls: dict[str, tuple[float, Future[bool]]] = {}
        admitted, asked_at = set[str](), -_SHORT_PAUSE
        with socket.socket(type=socket.SOCK_DGRAM) as receiver:
            receiver.bind((self._settings.address, self._settings.port))
            while True:
                digest, (address, _) = receiver.recvfrom(64)
                if digest == self._store.digest:
                    continue
                now = time.monotonic()
                calls = {node: (at, call) for node, (at, call) in calls.items() if now < at + _SHORT_PAUSE or not call.done()}
                if address not in self._settings.masters and now >= asked_at + _SHORT_PAUSE:
                    admitted = set()
                    with suppress(*http_client.ERRORS):
                        admitted = set(self.agents()[0])
                    asked_at = time.monotonic()
                if address not in calls and address in admitted.union(self._settings.masters):
                    calls[address] = (now, self._pool.submit(self._call, address))

    def _call(self, address: str) -> bool:
        try:
            other = self._post(address, "/stamps", self._store.stamps())
            self._store.merge(typed_json.read(dict[str, Entry], other["entries"]))
            self._post(address, "/entries", _as_json(self._store.newer_than(other["stamps"])))
        except http_client.ERRORS:
            return False
        return True

    def _post(self, address: str, path: str, body: object) -> Any:
        own = (self._settings.address, 0)
        with closing(HTTPConnection(address, self._settings.port, _TIMEOUT, source_address=own)) as connection:
            connection.request("POST", path, json.dumps(body))
            return json.load(connection.getresponse())


def _as_json(entries: dict[str, Entry]) -> dict[str, Any]:
    return {key: asdict(entry) for key, entry in entries.items()}
