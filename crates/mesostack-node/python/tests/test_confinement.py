"""The agents' program `confinement`, with real namespaces and users. Shell scripts take the place of Mesos' programs."""

import json
import os
import subprocess
import tempfile
import unittest
from dataclasses import asdict
from http import HTTPStatus
from pathlib import Path
from typing import Any

from mesostack_node.confinement import disk, launch, output
from mesostack_node.confinement.disk import Limit
from mesostack_node.confinement.settings import Settings
from mesostack_node.teams import Team, User
from separations import WITHOUT_LABELS

PACKAGE = Path(__file__).resolve().parents[1]
# The Python of nodes. The program imports modules as the task's user, who cannot read a Python in root's home.
PYTHON = "/usr/bin/python3"
SHOP = 2001
RUN = "frameworks/F/executors/shop_web.1/runs/R"


class Agent(unittest.TestCase):
    """A work directory with a sandbox of the user shop, and a sandbox that has not started."""

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        self.root.chmod(0o755)
        self.work = self.root / "work"
        self.sandbox, self.other = self.work / "slaves/S" / RUN, self.work / "slaves/S/frameworks/F/executors/shop_db.1/runs/R"
        self.volume = self.work / "volumes/own"
        for path in (self.sandbox, self.other, self.volume):
            path.mkdir(parents=True)
        team = Team("shop", [User("shop", SHOP)], [], [], {})
        self.settings = Settings([team], str(self.work), str(self.root), "", [], 0, "", "", 1024, "/", WITHOUT_LABELS)


@unittest.skipUnless(os.getuid() == 0, "namespaces and users need root")
class Processes(Agent):
    def setUp(self) -> None:
        super().setUp()
        for path in (self.sandbox, self.other):
            os.chown(path, SHOP, SHOP)
        (self.sandbox / "data").symlink_to(self.volume)
        (self.root / "settings.json").write_text(json.dumps(asdict(self.settings)))

    def run_program(self, arguments: list[str], variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
        command = [PYTHON, "-B", "-m", "mesostack_node.confinement", str(self.root / "settings.json"), *arguments]
        return subprocess.run(command, cwd=PACKAGE, env=variables, capture_output=True, text=True, timeout=60)

    def task_prints(self, script: str, **variables: str) -> str:
        given = {
            "user": "shop",
            "working_directory": str(self.sandbox),
            "command": {"shell": True, "value": script},
            "environment": {"variables": [{"name": name, "value": value} for name, value in variables.items()]},
        }
        changed = launch.with_entry(given, self.root / "settings.json")
        arguments = changed["command"]["arguments"]
        hidden = {one["name"]: one["value"] for one in changed["environment"]["variables"]}
        ended = self.run_program(arguments[arguments.index("enter") :], hidden)
        return ended.stdout + ended.stderr

    def fetches(self, script: str) -> subprocess.CompletedProcess[str]:
        fetcher = self.root / "mesos-fetcher"
        fetcher.write_text(f"#!/bin/sh\n{script}\n")
        fetcher.chmod(0o755)
        return self.run_program(
            ["fetch"], {"MESOS_FETCHER_INFO": json.dumps({"user": "shop", "sandbox_directory": str(self.sandbox)})}
        )

    def test_a_task_has_its_user_and_variables_and_no_token(self) -> None:
        script = "id -u; id -G; grep NoNewPrivs /proc/self/status; echo $PYTHONHOME ${MESOS_EXECUTOR_AUTHENTICATION_TOKEN-none}"
        # Root's Python would not start with this variable.
        printed = self.task_prints(script, PYTHONHOME="/nowhere", MESOS_EXECUTOR_AUTHENTICATION_TOKEN="token")
        self.assertEqual(printed.split(), ["2001", "2001", "NoNewPrivs:", "1", "/nowhere", "none"])

    def test_a_task_sees_only_its_sandbox_and_its_volume(self) -> None:
        script = (
            f"ls ../../..; echo row >data/rows; echo left >/var/tmp/file; ln -s / {self.other}/stdout 2>/dev/null || echo kept"
        )
        self.assertEqual(self.task_prints(script).split(), ["shop_web.1", "kept"])
        self.assertEqual([(self.volume / "rows").read_text(), (self.sandbox / ".tmp/file").read_text()], ["row\n", "left\n"])

    def test_a_task_leaves_nothing_in_shared_memory(self) -> None:
        self.assertEqual(self.task_prints("ls /dev/shm; touch /dev/shm/left && ls /dev/shm"), "left\n")
        self.assertEqual(self.task_prints("ls /dev/shm"), "")

    def test_a_tasks_own_links_show_it_nothing_more_at_its_next_check(self) -> None:
        self.assertEqual(self.task_prints(f"ln -s {self.other} other && rmdir .tmp 2>/dev/null; echo done"), "done\n")
        self.assertEqual(self.task_prints("ls ../../.."), "shop_web.1\n")

    def test_downloads_stay_in_their_sandbox(self) -> None:
        ended = self.fetches(f"id -u; id -G; mkdir app && ln -s / app/link; test -e {self.other} || echo hidden")
        self.assertEqual((ended.returncode, ended.stdout.split()), (0, ["2001", "65534", "hidden"]))

    def test_downloads_leave_nothing_that_root_would_follow_or_run(self) -> None:
        for script, words in (
            ("ln -s /etc/cron.d stdout", "link or special file 'stdout'"),
            ("mkfifo stderr; exit 1", "link or special file 'stderr'"),
            ('mkdir .docker; echo \'{"auths": {}, "credsStore": "a"}\' >.docker/config.json', "more than `auths`"),
            ("echo '{\"auths\": {}}' >.docker/config.json; mkdir .docker/cli-plugins", "more than `auths`"),
        ):
            ended = self.fetches(script)
            self.assertEqual(ended.returncode, 1, script)
            self.assertIn(words, ended.stderr)
        self.assertEqual(sorted(one.name for one in self.sandbox.iterdir()), [".docker", ".tmp", "data"])
        self.assertEqual(self.fetches("rmdir .docker/cli-plugins").returncode, 0)


class Decisions(Agent):
    def read(self, name: str, **query: str) -> tuple[HTTPStatus, bytes]:
        return output.answer(self.work, {"path": f"/anywhere/{RUN}/{name}", **query})

    def test_output_is_read_as_mesos_reads_it(self) -> None:
        (self.sandbox / "containers/C").mkdir(parents=True)
        (self.sandbox / "containers/C/stdout").write_bytes(b'a"\xff\nb')
        (self.sandbox / "tasks").mkdir()
        (self.sandbox / "tasks/one").symlink_to(self.sandbox / "containers/C")
        self.assertEqual(self.read("tasks/one/stdout", offset="1", length="3"), (200, b'{"data": "\\"\xff\\n", "offset": 1}'))
        for offset in ("-1", "9"):
            self.assertEqual(self.read("tasks/one/stdout", offset=offset), (200, b'{"data": "", "offset": 5}'))
        self.assertEqual(self.read("tasks/one/stdout", offset="x")[0], HTTPStatus.BAD_REQUEST)

    def test_no_other_file_is_read_as_output(self) -> None:
        (self.other / "stdout").write_text("of another task")
        (self.sandbox / "stdout").symlink_to(self.other / "stdout")
        (self.sandbox / "tasks").mkdir()
        (self.sandbox / "tasks/one").symlink_to(self.other)
        os.mkfifo(self.sandbox / "stderr")
        for name in ("stdout", "tasks/one/stdout", "stderr"):
            self.assertEqual(self.read(name, offset="0"), (HTTPStatus.NOT_FOUND, b""), name)

    def test_only_the_processes_of_teams_without_an_image_are_confined(self) -> None:
        own = {"user": "shop", "working_directory": str(self.sandbox)}
        in_image = own | {"working_directory": "/mnt/mesos/sandbox"}
        for given, joins, wanted in (
            (own, False, True),
            (own, True, True),
            (in_image, False, True),
            (in_image, True, False),
            (in_image | {"rootfs": "/image"}, False, False),
            (own | {"user": "nobody"}, False, False),
        ):
            self.assertEqual(launch.is_confined(self.settings, given, joins=joins), wanted, (given, joins))

    def test_the_disk_is_limited_for_each_task_with_a_teams_defaults(self) -> None:
        def limit(kind: str, role: str = "shop", own: float = 0, volume: float = 0, label: str = "A") -> Limit | None:
            parts: list[tuple[str, float, Any]] = [("cpus", 1, {}), ("disk", own, {}), ("disk", volume, {"persistence": {}})]
            resources = [
                {"name": name, "scalar": {"value": amount}, "disk": details, "allocation_info": {"role": role}}
                for name, amount, details in parts
                if amount
            ]
            return disk.limit_of(
                self.settings, {"resources": resources, "container": {"type": kind}, "labels": {"labels": [{"key": label}]}}
            )

        self.assertEqual(limit("MESOS", volume=10), Limit(1034, is_docker=False, has_volumes=True))
        self.assertEqual(limit("DOCKER", own=50, volume=10), Limit(60, is_docker=True, has_volumes=True))
        self.assertEqual(limit("MESOS", own=50), Limit(50, is_docker=False))
        self.assertIsNone(limit("DOCKER", role="marathon"))
        self.assertEqual(limit("DOCKER", role="marathon", label="MESOSTACK_TEAM"), Limit(1024, is_docker=True))
