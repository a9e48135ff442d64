"""The nodes in ZooKeeper: the report, the requests for a run, and the mark of an unfinished restore."""

import threading
from collections.abc import Callable

from .. import znodes
from ..volume_changes.store import Store
from ..volume_changes.work import LostError
from . import report
from .report import Report
from .settings import Settings


class Record:
    def __init__(self, settings: Settings, store: Store) -> None:
        self._settings, self._store, self._lock = settings, store, threading.Lock()
        self._path = f"{settings.node}/report"
        with store.session() as (session, _):
            found = znodes.read(session, self._path)
        self.report = report.decode(found[0]) if found else Report("", None, settings.every_seconds)
        self._written, self._version = self.report, found[1] if found else None

    def change(self, change: Callable[[Report], Report]) -> None:
        """Raises `LostError` if another master has written the report."""
        with self._lock:
            self.report = change(self.report)
            # A use of the session without a request would not keep it open.
            if self.report != self._written:
                self._write(report.encode(self.report))
                self._written = self.report

    def _write(self, data: bytes) -> None:
        with self._store.session() as (session, access):
            if self._version is None:
                znodes.create(session, self._settings.node, b"", access)
                is_written = znodes.create(session, self._path, data, access)
            else:
                is_written = znodes.write(session, self._path, data, self._version)
        if not is_written:
            raise LostError
        self._version = 0 if self._version is None else self._version + 1

    def change_later(self, change: Callable[[Report], Report]) -> None:
        """Leaves the write to the next `change`. Each write adds the whole report to ZooKeeper's log."""
        with self._lock:
            self.report = change(self.report)

    def write_time(self, time: int) -> None:
        with self._store.session() as (session, access):
            znodes.create(session, self._settings.time_node, b"0", access)
            znodes.write(session, self._settings.time_node, str(time).encode(), -1)

    def requests(self) -> int:
        """Returns the number of all requests for a run."""
        with self._store.session() as (session, _):
            found = znodes.read(session, f"{self._settings.node}/requests")
        return found[1] if found else 0

    def request(self) -> int:
        """Asks for a run. Returns the number that the report has after that run."""
        path = f"{self._settings.node}/requests"
        with self._store.session() as (session, access):
            znodes.create(session, self._settings.node, b"", access)
            znodes.create(session, path, b"", access)
            znodes.write(session, path, b"", -1)
        return self.requests()

    def is_restoring(self) -> bool:
        """Returns true if the cluster does not have all data of the copy from which it is created."""
        with self._store.session() as (session, _):
            return znodes.read(session, f"{self._settings.node}/restoring") is not None

    def end_restore(self) -> None:
        with self._store.session() as (session, _):
            znodes.delete(session, f"{self._settings.node}/restoring")
