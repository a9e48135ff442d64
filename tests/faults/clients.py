"""The clients at the public address, and the loop of `mesostack status`. They write to the history until they are stopped."""

import http.client
import itertools
import json
import select
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any

from cluster import TIMEOUT, Cluster, Endpoint, Failure
from history import CLIENTS, DATABASE, KEPT, MARATHON, MESOS, SINGLE, WEB, History, Request, Status

# Seconds between two requests. The router sends each third connection to the same master.
INTERVALS = {WEB: 0.2, KEPT: 0.2, MESOS: 0.5, MARATHON: 0.5, SINGLE: 0.5, DATABASE: 0.5}
# Seconds between two runs of `status`.
STATUS_PAUSE = 3


class Clients:
    def __init__(self, cluster: Cluster, history: History) -> None:
        self._cluster, self._history = cluster, history
        self._stop = threading.Event()
        self._lock = threading.Lock()
        self._rows = itertools.count(1)
        # The starts of the requests that have no outcome yet.
        self._open: list[float] = []
        self._last_failure = dict.fromkeys(CLIENTS, 0.0)
        # At the port 80, the router closes the connection after each request.
        self._kept = cluster.routed_with_tls(WEB).connection()
        self._pool = ThreadPoolExecutor(200)
        # The start and the document of the last `status`.
        self.status: tuple[float, dict[str, Any]] = (0.0, {})
        # A fault starts with this lock. No `status` can know of a fault that starts after its questions were answered.
        self.no_status = threading.Lock()
        self._threads = [
            self._repeat(INTERVALS[KEPT], self._ask_on_kept_connection),
            self._repeat(STATUS_PAUSE, self._ask_status),
            *(self._repeat(INTERVALS[client], self._sender(client)) for client in CLIENTS if client != KEPT),
        ]

    def stop(self) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()
        self._pool.shutdown()
        self._kept.close()

    def known_until(self) -> float:
        """Returns the time before which each request has its outcome."""
        with self._lock:
            return min(self._open, default=time.time())

    def quiet_for(self, clients: Sequence[str] = CLIENTS) -> float:
        """Returns for how many seconds the requests of these clients are known to have succeeded."""
        return self.known_until() - max(self._last_failure[client] for client in clients)

    def _repeat(self, pause: float, act: Callable[[], object]) -> threading.Thread:
        def loop() -> None:
            while not self._stop.is_set():
                act()
                self._stop.wait(pause)

        thread = threading.Thread(target=loop, daemon=True)
        thread.start()
        return thread

    def _sender(self, client: str) -> Callable[[], object]:
        """Returns a function that starts a request, and does not wait for its outcome."""
        return lambda: self._pool.submit(self._ask_on_new_connection, client)

    def _ask_on_new_connection(self, client: str) -> None:
        services = {MESOS: (self._cluster.mesos, "/slaves"), MARATHON: (self._cluster.marathon, "/v2/deployments")}
        endpoint, path = services.get(client) or (self._cluster.routed(client), "/")
        row = next(self._rows) if client == DATABASE else None
        with closing(endpoint.connection()) as connection:
            self._ask(client, endpoint, connection, f"/{row}" if row else path, row)

    def _ask_on_kept_connection(self) -> None:
        # HTTP lets a server close a connection between two requests. The next request then opens another one.
        if self._kept.sock and select.select([self._kept.sock], [], [], 0)[0]:
            self._kept.close()
        # An answer with an error leaves the connection open, as it does for a browser or a pool of connections.
        if not self._ask(KEPT, self._cluster.routed_with_tls(WEB), self._kept, "/").isdigit():
            self._kept.close()

    def _ask(
        self, client: str, endpoint: Endpoint, connection: http.client.HTTPConnection, path: str, row: int | None = None
    ) -> str:
        with self._lock:
            start = time.time()
            self._open.append(start)
        try:
            outcome = str(endpoint.send(connection, "PUT" if row else "GET", path)[0])
        except (OSError, http.client.HTTPException) as error:
            outcome = type(error).__name__
        end = time.time()
        # The socket's time limit is for each of its operations.
        request = Request(client, start, end, "TooLate" if outcome == "200" and end - start > TIMEOUT else outcome, row)
        self._history.add(request)
        with self._lock:
            self._open.remove(start)
            if request.failed:
                self._last_failure[client] = max(self._last_failure[client], start)
        return outcome

    def _ask_status(self) -> None:
        with self.no_status:
            start = time.time()
            try:
                document = json.loads(self._cluster.run("status", "--json", codes=(0, 3)))
            except (Failure, ValueError) as error:
                document = {"healthy": False, "problems": [str(error)]}
            self._history.add(Status(start, time.time(), document["healthy"], document["problems"]))
        self.status = (start, document)
