"""Copies of volumes between agents, with real folders and connections."""

import io
import json
import mmap
import os
import random
import shutil
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO, cast
from unittest import mock

import volume_agents
from mesostack_node.volume_changes.agents import AgentError, Agents, MissingError
from mesostack_node.volume_folders import clones, copies, folders, frames, sender
from mesostack_node.volume_folders.folders import RefusedError
from mesostack_node.volume_folders.receiver import Receiver
from servers import free_ports
from volume_agents import AGENTS, contents, xfs_disk
from volume_marathon import SETTINGS

RUN, KEY, VOLUME = "20270109T120000Z-ab", "1-a", "db#data#1-a"
MEGABYTE = 1024 * 1024
SOURCE, TARGET = AGENTS[:2]


def write_at(path: Path, offset: int, data: bytes) -> None:
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT, 0o640), "wb") as file:
        file.seek(offset)
        file.write(data)


def change_at_random(root: Path, chance: random.Random) -> None:
    """Makes one of the changes that a task can make. A change that the tree does not allow is left out."""
    paths = sorted(root.rglob("*"))
    regular = [path for path in paths if path.is_file() and not path.is_symlink()] or [root / "first"]
    folder = chance.choice([root, *(path for path in paths if path.is_dir() and not path.is_symlink())])
    new, old, file = (
        folder / chance.choice(["a", "b", "c", "é\n", "\udcff"]),
        chance.choice(paths or regular),
        chance.choice(regular),
    )
    offset = chance.choice([0, 100, 65_536, 4 * MEGABYTE - 7, 9 * MEGABYTE])
    with suppress(OSError):
        match chance.randrange(12):
            case 0:
                new.mkdir()
            case 1 if not os.path.lexists(new):
                write_at(new, offset, chance.randbytes(chance.choice([0, 1, 70_000])))
            case 2 | 3:
                write_at(file, offset, chance.choice([chance.randbytes(chance.choice([1, 70_000])), bytes(140_000)]))
            case 4:
                os.truncate(file, offset)
            case 5:
                old.rename(new)
            case 6:
                new.hardlink_to(file)
            case 7:
                new.symlink_to(chance.choice(["/nonexistent/file", "missing"]))
            case 8:
                shutil.rmtree(old) if old.is_dir() and not old.is_symlink() else old.unlink()
            case 9:
                os.mkfifo(new)
            case 10:
                os.setxattr(file, "user.note", chance.randbytes(3)) if chance.random() < 0.6 else os.removexattr(
                    file, "user.note"
                )
            case _:
                # Neither the size nor the time of the modification shows this change.
                before = file.stat()
                write_at(file, 0, chance.randbytes(min(before.st_size, 5)))
                file.chmod(chance.choice([0o600, 0o4755]))
                os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def change_contents(file: Path, chance: random.Random) -> None:
    """Changes a file in one of the ways that decide which blocks of the disk it has."""
    offset = chance.choice([0, 4095, 2 * MEGABYTE, 4 * MEGABYTE - 7, 5 * MEGABYTE, 9 * MEGABYTE]) + chance.randrange(3)
    length = chance.choice([1, 5000, 200_000])
    write_at(file, offset, b"")
    match chance.randrange(8):
        case 0:
            os.truncate(file, offset)
        case 1:
            option = chance.choice(["--punch-hole", "--zero-range", "--keep-size", "--posix"])
            subprocess.run(["fallocate", option, f"--offset={offset}", f"--length={length}", file], check=True)
        case 2:
            subprocess.run(["cp", "--reflink=always", file, file.with_name("b" if file.name == "a" else "a")], check=True)
        case 3 if file.stat().st_size > 0:
            with file.open("r+b") as opened, mmap.mmap(opened.fileno(), 0) as mapping:
                mapping[offset % len(mapping)] = chance.randrange(256)
        case _:
            write_at(file, offset, chance.choice([chance.randbytes(length), bytes(length)]))


class InFolders(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))


class Passes(InFolders):
    def setUp(self) -> None:
        super().setUp()
        self.begin("first")

    def begin(self, name: str) -> None:
        self.root, self.copy = self.folder / name, self.folder / f"{name}-copy"
        self.root.mkdir()
        self.copy.mkdir()
        self.known: sender.Entry | None = None

    def one_pass(self) -> int:
        """Trusts the time of each earlier change, as a pass does after ten seconds. Returns the bytes that were sent."""
        # The times of files come from a clock with steps of up to 10 ms.
        time.sleep(0.011)
        stream = io.BytesIO()
        sending = sender.Sender(partial(frames.write, stream), time.time_ns() - 10_500_000)
        self.known = sending.send(str(self.root), self.known)
        stream.seek(0)
        Receiver(self.copy, {}, {}).receive(stream)
        return sending.sent_bytes

    def test_a_copy_equals_its_volume_after_any_changes(self) -> None:
        for seed in range(12):
            self.begin(str(seed))
            chance = random.Random(seed)
            for number in range(8):
                for _ in range(chance.randrange(1, 14)):
                    change_at_random(self.root, chance)
                self.one_pass()
                self.assertTrue(contents(self.root) == contents(self.copy), f"seed {seed}, pass {number}")

    def test_a_pass_sends_only_changed_blocks_and_reads_no_unchanged_file(self) -> None:
        (self.root / "table").write_bytes(os.urandom(9 * MEGABYTE))
        (self.root / "other").write_bytes(os.urandom(MEGABYTE))
        self.assertEqual(self.one_pass(), 10 * MEGABYTE)
        write_at(self.root / "table", 5 * MEGABYTE, b"row")
        with mock.patch.object(os, "pread", wraps=os.pread) as reading:
            self.assertEqual(self.one_pass(), 65_536)
        self.assertEqual(sum(call.args[1] for call in reading.call_args_list), 9 * MEGABYTE)

    def test_holes_are_neither_read_nor_sent(self) -> None:
        write_at(self.root / "sparse", 1024 * 1024 * MEGABYTE, b"end")
        self.assertEqual(self.one_pass(), 3)
        copied = (self.copy / "sparse").stat()
        self.assertEqual(copied.st_size, (self.root / "sparse").stat().st_size)
        self.assertLess(copied.st_blocks, 1000)

    def test_a_change_during_the_last_pass_is_noticed(self) -> None:
        (self.root / "inner").mkdir()
        (self.root / "inner/table").write_text("one")
        for change in (lambda: (self.root / "inner/table").write_text("two"), (self.root / "inner/new").touch):
            self.one_pass()
            assert self.known
            self.assertTrue(sender.is_unchanged(str(self.root), self.known))
            change()
            self.assertFalse(sender.is_unchanged(str(self.root), self.known))

    def test_a_task_cannot_make_the_sender_read_outside_of_its_volume(self) -> None:
        outside = self.folder / "outside"
        outside.mkdir()
        (outside / "file").write_text("of root")
        (self.root / "kept").mkdir()
        (self.root / "kept/file").write_text("of the task")
        (self.root / "link").symlink_to(outside)
        is_done = threading.Event()

        def exchange() -> None:
            while not is_done.is_set():
                for name in ("kept", "link"):
                    (self.root / name).rename(self.root / "name")
                    time.sleep(0)
                    (self.root / "name").rename(self.root / name)

        task = threading.Thread(target=exchange)
        task.start()
        try:
            for _ in range(1500):
                stream = io.BytesIO()
                sender.Sender(partial(frames.write, stream), 0).send(str(self.root), None)
                self.assertNotIn(b"of root", stream.getvalue())
        finally:
            is_done.set()
            task.join()

    def test_no_message_makes_the_receiver_write_outside_of_its_folder(self) -> None:
        attributes = vars(frames.Attributes(0o777, os.getuid(), os.getgid(), 0, 0, {}))
        link = ["symlink", "link", str(self.root), attributes]
        (self.root / "file").touch()
        before = contents(self.root)
        attempts: list[list[Any]] = [
            [["enter", ".."]],
            [["open", "../first/file"]],
            [["remove", "../first"]],
            [link, ["enter", "link"]],
            [["symlink", "file", str(self.root / "file"), attributes], ["open", "file"]],
            [link, ["link", "stolen", ["link", "file"]]],
        ]
        for messages in attempts:
            stream = io.BytesIO()
            for message in [*messages, ["leave", attributes], ["leave", attributes]]:
                frames.write(stream, message)
            stream.seek(0)
            with self.assertRaises((RefusedError, NotADirectoryError), msg=messages):
                Receiver(self.copy, {}, {}).receive(stream)
        self.assertEqual(contents(self.root), before)

    def test_a_changed_bit_fails_the_pass(self) -> None:
        (self.root / "table").write_bytes(b"row" * 100)
        stream = io.BytesIO()
        sender.Sender(partial(frames.write, stream), 0).send(str(self.root), None)
        with self.assertRaisesRegex(ConnectionError, "has changed the data"):
            Receiver(self.copy, {}, {}).receive(io.BytesIO(stream.getvalue().replace(b"rowrow", b"rowrov", 1)))

    def test_a_copy_ends_before_the_disk_is_full(self) -> None:
        (self.root / "table").write_bytes(os.urandom(40 * MEGABYTE))
        with mock.patch.object(folders, "spare_bytes", side_effect=[1, -1]), self.assertRaisesRegex(RefusedError, "would fill"):
            self.one_pass()
        self.assertLess((self.copy / "table").stat().st_size, 21 * MEGABYTE)

    def test_a_tree_past_the_limits_is_refused(self) -> None:
        (self.root / "/".join("a" * (sender.MAX_DEPTH + 1))).mkdir(parents=True)
        with self.assertRaisesRegex(RefusedError, "levels deep"):
            self.one_pass()
        with mock.patch.object(sender, "MAX_FILES", 5), self.assertRaisesRegex(RefusedError, "more than 5 files"):
            self.one_pass()

    @unittest.skipUnless(os.getuid() == 0, "needs root")
    def test_only_the_user_without_a_fixed_id_gets_another_id(self) -> None:
        for user in (990, 2001):
            (self.root / str(user)).touch()
            os.chown(self.root / str(user), user, user)
        stream = io.BytesIO()
        sender.Sender(partial(frames.write, stream), 0).send(str(self.root), None)
        Receiver(self.copy, {990: 991}, {990: 992}).receive(io.BytesIO(stream.getvalue()))
        owners = [(path.stat().st_uid, path.stat().st_gid) for path in sorted(self.copy.iterdir())]
        self.assertEqual(owners, [(2001, 2001), (991, 992)])


class PassesWithClones(InFolders):
    def setUp(self) -> None:
        super().setUp()
        self.disk = self.stack.enter_context(xfs_disk(self.folder))
        self.root, self.own, self.copy = self.disk / "volume", self.disk / "mesostack-volumes" / RUN / KEY, self.folder / "copy"
        self.begin()

    def begin(self) -> None:
        for folder in (self.root, self.own, self.copy):
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir(parents=True)
        self.known: sender.Entry | None = None

    def one_pass(self, on_message: Callable[[], None] = lambda: None) -> int:
        """Returns the bytes that the pass has read."""
        receiver = Receiver(self.copy, {}, {})

        def emit(message: list[Any], data: bytes | memoryview = b"") -> None:
            on_message()
            receiver.take(message, data)

        with mock.patch.object(receiver, "_check_room"), mock.patch.object(os, "pread", wraps=os.pread) as reading:
            self.known = clones.CloningSender(emit, 0, self.disk, self.own).send(str(self.root), self.known)
        return sum(call.args[1] for call in reading.call_args_list)

    def test_a_pass_reads_only_the_written_pages_of_a_large_file(self) -> None:
        (self.root / "table").write_bytes(os.urandom(40 * MEGABYTE))
        self.assertEqual(self.one_pass(), 40 * MEGABYTE)
        for _ in range(2):
            # The kernel lists the extents in several replies.
            for page in range(0, 10_000, 4):
                write_at(self.root / "table", page * 4096, os.urandom(3))
            self.assertEqual(self.one_pass(), 2500 * 4096)
            self.assertTrue(contents(self.root) == contents(self.copy))
        self.assertEqual(len(list((self.own / "clones").iterdir())), 1)

    def test_a_copy_equals_its_volume_after_any_changes_during_and_between_passes(self) -> None:
        for seed in range(8):
            self.begin()
            chance = random.Random(seed)
            (self.root / "a").write_bytes(chance.randbytes(5 * MEGABYTE + 9))

            def change_sometimes(chance: random.Random = chance) -> None:
                if chance.random() < 0.1:
                    change_contents(chance.choice([self.root / "a", self.root / "b"]), chance)

            for number in range(8):
                for _ in range(chance.randrange(1, 6)):
                    change_contents(chance.choice([self.root / "a", self.root / "b"]), chance)
                self.one_pass(on_message=change_sometimes)
                self.one_pass()
                self.assertTrue(contents(self.root) == contents(self.copy), f"seed {seed}, pass {number}")

    def test_no_clone_is_kept_that_could_fill_the_disk(self) -> None:
        volumes = [self.disk / name for name in ("a", "b")]
        for volume in volumes:
            volume.mkdir()
            (volume / "table").write_bytes(os.urandom(MEGABYTE) * 100)
            self.own.with_name(volume.name).mkdir()
        senders = [clones.CloningSender(lambda *_: None, 0, self.disk, self.own.with_name(one.name)) for one in volumes]
        for volume, sending in zip(volumes, senders, strict=True):
            sending.send(str(volume), None)
        self.assertLess(folders.Run(self.disk, RUN).claim_room_for_copies({}), 100 * MEGABYTE)
        for volume in volumes:
            write_at(volume / "table", 0, os.urandom(MEGABYTE) * 100)
        os.sync()
        self.assertGreater(folders.spare_bytes(self.disk), 0)
        self.own.with_name("a").joinpath("whole").mkdir()
        self.assertGreaterEqual(folders.Run(self.disk, RUN).claim_room_for_copies({}), folders.spare_bytes(self.disk) - MEGABYTE)


class BetweenAgents(InFolders):
    def setUp(self) -> None:
        super().setUp()
        (self.port,) = free_ports(1)
        self.stack.enter_context(volume_agents.running(self.folder, self.port))
        self.agents = Agents(replace(SETTINGS, agents_port=self.port))
        self.volume = self.folder / SOURCE.host / "volumes/roles/apps" / VOLUME
        self.volume.mkdir(parents=True)
        (self.volume / "table").write_bytes(os.urandom(MEGABYTE))
        self.own = self.folder / TARGET.host / "mesostack-volumes" / RUN / KEY
        for agent in (SOURCE, TARGET):
            self.agents.ask(agent, {"do": "prepare", "run": RUN, "step": 1})

    def ask(self, do: str, agent: Any = SOURCE, **fields: object) -> Any:
        return self.agents.ask(agent, {"do": do, "run": RUN, "step": 1, "key": KEY, "volume": VOLUME} | fields)

    def send(self, is_last: bool, ticket: str = "ticket") -> Any:
        self.ask("expect", TARGET, ticket="ticket")
        return self.ask("send", to=TARGET.address, ticket=ticket, is_last=is_last, may_clone=True)

    def test_the_last_pass_has_a_write_through_a_mapping(self) -> None:
        with (self.volume / "table").open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
            mapping[0:3] = b"one"
            self.assertEqual(self.send(is_last=False), {"sent_bytes": MEGABYTE, "is_whole": False})
            mapping[0:3] = b"two"
        expected = contents(self.volume)
        self.ask("take")
        self.assertEqual(self.send(is_last=True), {"sent_bytes": 65_536, "is_whole": True})
        self.assertEqual(contents(self.own / "whole"), expected)

    def test_a_pass_after_a_broken_one_begins_with_an_empty_copy(self) -> None:
        self.send(is_last=False)
        (self.own / "received").unlink()
        (self.own / "copy/half").touch()
        self.assertEqual(self.send(is_last=False)["sent_bytes"], MEGABYTE)
        self.assertEqual(contents(self.own / "copy"), contents(self.volume))

    def test_an_incomplete_copy_fills_no_volume(self) -> None:
        self.send(is_last=False)
        new = self.folder / TARGET.host / "volumes/roles/apps" / VOLUME
        new.mkdir(parents=True)
        self.assertEqual(self.ask("fill", TARGET), {"is_filled": False})
        self.assertEqual(list(new.iterdir()), [])

    def test_the_room_of_a_copy_is_kept_from_another_change_until_the_copy_has_taken_it(self) -> None:
        (self.volume / "table").write_bytes(os.urandom(MEGABYTE) * 40)
        work = self.folder / TARGET.host
        other = folders.Run(work, RUN + "c")
        self.ask("prepare", TARGET, run=RUN + "c")
        self.ask("claim room", TARGET, copies=[{"key": KEY, "bytes": 40 * MEGABYTE}])
        with mock.patch.object(folders, "spare_bytes", return_value=50 * MEGABYTE):
            self.assertEqual(other.claim_room_for_copies({KEY: 20 * MEGABYTE}), 10 * MEGABYTE)
            self.assertEqual(other.claim_room_for_copies({}), 10 * MEGABYTE, "a refused copy keeps no room")
        self.send(is_last=False)
        with mock.patch.object(folders, "spare_bytes", return_value=10 * MEGABYTE):
            self.assertEqual(other.claim_room_for_copies({}), 10 * MEGABYTE, "the copy has ended its claim")
            self.ask("claim room", TARGET, copies=[{"key": KEY, "bytes": 40 * MEGABYTE}])
            self.assertEqual(other.claim_room_for_copies({}), 10 * MEGABYTE, "the data counts once")

    def test_a_copy_that_begins_again_claims_the_room_of_its_deleted_data_until_it_has_written_that(self) -> None:
        (self.volume / "table").write_bytes(os.urandom(MEGABYTE) * 40)
        self.send(is_last=False)
        messages = io.BytesIO()
        sender.Sender(partial(frames.write, messages), 0).send(str(self.volume), None)
        broken = io.BufferedRWPair(io.BytesIO(messages.getvalue()[: 24 * MEGABYTE]), io.BytesIO())
        first = {"ticket": "ticket", "token": "of another pass", "owner": None}
        with self.assertRaises(ConnectionError):
            copies.receive(mock.Mock(user_without_id=None), self.own, first, cast(BinaryIO, broken))
        self.assertIn(int((self.own / "claimed").read_text()) // MEGABYTE, range(16, 30))

    def test_a_copy_needs_the_ticket(self) -> None:
        with self.assertRaisesRegex(AgentError, "does not expect this copy"):
            self.send(is_last=False, ticket="guess")
        self.assertFalse((self.own / "copy").exists())

    def test_only_a_master_may_ask(self) -> None:
        with socket.create_connection((SOURCE.address, self.port), source_address=(TARGET.address, 0)) as connection:
            connection.sendall(json.dumps({"do": "take", "run": RUN, "step": 1, "key": KEY, "volume": VOLUME}).encode() + b"\n")
            self.assertIn(b"only a master may ask", connection.recv(1000))
        self.assertTrue(self.volume.exists())

    def test_a_master_whose_work_another_has_continued_is_refused(self) -> None:
        self.ask("prepare", step=2)
        with self.assertRaisesRegex(AgentError, "another master has continued"):
            self.ask("take")
        self.ask("discard")
        with self.assertRaisesRegex(AgentError, "lacks the folder"):
            self.ask("take", step=3)
        self.assertTrue(self.volume.exists())

    def test_no_name_leads_out_of_the_folders(self) -> None:
        for fields in ({"run": ".."}, {"key": "../.."}, {"volume": ".."}, {"volume": "db#../../../meta"}):
            with self.assertRaisesRegex(AgentError, "is no name of a folder"):
                self.ask("take", **fields)
        with self.assertRaises(MissingError):
            self.ask("take", volume="db#*#[1]")
