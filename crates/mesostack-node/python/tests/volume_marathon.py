"""A Marathon with one application or pod, which treats volumes as Marathon 1.11.24 and Mesos 1.11.0 do.

Each request lets it take one step, as an offer or a status would.
The part `volume_changes` of make test-real has the real programs.
"""

import json
import re
import shutil
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from mesostack_node.http_client import Reply
from mesostack_node.volume_changes import definitions
from mesostack_node.volume_changes.agents import AgentError, Agents, Listed
from mesostack_node.volume_changes.definitions import Json, Kind
from mesostack_node.volume_changes.marathon import Marathon
from mesostack_node.volume_changes.records import Agent
from mesostack_node.volume_changes.settings import Settings
from volume_agents import AGENTS, MASTER

SETTINGS = Settings(
    masters=[MASTER],
    marathon_port=0,
    zookeeper_port=0,
    gateway_port=0,
    agents_port=0,
    socket="",
    socket_group="",
    path="/mesostack/volumes",
    records_node="/records",
    placeholder_label="MESOSTACK_PLACEHOLDER",
    root_disk_label={"MESOSTACK_VOLUMES": "cache"},
    placement={},
    zookeeper_login_file="",
    gateway_login_file="",
    restoring_file="/nonexistent",
    restored_file="/nonexistent",
    store_file="",
)


@dataclass
class Instance:
    host: str
    volumes: dict[str, str]
    # None until the first launch.
    state: str | None = None
    state_before: str | None = None
    is_wanted: bool = True
    # True from a new wish for a stopped instance until its launch. Marathon never uses an instance that is stopped meanwhile.
    is_rescheduled: bool = False
    # The inodes of the folders that the task has mounted. They stay its folders after a rename.
    mounted: list[int] = field(default_factory=list)


@dataclass
class Launch:
    """A start of a real task, with the text of the file `rows` in each of its volumes."""

    host: str
    rows: dict[str, str | None]


@dataclass
class World:
    folder: Path
    kind: Kind = Kind.APP
    definition: Json | None = None
    version: int = 0
    instances: list[Instance] = field(default_factory=list)
    removed: list[Instance] = field(default_factory=list)
    launches: list[Launch] = field(default_factory=list)
    # The hosts that have no room for a definition with this much memory or more.
    full_from: dict[str, int] = field(default_factory=dict)
    away: set[str] = field(default_factory=set)
    # Runs before and after each request of a master.
    on_request: Callable[[], None] = lambda: None

    def path(self, instance: Instance, name: str) -> Path:
        return self.folder / instance.host / "volumes/roles/apps" / instance.volumes[name]

    def put(self, definition: Json) -> Reply:
        needs_other_reservation = self.definition and self._reserved(self.definition) != self._reserved(definition)
        if needs_other_reservation or definition.get("cmd") == "invalid":
            return Reply(422, b"Object is not valid")
        self.definition, self.version = definition, self.version + 1
        wanted = definitions.instances(self.kind, definition)
        for position, instance in enumerate(self._usable()):
            instance.is_rescheduled |= position < wanted and not instance.is_wanted
            instance.is_wanted = position < wanted
            instance.state = "TASK_KILLING" if instance.state == "TASK_RUNNING" else instance.state
        return Reply(200, b"{}")

    def id_of(self, instance: Instance) -> str:
        return min(instance.volumes.values(), default="none").rpartition("#")[2]

    def _usable(self) -> list[Instance]:
        return [one for one in self.instances if one.is_wanted or not one.is_rescheduled]

    def remove(self) -> Reply:
        self.definition, self.removed, self.instances = None, self.removed + self.instances, []
        return Reply(200, b"{}")

    def settle(self) -> None:
        for _ in range(20):
            self.step()

    def step(self) -> None:
        for one in self.instances:
            # Mesos offers a lost agent for a while, so a placeholder gets another launch there.
            is_launched = one.state in ("TASK_RUNNING", "TASK_KILLING") or (one.state == "TASK_DROPPED" and one.is_wanted)
            if one.host in self.away and is_launched:
                one.state, one.state_before = "TASK_UNREACHABLE", one.state
            elif one.host not in self.away and one.state == "TASK_UNREACHABLE":
                one.state = "TASK_KILLING" if one.state_before == "TASK_RUNNING" and not one.is_wanted else one.state_before
        present = [one for one in self.instances if one.host not in self.away]
        if stopping := next((one for one in present if one.state == "TASK_KILLING"), None):
            stopping.state = "TASK_KILLED"
        elif starting := next(
            (one for one in present if one.is_wanted and one.state not in ("TASK_RUNNING", "TASK_DROPPED")), None
        ):
            self._launch(starting)
        elif self.definition and len(self._usable()) < definitions.instances(self.kind, self.definition) and self._reserve():
            pass
        elif dropped := next((one for one in present if one.is_wanted and one.state == "TASK_DROPPED"), None):
            self._launch(dropped)
        if destroyed := next((one for one in self.removed if one.host not in self.away), None):
            self.removed.remove(destroyed)
            for name in destroyed.volumes:
                shutil.rmtree(self.path(destroyed, name), ignore_errors=True)

    def _reserved(self, definition: Json) -> object:
        return definition["mem"], definitions.volume_sizes(self.kind, definition)

    def _reserve(self) -> bool:
        assert self.definition
        named = self.definition.get("scheduling", {}).get("placement", {}).get("constraints", [])
        constraints = self.definition.get("constraints", []) + [list(one.values()) for one in named]

        # Constraints see only the instances that Marathon has launched.
        def allows(host: str, operator: str, value: str) -> bool:
            return (
                bool(re.fullmatch(value, host))
                if operator == "LIKE"
                else [one.host for one in self.instances if one.state].count(host) < int(value)
            )

        # The last agent comes first, so that only a constraint leads to another one.
        for host in [agent.host for agent in reversed(AGENTS) if agent.host not in self.away]:
            if self.definition["mem"] < self.full_from.get(host, 2**30) and all(allows(host, *one[1:]) for one in constraints):
                names = definitions.volume_sizes(self.kind, self.definition)
                self.instances.append(Instance(host, {name: f"db#{name}#{uuid.uuid4()}" for name in names}))
                for name in names:
                    self.path(self.instances[-1], name).mkdir(parents=True)
                return True
        return False

    def _launch(self, instance: Instance) -> None:
        assert self.definition
        instance.is_rescheduled = False
        folders = {name: self.path(instance, name) for name in instance.volumes}
        if self.definition.get("user") == definitions.NO_USER or not all(folder.exists() for folder in folders.values()):
            instance.state = "TASK_DROPPED"
            return
        instance.state, instance.mounted = "TASK_RUNNING", [folder.stat().st_ino for folder in folders.values()]
        rows = {name: (folder / "rows").read_text() if (folder / "rows").exists() else None for name, folder in folders.items()}
        self.launches.append(Launch(instance.host, rows))

    def write_rows(self, text: str) -> None:
        """Lets each running task append to its volumes."""
        for instance in [one for one in self.instances if one.state in ("TASK_RUNNING", "TASK_KILLING")]:
            folders = (self.folder / instance.host).glob("*/*/*/*")
            for folder in [one for one in folders if one.stat().st_ino in instance.mounted]:
                with (folder / "rows").open("a") as file:
                    file.write(text)

    def page(self) -> Json:
        assert self.definition
        stored = self.definition | {"version": str(self.version)}
        listed = [
            (one, [{"containerPath": name, "persistenceId": volume} for name, volume in one.volumes.items()])
            for one in self.instances + self.removed
            if one.state
        ]
        if self.kind is Kind.APP:
            return {
                "app": stored
                | {
                    "tasks": [
                        {"id": self.id_of(one), "host": one.host, "state": one.state, "localVolumes": ids} for one, ids in listed
                    ]
                }
            }
        instances = [
            {"id": self.id_of(one), "agentHostname": one.host, "containers": [{"status": one.state}], "localVolumes": ids}
            for one, ids in listed
        ]
        return {"spec": stored, "instances": instances}

    def answer(self, method: str, path: str, body: Any) -> Reply:
        is_deploying = any(one.state == "TASK_KILLING" for one in self.instances)
        pages = {"/ping": "pong", "/v2/queue": {"queue": []}, "/v2/deployments": [{"affectedApps": ["/db"]}] * is_deploying}
        pages["/v2/info"] = {"marathon_config": {"mesos_role": "apps"}}
        listed = [self.definition] if self.definition else []
        pages["/v2/groups?embed=group.groups"] = {"id": "/", "groups": []}
        if method == "GET":
            pages |= {"/v2/apps": {"apps": listed * (self.kind is Kind.APP)}, "/v2/pods": listed * (self.kind is Kind.POD)}
        if path.endswith("?wipe=true"):
            self.removed = [one for one in self.removed if self.id_of(one) not in path]
            return Reply(200, b"{}")
        if path in pages:
            return Reply(200, json.dumps(pages[path]).encode())
        if method == "POST" and body.get("role", "apps") != "apps":
            return Reply(422, b"/role")
        if method == "POST":
            return Reply(409, b"exists") if self.definition else self.put(body)
        if self.definition is None or path.startswith("/v2/apps") != (self.kind is Kind.APP):
            return Reply(404, b"{}")
        if method == "GET":
            return Reply(200, json.dumps(self.page()).encode())
        return self.remove() if method == "DELETE" else self.put(self.definition | body if method == "PATCH" else body)


class SimulatedMarathon(Marathon):
    def __init__(self, world: World) -> None:
        self._world = world

    def _ask(self, method: str, path: str, body: object = None) -> Reply:
        self._world.step()
        if method != "GET":
            self._world.on_request()
        reply = self._world.answer(method, path, json.loads(json.dumps(body)))
        if method != "GET":
            self._world.on_request()
        return reply


class RealAgents(Agents):
    """The agents' real programs, with the list of the simulated Mesos."""

    def __init__(self, settings: Settings, world: World) -> None:
        super().__init__(settings)
        self._world = world

    def listed(self) -> dict[str, Listed]:
        def volumes(host: str) -> list[str]:
            return [
                volume
                for one in self._world.instances + self._world.removed
                if one.host == host
                for volume in one.volumes.values()
            ]

        return {agent.host: Listed(agent, agent.host not in self._world.away, volumes(agent.host)) for agent in AGENTS}

    def ask(self, agent: Agent, request: dict[str, Any], on_progress: Callable[[int], None] = lambda _: None) -> Any:
        self._world.on_request()
        if {agent.address, request.get("to")} & {one.address for one in AGENTS if one.host in self._world.away}:
            raise AgentError(f"{agent.host} does not answer")
        reply = super().ask(agent, request, on_progress)
        self._world.on_request()
        return reply
