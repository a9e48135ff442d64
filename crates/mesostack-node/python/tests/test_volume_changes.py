"""The masters' changes of volumes, with a real ZooKeeper, the agents' real program, and a simulated Marathon."""

import itertools
import json
import os
import shutil
import tempfile
import time
import unittest
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest import mock

import volume_agents
from mesostack_node import znodes
from mesostack_node.volume_changes import change, definitions, keeper, marathon, records, server
from mesostack_node.volume_changes.cluster import Cluster
from mesostack_node.volume_changes.definitions import Json, Kind
from mesostack_node.volume_changes.records import Phase, Record
from mesostack_node.volume_changes.store import RefusedError, Store
from servers import free_ports, until, zookeeper_server
from volume_agents import AGENTS
from volume_marathon import SETTINGS, RealAgents, SimulatedMarathon, World

ON_FIRST = [["hostname", "LIKE", "agent-1"]]


def app(mem: int = 64, *names: str, **fields: Any) -> Json:
    volumes = [{"containerPath": name, "persistent": {"size": 10}} for name in names or ["data"]]
    return {"id": "/db", "cmd": "serve", "mem": mem, "instances": 1, "container": {"volumes": volumes}} | fields


def pod(mem: int) -> Json:
    return {"id": "/db", "mem": mem, "containers": [{"name": "main"}], "volumes": [{"name": "data", "persistent": {"size": 10}}]}


class KilledError(BaseException):
    """The end of a master at any point."""


class Changes(unittest.TestCase):
    stack: ExitStack
    folder: Path
    store: Store
    settings = SETTINGS

    @classmethod
    def setUpClass(cls) -> None:
        cls.stack = ExitStack()
        cls.addClassCleanup(cls.stack.close)
        # The agents write each step to the disk, which takes no time in memory.
        cls.folder = Path(cls.stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        _, zookeeper_port = cls.stack.enter_context(zookeeper_server(cls.folder))
        cls.settings = replace(SETTINGS, zookeeper_port=zookeeper_port, agents_port=free_ports(1)[0])
        cls.stack.enter_context(volume_agents.running(cls.folder, cls.settings.agents_port))
        cls.store = Store(cls.settings)
        cls.stack.callback(cls.store.close)

    def setUp(self) -> None:
        """Lets each pause pass at once, and ends a master that has waited for an hour."""
        self.now = 0.0
        clock = mock.Mock(monotonic=lambda: self.now, time=time.time, sleep=self.sleep)
        for module in ("change", "work"):
            for patch in (mock.patch(f"mesostack_node.volume_changes.{module}.time", clock), mock.patch("builtins.print")):
                patch.start()
                self.addCleanup(patch.stop)

    def sleep(self, seconds: float) -> None:
        self.now += max(seconds, 1)
        if self.now > self.given_up_at:
            raise KilledError

    def deploy(self, definition: Json, kind: Kind = Kind.APP) -> None:
        """Begins with empty agents, and runs the definition. Each volume gets its own rows."""
        for agent, name in itertools.product(AGENTS, ("volumes", "mesostack-volumes", "mesostack-restore")):
            shutil.rmtree(self.folder / agent.host / name, ignore_errors=True)
        if stored := self.store.read("/db"):
            self.store.delete(stored)
        self.world = World(self.folder, kind)
        simulated = SimulatedMarathon(self.world)
        self.cluster = Cluster(self.settings, self.store, RealAgents(self.settings, self.world), simulated, simulated)
        self.world.put(definition)
        self.world.settle()
        for number, instance in enumerate(self.world.instances):
            for name in instance.volumes:
                (self.world.path(instance, name) / "rows").write_text(f"{name} of {number}:")
        self.world.launches.clear()
        self.written = 0

    def ask(self, method: str, path: str = "/db", body: object = None) -> Any:
        return server._answer(self.cluster, method, f"{SETTINGS.path}{path}", json.dumps(body).encode())

    def begin(self, wanted: Json | None, *targets: str) -> None:
        pairs = zip(self.world.instances, targets, strict=False)
        moves = {volume: target for instance, target in pairs for volume in instance.volumes.values()}
        self.ask("POST", body={"version": str(self.world.version), "definition": wanted, "moves": moves})

    def work(self, on_request: Callable[[], None] = lambda: None) -> Record:
        """Runs one master until the change has ended, or until that master is killed. The tasks write before each request."""

        def write_first() -> None:
            if any(one.state in ("TASK_RUNNING", "TASK_KILLING") for one in self.world.instances):
                self.world.write_rows("x")
                self.written += 1
            on_request()

        self.given_up_at = self.now + 300
        self.world.on_request = write_first
        stored = self.store.read("/db")
        assert stored
        with suppress(KilledError):
            change.Change(self.cluster, stored).run()
        self.world.on_request = lambda: None
        return self.record()

    def record(self) -> Record:
        stored = self.store.read("/db")
        assert stored
        return stored.record

    def at_each_request(self, start: Callable[[], None], event: Callable[[], None]) -> Iterator[int]:
        """Runs a new change for each point before and after its requests, with the event at that point."""
        for point in itertools.count():
            start()
            counter = itertools.count()
            self.work(lambda: event() if next(counter) == point else None)  # noqa: B023 - it is used in this round only
            yield point
            if next(counter) <= point:
                self.assertGreater(point, 10)
                return

    def assert_runs(self, definition: Json, hosts: list[str], context: object = None) -> None:
        """Checks that the change has ended with all rows, that no task had an empty volume, and that nothing is left."""
        self.world.settle()
        self.assertEqual(self.record().phase, Phase.ENDED, context)
        self.assertEqual(self.world.definition, definition, context)
        running = [one for one in self.world.instances if one.state == "TASK_RUNNING"]
        self.assertEqual(sorted(one.host for one in running), hosts, context)
        found = sorted((self.world.path(one, "data") / "rows").read_text() for one in running)
        self.assertEqual(
            [text.partition(":")[0] for text in found], [f"data of {number}" for number in range(len(hosts))], context
        )
        if len(hosts) == 1:
            self.assertEqual(found[0].count("x"), self.written, context)
        self.assertNotIn(None, [launch.rows["data"] for launch in self.world.launches], context)
        self.assertEqual(list(self.folder.glob("agent-*/mesostack-volumes/*")), [], context)

    def kill(self) -> None:
        raise KilledError

    def run_until(self, phase: Phase) -> None:
        self.assertEqual(self.work(lambda: self.kill() if self.record().phase is phase else None).phase, phase)

    def mark_as_restored(self) -> None:
        (self.folder / "restored").touch()
        os.utime(self.folder / "restored", (0, time.time() + 5))
        self.cluster = replace(self.cluster, settings=replace(self.settings, restored_file=str(self.folder / "restored")))

    def test_a_growth_that_is_killed_at_any_point_ends_with_all_rows(self) -> None:
        def start() -> None:
            self.deploy(app(constraints=ON_FIRST))
            self.begin(app(128))

        for point in self.at_each_request(start, self.kill):
            self.world.settle()
            self.assertIsNone(self.work().failure, point)
            self.assert_runs(app(128), ["agent-1"], point)

    def test_a_move_that_is_killed_at_any_point_ends_with_all_rows(self) -> None:
        def start() -> None:
            self.deploy(app(64, "data", "logs"))
            self.begin(None, "agent-1")

        for point in self.at_each_request(start, self.kill):
            self.world.settle()
            self.assertIsNone(self.work().failure, point)
            self.assert_runs(app(64, "data", "logs"), ["agent-1"], point)

    def test_an_agent_that_goes_away_at_any_point_costs_no_row(self) -> None:
        def start() -> None:
            self.deploy(app())
            self.begin(app(128), "agent-1")

        for host in ("agent-1", "agent-3"):
            for point in self.at_each_request(start, lambda: self.world.away.add(host)):  # noqa: B023 - as above
                self.world.away.clear()
                record = self.work()
                (instance,) = record.instances
                expected = (app(), [instance.source.host]) if record.failure else (app(128), ["agent-1"])
                self.assert_runs(*expected, (host, point))

    def test_the_application_returns_if_the_next_agent_is_lost_for_good_before_its_start(self) -> None:
        def start() -> None:
            self.deploy(app())
            self.begin(app(128), "agent-1")

        def lose_target() -> None:
            if self.record().phase in (Phase.COPYING, Phase.STOPPING, Phase.RESERVING):
                self.world.away.add("agent-1")

        for point in self.at_each_request(start, lose_target):
            if self.world.away:
                self.world.settle()
                (instance,) = self.world.instances
                self.assertEqual(
                    (self.world.definition, instance.host, instance.state), (app(), "agent-3", "TASK_RUNNING"), point
                )
                self.assertEqual((self.world.path(instance, "data") / "rows").read_text().count("x"), self.written, point)

    def test_only_the_instances_of_a_lost_agent_are_given_up(self) -> None:
        def start() -> None:
            self.deploy(app(instances=2, constraints=[["hostname", "MAX_PER", "1"]]))
            self.begin(app(128, instances=2))

        def lose_agent() -> None:
            if self.record().phase in (Phase.STOPPING, Phase.RESERVING):
                self.world.away.add("agent-2")

        for point in self.at_each_request(start, lose_agent):
            if self.world.away:
                self.assertTrue(self.record().phase.is_switching(), point)
                self.ask("DELETE", "/db?force=true")
                self.assertTrue(self.work().phase.is_finished(), point)
                self.world.settle()
                rows = sorted((launch.rows["data"] or "empty").partition(":")[0] for launch in self.world.launches)
                self.assertEqual(rows, ["data of 0", "empty"], point)
                self.work()
                self.assertEqual(
                    len(self.ask("GET")["done"]["instances"]), 2, "the next change finds no instance of the lost agent"
                )

    def test_a_complete_copy_serves_if_the_earlier_agent_is_lost_for_good(self) -> None:
        def start() -> None:
            self.deploy(app())
            self.begin(app(128), "agent-1")

        def lose_source_and_placeholder() -> None:
            if list(self.folder.glob("agent-1/mesostack-volumes/*/*/whole")) or self.record().phase is Phase.FILLING:
                self.world.away.add("agent-3")
                self.world.version += 1

        for point in self.at_each_request(start, lose_source_and_placeholder):
            self.world.settle()
            (instance,) = self.world.instances
            self.assertEqual((self.world.definition, instance.host, instance.state), (app(128), "agent-1", "TASK_RUNNING"), point)
            self.assertEqual((self.world.path(instance, "data") / "rows").read_text().count("x"), self.written, point)

    def test_a_filled_volume_that_mesos_is_deleting_does_not_serve(self) -> None:
        self.deploy(app())
        self.begin(app(128, cmd="invalid"), "agent-1")
        self.run_until(Phase.STARTING)
        filled = self.world.path(self.world.instances[0], "data")
        self.run_until(Phase.RESERVING)
        self.world.settle()
        filled.mkdir()
        self.world.away.add("agent-3")
        self.work()
        self.assertEqual(self.world.launches, [])
        self.world.away.clear()
        self.work()
        self.assert_runs(app(), ["agent-3"])

    def test_the_earlier_agent_serves_again_if_the_one_with_the_copy_goes_away(self) -> None:
        self.deploy(app())
        self.begin(app(128), "agent-1")
        self.run_until(Phase.STARTING)
        self.world.version += 1
        self.world.away = {"agent-3"}
        self.run_until(Phase.RESERVING)
        self.world.away = {"agent-1"}
        self.work()
        self.world.away.clear()
        self.work()
        self.assert_runs(app(), ["agent-3"])

    def test_the_earlier_data_is_kept_until_the_tasks_run_on_a_copy_that_has_served(self) -> None:
        self.deploy(app())
        self.begin(app(128), "agent-1")
        self.run_until(Phase.STARTING)
        self.world.version += 1
        self.world.away.add("agent-3")
        self.run_until(Phase.RESERVING)
        self.world.away.clear()
        with mock.patch.object(marathon.State, "runs_all_instances", return_value=False):
            self.assertEqual(self.work().phase, Phase.KEEPING)
        self.assertEqual(len(list(self.folder.glob("agent-3/mesostack-volumes/*/*/whole"))), 1)

    def test_a_rollback_is_possible_while_the_earlier_agent_is_lost_and_the_tasks_fail(self) -> None:
        self.deploy(app())
        (earlier,) = self.world.instances
        self.begin(app(128), "agent-1")
        self.run_until(Phase.STARTING)
        self.world.away.add("agent-3")
        self.world.removed.append(earlier)
        with mock.patch.object(marathon.State, "runs_all_instances", return_value=False):
            self.assertEqual(self.work().phase, Phase.KEEPING)
        self.assertEqual([one["agent"] for one in self.ask("GET")["done"]["instances"]], ["agent-1"])

    def test_a_copy_serves_if_only_a_dropped_volume_is_lost(self) -> None:
        self.deploy(app(64, "data", "logs"))
        self.begin(app(), "agent-1")
        self.run_until(Phase.STARTING)
        self.world.version += 1
        self.world.away.add("agent-3")
        self.assertEqual(self.work().phase, Phase.STOPPING)
        self.ask("DELETE", "/db?force=true")
        self.work()
        self.world.away.clear()
        self.work()
        self.assert_runs(app(), ["agent-1"])

    def test_a_restored_record_deletes_no_data_that_its_change_has_taken_out(self) -> None:
        self.deploy(app())
        self.begin(app(128))
        saved = self.record()
        self.run_until(Phase.RESERVING)
        self.store.save(self.store.read("/db"), saved)
        self.mark_as_restored()
        self.assertIn(f"mesostack-volumes/{saved.run}", self.work().failure or "")
        self.assertEqual(len(list(self.folder.glob("agent-3/mesostack-volumes/*/*/whole/rows"))), 1)

    def test_a_role_that_no_new_definition_gets_is_refused_before_the_stop(self) -> None:
        self.deploy(app(role="earlier"))
        with self.assertRaisesRegex(RefusedError, "needs the role apps"):
            self.begin(None, "agent-1")
        self.begin(app(128, role="apps", cmd="invalid"))
        self.work()
        self.assert_runs(app(role="apps"), ["agent-3"])

    def test_a_restored_record_stops_no_task(self) -> None:
        self.deploy(app())
        self.begin(app(128))
        self.mark_as_restored()
        self.assertIn("a restore", self.work().failure or "")
        self.assertEqual(self.world.launches, [])

    def test_failing_definitions_keep_one_earlier_copy(self) -> None:
        self.deploy(app())
        for memory, target in [(65, "agent-1"), (66, "agent-2"), (67, "agent-3"), (68, "agent-3")]:
            self.begin(app(memory), target)
            with mock.patch.object(marathon.State, "runs_all_instances", return_value=False):
                self.assertEqual(self.work().phase, Phase.KEEPING)
            self.assertEqual(len(list(self.folder.glob("agent-*/mesostack-volumes/*/*/whole"))), 1, memory)
        self.work()
        self.assert_runs(app(68), ["agent-3"])

    def test_data_that_has_outgrown_its_next_volume_stops_no_task(self) -> None:
        self.deploy(app())
        self.begin(app(container={"volumes": [{"containerPath": "data", "persistent": {"size": 1}}]}))
        (self.world.path(self.world.instances[0], "data") / "table").write_bytes(b"x" * 2_000_000)
        self.assertIn("more data than its new size", self.work().failure or "")
        self.assertEqual(self.world.launches, [])

    def test_a_scaling_at_any_point_starts_no_task_on_an_empty_volume(self) -> None:
        def start() -> None:
            self.deploy(app())
            self.begin(app(128), "agent-1")

        def scale() -> None:
            if self.world.definition and self.world.definition["instances"] == 0:
                self.world.put(self.world.definition | {"instances": 1})
                self.world.settle()

        def scale_up_and_down() -> None:
            if (present := self.world.definition) and self.record().phase is Phase.FILLING:
                self.world.put(present | {"instances": 1})
                self.world.put(present)

        for event in (scale, scale_up_and_down):
            for point in self.at_each_request(start, event):
                self.assert_runs(app(128), ["agent-1"], point)

    def test_another_definition_at_any_point_destroys_no_earlier_row(self) -> None:
        def start() -> None:
            self.deploy(app())
            self.begin(app(128))

        def replace_placeholder() -> None:
            if self.world.definition is None or self.world.definition.get("user"):
                self.world.put(app(128, cmd="other"))
                self.world.settle()
                self.world.write_rows("y")

        for point in self.at_each_request(start, replace_placeholder):
            self.assertEqual(self.record().phase, Phase.ENDED, point)
            self.world.settle()
            (instance,) = self.world.instances
            self.assertTrue((self.world.path(instance, "data") / "rows").read_text().startswith("data of 0:"), point)

    def test_each_instance_keeps_its_own_data(self) -> None:
        spread = [["hostname", "MAX_PER", "1"]]
        self.deploy(app(instances=3, constraints=spread))
        self.begin(app(128, instances=3))
        self.work()
        self.assert_runs(app(128, instances=3), ["agent-1", "agent-2", "agent-3"])
        # This Marathon always puts two instances on the other one of these agents.
        self.begin(app(256, instances=3), "agent-1", "agent-2", "agent-1")
        self.work()
        self.assert_runs(app(256, instances=3), ["agent-1", "agent-2", "agent-2"])

    def test_an_agent_that_also_gets_data_makes_no_clones(self) -> None:
        self.deploy(app(instances=2, constraints=[["hostname", "MAX_PER", "1"]]))
        first, second = (one.host for one in self.world.instances)
        third = next(one.host for one in AGENTS if one.host not in (first, second))
        self.begin(app(128, instances=2), second, third)
        with mock.patch.object(self.cluster.agents, "ask", wraps=self.cluster.agents.ask) as ask:
            self.work()
        sent = [call.args[:2] for call in ask.call_args_list if call.args[1]["do"] == "send"]
        self.assertEqual({(agent.host, request["may_clone"]) for agent, request in sent}, {(first, True), (second, False)})

    def test_a_pod_moves(self) -> None:
        self.deploy(pod(64), Kind.POD)
        self.begin(pod(128), "agent-2")
        self.work()
        self.assert_runs(pod(128), ["agent-2"])

    def test_the_earlier_definition_returns_if_the_wanted_one_cannot_run(self) -> None:
        for wanted, full_from, words, host in [
            (app(128), {"agent-1": 128}, "has found no room", "agent-3"),
            (app(128), {"agent-1": 0, "agent-3": 0}, "has found no room", "agent-2"),
            (app(128, cmd="invalid"), {}, "Marathon refuses", "agent-3"),
        ]:
            self.deploy(app())
            self.begin(wanted, "agent-1")
            self.world.full_from = full_from
            self.assertIn(words, self.work().failure or "")
            self.assert_runs(app(), [host])

    def test_a_dropped_volume_is_kept_until_the_tasks_run(self) -> None:
        self.deploy(app(64, "data", "logs"))
        self.begin(app())

        def fail_tasks() -> None:
            if self.world.definition == app():
                self.world.away.add("agent-3")

        self.assertEqual(self.work(fail_tasks).phase, Phase.KEEPING)
        (kept,) = self.folder.glob("agent-3/mesostack-volumes/*/*/whole/rows")
        self.assertTrue(kept.read_text().startswith("logs of 0"))
        self.world.away.clear()
        self.work()
        self.assert_runs(app(), ["agent-3"])

    def test_a_definition_that_never_found_an_agent_is_replaced(self) -> None:
        self.deploy(app(constraints=[["hostname", "LIKE", "none"]]))
        self.begin(app())
        self.assertIsNone(self.work().failure)
        self.world.settle()
        self.assertEqual([launch.host for launch in self.world.launches], ["agent-3"])

    def test_a_change_during_the_copy_stops_no_task(self) -> None:
        self.deploy(app())
        self.begin(app(128), "agent-1")
        self.world.version += 1
        self.assertIn("has changed the definition", self.work().failure or "")
        self.assert_runs(app(), ["agent-3"])
        self.assertEqual(self.world.launches, [])

    def test_a_cancelled_copy_stops_no_task(self) -> None:
        self.deploy(app())
        self.begin(app(128), "agent-1")
        with self.assertRaisesRegex(RefusedError, "has not finished"):
            self.begin(app(256))
        self.assertEqual(self.work(lambda: self.ask("DELETE")).phase, Phase.KEEPING)
        self.assertIn("cancelled", self.work().failure or "")
        self.assert_runs(app(), ["agent-3"])
        self.assertEqual(self.world.launches, [])

    def test_only_a_wipe_ends_a_change_that_has_stopped_the_tasks(self) -> None:
        self.deploy(app())
        self.begin(app(128))
        self.world.full_from = {agent.host: 0 for agent in AGENTS}
        self.assertEqual(self.work().note, "waits for an agent with room")
        self.assertEqual(self.ask("DELETE")["done"]["phase"], Phase.RESERVING)
        self.ask("DELETE", "/db?wipe=true")
        self.assertEqual(self.work().phase, Phase.ENDED)
        self.assertEqual((self.world.definition, list(self.folder.glob("agent-*/mesostack-volumes/*"))), (None, []))

    def test_a_report_has_no_definition(self) -> None:
        self.deploy(app())
        self.begin(app(128, env={"PASSWORD": "sesame"}))
        self.assertNotIn("sesame", json.dumps(self.ask("GET", "")))

    def test_a_request_for_another_version_or_a_large_definition_is_refused(self) -> None:
        self.deploy(app())
        with self.assertRaisesRegex(RefusedError, "since the plan"):
            self.ask("POST", body={"version": "earlier", "definition": app(128), "moves": {}})
        with self.assertRaisesRegex(RefusedError, "more than 900000 bytes"):
            self.begin(app(128, cmd="x" * 900_000))
        self.assertIsNone(self.store.read("/db"))

    def test_the_leader_finishes_a_record_and_deletes_it_later(self) -> None:
        self.deploy(app())
        self.begin(app(128))
        self.given_up_at = self.now + 300
        own = keeper.Keeper(self.cluster)
        with mock.patch.object(SimulatedMarathon, "answers", return_value=False):
            own._start_due()
        self.assertEqual(self.record().step, 0)
        own._start_due()
        until("the change has ended", lambda: self.record().phase is Phase.ENDED and not own._threads["/db"].is_alive())
        own._start_due()
        self.assertIsNotNone(self.store.read("/db"))
        with mock.patch.object(keeper, "time", mock.Mock(time=lambda: time.time() + 3601)):
            own._start_due()
        self.assertIsNone(self.store.read("/db"))

    def test_a_record_of_format_1_opens_and_a_newer_one_does_not(self) -> None:
        data = Path(__file__).with_name("volume-change-1.json").read_bytes()
        self.assertEqual(json.loads(records.encode(records.decode(data))), json.loads(data))
        self.assertEqual(records.decode(json.dumps(json.loads(data) | {"later": 1}).encode()), records.decode(data))
        self.deploy(app())
        with self.store.session() as (session, access):
            znodes.create(session, SETTINGS.records_node, b"", access)
            znodes.create(session, f"{SETTINGS.records_node}/_new", b'{"format": 2, "id": "/new"}', access)
            self.addCleanup(znodes.delete, session, f"{SETTINGS.records_node}/_new")
        with self.assertRaisesRegex(ValueError, "a newer mesostack"):
            self.store.read("/new")


class Definitions(unittest.TestCase):
    def test_another_team_sees_only_what_a_waiting_definition_needs(self) -> None:
        hidden = {"env": {"A": "sesame"}, "labels": {"value": "sesame"}, "cmd": "sesame", "id": "/sesame"}
        needed = {"cpus": 1, "portDefinitions": [{"port": 80}], "constraints": ON_FIRST}
        given = needed | hidden | {"portDefinitions": [{"port": 80, "name": "sesame"}]}
        self.assertEqual(definitions.needs(given), needed)
