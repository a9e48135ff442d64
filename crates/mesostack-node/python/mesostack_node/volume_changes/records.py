"""The record of a change, as docs/formats.md describes it."""

import json
import time
from dataclasses import asdict, dataclass, field, replace
from enum import Enum

from . import definitions
from .definitions import Json, Kind

FORMAT = 1
# The fields that only the creation of a restored application has.
_OF_CREATIONS = ("repository", "saved", "user")


class Phase(str, Enum):
    # The application runs, and nothing has changed.
    COPYING = "copying"
    STOPPING = "stopping"
    RESERVING = "reserving"
    FILLING = "filling"
    STARTING = "starting"
    # Marathon has the definition. The agents keep their earlier data until the tasks are healthy.
    KEEPING = "keeping"
    # The user has given the application up.
    REMOVING = "removing"
    CLEANING = "cleaning"
    ENDED = "ended"

    def is_finished(self) -> bool:
        """Returns true if the change no longer touches the definition or a volume."""
        return self in (Phase.KEEPING, Phase.CLEANING, Phase.ENDED)

    def is_switching(self) -> bool:
        """Returns true if Marathon can lack the definition, and the volumes can lack their data."""
        return self is not Phase.COPYING and not self.is_finished()


class Goal(str, Enum):
    WANTED = "wanted"
    # The earlier definition, on the earlier agents or on any agents.
    EARLIER = "earlier"
    EARLIER_ANYWHERE = "earlier_anywhere"


@dataclass(frozen=True)
class Agent:
    host: str
    address: str


# The source of the instances that a change creates.
NO_AGENT = Agent("a backup", "")


@dataclass(frozen=True)
class Data:
    """The contents of one volume."""

    # The path of an application's volume, or the name of a pod's volume.
    name: str
    # The name of the data's folder on agents.
    key: str
    # The last volume on the instance's earlier agent that has had the data.
    volume: str
    # The volume that gets the data.
    next_volume: str | None = None
    # The snapshot, the bytes and the owner of data that is in the repository, and on no agent.
    saved: Json | None = None
    # The tasks' user, if the volume stays empty until a restore from snapshots fills it.
    user: str | None = None


@dataclass(frozen=True)
class Instance:
    # The agent that keeps the data until the change has ended, and the agent of the plan.
    source: Agent
    target: Agent
    data: list[Data]
    # The agent on which Marathon has created the next volumes.
    placed: Agent | None = None


@dataclass(frozen=True)
class Folder:
    """The folder of a change on an agent."""

    run: str
    agent: Agent


@dataclass(frozen=True)
class Record:
    run: str
    id: str
    kind: Kind
    earlier: Json
    wanted: Json
    # Marathon's version of the earlier definition. From the phase `filling` on, it is that of the stopped placeholder.
    version: str
    instances: list[Instance]
    # The folders to delete at the end. Those of a previous change can be among them.
    folders: list[Folder]
    # The beginning of the phase in seconds since 1970. From `stopping` to `starting`, it is the time of the first stop.
    since: int
    phase: Phase = Phase.COPYING
    goal: Goal = Goal.WANTED
    # A number that grows with each write.
    step: int = 0
    # The volumes of removed definitions. Marathon lists them until it has destroyed them.
    spent: list[str] = field(default_factory=list)
    # True if the user has given up the instances whose data is out of reach, until the next `stopping` has done that.
    gives_up_lost: bool = False
    # True if a copy has served in place of an agent that failed. That agent can still have the earlier data.
    uses_copy: bool = False
    # What the phase waits for, and why the application has not got the wanted definition.
    note: str | None = None
    failure: str | None = None
    # The folder and the key of the saved data, if the change creates the application from the repository.
    repository: Json | None = field(default=None, repr=False)

    def definition(self) -> Json:
        return self.wanted if self.goal is Goal.WANTED else self.earlier

    def creates(self) -> bool:
        """Returns true if the change creates a restored application, whose data is on no agent."""
        return any(instance.source == NO_AGENT for instance in self.instances)

    def place_of(self, instance: Instance) -> Agent:
        return instance.target if self.goal is Goal.WANTED else instance.source

    def with_folder_on(self, agents: list[Agent]) -> "Record":
        added = [Folder(self.run, agent) for agent in agents]
        return replace(self, folders=list(dict.fromkeys(self.folders + added)))

    def with_taken(self, instances: list[Instance]) -> "Record":
        """Returns the record with these instances, whose data their agents have taken out of the volumes."""
        sources = {data.key: one.source for one in self.instances for data in one.data}
        uses_copy = any(sources[data.key] != one.source for one in instances for data in one.data)
        return replace(self, instances=instances, uses_copy=self.uses_copy or uses_copy)

    def again(self) -> "Record":
        """Returns the record that takes the data out of the volumes again."""

        def with_present_volume(instance: Instance, data: Data) -> Data:
            volume = data.next_volume if instance.placed == instance.source else None
            return replace(data, volume=volume or data.volume, next_volume=None)

        instances = [
            replace(one, placed=None, data=[with_present_volume(one, data) for data in one.data]) for one in self.instances
        ]
        return replace(self, phase=Phase.STOPPING, instances=instances)

    def kept_run(self) -> str | None:
        """Returns the latest change whose folders can have earlier data that no volume has got by a rename."""
        if self.creates():
            return None
        filled = [one for one in self.instances if one.placed or self.failure is None]
        if self.uses_copy or any(one.placed != one.source or not data.next_volume for one in filled for data in one.data):
            return self.run
        return max({folder.run for folder in self.folders} - {self.run}, default=None)

    def report(self) -> Json:
        """Returns what clients see. It lacks the definitions, which can have passwords."""
        volumes = [
            {"id": data.volume, "agent": instance.source.host, "to": self.place_of(instance).host}
            for instance in self.instances
            for data in instance.data
        ]
        shown = {name: getattr(self, name) for name in ("id", "kind", "run", "phase", "since", "note", "failure")}
        return shown | {"instances": definitions.instances(self.kind, self.definition()), "volumes": volumes}


def new_run() -> str:
    """Returns the name of a change. The names of two changes sort by their times."""
    now = time.time_ns()
    return f"{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime(now // 10**9))}-{now % 10**9:08x}"


def encode(record: Record) -> bytes:
    def without_unused(fields: list[tuple[str, object]]) -> Json:
        return {name: value for name, value in fields if value is not None or name not in _OF_CREATIONS}

    return json.dumps({"format": FORMAT} | asdict(record, dict_factory=without_unused), separators=(",", ":")).encode()


def decode(data: bytes) -> Record:
    fields = json.loads(data)
    if fields["format"] != FORMAT:
        raise ValueError(f"a newer mesostack has written the record of {fields['id']}")
    typed: Json = {
        "kind": Kind(fields["kind"]),
        "phase": Phase(fields["phase"]),
        "goal": Goal(fields["goal"]),
        "instances": [_instance(**one) for one in fields["instances"]],
        "folders": [Folder(one["run"], Agent(**one["agent"])) for one in fields["folders"]],
    }
    # A later release can add fields without a new format.
    return Record(**{name: value for name, value in fields.items() if name in Record.__dataclass_fields__} | typed)


def _instance(source: Json, target: Json, data: list[Json], placed: Json | None) -> Instance:
    return Instance(Agent(**source), Agent(**target), [Data(**one) for one in data], Agent(**placed) if placed else None)


def assigned(record: Record, created: list[tuple[Agent, dict[str, str]]]) -> list[Instance]:
    """Gives each instance the volumes of a new instance, given by its agent and the ids of its volumes by their names.

    An instance gets volumes on its planned agent if there are any, and else on its earlier agent if there are any.
    """
    free = list(created)
    chosen: dict[int, tuple[Agent, dict[str, str]]] = {}
    planned = [record.place_of(instance) for instance in record.instances]
    earlier = [instance.source for instance in record.instances]
    for preferred in (planned, earlier, None):
        for position in range(len(record.instances)):
            fitting = [one for one in free if preferred is None or one[0] == preferred[position]]
            if position not in chosen and fitting:
                chosen[position] = fitting[0]
                free.remove(fitting[0])
    return [_with_volumes(instance, *chosen[position]) for position, instance in enumerate(record.instances)]


def _with_volumes(instance: Instance, agent: Agent, volumes: dict[str, str]) -> Instance:
    return replace(instance, placed=agent, data=[replace(one, next_volume=volumes.get(one.name)) for one in instance.data])
