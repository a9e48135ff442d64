"""The records of schedules and the tickets of runs in ZooKeeper."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass

from .. import tickets, znodes, zookeeper
from .records import FORMAT, WAITING, Record, Run, Task, Ticket
from .settings import Settings

# Below Marathon's node, the access rights follow a change of ZooKeeper's password.
_RECORDS = "/marathon/mesostack-schedules"
_REVOKED = b"revoked"
# A master that was frozen for longer has lost its session, and writes nothing that it has decided before.
_SESSION_SECONDS = 30


@dataclass(frozen=True)
class Stored:
    record: Record
    # ZooKeeper's version of the node, if the node exists.
    version: int | None = None


class Store:
    def __init__(self, session: zookeeper.Session, access: tuple[bytes, bytes]) -> None:
        self._session = session
        self._access = access

    def ids(self) -> list[str]:
        return [name.replace("_", "/") for name in znodes.children(self._session, _RECORDS)]

    def read(self, id: str) -> Stored:
        found = znodes.read(self._session, _path(id))
        if found is None:
            return Stored(Record())
        data, version = found
        fields = json.loads(data)
        if fields["format"] != FORMAT:
            raise ValueError(f"a newer mesostack has written the record of {id}")
        # `typed_json` checks each field slowly, and only this module writes the records.
        runs = [Run(**run | {"task": run["task"] and Task(**run["task"])}) for run in fields["runs"]]
        return Stored(Record(**fields | {"runs": runs}), version)

    def save(self, id: str, before: Stored, record: Record) -> Stored | None:
        """Returns None if another master has changed the record since it was read."""
        if record == before.record:
            return before
        data = json.dumps(asdict(record)).encode()
        if before.version is None:
            znodes.create(self._session, _RECORDS, b"", self._access)
            return Stored(record, 0) if znodes.create(self._session, _path(id), data, self._access) else None
        return Stored(record, before.version + 1) if znodes.write(self._session, _path(id), data, before.version) else None

    def delete(self, id: str, stored: Stored) -> None:
        if stored.version is not None:
            znodes.delete(self._session, _path(id), stored.version)

    def ticket(self, run: Run, now: int) -> Ticket:
        if run.state != WAITING:
            return Ticket.USED
        if found := znodes.read(self._session, f"{tickets.ROOT}/{run.ticket}"):
            return Ticket.REVOKED if found[0] == _REVOKED else Ticket.USED
        return Ticket.USED if now > run.requested_at + tickets.KEPT_SECONDS else Ticket.UNUSED

    def use(self, ticket: str, mark: bytes) -> bool:
        return tickets.use(self._session, ticket, mark, self._access)

    def revoke(self, run: Run, now: int) -> Ticket:
        """Uses a ticket up, unless an agent is faster. Returns the ticket's state afterwards."""
        if self.ticket(run, now) is Ticket.UNUSED:
            self.use(run.ticket, _REVOKED)
        return self.ticket(run, now)


def _path(id: str) -> str:
    """Returns the node of a schedule. No id of Marathon has an underscore."""
    return f"{_RECORDS}/{id.replace('/', '_')}"


@contextmanager
def opened(settings: Settings, login: bytes) -> Iterator[Store]:
    with znodes.session(settings.masters, settings.zookeeper_port, login, _SESSION_SECONDS) as session:
        yield Store(session, znodes.OWN_LOGIN if login else znodes.EVERYONE)
