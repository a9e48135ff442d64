"""The process of a team's running task, and the ports at which the team listens there."""

import json
import re
import socket
import struct
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from .. import enter_task
from ..teams import Team

_LISTENS = "0A"
_LOOPBACK = {"0.0.0.0": "127.0.0.1", "::": "::1"}


@dataclass(frozen=True)
class Process:
    folder: Path
    status: dict[str, list[str]]
    variables: list[bytes]


def find(team: Team, task: str, container: str | None) -> Process | None:
    """Finds a process of the task that has a user of the team and cannot gain privileges. `container` is a name of Docker."""
    own = f"MESOS_TASK_ID={task}"
    with suppress(OSError, subprocess.SubprocessError):
        if container is None:
            folder = enter_task.first_process(f"{own}\0", lambda one: _has_confined_status(team, one))
            found = folder and Process(folder, enter_task.status_of(folder), enter_task.variables_of(folder))
        else:
            found = _in_docker(container, own)
        if found and _is_confined(team, found.status):
            return found
    return None


def _in_docker(container: str, variable: str) -> Process | None:
    """Takes the variables from Docker, since a program such as PostgreSQL overwrites its own."""
    if not re.fullmatch(r"mesos-[\w.-]+", container, re.ASCII):
        return None
    command = ["docker", "container", "inspect", container]
    (details,) = json.loads(subprocess.run(command, capture_output=True, timeout=30, check=True).stdout)
    variables, folder = details["Config"]["Env"] or [], Path("/proc", str(details["State"]["Pid"]))
    return Process(folder, enter_task.status_of(folder), [one.encode() for one in variables]) if variable in variables else None


def _has_confined_status(team: Team, folder: Path) -> bool:
    with suppress(OSError):
        return _is_confined(team, enter_task.status_of(folder))
    return False


def _is_confined(team: Team, status: dict[str, list[str]]) -> bool:
    return set(status["Uid:"]) <= {str(user.id) for user in team.users} and status.get("NoNewPrivs:") == ["1"]


def listening_address(team: Team, process: Process, port: int) -> str | None:
    """Returns an address in the process's network at which a user of the team has this port."""
    for family, table in ((socket.AF_INET, "tcp"), (socket.AF_INET6, "tcp6")):
        with suppress(FileNotFoundError), (process.folder / "net" / table).open() as lines:
            next(lines)
            for _, local, _, state, _, _, _, owner, *_ in map(str.split, lines):
                words, _, bound_port = local.partition(":")
                if (state, int(bound_port, 16)) == (_LISTENS, port) and int(owner) in (user.id for user in team.users):
                    packed = b"".join(struct.pack("=I", int(word, 16)) for word in re.findall(".{8}", words))
                    address = socket.inet_ntop(family, packed)
                    return _LOOPBACK.get(address, address).removeprefix("::ffff:")
    return None
