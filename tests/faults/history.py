"""The entries of a run's history, and their file of JSON lines. Times are seconds since 1970, as in the nodes' journals."""

import json
import threading
from dataclasses import asdict, dataclass
from pathlib import Path

# The clients. Two ask the application with tasks on two agents: one with new connections, one with a kept connection.
WEB, KEPT, MESOS, MARATHON, SINGLE, DATABASE = CLIENTS = ("web", "kept", "mesos", "marathon", "single", "database")


@dataclass(frozen=True)
class Request:
    client: str
    start: float
    end: float
    # The HTTP status, or the name of the error.
    outcome: str
    # The number of the row that the request writes.
    row: int | None = None

    @property
    def failed(self) -> bool:
        return self.outcome != "200"


@dataclass(frozen=True)
class Status:
    """One run of `mesostack status`."""

    start: float
    end: float
    healthy: bool
    problems: list[str]


@dataclass(frozen=True)
class Rows:
    """The rows that the database had, in the answer to a request that began at `start`."""

    start: float
    rows: list[int]


@dataclass(frozen=True)
class Fault:
    number: int
    kind: str
    node: str
    roles: list[str]
    detail: str
    start: float
    end: float
    # The time at which the cluster was in order again. Requests that begin before it belong to this fault.
    settled: float
    # What went wrong besides requests, such as a service that the node did not restart.
    problems: list[str]


Entry = Request | Status | Rows | Fault


class History:
    """The entries so far. Any thread may add one."""

    def __init__(self, path: Path) -> None:
        self._file = path.open("w", buffering=1)
        self._lock = threading.Lock()
        self._entries: list[Entry] = []

    def __enter__(self) -> "History":
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()

    def add(self, entry: Entry) -> None:
        with self._lock:
            self._entries.append(entry)
            self._file.write(json.dumps({"type": type(entry).__name__, **asdict(entry)}) + "\n")

    def entries(self) -> list[Entry]:
        with self._lock:
            return list(self._entries)


def read(path: Path) -> list[Entry]:
    types: dict[str, type[Entry]] = {"Request": Request, "Status": Status, "Rows": Rows, "Fault": Fault}
    return [types[fields.pop("type")](**fields) for fields in map(json.loads, path.read_text().splitlines())]
