"""The requests to Marathon."""

import json
from contextlib import closing, suppress
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any

from ..http_client import Reply
from . import definitions
from .definitions import Json, Kind

_SECONDS = 20
_PATHS = {Kind.APP: "/v2/apps", Kind.POD: "/v2/pods"}
_LIVING = ("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING")
# The fields that a running Marathon adds.
_ADDED = ("version", "deployments", "readinessCheckResults", "lastTaskFailure")
# The fields that a partial update removes unless it has them.
_ERASED = ("executorResources", "resourceLimits")


class RefusedError(Exception):
    """A definition that Marathon does not accept."""

    pass


@dataclass(frozen=True)
class Placed:
    """An instance for which Marathon has launched a task."""

    # The id of an application's task, or of a pod's instance.
    id: str
    host: str
    # The ids of the persistent volumes by their names.
    volumes: dict[str, str]
    states: list[str]

    def is_unreachable(self) -> bool:
        return "TASK_UNREACHABLE" in self.states

    def has_ended(self) -> bool:
        return not self.is_unreachable() and not any(state in _LIVING for state in self.states)


@dataclass(frozen=True)
class State:
    definition: Json
    version: str
    wanted: int
    instances: list[Placed]

    def volumes(self) -> set[str]:
        return {volume for instance in self.instances for volume in instance.volumes.values()}

    def runs_all_instances(self) -> bool:
        return sum(set(one.states) == {"TASK_RUNNING"} for one in self.instances) >= self.wanted


class Marathon:
    def __init__(self, servers: list[str], forwards: bool = True) -> None:
        self._servers, self._forwards = servers, forwards

    def _ask(self, method: str, path: str, body: object = None) -> Reply:
        for server in self._servers:
            headers = dict.fromkeys(("Accept", "Content-Type"), "application/json")
            # A Marathon that does not lead refuses a request that has its own name in this header.
            headers |= {} if self._forwards else {"X-Marathon-Via": f"1.1 {server}"}
            with suppress(ConnectionRefusedError), closing(HTTPConnection(server, timeout=_SECONDS)) as connection:
                connection.request(method, path, None if body is None else json.dumps(body), headers)
                response = connection.getresponse()
                return Reply(response.status, response.read())
        raise ConnectionError("no Marathon runs")

    def _change(self, method: str, path: str, body: object = None) -> None:
        reply = self._ask(method, path, body)
        text = reply.body.decode(errors="replace")[:500]
        if reply.status in (HTTPStatus.BAD_REQUEST, HTTPStatus.UNPROCESSABLE_ENTITY):
            raise RefusedError(f"Marathon refuses the definition: {text}")
        if reply.status >= HTTPStatus.MULTIPLE_CHOICES:
            raise HTTPException(f"Marathon answers with the status {reply.status}: {text}")

    def answers(self) -> bool:
        with suppress(OSError, HTTPException):
            return self._ask("GET", "/ping").status == HTTPStatus.OK
        return False

    def read(self, kind: Kind, id: str) -> State | None:
        reply = self._ask("GET", f"/v2/apps{id}?embed=app.tasks" if kind is Kind.APP else f"/v2/pods{id}::status")
        if reply.status == HTTPStatus.NOT_FOUND:
            return None
        page = reply.json()
        if kind is Kind.APP:
            stored = page["app"]
            instances = [_placed(task["host"], task, [task["state"]]) for task in stored.get("tasks", [])]
        else:
            stored = page["spec"]
            launched = [one for one in page.get("instances", []) if one.get("containers")]
            instances = [_placed(one["agentHostname"], one, [task["status"] for task in one["containers"]]) for one in launched]
        definition = {
            name: value
            for name, value in stored.items()
            if value is not None and name not in _ADDED and not name.startswith(("tasks", "taskStats", "versionInfo"))
        }
        return State(definition, stored["version"], definitions.instances(kind, stored), instances)

    def deployed_with(self, id: str) -> set[str]:
        """Returns the ids of all applications and pods in the deployments that change this one."""
        listed = self._ask("GET", "/v2/deployments").json()
        affected = [{*one["affectedApps"], *one.get("affectedPods", [])} for one in listed]
        return {other for ids in affected if id in ids for other in ids}

    def read_all(self) -> Json:
        """Returns the root group without its applications and pods, and the lists of those."""
        groups = self._ask("GET", "/v2/groups?embed=group.groups").json()
        return {
            "groups": groups,
            "apps": self._ask("GET", "/v2/apps").json()["apps"],
            "pods": self._ask("GET", "/v2/pods").json(),
        }

    def queue(self) -> Any:
        return self._ask("GET", "/v2/queue").json()["queue"]

    def roles_for(self, id: str) -> list[str]:
        """Returns the roles that a new definition can have. An existing one can also keep an earlier role."""
        own = str(self._ask("GET", "/v2/info").json()["marathon_config"]["mesos_role"])
        top, _, rest = id[1:].partition("/")
        if not rest:
            return [own]
        return [top] if self._ask("GET", f"/v2/groups/{top}?embed=group.groups").json().get("enforceRole") else [own, top]

    def wipe(self, kind: Kind, id: str, instance: Placed) -> None:
        self._change("DELETE", f"{_PATHS[kind]}{id}{'/tasks' if kind is Kind.APP else '::instances'}/{instance.id}?wipe=true")

    def create(self, kind: Kind, definition: Json) -> None:
        self._change("POST", _PATHS[kind], definition)

    def replace(self, kind: Kind, definition: Json) -> None:
        whole = "&partialUpdate=false" if kind is Kind.APP else ""
        self._change("PUT", f"{_PATHS[kind]}{definition['id']}?force=true{whole}", definition)

    def scale(self, kind: Kind, present: Json, instances: int) -> None:
        """Changes only the number of instances. With another change and no instances, Marathon would not end the tasks."""
        if kind is Kind.POD:
            self.replace(kind, definitions.with_instances(kind, present, instances))
        else:
            kept = {name: present[name] for name in _ERASED if name in present}
            self._change("PATCH", f"/v2/apps{present['id']}?force=true", kept | {"instances": instances})

    def remove(self, kind: Kind, id: str) -> None:
        self._change("DELETE", f"{_PATHS[kind]}{id}?force=true")


def _placed(host: str, listed: Json, states: list[str]) -> Placed:
    return Placed(
        listed["id"], host, {one["containerPath"]: one["persistenceId"] for one in listed.get("localVolumes", [])}, states
    )
