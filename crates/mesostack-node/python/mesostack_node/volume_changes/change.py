"""The steps of a change. Each step reads what Marathon has, so it can begin again at any point."""

import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from . import definitions, marathon, records
from .agents import AgentError, MissingError
from .cluster import ERRORS, Cluster
from .marathon import Placed, State
from .records import Agent, Data, Folder, Goal, Instance, Phase, Record
from .reservation import Miss, Reservation
from .store import Stored
from .work import LostError, Work

# The failures of an agent after which a step gives the wanted definition up, and the pause after each failure.
_MAX_FAILURES = 5
_RETRY_SECONDS = 2.0
# The number of placeholders after which another spread of the instances will do, and after which the goal is given up.
_SPREADS, _MAX_SPREADS = 4, 10
# The time for which the new tasks have to run before the earlier data is deleted.
_STABLE_SECONDS = 10.0
# The time for which an absent agent is asked to delete its folder, and the pause between the requests.
_CLEANING_SECONDS = 30 * 24 * 3600
_CLEANING_PAUSE = 30.0
# The passes while the application runs end when one has sent less than this, or not much less than the previous one.
_SMALL_PASS = 32 * 1024 * 1024
_MAX_PASSES = 10
_MEGABYTE = 1024 * 1024


class Change:
    def __init__(self, cluster: Cluster, stored: Stored) -> None:
        self._cluster = cluster
        self._marathon = cluster.own_marathon
        self._work = Work(cluster, stored)
        self._reservation: Reservation | None = None
        self._other_spreads = 0

    @property
    def _record(self) -> Record:
        return self._work.record

    def run(self) -> None:
        """Carries the change on until it has ended, or until this master may not continue."""
        with suppress(LostError, *ERRORS):
            # With the next step, the agents refuse the master that has worked on this record before.
            self._work.save(self._record)
            while self._record.phase is not Phase.ENDED:
                self._run_phase()

    def _run_phase(self) -> None:
        steps: dict[Phase, Callable[[], Record]] = {
            Phase.COPYING: self._copy,
            Phase.STOPPING: self._stop,
            Phase.RESERVING: self._reserve,
            Phase.FILLING: self._fill,
            Phase.STARTING: self._start,
            Phase.KEEPING: self._keep,
            Phase.REMOVING: self._remove,
            Phase.CLEANING: self._clean,
        }
        failures = 0
        while True:
            try:
                self._work.save(steps[self._record.phase]())
                return
            except (AgentError, marathon.RefusedError) as error:
                failures += 1
                if failures >= _MAX_FAILURES and (otherwise := self._after_failure(str(error))):
                    self._work.save(otherwise)
                    return
                self._work.note(f"tries again, since {error}")
            except ERRORS as error:
                self._work.note(f"tries again, since a daemon has no usable answer: {error}")
            time.sleep(_RETRY_SECONDS)

    def _after_failure(self, reason: str) -> Record | None:
        """Returns the record that gives the present goal up. Returns None if only the same step can go on."""
        record = self._record
        if record.phase is Phase.COPYING:
            return replace(record, phase=Phase.KEEPING, failure=reason)
        if record.creates():
            # No earlier definition exists, and the backup still has the data.
            return replace(record, phase=Phase.REMOVING, failure=reason) if self._has_only_placeholder() else None
        is_elsewhere = any(one.placed != one.source for one in record.instances) and record.phase is Phase.FILLING
        if record.phase in (Phase.RESERVING, Phase.FILLING, Phase.STARTING) and (record.goal is Goal.WANTED or is_elsewhere):
            return replace(self._record.again(), goal=Goal.EARLIER, failure=record.failure or reason)
        return None

    def _has_only_placeholder(self) -> bool:
        state = self._read()
        return state is None or self._is_placeholder(state)

    def _read(self) -> State | None:
        return self._marathon.read(self._record.kind, self._record.id)

    def _all_data(self) -> Iterator[tuple[Instance, Data]]:
        return ((instance, data) for instance in self._record.instances for data in instance.data)

    def _copy(self) -> Record:
        """Copies the data that moves, while the application runs."""
        record = self._record
        restored = Path(self._cluster.settings.restored_file)
        if restored.exists() and restored.stat().st_mtime > record.since:
            # The change can have gone on after the backup, and then its folders have the only data.
            failure = (
                f"a restore has brought its record back; an agent that has the folder mesostack-volumes/{record.run} keeps it"
            )
            folders = [folder for folder in record.folders if folder.run != record.run]
            return replace(record, phase=Phase.KEEPING, failure=failure, folders=folders)
        for instance in record.instances:
            for agent in {instance.source, instance.target}:
                self._work.ask(agent, "prepare")
        names = definitions.volume_sizes(record.kind, record.wanted)
        moving = [(one, data) for one, data in self._all_data() if one.source != one.target and data.name in names]
        if reason := self._lack_of_room(moving):
            return replace(self._record, phase=Phase.KEEPING, failure=reason)
        previous = None
        for _ in range(_MAX_PASSES):
            sent = sum(self._copy_once(one, data, one.target, is_last=False)["sent_bytes"] for one, data in moving)
            if sent < _SMALL_PASS or (previous is not None and sent > previous * 0.8):
                break
            previous = sent
        if reason := self._reason_against_stop():
            return replace(self._record, phase=Phase.KEEPING, failure=reason)
        return replace(self._record, phase=Phase.STOPPING)

    def _lack_of_room(self, moving: list[tuple[Instance, Data]]) -> str | None:
        needed: defaultdict[Agent, dict[str, int]] = defaultdict(dict)
        for instance, data in moving:
            needed[instance.target][data.key] = self._bytes_of(instance, data)
        for agent, sizes in needed.items():
            copies = [{"key": key, "bytes": size} for key, size in sizes.items()]
            room = max(self._work.ask(agent, "claim room", copies=copies)["bytes"], 0)
            size = sum(sizes.values())
            if room < size:
                return f"the disk of {agent.host} has room for {room // _MEGABYTE} MB, and the data has {size // _MEGABYTE} MB"
        return None

    def _copy_once(self, instance: Instance, data: Data, target: Agent, is_last: bool) -> definitions.Json:
        def on_progress(sent: int) -> None:
            self._work.note(f"has sent {sent // _MEGABYTE} MB of {data.name} from {instance.source.host} to {target.host}")

        return dict(self._work.copy(data, instance.source, target, is_last, on_progress))

    def _reason_against_stop(self) -> str | None:
        record, state = self._record, self._read()
        if state is None or state.version != record.version or state.volumes() != {data.volume for _, data in self._all_data()}:
            return "somebody has changed the definition or its volumes meanwhile"
        if others := self._marathon.deployed_with(record.id) - {record.id}:
            return f"it is in one deployment with {min(others)}"
        listed = self._cluster.agents.listed()
        for agent in [agent for one in record.instances for agent in (one.source, one.target)]:
            if agent.host not in listed or not listed[agent.host].takes_tasks:
                return f"{agent.host} takes no tasks"
        return self._outgrown_volume()

    def _outgrown_volume(self) -> str | None:
        """Checks the volumes that get smaller again, since their data can have grown after the plan."""
        earlier, wanted = (
            definitions.volume_sizes(self._record.kind, one) for one in (self._record.earlier, self._record.wanted)
        )
        for instance, data in self._all_data():
            size = wanted.get(data.name, earlier[data.name])
            if size < earlier[data.name] and self._bytes_of(instance, data) > size * _MEGABYTE:
                return f"the volume {data.name} on {instance.source.host} has more data than its new size of {size} MB"
        return None

    def _bytes_of(self, instance: Instance, data: Data) -> int:
        return int(self._work.ask(instance.source, "measure", volumes=[data.volume])["volumes"][data.volume]["bytes"] or 0)

    def _stop(self) -> Record:
        """Ends the tasks, takes the data out of the volumes, and removes the definition."""
        record = self._record
        self._reservation = None
        state = self._stopped()
        if record.gives_up_lost:
            reached = [taken for instance in record.instances if (taken := self._take_what_is_left(instance, state))]
            self._work.save(replace(self._record.with_taken(reached), gives_up_lost=False))
        try:
            instances = [self._take(instance, state) for instance in self._record.instances]
        except MissingError:
            if state:
                raise
            return replace(self._record, phase=Phase.REMOVING, failure="somebody has removed it meanwhile")
        if instances != self._record.instances:
            self._work.save(self._record.with_taken(instances))
        if state:
            if not self._is_placeholder(state):
                self._set_other_volumes_aside()
            if self._read() != state:
                return self._record
            self._work.save(replace(self._record, spent=sorted({*record.spent, *state.volumes()})))
            self._marathon.remove(record.kind, record.id)
        return replace(self._record, phase=Phase.RESERVING)

    def _take(self, instance: Instance, state: State | None) -> Instance:
        """Takes the data out of an instance's volumes. If its agent fails, a complete copy on another agent serves."""
        record = self._record
        if record.creates():
            return instance

        def take_on(agent: Agent) -> Instance:
            # Mesos deletes the volumes of a removed definition file by file, so only the present ones are whole.
            placed = [one for one in state.instances if one.host == agent.host] if state else []
            present = [volume for one in placed for volume in one.volumes.values() if volume not in record.spent]
            for data in instance.data:
                self._work.ask(agent, "take", key=data.key, volume=data.volume, present=present)
            return replace(instance, source=agent)

        try:
            return take_on(instance.source)
        except AgentError:
            others = [folder.agent for folder in record.folders if folder.run == record.run and folder.agent != instance.source]
            for agent in others:
                with suppress(AgentError):
                    return take_on(agent)
            raise

    def _take_what_is_left(self, instance: Instance, state: State | None) -> Instance | None:
        """Takes all data of the instance, or else the data that the definition needs. Returns None if that is out of reach."""
        for _ in range(_MAX_FAILURES):
            with suppress(AgentError):
                return self._take(instance, state)
            time.sleep(_RETRY_SECONDS)
        names = definitions.volume_sizes(self._record.kind, self._record.wanted)
        if needed := [data for data in instance.data if data.name in names]:
            with suppress(AgentError):
                return self._take(replace(instance, data=needed), state)
        return None

    def _stopped(self) -> State | None:
        """Scales the definition to 0, and waits for the end of its tasks. Returns None if there is no definition."""
        state: State | None = None

        def has_ended(instance: Placed) -> bool:
            if not instance.is_unreachable():
                return instance.has_ended()
            # Only a real task on a volume whose data is still wanted can do harm.
            has_data = any(data.volume in instance.volumes.values() for _, data in self._all_data())
            return self._record.gives_up_lost or not has_data or (state is not None and self._is_placeholder(state))

        def has_stopped() -> bool:
            nonlocal state
            is_deploying = bool(self._marathon.deployed_with(self._record.id))
            state = self._read()
            if state and state.wanted > 0:
                self._work.check()
                self._marathon.scale(self._record.kind, state.definition, 0)
                return False
            return not is_deploying and (state is None or all(map(has_ended, state.instances)))

        self._work.wait("the end of the tasks, which needs their agents", has_stopped)
        return state

    def _set_other_volumes_aside(self) -> None:
        """Keeps the data of volumes that another client's definition has got during the change."""
        record = self._record
        known = {*record.spent, *(data.volume for _, data in self._all_data())}
        prefix = f"{record.id[1:].replace('/', '_')}#"
        for listed in [one for one in self._cluster.agents.listed().values() if one.takes_tasks]:
            for volume in [one for one in listed.volumes if one.startswith(prefix) and one not in known]:
                self._work.save(self._record.with_folder_on([listed.agent]))
                self._work.ask(listed.agent, "prepare")
                self._work.ask(listed.agent, "set aside", volume=volume)

    def _is_placeholder(self, state: State) -> bool:
        return definitions.is_placeholder(state.definition, self._cluster.settings.placeholder_label)

    def _needs_volumes(self) -> bool:
        names = definitions.volume_sizes(self._record.kind, self._record.definition())
        return any(data.name in names for _, data in self._all_data())

    def _reserve(self) -> Record:
        """Lets a placeholder reserve the new volumes, and gives them to the instances."""
        record = self._record
        # A new definition could otherwise get the stopped instances of the removed one.
        self._work.wait("the removal", lambda: not self._marathon.deployed_with(record.id) or self._read() is not None)
        if not self._needs_volumes():
            return self._record.again() if self._read() else replace(self._record, phase=Phase.STARTING)
        reservation = self._reservation = self._reservation or Reservation(self._cluster, self._work)
        if not reservation.begin():
            return self._record.again()
        # Marathon looks for the agents meanwhile.
        self._complete_planned_copies()
        reserved = reservation.finish()
        if reserved is Miss.CHANGED:
            return self._record.again()
        if reserved is Miss.NO_AGENT:
            return self._with_next_goal()
        if not reservation.is_as_planned(reserved):
            # A placeholder cannot say which agent gets how many instances. Another spread needs copies during the stop.
            self._other_spreads += 1
            if self._other_spreads < _SPREADS or not reservation.meets_constraints(reserved):
                return self._record.again() if self._other_spreads < _MAX_SPREADS else self._with_next_goal()
        listed = self._cluster.agents.listed()
        created = [(listed[one.host].agent, one.volumes) for one in reservation.instances(reserved)]
        placed = self._record.with_folder_on([agent for agent, _ in created])
        return replace(placed, phase=Phase.FILLING, version=reserved.version, instances=records.assigned(record, created))

    def _with_next_goal(self) -> Record:
        record = self._record
        self._other_spreads = 0
        if record.creates():
            return record.again()
        goal = Goal.EARLIER if record.goal is Goal.WANTED else Goal.EARLIER_ANYWHERE
        failure = (
            record.failure or "Marathon has found no room for the new definition on the planned agents, or one of them is away"
        )
        return replace(self._record.again(), goal=goal, failure=failure)

    def _complete_planned_copies(self) -> None:
        names = definitions.volume_sizes(self._record.kind, self._record.definition())
        for instance, data in self._all_data():
            if data.name in names and self._record.place_of(instance) != instance.source:
                self._complete_copy(instance, data, instance.target)

    def _complete_copy(self, instance: Instance, data: Data, target: Agent) -> None:
        # A process of the task can outlive the task for a moment.
        if not any(self._copy_once(instance, data, target, is_last=True)["is_whole"] for _ in range(_MAX_PASSES)):
            raise AgentError(f"{instance.source.host}: a process keeps writing to {data.name}")

    def _has_own_volumes(self, state: State | None) -> bool:
        wanted = {data.next_volume for _, data in self._all_data() if data.next_volume}
        return state is not None and state.version == self._record.version and wanted <= state.volumes()

    def _fill(self) -> Record:
        """Puts the data into the new volumes."""
        if not self._has_own_volumes(self._read()):
            return self._record.again()
        for instance, data in self._all_data():
            if instance.placed and data.next_volume:
                self._fill_volume(instance, instance.placed, data)
        return replace(self._record, phase=Phase.STARTING) if self._has_own_volumes(self._read()) else self._record.again()

    def _fill_volume(self, instance: Instance, agent: Agent, data: Data) -> None:
        def fill() -> bool:
            return bool(self._work.ask(agent, "fill", key=data.key, volume=data.next_volume)["is_filled"])

        if agent not in (instance.source, instance.target):
            self._work.ask(agent, "prepare")
        if data.user:
            self._work.ask(agent, "give", volume=data.next_volume, user=data.user)
            return
        if fill():
            return
        if data.saved:
            self._work.fetch(data, agent)
        elif agent != instance.source:
            self._complete_copy(instance, data, agent)
        if not fill():
            raise AgentError(f"{agent.host} lacks the data of {data.name}")

    def _start(self) -> Record:
        """Gives Marathon the real definition."""
        record, state = self._record, self._read()
        if state is None and self._needs_volumes():
            return self._record.again()
        if state is None:
            self._work.check()
            self._marathon.create(record.kind, record.definition())
        elif self._is_placeholder(state):
            if not self._has_own_volumes(state):
                return self._record.again()
            self._work.check()
            self._marathon.replace(record.kind, record.definition())
        return replace(self._record, phase=Phase.KEEPING)

    def _keep(self) -> Record:
        """Keeps the latest earlier data until the tasks are healthy. So failing definitions add no further copies."""
        kept = self._record.kept_run()
        if kept is not None:
            self._discard([folder for folder in self._record.folders if folder.run != kept])
            healthy_since = time.monotonic()
            while time.monotonic() < healthy_since + _STABLE_SECONDS:
                time.sleep(_STABLE_SECONDS / 5)
                self._work.check()
                self._wipe_on_absent_agents()
                if not self._is_healthy():
                    healthy_since = time.monotonic()
        return replace(self._record, phase=Phase.CLEANING)

    def _is_healthy(self) -> bool:
        """Returns true if the application no longer needs earlier data. A later scaling to 0 does not show that."""
        record, state = self._record, self._read()
        if state is None:
            return True
        is_suspended = state.wanted == 0 and definitions.instances(record.kind, record.definition()) > 0
        return not is_suspended and state.runs_all_instances() and not self._marathon.deployed_with(record.id)

    def _wipe_on_absent_agents(self) -> None:
        """Lets Marathon forget the instances of removed definitions, which it would list until their agents return."""
        record, state = self._record, self._read()
        spent = [one for one in state.instances if not set(one.volumes.values()).isdisjoint(record.spent)] if state else []
        listed = self._cluster.agents.listed() if spent else {}
        for instance in [one for one in spent if one.host not in listed or not listed[one.host].takes_tasks]:
            self._marathon.wipe(record.kind, record.id, instance)

    def _remove(self) -> Record:
        if self._read():
            self._marathon.remove(self._record.kind, self._record.id)
        return replace(self._record, phase=Phase.CLEANING)

    def _discard(self, folders: list[Folder]) -> None:
        """Deletes those of the folders whose agents answer."""
        deleted = []
        for folder in folders:
            with suppress(AgentError):
                self._cluster.agents.ask(folder.agent, {"do": "discard", "run": folder.run})
                deleted.append(folder)
        if deleted:
            self._work.save(replace(self._record, folders=[one for one in self._record.folders if one not in deleted]))

    def _clean(self) -> Record:
        """Deletes the folders on the agents."""
        self._discard(self._record.folders)
        left = self._record.folders
        if left:
            self._wipe_on_absent_agents()
        if not left or time.time() > self._record.since + _CLEANING_SECONDS:
            return replace(self._record, phase=Phase.ENDED, folders=[])
        # A new change of the application has to wait for this thread.
        for _ in range(int(_CLEANING_PAUSE / _RETRY_SECONDS)):
            self._work.note(f"waits for {left[0].agent.host}, which has a folder to delete")
            time.sleep(_RETRY_SECONDS)
        return self._record
