"""The reservation of new volumes by a placeholder, on the planned agents.

A stopped instance gets its volumes again only if its last launch has ended. An instance that was scaled up, and down again before
its launch, stays without a task for ever, and Marathon creates an empty volume in its place. Marathon's API does not show
that state. So a placeholder counts only while each of its versions is this master's own.
"""

from collections import Counter
from enum import Enum, auto

from . import definitions
from .cluster import Cluster
from .marathon import Placed, State
from .records import Goal
from .work import Work

# The time in which Marathon has to find the agent for one instance.
_SECONDS = 45


class Miss(Enum):
    # Somebody has changed the placeholder, or it is an earlier master's.
    CHANGED = auto()
    # A planned agent has no room, or is away.
    NO_AGENT = auto()


class Reservation:
    def __init__(self, cluster: Cluster, work: Work) -> None:
        self._settings, self._marathon, self._work = cluster.settings, cluster.own_marathon, work
        record = work.record
        is_pinned = record.goal is not Goal.EARLIER_ANYWHERE
        self._hosts = [record.place_of(instance).host for instance in record.instances if is_pinned]
        self._version: str | None = None

    def begin(self) -> bool:
        """Creates the placeholder, unless that is done. Returns false if Marathon has another definition."""
        record = self._work.record
        if self._version is not None:
            return True
        if self._read():
            return False
        labels = {self._settings.placeholder_label: record.run}
        # A volume may stay on the root disk that it has.
        labels |= self._settings.root_disk_label if self._hosts else {}
        # Constraints see an instance only after its first launch. So instances for several agents come one after another.
        first = len(self._hosts) if len(set(self._hosts)) == 1 else 1
        self._work.check()
        self._marathon.create(record.kind, definitions.placeholder(record.kind, record.definition(), first, self._hosts, labels))
        return self._adopt(first)

    def finish(self) -> State | Miss:
        """Waits for the volumes of all instances, and stops the placeholder."""
        seconds = _SECONDS if self._hosts else None
        while True:
            if not self._work.wait("an agent with room", self._has_launched, seconds):
                return Miss.NO_AGENT
            state = self._own()
            if state is None:
                return Miss.CHANGED
            if state.wanted == 0:
                break
            wanted = state.wanted + 1 if state.wanted < len(self._work.record.instances) else 0
            self._work.check()
            self._marathon.scale(self._work.record.kind, state.definition, wanted)
            if not self._adopt(wanted):
                return Miss.CHANGED
        if not self._work.wait("the end of the placeholder's launches", self._has_ended, _SECONDS):
            return Miss.NO_AGENT
        state = self._own()
        return state if state and len(self.instances(state)) == len(self._work.record.instances) else Miss.CHANGED

    def instances(self, state: State) -> list[Placed]:
        """Leaves out the instances of removed definitions."""
        return [one for one in state.instances if one.volumes and set(one.volumes.values()).isdisjoint(self._work.record.spent)]

    def is_as_planned(self, state: State) -> bool:
        return not self._hosts or Counter(one.host for one in self.instances(state)) == Counter(self._hosts)

    def meets_constraints(self, state: State) -> bool:
        """Returns true if no agent has got more instances than the placeholder allows."""
        return max(Counter(one.host for one in self.instances(state)).values()) <= max(Counter(self._hosts).values())

    def _read(self) -> State | None:
        return self._marathon.read(self._work.record.kind, self._work.record.id)

    def _adopt(self, wanted: int) -> bool:
        """Takes note of the version that this master's last request has made."""
        state = self._read()
        if state and state.wanted == wanted and definitions.is_placeholder(state.definition, self._settings.placeholder_label):
            self._version = state.version
            return True
        return False

    def _own(self) -> State | None:
        state = self._read()
        return state if state and state.version == self._version else None

    def _has_launched(self) -> bool:
        state = self._own()
        return state is None or len(self.instances(state)) >= state.wanted

    def _has_ended(self) -> bool:
        is_deploying = bool(self._marathon.deployed_with(self._work.record.id))
        state = self._own()
        return state is None or (not is_deploying and all(one.has_ended() for one in self.instances(state)))
