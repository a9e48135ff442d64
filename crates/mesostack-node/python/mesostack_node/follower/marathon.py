"""Requests to Marathon and to the gateway, and Marathon's events."""

import csv
import http.client
import json
import logging
import socket
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, suppress

from ..http_client import ERRORS, get
from . import workloads
from .workloads import Json, Workload
from .zone import Leaders

_TIMEOUT = 10
# Marathon sends an empty line every ten seconds.
_EVENTS_TIMEOUT = 30
_EVENT_TYPES = (
    "status_update_event",
    "instance_changed_event",
    "health_status_changed_event",
    "instance_health_changed_event",
    "app_terminated_event",
    "deployment_info",
    "deployment_success",
    "deployment_failed",
    "group_change_success",
)


def leaders(port: int) -> Leaders:
    """Asks the gateway. It takes all servers for leaders until its first checks have ended."""
    rows = list(csv.DictReader((get(f"127.0.0.1:{port}", "/;csv", timeout=2) or "").splitlines()))

    def leader(backend: str) -> str | None:
        found = [row["addr"] for row in rows if row["# pxname"] == backend and row["addr"] and "UP" in row["status"]]
        return found[0] if len(found) == 1 else None

    return Leaders(leader("elected-master"), leader("leading-marathon"))


def read_all(server: str) -> dict[str, Workload]:
    applications = get(server, "/v2/apps?embed=apps.tasks&embed=apps.readiness")
    found = _readable(workloads.of_application, _elements(applications or ""))
    return found | _readable(workloads.of_pod, _elements(get(server, "/v2/pods/::status") or ""))


def read_one(server: str, workload_id: str) -> Workload | None:
    """Returns the application or pod with this id, or None if there is none."""
    if text := get(server, f"/v2/apps{workload_id}?embed=app.tasks&embed=app.readiness&embed=app.deployments"):
        return _readable(workloads.of_application, [json.loads(text)["app"]]).get(workload_id)
    if text := get(server, f"/v2/pods{workload_id}::status"):
        return _readable(workloads.of_pod, [json.loads(text)]).get(workload_id)
    return None


def _elements(text: str) -> Iterator[Json]:
    """Parses the elements of the first list in a text one by one, so that only one is in memory."""
    decoder, at = json.JSONDecoder(), text.index("[") + 1
    while True:
        while text[at] in ", \t\r\n":
            at += 1
        if text[at] == "]":
            return
        element, at = decoder.raw_decode(text, at)
        yield element


def _readable(read: Callable[[Json], Workload], definitions: Iterable[Json]) -> dict[str, Workload]:
    """Reads definitions. One that cannot be read does not hold up the others."""
    found = {}
    for definition in definitions:
        try:
            workload = read(definition)
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            logging.warning("%a gets no route and no name, since it cannot be read: %a", definition.get("id"), error)
        else:
            found[workload.id] = workload
    return found


def _changed_ids(event: Json) -> set[str]:
    actions = [action for step in event.get("plan", {}).get("steps", []) for action in step.get("actions", [])]
    ids = [event.get("appId"), event.get("runSpecId"), *(action.get("app") or action.get("pod") for action in actions)]
    return {str(one) for one in ids if workloads.is_id(one)}


class Events:
    """A subscription to one Marathon. A thread collects the ids of the workloads that change, and sets `has_event`."""

    def __init__(self, server: str, has_event: threading.Event) -> None:
        self.server = server
        self._has_event = has_event
        self._lock = threading.Lock()
        self._changed: set[str] = set()
        connection = http.client.HTTPConnection(server, timeout=_TIMEOUT)
        try:
            query = "&".join(f"event_type={name}" for name in _EVENT_TYPES)
            connection.request("GET", f"/v2/events?{query}", headers={"Accept": "text/event-stream"})
            self._socket = connection.sock
            reply = connection.getresponse()
            if reply.status != 200:
                reply.close()
                raise http.client.HTTPException(f"{server} answers /v2/events with status {reply.status}")
            self._socket.settimeout(_EVENTS_TIMEOUT)
        except ERRORS:
            connection.close()
            raise
        self._thread = threading.Thread(target=self._read, args=(connection, reply), daemon=True)
        self._thread.start()

    def _read(self, connection: http.client.HTTPConnection, reply: http.client.HTTPResponse) -> None:
        # Marathon begins a deployment before it shows the new definitions. It sends `group_change_success` when it shows them.
        deployed: set[str] = set()
        with closing(connection), reply, suppress(*ERRORS):
            for line in reply:
                if line.startswith(b"data:"):
                    event = json.loads(line[5:])
                    changed = _changed_ids(event)
                    if event.get("eventType") == "deployment_info":
                        deployed |= changed
                    elif event.get("eventType") == "group_change_success":
                        changed, deployed = deployed, set()
                    with self._lock:
                        self._changed |= changed
                    self._has_event.set()

    def is_open(self) -> bool:
        return self._thread.is_alive()

    def take_changed(self) -> set[str]:
        with self._lock:
            changed, self._changed = self._changed, set()
        return changed

    def close(self) -> None:
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
