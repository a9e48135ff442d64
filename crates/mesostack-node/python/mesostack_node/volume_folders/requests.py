"""The answer to one request. The request is a line of JSON, and so is the answer.

Only masters may ask, except that an agent with a ticket may send a copy. While the work lasts, a master gets a line each second.
The program ends when the master no longer reads these lines.
"""

import json
import os
import re
import socket
import subprocess
import threading
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO, cast

from .. import files, typed_json
from ..restic import StoreError
from . import copies, folders, saving
from .folders import MissingError, RefusedError, Run
from .sender import Sender
from .settings import Settings

_FIRST_LINE_SECONDS = 5
_MAX_LINE = 100_000
_SILENT_SECONDS = 3600
_BUFFER = 256 * 1024
_ERRORS = (RefusedError, StoreError, OSError, subprocess.SubprocessError, ValueError, LookupError, TypeError, AttributeError)


class _Progress(threading.Thread):
    def __init__(self, connection: socket.socket) -> None:
        super().__init__(daemon=True)
        self.is_done = threading.Event()
        self._connection = connection
        self._sender: Sender | None = None
        self._bytes = 0

    def follow(self, sender: Sender) -> None:
        self._sender = sender

    def note(self, done_bytes: int) -> None:
        self._bytes = done_bytes

    def run(self) -> None:
        self._connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 30_000)
        while not self.is_done.wait(1):
            try:
                self._connection.sendall(_line({"progress": self._sender.sent_bytes if self._sender else self._bytes}))
            except OSError:
                os._exit(1)


def answer(settings: Settings, connection: socket.socket) -> None:
    stream = cast(BinaryIO, connection.makefile("rwb", _BUFFER))
    progress = _Progress(connection)
    try:
        connection.settimeout(_FIRST_LINE_SECONDS)
        request = json.loads(stream.readline(_MAX_LINE))
        connection.settimeout(_SILENT_SECONDS)
        if request["do"] == "receive":
            copies.notice_loss(connection)
            copies.receive(settings, _run(settings, request).existing(_key(request)), request, stream)
            reply = {}
        elif connection.getpeername()[0] in settings.masters:
            progress.start()
            reply = _answer_master(settings, request, progress)
        else:
            raise RefusedError("only a master may ask")
    except _ERRORS as error:
        reply = {"refusal": str(error), "is_missing": isinstance(error, MissingError)}
    progress.is_done.set()
    if progress.is_alive():
        progress.join()
    with suppress(OSError):
        connection.sendall(_line(reply))


def _answer_master(settings: Settings, request: dict[str, Any], progress: _Progress) -> dict[str, Any]:
    work = Path(settings.work_directory)
    if request["do"] == "measure":
        return {"volumes": {volume: _measure(work, _volume(volume)) for volume in request["volumes"]}}
    if request["do"] == "save":
        saved = _typed(saving.Save, request)
        for volume in saved.volumes.values():
            _volume(volume)
        return saving.save(settings, saved, progress.note)
    if request["do"] == "fetch for restore":
        copy = folders.copy_of_restore(work, _matching(r"[0-9TZ]+", request["run"]), _volume(request["volume"]))
        os.nice(folders.NICENESS)
        saving.fetch(settings, _typed(saving.Fetch, request), copy, progress.note)
        return {}
    run = _run(settings, request)
    if request["do"] == "discard":
        os.nice(folders.NICENESS)
        run.discard()
        return {}
    if request["do"] == "prepare":
        run.create()
    with run.at_step(request["step"]):
        match request["do"]:
            case "prepare":
                return {}
            case "claim room":
                return {"bytes": run.claim_room_for_copies({_key(one): one["bytes"] for one in request["copies"]})}
            case "take":
                run.take(_key(request), _volume(request["volume"]), request.get("present", []))
                return {}
            case "fill":
                return {"is_filled": run.fill(_key(request), _volume(request["volume"]))}
            case "give":
                run.give(_volume(request["volume"]), request["user"])
                return {}
            case "set aside":
                run.set_aside(_volume(request["volume"]))
                return {}
            case "expect":
                own = run.of(_key(request))
                files.write(own / "ticket", request["ticket"])
                return {"is_whole": (own / "whole").exists()}
            case "send" | "fetch":
                own = run.of(_key(request))
            case unknown:
                raise RefusedError(f"it does not know the request {unknown}: `mesostack apply` gives it the present programs")
    if request["do"] == "fetch":
        saving.fetch(settings, _typed(saving.Fetch, request), own / "whole", progress.note)
        return {}
    wanted = copies.Pass(
        request["run"], request["key"], request["to"], request["ticket"], request["is_last"], request["may_clone"]
    )
    root = own / "whole" if wanted.is_last else folders.find_volume(work, _volume(request["volume"]))
    if root is None:
        raise MissingError(f"the volume {request['volume']} is gone")
    os.nice(0 if wanted.is_last else folders.NICENESS)
    return copies.send(settings, own, root, wanted, progress.follow)


def _measure(work: Path, volume: str) -> dict[str, Any]:
    folder = folders.find_volume(work, volume)
    return {
        "exists": folder is not None,
        "bytes": folder and folders.used_bytes(folder),
        "is_being_restored": folders.is_being_restored(work, volume),
    }


def _typed(kind: type[typed_json.T], request: dict[str, Any]) -> typed_json.T:
    try:
        return typed_json.read(kind, request)
    except TypeError:
        # The error can quote the login.
        raise RefusedError("the request has another form: `mesostack apply` gives all nodes the same programs") from None


def _run(settings: Settings, request: dict[str, Any]) -> Run:
    return Run(Path(settings.work_directory), _matching(r"[0-9TZ]+-[0-9a-f]+", request["run"]))


def _key(request: dict[str, Any]) -> str:
    return _matching(r"[0-9a-f-]+", request["key"])


def _volume(volume: str) -> str:
    return _matching(r"[^/#]+#[^/]+", volume)


def _matching(pattern: str, name: str) -> str:
    if not re.fullmatch(pattern, name):
        raise RefusedError(f"{name!a:.200} is no name of a folder")
    return name


def _line(value: object) -> bytes:
    return json.dumps(value).encode() + b"\n"
