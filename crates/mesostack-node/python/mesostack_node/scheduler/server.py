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
from http import HTTPStatus
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from . import report, runs, schedules, single_request, store
from .cron import InvalidError
from .records import Record
from .rounds import Master
from .single_request import Request


def answer(master: Master, connection: socket.socket) -> set[str]:
    """Answers, and closes the connection. Returns the id of the schedule that has got a run, if there is one."""
    started = set()

    def compute(request: Request) -> tuple[HTTPStatus, Any]:
        url = urlsplit(request.path)
        body = request.read_body()
        if request.method == "GET":
            return HTTPStatus.OK, _list(master, dict(parse_qsl(url.query)).get("id"))
        id = url.path.removeprefix(master.settings.path)
        if not id:
            return HTTPStatus.OK, _check(master, json.loads(body))
        reply = _start(master, id)
        if "started" in reply:
            started.add(id)
        return HTTPStatus.OK, reply

    single_request.answer(connection, compute)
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
