"""A master's hold on one record: its writes, its waits, and its requests to agents."""

import json
import os
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from .cluster import Cluster
from .records import Agent, Data, Record
from .store import Stored

# The application is away during most waits, so their first seconds have short pauses.
_SHORT_PAUSE, _SHORT_SECONDS, _LONG_PAUSE = 0.05, 10, 1
_NOTE_SECONDS = 3


class LostError(Exception):
    """Another master leads, or somebody has changed the record."""

    pass


class Work:
    def __init__(self, cluster: Cluster, stored: Stored) -> None:
        self._cluster, self._stored = cluster, stored
        self._noted_at = 0.0

    @property
    def record(self) -> Record:
        return self._stored.record

    def save(self, record: Record) -> None:
        before = self.record
        if record.phase is not before.phase:
            stays_stopped = before.phase.is_switching() and record.phase.is_switching()
            record = replace(record, since=before.since if stays_stopped else int(time.time()), note=None)
            print(f"{record.id}: {record.phase.value}{f', since {record.failure}' if record.failure else ''}", flush=True)
        saved = self._cluster.store.save(self._stored, replace(record, step=before.step + 1))
        if saved is None:
            raise LostError
        self._stored = saved

    def check(self) -> None:
        """Raises `LostError` unless this master may continue."""
        if not self._cluster.store.is_current(self._stored) or not self._cluster.own_marathon.answers():
            raise LostError

    def note(self, text: str) -> None:
        """Tells clients what the phase waits for."""
        self.check()
        if text != self.record.note and time.monotonic() > self._noted_at + _NOTE_SECONDS:
            self._noted_at = time.monotonic()
            # The step stays, since requests to agents can be under way.
            saved = self._cluster.store.save(self._stored, replace(self.record, note=text))
            if saved is None:
                raise LostError
            self._stored = saved

    def wait(self, waits_for: str, is_done: Callable[[], bool], seconds: float | None = None) -> bool:
        """Returns false after these seconds. A wait without them is the only way to the data, and `status` shows it."""
        began = time.monotonic()
        while not is_done():
            waited = time.monotonic() - began
            if seconds is not None and waited > seconds:
                return False
            if waited > _SHORT_SECONDS:
                self.note(f"waits for {waits_for}")
            time.sleep(_SHORT_PAUSE if waited < _SHORT_SECONDS else _LONG_PAUSE)
        return True

    def ask(self, agent: Agent, do: str, on_progress: Callable[[int], None] = lambda _: None, **fields: object) -> Any:
        request = {"do": do, "run": self.record.run, "step": self.record.step} | fields
        return self._cluster.agents.ask(agent, request, on_progress)

    def copy(self, data: Data, source: Agent, target: Agent, is_last: bool, on_progress: Callable[[int], None]) -> Any:
        """Sends one pass, unless the target has all data."""
        ticket = os.urandom(16).hex()
        if self.ask(target, "expect", key=data.key, ticket=ticket)["is_whole"]:
            return {"sent_bytes": 0, "is_whole": True}
        wanted = {"key": data.key, "volume": data.volume, "to": target.address, "ticket": ticket, "is_last": is_last}
        gets_data = any(one.target == source != one.source for one in self.record.instances)
        return self.ask(source, "send", on_progress, may_clone=not gets_data, **wanted)

    def fetch(self, data: Data, target: Agent) -> None:
        """Lets an agent fetch the data from the repository."""

        def on_progress(read: int) -> None:
            self.note(f"has fetched {read >> 20} MB of {data.name} to {target.host}")

        access = {"store": json.loads(Path(self._cluster.settings.store_file).read_text())} | (self.record.repository or {})
        self.ask(target, "fetch", on_progress, key=data.key, name=data.name, access=access, **(data.saved or {}))
