"""The requests to Marathon, and through the gateway to Mesos and its agents."""

import json
import re
from contextlib import suppress
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode

from .. import http_client, zookeeper
from ..http_client import Reply
from .records import Run, Task
from .settings import Settings

# Errors of a daemon that is away, or whose answer is not the usual JSON.
ERRORS = (*http_client.ERRORS, *zookeeper.ERRORS)
_MARATHON_SECONDS = 10
_MESOS_SECONDS = 4
# The number of last bytes of stdout in which the exit code is looked for.
_TAIL = 4096


class Marathon:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings

    def _ask(self, method: str, path: str, body: str | None = None) -> Reply:
        """Asks the first Marathon that runs, which passes the request on to the leader."""
        for master in self._settings.masters:
            server = f"{master}:{self._settings.marathon_port}"
            with suppress(ConnectionRefusedError):
                return http_client.request(server, f"/v2/apps{path}", _MARATHON_SECONDS, method, body)
        raise ConnectionError("no Marathon runs")

    def _with_label(self, label: str, query: str) -> dict[str, Any]:
        listed = self._ask("GET", f"?label={label}{query}").json()["apps"]
        return {one["id"]: one for one in listed if label in one.get("labels", {})}

    def schedules(self, only: str | None = None) -> dict[str, Any]:
        # Marathon lists each application whose id contains the text.
        found = self._with_label(self._settings.labels.schedule, "&" + urlencode({"id": only}) if only else "")
        return {id: one for id, one in found.items() if only in (None, id)}

    def jobs(self) -> dict[str, Any]:
        return self._with_label(self._settings.labels.job, "&embed=apps.tasks&embed=apps.lastTaskFailure")

    def create(self, job: Any) -> str | None:
        """Returns the reason if Marathon refuses the definition itself. After any other answer, the next round looks again."""
        reply = self._ask("POST", "", json.dumps(job))
        is_refused = reply.status in (HTTPStatus.BAD_REQUEST, HTTPStatus.UNPROCESSABLE_ENTITY)
        return f"Marathon refuses the job: {reply.body.decode(errors='replace')}" if is_refused else None

    def remove(self, id: str) -> None:
        self._ask("DELETE", f"{id}?force=true")


class Agents:
    """The sandboxes of runs, for one round. An agent that does not answer is asked once."""

    def __init__(self, settings: Settings, login: bytes) -> None:
        self._gateway = f"127.0.0.1:{settings.gateway_port}"
        self._authorization = http_client.basic_authorization(login) if login else ""
        self._pages: dict[str, Any] = {}
        self._silent: set[str] = set()

    def _get(self, daemon: str, path: str) -> Reply:
        if daemon in self._silent:
            raise TimeoutError
        self._silent.add(daemon)
        reply = http_client.request(self._gateway, daemon + path, _MESOS_SECONDS, authorization=self._authorization)
        if reply.status != HTTPStatus.SERVICE_UNAVAILABLE:
            self._silent.remove(daemon)
        return reply

    def _page(self, daemon: str, path: str) -> Any:
        if daemon + path not in self._pages:
            self._pages[daemon + path] = self._get(daemon, path).json()
        return self._pages[daemon + path]

    def locate(self, task: Any) -> Task | None:
        """Finds the sandbox of a task that Marathon lists."""
        with suppress(*ERRORS):
            pids = {agent["id"]: agent["pid"] for agent in self._page("", "/slaves")["slaves"]}
            address = re.split("[@:]", pids[task["slaveId"]])[1]
            state = self._page(f"/agent/{address}", "/state")
            for framework in state.get("frameworks", []) + state.get("completed_frameworks", []):
                for executor in framework.get("executors", []) + framework.get("completed_executors", []):
                    if executor["id"] == task["id"]:
                        return Task(task["id"], task["host"], address, executor["directory"])
        return None

    def exit_code(self, run: Run, task: Task) -> int | None:
        """Reads the line with which `job.sh` reports the end of the command."""

        def read(name: str, offset: int) -> Reply:
            query = urlencode({"path": f"{task.sandbox}/{name}", "offset": offset, "length": _TAIL})
            return self._get(f"/agent/{task.address}", f"/files/read?{query}")

        # The second form is that of a run which a master of 0.1.6 has started.
        line = re.compile(rf"(?:~mesostack-exit-{run.random()}|the run {re.escape(run.id)} has exited with) ([0-9]{{1,3}})\n")
        with suppress(*ERRORS):
            in_file = read("mesostack-exit", 0)
            found = line.search(in_file.json()["data"]) if in_file.status == HTTPStatus.OK else None
            if not found:
                size = read("stdout", -1).json()["offset"]
                found = line.search(read("stdout", max(size - _TAIL, 0)).json()["data"])
            return int(found[1]) if found else None
        return None
