"""Drains: tasks that are about to be stopped get no new requests from this master.

A drain is a file with task ids. It expires, so that the tasks of an interrupted run serve again.
"""

import json
import os
import socket
import sys
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from .. import files
from . import zone
from .report import FILE as REPORT_FILE
from .settings import Settings

# Seconds for which a drain lasts.
_LIFETIME = 300
_ESTABLISHED = "01"


class Drains:
    """The drains of the last reading. A task's drain ends with the task, since a pod's next instance has the same id."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        # Pairs of a drain's name and a task's id.
        self._asked: set[tuple[str, str]] = set()
        self._ended: set[tuple[str, str]] = set()

    def read(self) -> bool:
        """Reads the files, and removes the expired ones. Returns true if something has changed."""
        before, self._asked = self._asked, set()
        for path in self._settings.state("drains").glob("[0-9]*"):
            with suppress(FileNotFoundError):
                if abs(time.time() - path.stat().st_mtime) > _LIFETIME:
                    path.unlink()
                else:
                    self._asked.update((path.name, task_id) for task_id in path.read_text().split())
        return self._asked != before

    def names(self) -> set[str]:
        return {name for name, _ in self._asked}

    def task_ids(self, running: Collection[str]) -> set[str]:
        """Returns the ids of the drained tasks that have run ever since."""
        self._ended = {pair for pair in self._asked if pair in self._ended or pair[1] not in running}
        return {task_id for _, task_id in self._asked - self._ended}


def run(settings: Settings, task_ids: list[str], seconds: float) -> bool:
    """Begins a drain, and waits until HAProxy has no connection to its tasks. Returns false if the time is over before."""
    deadline = time.monotonic() + seconds
    settings.state("drains").mkdir(exist_ok=True)
    name = f"{time.time_ns()}-{os.getpid()}"
    files.write(settings.state("drains") / name, "\n".join(task_ids))
    # Tasks that found a drained task by its name keep the answer for this long.
    names_expire_at = None
    while time.monotonic() < deadline:
        with suppress(FileNotFoundError):
            report = json.loads(settings.state(REPORT_FILE).read_text())
            if name in report["drains"]:
                names_expire_at = names_expire_at or time.monotonic() + zone.TTL
                if time.monotonic() > names_expire_at and not _has_connection(report["drained_servers"]):
                    return True
        time.sleep(0.1)
    return False


def _has_connection(servers: Collection[str]) -> bool:
    """Asks the kernel for this user's connections, which include those of HAProxy's processes from before a reload."""
    remote = set()
    for server in servers:
        address, port = server.split(":")
        remote.add(f"{int.from_bytes(socket.inet_aton(address), sys.byteorder):08X}:{int(port):04X}")
    rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
    return any(row[2] in remote and row[3] == _ESTABLISHED and int(row[7]) == os.getuid() for row in rows)
