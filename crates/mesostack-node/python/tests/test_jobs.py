"""The decisions about jobs that need no ZooKeeper."""

import json
import threading
import time
import unittest
from pathlib import Path

from mesostack_node.http_client import get
from mesostack_node.launches import server, ticket_requests
from mesostack_node.launches.settings import Settings
from mesostack_node.scheduler import jobs
from mesostack_node.scheduler.left_behind import is_left_behind
from servers import free_ports, until

# Unix time of the version below.
DEPLOYED = 1_798_761_600


class Jobs(unittest.TestCase):
    def test_a_job_is_left_behind_after_its_limit_or_after_ten_minutes_without_a_task(self) -> None:
        for limit, tasks, age, wanted in (
            ("86400", ["RUNNING"], 86_399, False),
            ("86400", ["RUNNING"], 86_401, True),
            ("86400", [], 599, False),
            ("86400", [], 601, True),
            ("86400", ["FINISHED"], 601, True),
            ("86400", ["GONE_BY_OPERATOR", "FAILED"], 601, True),
            ("86400", ["UNREACHABLE", "FAILED"], 601, False),
            ("86400", ["STAGING"], 601, False),
            ("soon", [], 10**6, False),
        ):
            listed = [{"state": f"TASK_{state}"} for state in tasks]
            job = {"labels": {"JOB": limit}, "tasks": listed, "version": "2027-01-01T00:00:00.5Z"}
            self.assertEqual(is_left_behind(job, "JOB", DEPLOYED + age), wanted, (limit, tasks, age))
            self.assertFalse(is_left_behind(job, "OTHER", DEPLOYED + age))

    def test_no_ticket_is_granted_without_zookeeper_or_after_its_time(self) -> None:
        closed = Settings(0, ["127.0.0.1"], *free_ports(2))
        now = int(time.time())
        self.assertRaises(TimeoutError, ticket_requests.use, f"{now + 60}-{'0' * 32}", closed, 0.1)
        for ticket in (f"{now - 60}-{'0' * 32}", f"{now + 60}-../marathon", ""):
            self.assertFalse(ticket_requests.use(ticket, closed, 0), ticket)

    def test_each_example_gives_the_same_job_as_in_apps_run(self) -> None:
        examples = json.loads(Path(__file__).with_name("job-examples.json").read_text())
        for example in examples["examples"]:
            wanted = example["job"] | {"backoffSeconds": 3600, "maxLaunchDelaySeconds": 3600}
            self.assertEqual(jobs.of_application(example["application"], examples["fields"], "TICKET"), wanted, example["about"])

    def test_only_masters_learn_which_users_an_agent_has(self) -> None:
        def answers(master: str) -> list[object]:
            settings = Settings(free_ports(1)[0], [master], 0, 0)
            threading.Thread(target=server.serve, args=(settings, "127.0.0.1"), daemon=True).start()
            address = f"127.0.0.1:{settings.port}"
            until("the server answers", lambda: get(address, "/") is None)
            return [json.loads(get(address, f"/users/{user}") or "null") for user in ("root", "no-such-user")]

        self.assertEqual(answers("127.0.0.1"), [[0, 0], False])
        self.assertEqual(answers("127.0.0.2"), [None, None])
