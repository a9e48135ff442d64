"""The loop that gives each unended record a thread while this master's Marathon leads, and deletes old records."""

import threading
import time
from contextlib import suppress
from pathlib import Path

from .change import Change
from .cluster import ERRORS, Cluster
from .records import Phase

_PAUSE = 0.5
# The time for which a client can read the result of a change.
_KEPT_SECONDS = 3600


class Keeper:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._threads: dict[str, threading.Thread] = {}
        # The version of each ended record, and the time of its deletion.
        self._ended: dict[str, tuple[object, float]] = {}

    def run(self) -> None:
        while True:
            with suppress(*ERRORS):
                self._start_due()
            time.sleep(_PAUSE)

    def _start_due(self) -> None:
        versions = self._cluster.store.versions()
        self._threads = {id: thread for id, thread in self._threads.items() if thread.is_alive()}
        self._ended = {id: ended for id, ended in self._ended.items() if ended[0] == versions.get(id) and time.time() < ended[1]}
        due = versions.keys() - self._threads.keys() - self._ended.keys()
        if not due or Path(self._cluster.settings.restoring_file).exists():
            return
        leads = self._cluster.own_marathon.answers()
        for id in due:
            # A record of a newer release does not hold the others back.
            with suppress(ValueError, TypeError, LookupError):
                self._start(id, versions[id], leads)

    def _start(self, id: str, version: object, leads: bool) -> None:
        stored = self._cluster.store.read(id)
        if stored is None:
            return
        if stored.record.phase is not Phase.ENDED:
            if leads:
                self._threads[id] = threading.Thread(target=Change(self._cluster, stored).run, daemon=True)
                self._threads[id].start()
        elif time.time() < stored.record.since + _KEPT_SECONDS:
            self._ended[id] = version, stored.record.since + _KEPT_SECONDS
        else:
            self._cluster.store.delete(stored)
