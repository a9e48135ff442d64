"""The records in ZooKeeper. All threads share one session, since each new session is a transaction on all masters."""

import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from .. import znodes, zookeeper
from . import records
from .records import Record
from .settings import Settings

_SESSION_SECONDS = 30
# ZooKeeper closes the connection after a request of 1 MiB. The rest is room for notes and for the ids of further volumes.
MAX_BYTES = 900_000


class RefusedError(Exception):
    """The reason why a request about a change cannot succeed as it is."""

    pass


@dataclass(frozen=True)
class Stored:
    record: Record
    # ZooKeeper's version of the node.
    version: int


class Store:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._lock = threading.Lock()
        self._stack = ExitStack()
        self._opened: tuple[zookeeper.Session, bytes] | None = None
        self._used_at = 0.0

    @contextmanager
    def session(self) -> Iterator[tuple[zookeeper.Session, tuple[bytes, bytes]]]:
        """Yields the session, and the access rights of new nodes."""
        settings = self._settings
        with self._lock:
            # A rotation replaces the file.
            login = zookeeper.read_login(settings.zookeeper_login_file)
            # ZooKeeper ends a session that is silent.
            is_old = time.monotonic() > self._used_at + _SESSION_SECONDS / 2
            self._used_at = time.monotonic()
            if self._opened is None or self._opened[1] != login or is_old:
                self.close()
                opening = znodes.session(settings.masters, settings.zookeeper_port, login, _SESSION_SECONDS)
                self._opened = self._stack.enter_context(opening), login
            try:
                yield self._opened[0], znodes.OWN_LOGIN if login else znodes.EVERYONE
            except zookeeper.ERRORS:
                self.close()
                raise

    def close(self) -> None:
        self._opened = None
        self._stack.close()

    def _path(self, id: str) -> str:
        """No id of Marathon has an underscore."""
        return f"{self._settings.records_node}/{id.replace('/', '_')}"

    def versions(self) -> dict[str, tuple[int, int]]:
        """Returns a value for each record that changes with each write, by the id of the application."""
        node = self._settings.records_node
        with self.session() as (session, _):
            found = znodes.stats(session, [f"{node}/{name}" for name in znodes.children(session, node)])
        return {one.path.removeprefix(f"{node}/").replace("_", "/"): (one.written, one.version) for one in found}

    def read(self, id: str) -> Stored | None:
        with self.session() as (session, _):
            found = znodes.read(session, self._path(id))
        return Stored(records.decode(found[0]), found[1]) if found else None

    def is_current(self, stored: Stored) -> bool:
        with self.session() as (session, _):
            return [one.version for one in znodes.stats(session, [self._path(stored.record.id)])] == [stored.version]

    def save(self, before: Stored | None, record: Record) -> Stored | None:
        """Returns None if somebody has changed the record since it was read."""
        path, data = self._path(record.id), records.encode(record)
        with self.session() as (session, access):
            if before:
                return Stored(record, before.version + 1) if znodes.write(session, path, data, before.version) else None
            znodes.create(session, self._settings.records_node, b"", access)
            return Stored(record, 0) if znodes.create(session, path, data, access) else None

    def begin(self, before: Stored | None, record: Record) -> Record:
        """Saves the first record of a change, in place of the application's finished one."""
        if len(records.encode(record)) > MAX_BYTES:
            raise RefusedError(f"its record, which has two definitions, would have more than {MAX_BYTES} bytes")
        if not self.save(before, record):
            raise RefusedError("another change of its volumes has just begun or ended")
        return record

    def delete(self, stored: Stored) -> None:
        with self.session() as (session, _):
            znodes.delete(session, self._path(stored.record.id), stored.version)
