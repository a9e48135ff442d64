"""The copy of the log of changes, in a real ZooKeeper."""

import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from mesostack_node import znodes
from mesostack_node.upkeep import changes
from servers import zookeeper_server


def line(master: int, number: int) -> bytes:
    return f"change {number}.000 200 192.0.2.{master} ci - marathon - PUT /v2/apps/{'a' * 40}\n".encode()


class Selection(unittest.TestCase):
    def test_refused_requests_and_dry_runs_are_not_kept(self) -> None:
        for status, path, is_kept in (("200", "/a", True), ("-1", "/a", True), ("403", "/a", False), ("200", "/dry", False)):
            text = f"change 1.000 {status} 192.0.2.1 ci - marathon - PUT {path}"
            self.assertEqual(changes.is_kept(text, [["PUT", "/dry"]]), is_kept, text)
        self.assertTrue(changes.is_kept("change 1.000 200 192.0.2.1 ci - marathon - POST /dry", [["PUT", "/dry"]]))


class Copy(unittest.TestCase):
    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        self.server = stack.enter_context(zookeeper_server(Path(stack.enter_context(tempfile.TemporaryDirectory()))))
        self.session = stack.enter_context(znodes.session([self.server[0]], self.server[1], b"", 40))
        self.session.connection.settimeout(60)
        znodes.create(self.session, "/marathon", b"", znodes.EVERYONE)

    def stored(self) -> list[bytes]:
        numbers = sorted(map(int, znodes.children(self.session, changes.ROOT)))
        nodes = (znodes.read(self.session, f"{changes.ROOT}/{number}") for number in numbers)
        return b"".join(node[0] for node in nodes if node).splitlines(keepends=True)

    def test_masters_that_copy_at_once_lose_no_line(self) -> None:
        def copy(master: int) -> None:
            with znodes.session([self.server[0]], self.server[1], b"", 40) as session:
                session.connection.settimeout(60)
                for start in range(0, 400, 20):
                    changes.append(session, znodes.EVERYONE, [line(master, start + offset) for offset in range(20)])

        with ThreadPoolExecutor(3) as masters:
            list(masters.map(copy, range(3)))
        self.assertCountEqual(self.stored(), [line(master, number) for master in range(3) for number in range(400)])

    def test_only_the_newest_lines_stay(self) -> None:
        lines = [line(1, number) for number in range(30_000)]
        changes.append(self.session, znodes.EVERYONE, lines)
        stored = self.stored()
        self.assertEqual(len(znodes.children(self.session, changes.ROOT)), changes.KEPT_NODES)
        self.assertGreater(len(stored), 19_000)
        self.assertEqual(stored, lines[-len(stored) :])
