"""The deletion of the sandboxes of old jobs."""

import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from mesostack_node.old_sandboxes import deletion

EXECUTORS = "slaves/S0/frameworks/F1/executors"


class OldSandboxes(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.work = Path(folder.name)
        (self.work / "meta" / EXECUTORS).mkdir(parents=True)
        (self.work / "meta/slaves/latest").symlink_to("S0")

    def add(self, application: str, ended_at: int | None, launch: int = 1) -> str:
        """Adds an executor as the agent stores it, and returns its id."""
        executor = f"{application}.instance-d44be01f-fa86-11f1-98a3-75729e1f4489._app.{launch}"
        for root in (self.work, self.work / "meta"):
            runs = root / EXECUTORS / executor / "runs"
            (runs / "c1").mkdir(parents=True)
            (runs / "latest").symlink_to(runs / "c1")
        if ended_at:
            sentinel = self.work / "meta" / EXECUTORS / executor / "runs/c1/executor.sentinel"
            sentinel.touch()
            os.utime(sentinel, (ended_at, ended_at))
        return executor

    def left(self, folder: str) -> list[str]:
        return [path.name for path in (self.work / folder / EXECUTORS).iterdir()]

    def test_the_newest_jobs_of_each_schedule_stay_with_running_jobs_and_all_other_tasks(self) -> None:
        runs = [self.add(f"shop_dump-run-{99 - number:08x}", 100 + number) for number in range(30)]
        jobs = [self.add(f"shop_web-job-{number:08x}", 1 + number) for number in range(13)]
        others = [self.add("shop_web", 1, launch) for launch in range(20)]
        others.append(self.add(f"shop_dump-run-{70:08x}", 200, launch=2))
        others.append(self.add("shop_dump-run-ffffffff", None))
        others.append(self.add("shop_yearly-run-00000000", 1))
        deletion.delete_old(self.work, 0)
        for folder in (".", "meta"):
            self.assertCountEqual(self.left(folder), runs[-12:] + jobs[-12:] + others)
        self.assertCountEqual([path.name for path in self.work.iterdir()], ["meta", "slaves"])

    def test_a_link_in_a_sandbox_is_not_followed_and_a_killed_deletion_is_finished(self) -> None:
        oldest, *_ = [self.add(f"a-run-{number:08x}", 1 + number) for number in range(13)]
        (self.work / "volumes").mkdir()
        (self.work / "volumes/rows").touch()
        (self.work / EXECUTORS / oldest / "runs/c1/data").symlink_to(self.work / "volumes")
        trash = self.work / "mesostack-deleted"
        trash.mkdir()
        (self.work / EXECUTORS / oldest).rename(trash / "1")
        deletion.delete_old(self.work, 0)
        self.assertNotIn(oldest, self.left("meta"))
        self.assertEqual([trash.exists(), (self.work / "volumes/rows").exists()], [False, True])

    def test_a_sandbox_with_a_mounted_volume_stays(self) -> None:
        oldest, second, *_ = [self.add(f"import-job-202701{day:02}", day) for day in range(1, 15)]
        mounts = self.work / "mountinfo"
        mounts.write_text(f"91 30 8:1 /volumes/a {self.work}/{EXECUTORS}/{oldest}/runs/c1/data rw - ext4 /dev/sda1 rw\n")
        with mock.patch.object(deletion, "_MOUNTS", mounts):
            deletion.delete_old(self.work, 0)
        self.assertEqual([oldest in self.left("."), second in self.left(".")], [True, False])

    def test_a_sandbox_of_any_task_is_deleted_after_the_agents_gc_delay(self) -> None:
        _, *others = [self.add("web", ended_at, launch) for launch, ended_at in enumerate([99, 100, None])]
        deletion.delete_old(self.work, 100)
        self.assertCountEqual(self.left("."), others)
