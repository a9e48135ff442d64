"""The deletion of Marathon's old versions, from a real ZooKeeper. The part `aging` of tests/real has the real Marathon."""

import io
import json
import os
import random
import tempfile
import unittest
from base64 import b64decode
from collections.abc import Iterator
from contextlib import ExitStack, redirect_stdout, suppress
from pathlib import Path
from typing import Any
from unittest import mock

from marathon_store import STATE, Store, application_path
from mesostack_node import znodes, zookeeper
from mesostack_node.upkeep import large_deletions, marathon_formats, old_versions, size
from mesostack_node.upkeep.old_versions import ROOT_GROUP
from servers import zookeeper_server

KEPT = 3


class LargeDeletions(unittest.TestCase):
    def test_the_run_that_ends_a_large_deletion_records_it(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "deleted")
            with large_deletions.recorded_in(file, 100):
                pass
            with self.assertRaises(ConnectionError), large_deletions.recorded_in(file, 160_000):
                raise ConnectionError
            self.assertFalse(file.exists())
            with large_deletions.recorded_in(file, 50):
                pass
            self.assertEqual(list(Path(folder).iterdir()), [file])


class OldVersions(unittest.TestCase):
    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        self.server = stack.enter_context(zookeeper_server(Path(stack.enter_context(tempfile.TemporaryDirectory()))))
        self.store = Store(stack.enter_context(zookeeper.connect(self.server, b"", 40)))
        self.store.session.connection.settimeout(60)
        stack.enter_context(redirect_stdout(io.StringIO()))

    def delete(self) -> None:
        with znodes.session([self.server[0]], self.server[1], b"", 40) as session:
            session.connection.settimeout(60)
            old_versions.delete(session, znodes.EVERYONE, KEPT)

    def deploy(self, name: str, **options: bool) -> None:
        list(self.store.change(name, **options))
        if self.store.present in self.store.deployments:
            self.store.end_deployment(self.store.present)

    def all_nodes(self, path: str = STATE) -> list[str]:
        below = [node for name in znodes.children(self.store.session, path) for node in self.all_nodes(f"{path}/{name}")]
        return [path, *below]

    def versions(self, name: str) -> list[str]:
        return sorted(znodes.children(self.store.session, application_path(name)), key=marathon_formats.version)

    def test_the_number_of_nodes_does_not_grow_with_runs_deployments_refusals_or_failures(self) -> None:
        counts = []
        for number in range(64):
            self.deploy("web")
            self.store.write(f"{STATE}/taskFailures/0/web/{self.store.present}", b"failure")
            self.deploy(f"refused-{number % 16:x}{number // 16}", is_refused=True)
            self.deploy(f"a-run-{number}")
            self.store.write(f"{STATE}/taskFailures/0/a-run-{number}/{self.store.present}", b"failure")
            self.deploy(f"a-run-{number}", removes=True)
            self.delete()
            # The 16 nodes over which Marathon spreads a category stay.
            counts.append(sum(node.count("/") > 4 for node in self.all_nodes()))
        self.assertEqual(max(counts[32:]), max(counts[:32]))
        self.assertLess(max(counts), 25)
        self.assertEqual(len(self.versions("web")), KEPT)

    def test_a_deployment_without_its_versions_is_lost_with_those_that_it_has_blocked(self) -> None:
        self.deploy("web")
        list(self.store.change("broken"))
        lost = self.store.present
        self.deploy("web")
        list(self.store.change("slow"))
        blocked = self.store.present
        list(self.store.change("running"))
        self.assertEqual(old_versions.lost_deployments(self.store.session, set), [])
        znodes.delete(self.store.session, f"{ROOT_GROUP}/{lost}")
        found = old_versions.lost_deployments(self.store.session, lambda: {lost, self.store.present})
        self.assertEqual([node.path for node in found], [f"{STATE}/deployment/0/{name}" for name in (blocked, lost)])

    def test_the_last_versions_stay_and_so_do_those_of_an_instance_and_of_a_deployment(self) -> None:
        self.deploy("web")
        self.store.launch("web")
        wanted = [self.store.present]
        for _ in range(5):
            self.deploy("web")
        wanted.append(self.store.present)
        list(self.store.change("slow"))
        for _ in range(9):
            self.deploy("web")
        wanted += self.versions("web")[-KEPT:]
        for number in range(9):
            self.deploy(f"other-{number}")
        self.delete()
        self.assertEqual(self.versions("web"), wanted)
        self.assertEqual(len(znodes.children(self.store.session, ROOT_GROUP)), KEPT + 2)

    def test_definitions_go_also_if_marathons_own_collector_deletes_the_root_groups(self) -> None:
        for number in range(10):
            self.deploy(f"a-run-{number}")
            self.deploy(f"a-run-{number}", removes=True)
            for root in sorted(znodes.children(self.store.session, ROOT_GROUP), key=marathon_formats.version)[:-KEPT]:
                znodes.delete(self.store.session, f"{ROOT_GROUP}/{root}")
            self.delete()
        self.assertEqual(self.versions("a-run-5"), [])

    def test_nothing_is_deleted_during_a_migration_or_beside_an_unknown_format(self) -> None:
        for _ in range(9):
            self.deploy("web")
        for path in ("migration-in-progress", "deployment/0/a", "instance/0/web.instance-1", "group/2/root/next"):
            self.store.write(f"{STATE}/{path}", b"\xff")
            before = self.all_nodes()
            with suppress(ValueError):
                self.delete()
            self.assertEqual(self.all_nodes(), before, path)
            znodes.delete(self.store.session, f"{STATE}/{path}")
        self.delete()
        self.assertEqual(len(self.versions("web")), KEPT)

    def test_a_deployment_that_begins_right_after_the_list_of_root_groups_keeps_its_original_versions(self) -> None:
        # A wrong clock has named the versions that count as the newest, and the last created version lacks the present `b`.
        self.store.now += 10**9
        for _ in range(KEPT):
            self.deploy("a")
        self.store.now -= 10**9
        self.deploy("b")
        self.store.now += 10**9
        for _ in range(2 * KEPT):
            self.deploy("b", is_refused=True)
        later_change = self.store.change("b")
        present = self.store.present
        children = znodes.children

        def with_later_changes(session: zookeeper.Session, path: str) -> list[str]:
            names = children(session, path)
            if path == ROOT_GROUP and self.store.present == present:
                self.deploy("a")
                list(later_change)
            return names

        with mock.patch.object(znodes, "children", with_later_changes):
            self.delete()
        self.assertEqual(self.store.missing(), [])

    def random_work(self, chance: random.Random) -> Iterator[None]:
        """Makes one write of Marathon for each element. The clock can jump, and a leader can end inside a change."""
        store = self.store
        while True:
            name = chance.choice(["a", "b", "c"])
            exists = name in store.roots[store.present]
            match chance.randrange(8):
                case 0 if store.deployments:
                    for id in chance.sample(sorted(store.deployments), (len(store.deployments) + 1) // 2):
                        store.end_deployment(id)
                case 1 if exists:
                    store.launch(name)
                case 2 if name in store.instances:
                    store.kill(name)
                case 3:
                    store.now += chance.choice([-1, 1]) * chance.randrange(10**9)
                case _:
                    yield from store.change(name, removes=exists and chance.random() < 0.4, is_refused=chance.random() < 0.2)
                    if chance.random() < 0.8 and store.present in store.deployments:
                        store.end_deployment(store.present)
            yield

    def test_marathon_finds_all_that_it_needs_whenever_it_writes_and_wherever_a_deletion_is_killed(self) -> None:
        chance = random.Random(os.environ.get("MESOSTACK_SEED", "1"))
        work = self.random_work(chance)
        ask_all = zookeeper.Session.ask_all

        def with_other_writes(session: zookeeper.Session, kind: int, bodies: list[bytes]) -> Any:
            if session is self.store.session or kind == zookeeper.CLOSE:
                return ask_all(session, kind, bodies)
            replies = []
            for body in bodies:
                for _ in range(chance.choice([0] * 40 + [1, 2, 30])):
                    next(work)
                if chance.random() < 0.003:
                    raise ConnectionError
                replies += ask_all(session, kind, [body])
            return replies

        self.deploy("a")
        for number in range(40):
            for _ in range(chance.randrange(40)):
                next(work)
            with mock.patch.object(zookeeper.Session, "ask_all", with_other_writes), suppress(ConnectionError):
                self.delete()
            self.assertEqual(self.store.missing(), [], number)
        self.assertLess(len(znodes.children(self.store.session, ROOT_GROUP)), len(self.store.roots) / 3)

    def test_the_estimate_of_the_heap_grows_with_the_data(self) -> None:
        before = size.needed_heap(size.monitoring_text(self.store.session))
        self.store.write("/large", bytes(500_000))
        self.assertAlmostEqual(size.needed_heap(size.monitoring_text(self.store.session)) - before, 500_000, delta=1000)


class Formats(unittest.TestCase):
    def test_the_references_of_real_nodes_are_read(self) -> None:
        recorded = json.loads(Path(__file__).with_name("marathon-nodes.json").read_text())
        nodes = {path: b64decode(data) for path, data in recorded["nodes"].items()}
        stored = {(path.split("/")[2], marathon_formats.version(path.split("/")[3])) for path in recorded["definitions"]}
        members = set(marathon_formats.members_of_group(nodes["group/2/root"]))
        self.assertEqual(sorted(one.name for one in members), recorded["names"])
        self.assertLessEqual(members, stored)
        instances = [(path.split("/")[2], data) for path, data in nodes.items() if path.startswith("instance/")]
        running = {marathon_formats.definition_of_instance(*one) for one in instances}
        self.assertEqual(running, {one for one in members if one.name != "shop_yearly"})
        (deployment,) = [data for path, data in nodes.items() if path.startswith("deployment/")]
        roots = marathon_formats.roots_of_deployment(deployment)
        self.assertEqual((len(roots), max(roots)), (2, marathon_formats.version_of_group(nodes["group/2/root"])))

    def test_a_version_has_any_number_of_digits_and_any_offset(self) -> None:
        texts = ("00:00:00.12Z", "00:00:00.120Z", "00:00:00.120999999Z", "01:00:00.12+01:00")
        self.assertEqual({marathon_formats.version(f"2027-01-01T{text}") for text in texts}, {1_798_761_600_120})

    def test_any_bytes_are_read_or_refused(self) -> None:
        chance = random.Random(1)
        for _ in range(3000):
            data = bytes(chance.choice([0, 1, 2, 0x12, 0x22, 0x32, 0x80, 0xFF]) for _ in range(chance.randrange(12)))
            with suppress(ValueError, LookupError):
                self.assertEqual(list(marathon_formats.members_of_group(data)), [])

    def test_the_last_size_of_the_heap_counts_before_a_share_of_the_memory(self) -> None:
        for options, megabytes in (
            ("-XX:MaxRAMPercentage=20.0 -Xms64m", 200),
            ("-XX:MaxRAMPercentage=20.0 -XX:MaxRAMPercentage=50", 500),
            ("-Xmx256m -XX:MaxRAMPercentage=50", 256),
            ("-Xmx256m -Xmx2G", 2048),
        ):
            self.assertEqual(size.max_heap(options, "MemTotal:   1024000 kB\n"), megabytes << 20, options)
