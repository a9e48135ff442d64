"""One pass of a copy between two agents, with the files that let the next pass continue it.

In the folder of the volume's data, the sender keeps `sent`, and the receiver `ticket` and `received`. Both sides delete their
token before a pass and write a new one after it. So a pass that has failed halfway makes the next one begin with an empty copy.
"""

import hmac
import json
import marshal
import os
import pwd
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO, cast

from .. import files, locks
from . import folders, frames, sender
from .clones import CloningSender
from .folders import RefusedError
from .receiver import Receiver
from .settings import Settings

# The other side can be silent while it reads unchanged files, or writes to its disk. TCP notices earlier that it is gone.
_SILENT_SECONDS = 3600
_CONNECTING_SECONDS = 10
_BUFFER = 256 * 1024


@dataclass(frozen=True)
class Pass:
    run: str
    key: str
    # The address of the other agent, and the ticket that the master has given to both.
    to: str
    ticket: str
    # True if no task runs. Only such a pass can complete the copy.
    is_last: bool
    # False if this agent also gets data, which needs the room that clones would take.
    may_clone: bool


def notice_loss(connection: socket.socket) -> None:
    """Lets a connection fail within half a minute if the other machine is gone."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in [(socket.TCP_KEEPIDLE, 10), (socket.TCP_KEEPINTVL, 5), (socket.TCP_KEEPCNT, 4)]:
        connection.setsockopt(socket.IPPROTO_TCP, option, value)


def send(settings: Settings, own: Path, root: Path, wanted: Pass, on_start: Callable[[sender.Sender], None]) -> dict[str, Any]:
    """Sends the files of `root`. `own` is the folder for this volume's data."""
    with locks.held(own / "lock"):
        began = time.time_ns()
        if not wanted.is_last:
            # A write through a mapping changes the file's time only if its page has been written to the disk.
            folders.sync_disk(root)
        token, known = _take_sent(own / "sent")
        with socket.create_connection((wanted.to, settings.port), _CONNECTING_SECONDS, (settings.address, 0)) as connection:
            connection.settimeout(_SILENT_SECONDS)
            notice_loss(connection)
            stream = cast(BinaryIO, connection.makefile("rwb", _BUFFER))
            first = {"do": "receive", "run": wanted.run, "key": wanted.key, "ticket": wanted.ticket, "token": token}
            stream.write(json.dumps(first | {"owner": owner(settings, root)}).encode() + b"\n")
            continues = _reply(stream)["continues"]
            emit, trusted_before_ns = partial(frames.write, stream), began - sender.LONGEST_WRITE_NS
            if wanted.may_clone:
                sending: sender.Sender = CloningSender(emit, trusted_before_ns, Path(settings.work_directory), own)
            else:
                sending = sender.Sender(emit, trusted_before_ns)
            on_start(sending)
            token = os.urandom(16).hex()
            try:
                sent = sending.send(str(root), known if continues else None)
                is_whole = wanted.is_last and sender.is_unchanged(str(root), sent)
                frames.write(stream, ["end", token, is_whole])
                _reply(stream)
            except ConnectionError:
                # The receiver has told its reason before it has closed the connection.
                _read_reply(connection.makefile("rb"))
                raise
        if not is_whole:
            (own / "sent.new").write_bytes(marshal.dumps((token, sent)))
            folders.sync_files(own / "sent.new")
            (own / "sent.new").rename(own / "sent")
        return {"sent_bytes": sending.sent_bytes, "is_whole": is_whole}


def receive(settings: Settings, own: Path, first: dict[str, Any], stream: BinaryIO) -> None:
    if not (own / "ticket").exists() or not hmac.compare_digest((own / "ticket").read_bytes(), first["ticket"].encode()):
        raise RefusedError("the other agent does not expect this copy")
    with locks.held(own / "lock"):
        copy, received = own / "copy", own / "received"
        continues = received.exists() and received.read_text() == first["token"] and copy.exists()
        received.unlink(missing_ok=True)
        if not continues:
            if copy.exists():
                folders.add_to_claim(own, folders.used_bytes(copy) or 0)
            folders.remove(copy)
            copy.mkdir()
        folders.sync_files(own)
        stream.write(json.dumps({"continues": continues}).encode() + b"\n")
        stream.flush()
        Receiver(copy, *own_ids(settings, first["owner"]), lambda size: folders.add_to_claim(own, -size)).receive(stream)
        folders.end_claim(own)
        (_, token, is_whole), _ = frames.read(stream)
        folders.sync_disk(copy)
        if is_whole:
            folders.rename(copy, own / "whole")
        else:
            files.write(received, token)


def _take_sent(path: Path) -> tuple[str | None, sender.Entry | None]:
    if not path.exists():
        return None, None
    token, known = marshal.loads(path.read_bytes())
    path.unlink()
    return token, known


def _reply(stream: BinaryIO) -> Any:
    stream.flush()
    return _read_reply(stream)


def _read_reply(stream: BinaryIO) -> Any:
    line = stream.readline()
    if not line:
        raise ConnectionError("the other agent has closed the connection")
    reply = json.loads(line)
    if "refusal" in reply:
        raise RefusedError(reply["refusal"])
    return reply


def _ids_of_user(settings: Settings) -> list[int] | None:
    with suppress(KeyError):
        user = pwd.getpwnam(settings.user_without_id or "")
        return [user.pw_uid, user.pw_gid]
    return None


def owner(settings: Settings, root: Path) -> list[int] | None:
    """Returns the ids of the user without a fixed id, if the volume is that user's. In a container, an id can be anybody's."""
    ids = _ids_of_user(settings)
    return ids if ids and ids[0] == root.stat().st_uid else None


def own_ids(settings: Settings, of_sender: list[int] | None) -> tuple[dict[int, int], dict[int, int]]:
    own = _ids_of_user(settings)
    return ({of_sender[0]: own[0]}, {of_sender[1]: own[1]}) if own and of_sender else ({}, {})
