"""An agent's copies of one moment, with real processes, restic, and XFS if the tests may mount a disk."""

import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest import mock

from mesostack_node import restic
from mesostack_node.volume_folders import folders, moment, pause, saving, sender
from mesostack_node.volume_folders.folders import RefusedError
from mesostack_node.volume_folders.settings import Settings
from servers import until
from volume_agents import contents, xfs_disk

INSTANCE = "27162e03-0628-11f2-b895-020000000266"
VOLUMES = {"data": "db#data#1", "-w*l": "db#-w*l#2"}
# Each round writes its number to a log in one volume, and then through a mapping to both ends of a file in the other.
WRITER = """
import itertools, mmap, os, sys
log, table = (os.open(path, os.O_RDWR) for path in sys.argv[1:])
mapped = mmap.mmap(table, 0)
os.close(table)
for number in itertools.count(1):
    text = b"%012d" % number
    os.pwrite(log, text, 0)
    mapped[:12] = text
    mapped[-12:] = text
"""
PAUSING = """
import sys, time
from pathlib import Path
from mesostack_node.volume_folders import pause
with pause.paused(pause.Instance(sys.argv[1], set()), Path(sys.argv[2]), float(sys.argv[3])):
    time.sleep(600)
"""


@contextmanager
def started(*command: str | Path, is_task: bool = True) -> Iterator[subprocess.Popen[bytes]]:
    environment = os.environ | ({"MESOS_TASK_ID": f"db.instance-{INSTANCE}._app.1"} if is_task else {})
    with subprocess.Popen(command, env=environment, cwd=Path(__file__).parents[1], start_new_session=True) as process:
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def is_stopped(process: subprocess.Popen[bytes]) -> bool:
    return Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()[0] == "T"


class WithAgent(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.work = self.work_directory()
        self.settings = Settings("", [], 0, str(self.work), None, str(self.folder / "paused"))
        self.volumes = {name: self.work / "volumes/roles/apps" / volume for name, volume in VOLUMES.items()}
        for path in self.volumes.values():
            path.mkdir(parents=True)
        self.stack.enter_context(mock.patch.dict(os.environ, RESTIC_CACHE_DIR=str(self.folder / "cache")))
        self.stack.enter_context(mock.patch("os.nice"))

    def work_directory(self) -> Path:
        # The host's own disk can be nearly full.
        self.stack.enter_context(mock.patch.object(folders, "spare_bytes", return_value=2**40))
        return self.folder / "work"

    def copy(self, limit: float = 20) -> Path:
        target = Path(tempfile.mkdtemp(dir=self.work))
        moment.copy(self.volumes, target, folders.unclaimed_bytes(self.work), INSTANCE, Path(self.settings.paused_file), limit)
        return target


class Moments(WithAgent):
    def test_a_copy_has_both_volumes_as_of_one_moment_whether_or_not_mesos_has_started_the_writer(self) -> None:
        log, table = self.volumes["-w*l"] / "log", self.volumes["data"] / "table"
        for is_task in (True, False):
            log.write_bytes(b"")
            table.write_bytes(b"0" * 20_000_000)
            with started(sys.executable, "-c", WRITER, log, table, is_task=is_task) as writer:
                until("the writer writes", lambda: log.stat().st_size > 0)
                for _ in range(3):
                    copy = self.copy()
                    data = (copy / "data/table").read_bytes()
                    logged, first, last = int((copy / "-w*l/log").read_bytes()), int(data[:12]), int(data[-12:])
                    self.assertTrue(logged >= first >= last >= logged - 1, (logged, first, last))
                    self.assertFalse(is_stopped(writer))

    def test_a_copy_keeps_all_kinds_of_files(self) -> None:
        data = self.volumes["data"]
        (data / "folder").mkdir(0o750)
        (data / "folder/file").write_bytes(os.urandom(100_001))
        os.link(data / "folder/file", data / "name")
        (data / "link").symlink_to("/etc/shadow")
        os.mkfifo(data / "pipe")
        self.assertEqual(contents(self.copy() / "data"), contents(data))

    def test_a_write_during_the_pause_fails_the_copy(self) -> None:
        file = self.volumes["data"] / "file"
        file.write_text("first")
        check = sender.is_unchanged

        def write_first(root: str, sent: Any) -> bool:
            file.write_text("other")
            return check(root, sent)

        with (
            mock.patch.object(sender, "is_unchanged", write_first),
            self.assertRaisesRegex(RefusedError, "has changed it"),
        ):
            self.copy()


class MomentsOnXfs(Moments):
    def work_directory(self) -> Path:
        return self.stack.enter_context(xfs_disk(self.folder))

    def test_a_copy_needs_no_room_for_the_data(self) -> None:
        (self.volumes["data"] / "large").write_bytes(os.urandom(1_000_000) * 220)
        self.assertEqual((self.copy() / "data/large").stat().st_size, 220_000_000)


class Pauses(WithAgent):
    def pausing(self, seconds: float) -> Any:
        return started(sys.executable, "-Bc", PAUSING, INSTANCE, self.settings.paused_file, str(seconds), is_task=False)

    def test_a_pause_ends_if_the_backup_is_killed_or_hangs(self) -> None:
        for fault, seconds in [(signal.SIGKILL, 600), (signal.SIGSTOP, 3)]:
            with started("sleep", "600") as task, self.pausing(seconds) as backup:
                until("the task is paused", lambda: is_stopped(task))
                backup.send_signal(fault)
                until("the task continues", lambda: not is_stopped(task))

    def test_the_clean_up_ends_a_pause_if_all_processes_of_the_backup_are_killed(self) -> None:
        (self.work / "mesostack-backup/copy").mkdir(parents=True)
        with started("sleep", "600") as task, self.pausing(600) as backup:
            until("the task is paused", lambda: is_stopped(task))
            for guard in Path(f"/proc/{backup.pid}/task/{backup.pid}/children").read_text().split():
                os.kill(int(guard), signal.SIGKILL)
            backup.kill()
            saving.clean_up(self.settings)
            self.assertEqual((is_stopped(task), (self.work / "mesostack-backup/copy").exists()), (False, False))

    def test_only_the_running_processes_of_the_instance_are_paused_and_continued(self) -> None:
        with started("sleep", "600") as task, started("sleep", "600") as stopped, started("sleep", "600", is_task=False) as other:
            stopped.send_signal(signal.SIGSTOP)
            until("the process has stopped", lambda: is_stopped(stopped))
            with pause.paused(pause.Instance(INSTANCE, set()), Path(self.settings.paused_file), 60):
                self.assertEqual([is_stopped(one) for one in (task, stopped, other)], [True, True, False])
            self.assertEqual([is_stopped(one) for one in (task, stopped, other)], [False, True, False])

    def test_a_copy_that_outlasts_its_pause_fails(self) -> None:
        def check_slowly(*_: object) -> bool:
            time.sleep(0.6)
            return True

        with (
            mock.patch.object(sender, "is_unchanged", check_slowly),
            self.assertRaisesRegex(RefusedError, "within a pause of 1 s"),
        ):
            self.copy(limit=1)


class Snapshots(WithAgent):
    def setUp(self) -> None:
        super().setUp()
        self.access = restic.Access(restic.Store(str(self.folder / "store"), {}, {}, []), "mesos-1", "key")
        self.wanted = saving.Save(self.access, INSTANCE, VOLUMES, 20, dict.fromkeys(VOLUMES, 1024), [], None)

    def save(self, parent: str | None = None) -> dict[str, Any]:
        return saving.save(self.settings, replace(self.wanted, parent=parent), lambda _: None)

    def fetch(self, snapshot: str, name: str) -> Path:
        target = Path(tempfile.mkdtemp(dir=self.work)) / "whole"
        saving.fetch(self.settings, saving.Fetch(self.access, snapshot, name, 0, None), target, lambda _: None)
        self.assertEqual([path.name for path in target.parent.iterdir() if path.is_dir()], ["whole"])
        return target

    def test_each_volume_returns_and_no_change_hides_behind_its_time_and_size(self) -> None:
        restic.Restic(self.access).snapshots_after_creation()
        file = self.volumes["data"] / "file"
        file.write_text("text 0")
        (self.volumes["-w*l"] / "link").symlink_to("../nowhere")
        saved = self.save()
        self.assertEqual(saved["volumes"]["data"], {"bytes": 6, "owner": None})
        for name, path in self.volumes.items():
            self.assertEqual(contents(self.fetch(saved["snapshot"], name)), contents(path))
        modified_ns = file.stat().st_mtime_ns
        for text in ("text 1", "text 2"):
            file.write_text(text)
            os.utime(file, ns=(0, modified_ns))
            saved = self.save(saved["snapshot"])
            self.assertEqual((self.fetch(saved["snapshot"], "data") / "file").read_text(), text)
        with self.assertRaisesRegex(RefusedError, "lacks the volume other"):
            self.fetch(saved["snapshot"], "other")

    def test_a_backup_that_cannot_be_made_says_why_and_leaves_no_copy(self) -> None:
        (self.volumes["data"] / "file").write_bytes(os.urandom(3_000_000))
        with self.assertRaisesRegex(restic.StoreError, "lacks the repository"):
            self.save()
        with mock.patch.object(folders, "spare_bytes", return_value=-1), self.assertRaisesRegex(RefusedError, "room|would fill"):
            self.save()
        folders.copy_of_restore(self.work, "1", VOLUMES["data"]).mkdir()
        with self.assertRaisesRegex(RefusedError, "restore --app"):
            self.save()
        self.assertEqual(sorted(path.name for path in (self.work / "mesostack-backup").iterdir()), ["lock", "saved"])
