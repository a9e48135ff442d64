"""The process of a team's running task."""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from .. import enter_task
from ..teams import Team


@dataclass(frozen=True)
class Process:
    # Its folder of /proc. The path never leads to a later process with the same id.
    folder: Path
    status: dict[str, list[str]]
    variables: list[bytes]


@contextmanager
def found(team: Team, task: str, container: str | None) -> Iterator[Process | None]:
    """Finds a process of the task that has a user of the team and cannot gain privileges. `container` is a name of Docker."""
    own, process = f"MESOS_TASK_ID={task}", None
    with ExitStack() as stack:
        with suppress(OSError, subprocess.SubprocessError):
            if container is None:
                by_id, variables = enter_task.first_process(f"{own}\0", lambda one: _is_confined(team, one)), None
            else:
                by_id, variables = _in_docker(container, own)
            if by_id:
                opened = os.open(by_id, os.O_PATH)
                stack.callback(os.close, opened)
                folder = Path(f"/proc/self/fd/{opened}")
                status = enter_task.status_of(folder)
                if _has_rights_of(team, status):
                    process = Process(folder, status, variables or enter_task.variables_of(folder))
        yield process


def _in_docker(container: str, variable: str) -> tuple[Path | None, list[bytes] | None]:
    """Takes the variables from Docker, since a program such as PostgreSQL overwrites its own."""
    if not re.fullmatch(r"mesos-[\w.-]+", container, re.ASCII):
        return None, None
    command = ["docker", "container", "inspect", container]
    (details,) = json.loads(subprocess.run(command, capture_output=True, timeout=30, check=True).stdout)
    variables = details["Config"]["Env"] or []
    folder = Path("/proc", str(details["State"]["Pid"])) if variable in variables else None
    return folder, [one.encode() for one in variables]


def _is_confined(team: Team, folder: Path) -> bool:
    with suppress(OSError):
        return _has_rights_of(team, enter_task.status_of(folder))
    return False


def _has_rights_of(team: Team, status: dict[str, list[str]]) -> bool:
    return set(status["Uid:"]) <= {str(user.id) for user in team.users} and status.get("NoNewPrivs:") == ["1"]
