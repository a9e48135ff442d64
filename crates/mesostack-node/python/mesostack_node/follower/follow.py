"""The loop: reads what has changed in Marathon, and gives it to HAProxy and NSD.

Nothing is written before Marathon has answered once, and nothing is removed because it does not answer.
"""

import json
import logging
import threading
import time
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path

from .. import files, http_client, systemd
from ..ingress_state import IngressState
from . import connections, drain, haproxy_config, marathon, memory, report, status_server, table, tls, zone
from .agents import Agents
from .daemons import Haproxy, Nsd
from .settings import Settings
from .workloads import Health, Workload
from .zone import Leaders

# Longest pause between two rounds, in seconds.
_INTERVAL = 0.5
# Largest number of workloads that are read one by one.
_MAX_SINGLE_READS = 50
# Everything is read again for changes without an event: after this multiple of the time that it took, within these limits.
_REREAD_FACTOR, _MIN_REREAD_SECONDS, _MAX_REREAD_SECONDS = 100, 3, 60
# Seconds without an answer of Marathon after which the routes do not count as current.
_CURRENT_SECONDS = 10
# Seconds for which a new master serves no routes, since it would lack the certificates that the other masters have.
_ACME_SECONDS = 20


class Reader:
    """The last known state of the leading Marathon."""

    def __init__(self, has_event: threading.Event) -> None:
        self.workloads: dict[str, Workload] | None = None
        self.answered_at = time.monotonic()
        self._has_event = has_event
        self._events: marathon.Events | None = None
        self._read_all_at = self._read_unknown_at = 0.0

    def read(self, server: str | None) -> bool:
        """Returns true if something has changed."""
        if self._events and not (self._events.is_open() and server in (None, self._events.server)):
            self._disconnect()
        if not self._events and not server:
            raise ConnectionError("no Marathon leads")
        before = self.workloads
        try:
            if not self._events:
                self._events, self._read_all_at = marathon.Events(server or "", self._has_event), 0
            self.workloads = self._read(self._events)
        except http_client.ERRORS:
            self._disconnect()
            raise
        return self.workloads != before

    def _read(self, events: marathon.Events) -> dict[str, Workload]:
        start, ids = time.monotonic(), events.take_changed()
        workloads = dict(self.workloads or {})
        if start >= self._read_unknown_at:
            # Marathon has no event for readiness, and none for the first result of a task that replaces a healthy one.
            unknown = {one.id for one in workloads.values() if any(task.health is Health.UNKNOWN for task in one.tasks)}
            ids |= unknown
            self._read_unknown_at = start + (_INTERVAL if len(unknown) <= _MAX_SINGLE_READS else _MIN_REREAD_SECONDS)
        if start >= self._read_all_at or len(ids) > _MAX_SINGLE_READS:
            workloads = marathon.read_all(events.server)
            self.answered_at = time.monotonic()
            pause = _REREAD_FACTOR * (self.answered_at - start)
            self._read_all_at = self.answered_at + min(max(pause, _MIN_REREAD_SECONDS), _MAX_REREAD_SECONDS)
            return workloads
        for workload_id in ids:
            if workload := marathon.read_one(events.server, workload_id):
                workloads[workload_id] = workload
            else:
                workloads.pop(workload_id, None)
        self.answered_at = start
        return workloads

    def _disconnect(self) -> None:
        if self._events:
            self._events.close()
        self._events = None


class Follower:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._has_event = threading.Event()
        self._reader = Reader(self._has_event)
        self._haproxy, self._nsd = Haproxy(settings), Nsd(settings)
        self._memory, addresses = memory.load(settings)
        self._agents = Agents(settings.network, addresses)
        self._leaders = Leaders()
        self._drains = drain.Drains(settings)
        self._avoided: set[str] = set()
        self._is_published = False
        self._problems: dict[str, str | None] = {}
        self._entries: list[table.Entry] = []
        self._unreachable_routes = 0
        # True if the last round has found a leading Marathon, and has published what it says.
        self._follows = False
        self._first_read_at: float | None = None

    def run(self) -> None:
        status_server.start(self._settings, self._metrics, self._state, self._requests)
        while True:
            # The unit has a longer time, which is for the start of Python.
            systemd.notify(seconds=90)
            self._has_event.clear()
            start = time.process_time()
            self._round()
            # Constant changes take half a processor at most.
            time.sleep(min(time.process_time() - start, _INTERVAL))
            self._has_event.wait(_INTERVAL)

    def _round(self) -> None:
        before, leaders = self._leaders, Leaders()
        with suppress(*http_client.ERRORS):
            leaders = marathon.leaders(self._settings.leaders_port)
        self._leaders = Leaders(leaders.mesos or self._leaders.mesos, leaders.marathon or self._leaders.marathon)
        avoided_before, self._avoided = self._avoided, _words_of_watch(self._settings.avoided_file)
        changes = [self._leaders != before, self._drains.read(), self._avoided != avoided_before]
        has_read = False
        try:
            changes.append(self._reader.read(leaders.marathon))
            has_read = leaders.marathon is not None
            self._log("reading Marathon", None)
        except http_client.ERRORS as error:
            self._log("reading Marathon", error)
        if self._reader.workloads is None:
            return
        self._first_read_at = self._first_read_at or time.monotonic()
        if time.monotonic() < self._first_read_at + _ACME_SECONDS and tls.awaits_acme(self._settings):
            return
        changes.append(self._agents.look_up(self._reader.workloads.values()))
        self._nsd.reload_if_outdated()
        opened = self._opened_tasks()
        if any(changes) or opened or not self._is_published or self._haproxy.is_outdated():
            self._is_published = False
            try:
                self._publish(self._reader.workloads, opened)
                self._is_published = True
                self._log("publishing routes and names", None)
            except (OSError, ValueError) as error:
                self._log("publishing routes and names", error)
        self._follows = self._is_published and has_read

    def _opened_tasks(self) -> set[str]:
        """Returns the ids of the tasks without a health check that begin to accept connections at a routed port."""
        tasks = {
            (target.address, port): task_id
            for entry in self._entries
            for task_id, target in entry.unopened.items()
            for port in target.ports
            if port
        }
        return {tasks[address] for address in connections.accepting(tasks, 0.1)}

    def _publish(self, workloads: dict[str, Workload], opened: set[str]) -> None:
        # HAProxy would not start with a route at a port that another program has.
        settings = replace(self._settings, masters_ports=[*self._settings.masters_ports, *connections.ports_of_others()])
        addresses = self._agents.addresses
        drained = self._drains.task_ids({task.id for workload in workloads.values() for task in workload.tasks})
        entries, self._memory = table.build(workloads.values(), settings, self._memory, addresses, drained, opened)
        self._entries = entries = [replace(entry, avoided=self._avoided) for entry in entries]
        try:
            self._haproxy.serve(entries)
        finally:
            self._nsd.serve(zone.text(entries, self._leaders, settings))
        memory.save(settings, self._memory, addresses)
        document = report.document(entries, self._drains.names()) | tls.document(settings)
        files.write(settings.state(report.FILE), json.dumps(document))

    def _log(self, activity: str, error: Exception | None) -> None:
        """Writes a line when an activity begins to work or to fail."""
        problem = ascii(error) if error else None
        if self._problems.get(activity, "") != problem:
            logging.info("%s %s", activity, f"fails, and is tried again: {problem}" if problem else "works")
        self._problems[activity] = problem

    def _statistics(self) -> str | None:
        with suppress(OSError):
            return self._haproxy.ask("show stat -1 2 -1")
        return None

    def _requests(self) -> str:
        return json.dumps(report.requests(self._statistics(), self._settings.address))

    def _metrics(self) -> str:
        refusing = _words_of_watch(self._settings.refusing_file)
        behind = time.monotonic() - self._reader.answered_at
        of_routes = report.metrics(self._statistics(), behind, self._unreachable_routes, "ingress" not in refusing)
        return of_routes + report.certificate_metrics(tls.document(self._settings))

    def _state(self) -> str:
        """Tries whether this master reaches an agent of each route."""
        # HAProxy also serves its file while this program has not read Marathon yet.
        routes = haproxy_config.agents_of_routes(self._settings.state("haproxy.cfg").read_text())
        self._unreachable_routes = unreachable = connections.unreachable_routes(routes, self._settings.agent_port)
        is_current = self._follows and time.monotonic() - self._reader.answered_at < _CURRENT_SECONDS
        return json.dumps(asdict(IngressState(len(routes), unreachable, is_current)))


def _words_of_watch(path: str) -> set[str]:
    """Reads a file of the watch. A watch that does not run has no files."""
    try:
        return set(Path(path).read_text().split())
    except OSError:
        return set()
