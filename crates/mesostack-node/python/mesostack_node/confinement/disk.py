"""The limit of a team's task on the agent's disk. Mesos enforces none for the type DOCKER, without `disk`, or without limits.

The few tasks that Mesos limits are measured too, so that the promise does not depend on an agent's isolators.
"""

import json
import os
import signal
import socket
import subprocess
import time
from contextlib import closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from .. import http_client
from ..teams import TEAM_LABEL
from . import agent, sandbox_files
from .settings import Settings

_PAUSE = 5
# A task with many files is measured less often, so that this takes about a tenth of a processor.
_PAUSE_FACTOR = 10
_LONGEST_PAUSE = 60
_TIMEOUT = 120
_FOR_VOLUMES = (
    "Marathon cannot enlarge a persistent volume, so ask an operator to delete files in it, "
    "or to copy them to an application with a larger volume"
)
_ERRORS = (*http_client.ERRORS, subprocess.SubprocessError)


@dataclass(frozen=True)
class Limit:
    """The most that a task's sandbox, volumes and container may have together."""

    megabytes: float
    is_docker: bool
    has_volumes: bool = False


def limit_of(settings: Settings, task: Any) -> Limit | None:
    """Reads a task of the agent's `GET_TASKS`. Returns None unless its definition has got a team's defaults."""
    resources = task.get("resources", [])
    roles = {one.get("allocation_info", {}).get("role") for one in resources}
    disks = [one for one in resources if one["name"] == "disk"]
    own = sum(one["scalar"]["value"] for one in disks if "persistence" not in one.get("disk", {}))
    volumes = sum(one["scalar"]["value"] for one in disks) - own
    is_docker = task.get("container", {}).get("type") == "DOCKER"
    has_label = any(label["key"] == TEAM_LABEL for label in task.get("labels", {}).get("labels", []))
    if roles.isdisjoint(team.name for team in settings.teams) and not has_label:
        return None
    return Limit((own or settings.default_disk_mb) + volumes, is_docker, has_volumes=volumes > 0)


def watch(settings: Settings) -> None:
    work = Path(settings.work_directory)
    limits: dict[Path, Limit | None] = {}
    due_at: dict[Path, float] = {}
    last_problem = ""
    while True:
        time.sleep(_PAUSE)
        try:
            running = _running_sandboxes(settings, work)
            limits = {sandbox: limit for sandbox, limit in limits.items() if sandbox in running}
            # The agent logs each request, so it is asked only about new tasks.
            if new := running - limits.keys():
                tasks = agent.tasks(settings)
                limits |= {one: limit_of(settings, tasks[one.parents[1].name]) for one in new if one.parents[1].name in tasks}
            last_problem = ""
        except _ERRORS as error:
            if str(error) != last_problem:
                print(f"could not list the tasks, and tries again: {error}", flush=True)
            last_problem = str(error)
        due_at = {sandbox: due_at.get(sandbox, 0) for sandbox in limits}
        for sandbox, limit in limits.items():
            if limit and (started := time.monotonic()) >= due_at[sandbox]:
                # A task can end at any time.
                with suppress(*_ERRORS):
                    if (used := _used_megabytes(sandbox, limit)) > limit.megabytes:
                        _end(work, sandbox, limit, used)
                due_at[sandbox] = started + min(_PAUSE_FACTOR * (time.monotonic() - started), _LONGEST_PAUSE)


def _running_sandboxes(settings: Settings, work: Path) -> set[Path]:
    """Lists the sandboxes of the teams' users whose executors have not ended. Mesos limits the executors of pods."""
    ids = {user.id for team in settings.teams for user in team.users}
    running = set()
    for latest in (work / "meta/slaves/latest").glob("frameworks/*/executors/*/runs/latest"):
        with suppress(OSError):
            if not (latest / "executor.sentinel").exists():
                sandbox = work / latest.resolve().relative_to((work / "meta").resolve())
                running |= {sandbox} if sandbox.stat().st_uid in ids else set()
    return running


def _used_megabytes(sandbox: Path, limit: Limit) -> float:
    folders, in_container = [str(sandbox)], 0
    if limit.is_docker:
        container = _container(f"mesos-{sandbox.name}")
        # Docker makes a volume for each `VOLUME` of the image.
        folders += [mount["Source"] for mount in container["Mounts"] if mount["Type"] == "volume"]
        in_container = container.get("SizeRw", 0)
    # `du` also fails if a file is deleted meanwhile, and still prints the sum.
    kilobytes = int(_run("du", "--summarize", "--total", "-k", "--", *folders).splitlines()[-1].split()[0])
    return (kilobytes + in_container / 1024) / 1024


def _container(name: str) -> Any:
    """Returns what `docker inspect --size` prints, without the cost of starting that program."""
    with closing(HTTPConnection("docker")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(_TIMEOUT)
        connection.sock.connect("/run/docker.sock")
        connection.request("GET", f"/containers/{name}/json?size=true")
        return json.load(connection.getresponse())


def _end(work: Path, sandbox: Path, limit: Limit, used: float) -> None:
    advice = _FOR_VOLUMES if limit.has_volumes else "ask for more in `disk`"
    text = f"ended the task, which uses {used:.0f} MB of disk and may use {limit.megabytes:.0f} MB: {advice}"
    print(f"{text} ({sandbox})", flush=True)
    with suppress(OSError), sandbox_files.opened(sandbox, "stderr", os.O_WRONLY | os.O_APPEND) as stderr:
        os.write(stderr, f"mesostack has {text}\n".encode())
    if limit.is_docker:
        _run("docker", "kill", f"mesos-{sandbox.name}")
    else:
        os.killpg(int((work / "meta" / sandbox.relative_to(work) / "pids/forked.pid").read_text()), signal.SIGKILL)


def _run(*command: str) -> bytes:
    return subprocess.run(command, capture_output=True, timeout=_TIMEOUT).stdout
