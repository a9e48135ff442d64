"""The rotation of the tasks' output."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from mesostack_node.rotation import output
from mesostack_node.rotation.sandboxes import Sandboxes

LIMIT = 64 * 1024
RUNS = "slaves/S0/frameworks/F1/executors/{}/runs"


class Rotation(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(dir="/var/tmp")
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name).resolve()
        self.stdout, self.rotated = self.folder / "stdout", self.folder / "stdout.1"

    def offsets(self) -> dict[str, int]:
        return dict(json.loads((self.folder / "stdout.offsets").read_text()))

    def test_readers_wait_during_a_rotation_and_continue_after_a_killed_one(self) -> None:
        self.stdout.write_bytes(b"a" * LIMIT)
        with mock.patch.object(output, "_remove_start", side_effect=SystemExit), self.assertRaises(SystemExit):
            output.rotate(self.stdout, LIMIT)
        self.assertTrue(self.offsets()["is_changing"])
        output.end_interrupted_rotation(self.stdout)
        self.assertFalse(self.offsets()["is_changing"] or self.offsets()["is_exact"])

    def test_no_line_is_lost_while_a_task_appends(self) -> None:
        self.stdout.write_bytes(bytes(LIMIT))
        if subprocess.run(["fallocate", "--collapse-range", "--length=4096", self.stdout], capture_output=True).returncode:
            self.skipTest("the file system cannot remove the start of a file")
        self.stdout.write_bytes(b"")
        # The task never gets so far ahead that the rotation keeps only the end.
        task = (
            f"import os\nfor n in range(100000):\n while os.fstat(1).st_size > {LIMIT * 3 // 2}: pass\n os.write(1, b'%d\\n' % n)"
        )
        parts = []
        with self.stdout.open("ab") as file, subprocess.Popen([sys.executable, "-c", task], stdout=file) as writer:
            self.addCleanup(writer.kill)
            while writer.poll() is None:
                output.rotate(self.stdout, LIMIT)
                if self.rotated.exists():
                    parts.append(self.rotated.read_bytes())
                    self.rotated.unlink()
        self.assertGreater(len(parts), 4)
        self.assertTrue(b"".join(parts) + self.stdout.read_bytes() == b"".join(b"%d\n" % n for n in range(100000)))

    def test_a_small_file_stays_and_of_a_huge_file_only_the_end_is_kept(self) -> None:
        self.stdout.write_bytes(b"a" * (LIMIT - 1))
        output.rotate(self.stdout, LIMIT)
        self.assertFalse(self.rotated.exists())
        self.stdout.write_bytes(text := os.urandom(20 * LIMIT))
        self.stdout.chmod(0o640)
        output.rotate(self.stdout, LIMIT)
        kept = self.rotated.read_bytes() + self.stdout.read_bytes()
        self.assertTrue(2 * LIMIT <= len(kept) <= 3 * LIMIT and text.endswith(kept))
        self.assertTrue(text[self.offsets()["rotated"] : self.offsets()["present"]] == self.rotated.read_bytes())
        self.assertEqual(self.rotated.stat().st_mode & 0o777, 0o640)

    def test_the_hole_of_a_file_without_o_append_is_not_copied(self) -> None:
        with self.stdout.open("wb") as file:
            file.seek(LIMIT)
            file.write(b"a" * LIMIT)
        output.rotate(self.stdout, LIMIT)
        self.assertEqual(self.rotated.read_bytes() + self.stdout.read_bytes(), b"a" * LIMIT)

    def test_other_file_systems_get_a_copy_and_an_empty_file(self) -> None:
        self.stdout.write_bytes(text := os.urandom(LIMIT + 5))
        with mock.patch.object(output, "_remove_start", return_value=False):
            output.rotate(self.stdout, LIMIT)
        self.assertEqual((self.rotated.read_bytes(), self.stdout.read_bytes()), (text, b""))
        self.assertEqual((self.offsets()["present"], self.offsets()["is_exact"]), (len(text), False))

    def test_a_file_gets_smaller_also_if_it_cannot_be_copied(self) -> None:
        self.stdout.write_bytes(b"a" * LIMIT)
        self.rotated.mkdir()
        with self.assertRaises(OSError):
            output.rotate(self.stdout, LIMIT)
        self.assertLess(self.stdout.stat().st_size, LIMIT / 2)
        self.assertEqual(sorted(path.name for path in self.folder.iterdir()), ["stdout", "stdout.1", "stdout.offsets"])
        self.assertEqual(self.offsets()["rotated"], self.offsets()["present"])

    def test_links_lead_to_no_other_file(self) -> None:
        other, text = self.folder / "other/stdout", b"a" * LIMIT
        other.parent.mkdir()
        other.write_bytes(text)
        self.stdout.symlink_to(other)
        output.rotate(self.stdout, LIMIT)
        (self.folder / "linked").symlink_to(other.parent)
        with self.assertRaises(OSError):
            output.rotate(self.folder / "linked/stdout", LIMIT)
        self.stdout.unlink()
        self.stdout.hardlink_to(other)
        output.rotate(self.stdout, LIMIT)
        self.stdout.unlink()
        self.stdout.write_bytes(b"b" * LIMIT)
        for name in ("stdout.1", ".stdout.1.new", "stdout.offsets"):
            (self.folder / name).symlink_to(other)
        output.rotate(self.stdout, LIMIT)
        self.assertEqual((other.read_bytes(), self.rotated.read_bytes()[:1]), (text, b"b"))

    def test_the_sandboxes_of_running_executors_and_of_their_containers_are_found(self) -> None:
        app, pod, ended = (self.folder / RUNS.format(name) / "c1" for name in ("app", "pod", "ended"))
        record = self.folder / "meta" / RUNS.format("ended") / "c1"
        for folder in (app, pod / "containers/c2", ended, record):
            folder.mkdir(parents=True)
        (app.parent / "latest").symlink_to(app)
        (record / "executor.sentinel").touch()
        sandboxes = Sandboxes(self.folder)
        self.assertIn(ended / "stdout", sandboxes.outputs())
        wanted = [folder / name for folder in (app, pod, pod / "containers/c2") for name in ("stdout", "stderr")]
        self.assertCountEqual(sandboxes.outputs(), wanted)

    def test_a_new_run_of_an_ended_executor_is_found_and_a_search_checks_few_ended_executors(self) -> None:
        for number in range(500):
            (self.folder / RUNS.format(number) / "c1").mkdir(parents=True)
            (self.folder / "meta" / RUNS.format(number) / "c1").mkdir(parents=True)
            (self.folder / "meta" / RUNS.format(number) / "c1/executor.sentinel").touch()
        sandboxes = Sandboxes(self.folder)
        self.assertEqual(len(sandboxes.outputs()), 1000)
        again = self.folder / RUNS.format(7) / "c2"
        again.mkdir()
        with mock.patch("os.scandir", wraps=os.scandir) as scandir:
            found = [sandboxes.outputs() for _ in range(3)]
        self.assertEqual(found[-1], [again / "stdout", again / "stderr"])
        self.assertLess(scandir.call_count, 3 * 220)
