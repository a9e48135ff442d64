"""The answer to one request about schedules. The gateway has checked the login.

| request | answer |
| --- | --- |
| `GET PATH`, optionally with `?id=ID` | the reports of the schedules |
| `POST PATH` with a list of definitions | the reports that these schedules would have; nothing is stored |
| `POST PATH/ID` | the id of a new run, or the reason against a new run |
"""

import json
import os
import socket
from collections.abc import Callable
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import BaseServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from . import report, runs, schedules, store
from .cron import InvalidError
from .daemons import ERRORS
from .records import Record
from .rounds import Master


def answer(master: Master, connection: socket.socket) -> set[str]:
    """Answers, and closes the connection. Returns the id of the schedule that has got a run, if there is one."""
    started = set()

    class Handler(BaseHTTPRequestHandler):
        timeout = 30

        def do_GET(self) -> None:
            only = dict(parse_qsl(urlsplit(self.path).query)).get("id")
            self._send(lambda: _list(master, only))

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"] or 0))
            if id := urlsplit(self.path).path.removeprefix(master.settings.path):
                if "started" in self._send(lambda: _start(master, id)):
                    started.add(id)
            else:
                self._send(lambda: _check(master, json.loads(body)))

        def _send(self, compute: Callable[[], Any]) -> Any:
            status = HTTPStatus.OK
            try:
                reply = compute()
            except (AttributeError, *ERRORS) as error:
                status = HTTPStatus.SERVICE_UNAVAILABLE
                reply = {"message": str(error)}
            body = json.dumps(reply).encode()
            self.send_response_only(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
            return reply

    with connection:
        Handler(connection, ("gateway", 0), BaseServer(("", 0), Handler))
    return started


def _list(master: Master, only: str | None) -> Any:
    settings = master.settings
    now = master.times().now
    definitions = master.marathon.schedules(only)
    with store.opened(settings, master.zookeeper_login) as opened:
        reports = [report.of_schedule(definitions[id], opened.read(id).record, settings, now) for id in sorted(definitions)]
    return {"cluster": settings.cluster, "schedules": reports}


def _check(master: Master, definitions: list[Any]) -> Any:
    now = master.times().now
    reports = [report.of_schedule(one, Record(), master.settings, now) for one in definitions]
    return {"cluster": master.settings.cluster, "schedules": reports}


def _start(master: Master, id: str) -> Any:
    definition = master.marathon.schedules(id).get(id)
    if definition is None:
        return {"refused": "Marathon has no such schedule"}
    now = master.times().now
    try:
        schedule = schedules.parse(definition, master.settings, now)
    except InvalidError as error:
        return {"refused": str(error)}
    with store.opened(master.settings, master.zookeeper_login) as opened:
        master.check_no_restore()
        # A write fails only if another master has just changed the record.
        for _ in range(3):
            before = opened.read(id)
            if run := before.record.unfinished():
                return {"refused": f"the run {run.id} has not ended"}
            record = runs.with_manual_run(before.record, schedule, now, os.urandom(16).hex())
            if opened.save(id, before, record):
                return {"started": record.runs[-1].id}
    return {"refused": "other masters keep changing the schedule's record"}
