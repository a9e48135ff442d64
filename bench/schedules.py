"""Measures the processor time of a minute's round with 200 schedules that are not due, and that have ten runs each.

Run it on the leading master of a test cluster. It creates the group /bench-schedules, and removes that group afterwards:

    mesostack ssh master-1 -- 'cd /etc/mesostack/scheduler && sudo python3 -B -' < bench/schedules.py
"""

import json
import os
import subprocess
import sys
import time
from http.client import HTTPConnection
from pathlib import Path
from statistics import median

from mesostack_node import typed_json
from mesostack_node.scheduler import rounds, store
from mesostack_node.scheduler.records import SUCCEEDED, Record, Run, Task
from mesostack_node.scheduler.settings import Settings

GROUP = "/bench-schedules"
ROUNDS = 9
settings = typed_json.read(Settings, json.loads(Path("settings.json").read_text()))


def change_group(method: str, body: object) -> None:
    connection = HTTPConnection(settings.masters[0], settings.marathon_port, 120)
    connection.request(method, f"/v2/groups{GROUP}?force=true", json.dumps(body), {"Content-Type": "application/json"})
    reply = connection.getresponse()
    assert reply.status < 300, reply.read()


def seconds_of_java() -> float:
    """Returns the processor time that Marathon and ZooKeeper have used."""
    processes = subprocess.check_output(["pgrep", "-x", "java"], text=True).split()
    ticks = sum(int(field) for one in processes for field in Path(f"/proc/{one}/stat").read_text().split()[13:15])
    return ticks / os.sysconf("SC_CLK_TCK")


def seconds_of_round() -> float:
    before = os.times()
    subprocess.run([sys.executable, "-B", "-m", "scheduler", "settings.json"], check=True)
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def measure(name: str) -> None:
    own = []
    of_java = []
    for _ in range(ROUNDS):
        before = seconds_of_java()
        own.append(seconds_of_round())
        of_java.append(seconds_of_java() - before)
    share = (median(own) + median(of_java)) / 60
    print(f"{name}: the program {median(own):.2f} s, Marathon and ZooKeeper {median(of_java):.2f} s, {share:.2%} of a core")


def create_schedules() -> None:
    now = int(time.time())
    text = f"15 {(time.gmtime().tm_hour + 12) % 24} * * *"
    labels = {settings.labels.schedule: text, settings.labels.runs_in: settings.cluster}
    ids = [f"{GROUP}/job-{number}" for number in range(200)]
    change_group("PUT", {"apps": [{"id": id, "cmd": "true", "instances": 0, "labels": labels} for id in ids]})
    task = Task("t" * 80, "mesos-agent-1", "172.16.0.100", "s" * 250)
    run = Run(SUCCEEDED, now, id="r" * 30, ticket="t" * 43, started_at=now, ended_at=now, exit_code=0, task=task)
    with store.opened(settings, rounds.Master(settings).zookeeper_login) as opened:
        for id in ids:
            opened.save(id, opened.read(id), Record(schedule=text, handled_until=now, runs=[run] * 10))


measure("no schedule")
try:
    create_schedules()
    # Marathon's deployment of the group has to end first.
    time.sleep(30)
    measure("200 schedules")
finally:
    change_group("DELETE", {})
