"""The search of `apps exec` for the process of a task, among real processes."""

import os
import shutil
import tempfile
import unittest
from pathlib import Path

from mesostack_node.enter_task import first_process
from servers import process, until


class FirstProcess(unittest.TestCase):
    def found_below(self, parent: str, program: str, removes_parent: bool = False) -> str:
        """Runs a shell and its child under these names, with the id of a task. Returns the name of the process that is found."""
        with tempfile.TemporaryDirectory() as name:
            folder, task = Path(name), f"web.instance-{os.urandom(8).hex()}"
            shutil.copy("/bin/sh", folder / parent)
            shutil.copy("/bin/sh", folder / program)
            script = f"{folder / program} -c ': >{folder}/started; sleep 600; :'; :"
            with process("env", f"MESOS_EXECUTOR_ID={task}", folder / parent, "-c", script):
                until("the program runs", (folder / "started").exists)
                if removes_parent:
                    (folder / parent).unlink()
                found = first_process(task)
                assert found
                return (found / "exe").readlink().name

    def test_a_program_can_have_mesos_in_its_name(self) -> None:
        for program in ("server", "mesos-dns", "mesos-execute", "spark-mesos-dispatcher", "mesos-executor-monitor"):
            self.assertEqual(self.found_below("mesos-executor", program), program)

    def test_the_programs_with_which_mesos_starts_a_task_are_passed_over(self) -> None:
        for parent in ("mesos-containerizer", "mesos-default-executor", "mesos-logrotate-logger"):
            self.assertEqual(self.found_below(parent, "server"), "server")
        self.assertEqual(self.found_below("mesos-executor", "server", removes_parent=True), "server")
