"""The output of tasks, from all sandboxes on the disk. `answer` is like Mesos' `/files/read`."""

import json
import os
import re
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path

from . import sandbox_files

_PATH = r"(?:/.*)?/(frameworks/[\w-]+/executors/\w[\w.-]*/runs/[\w-]+)/((?:tasks/\w[\w.-]*/)?std(?:out|err)(?:\.1|\.offsets)?)"
# The most that Mesos sends at once.
_MAX_LENGTH = 65536
_MAX_SANDBOXES = 100


def sandboxes(work: Path, application: str) -> list[dict[str, object]]:
    """Lists the newest tasks whose ids begin with an application's, also those from earlier machines of this agent."""
    if not re.fullmatch(r"[a-z0-9][a-z0-9_.-]*", application):
        return []
    executors = "slaves/*/frameworks/*/executors"
    of_applications = [(run.parents[1].name, run) for run in work.glob(f"{executors}/{application}.*/runs/*-*")]
    of_pods = [(task.name, task) for task in work.glob(f"{executors}/instance-{application}.*/runs/*-*/tasks/*")]
    found = {}
    for task, folder in of_applications + of_pods:
        with suppress(OSError):
            changed_at = max((folder / name).lstat().st_mtime for name in ("stdout", "stderr"))
            found[task] = (changed_at, task, "/" + "/".join(folder.relative_to(work).parts[2:]))
    newest = sorted(found.values())[-_MAX_SANDBOXES:]
    return [{"id": task, "directory": folder, "changed_at": changed_at} for changed_at, task, folder in newest]


def answer(work: Path, query: dict[str, str]) -> tuple[HTTPStatus, bytes]:
    found = re.fullmatch(_PATH, query.get("path", ""), re.ASCII)
    numbers = [query.get(name, "-1") for name in ("offset", "length")]
    if not found or not all(re.fullmatch("-1|[0-9]{1,18}", number) for number in numbers):
        return HTTPStatus.BAD_REQUEST, b""
    offset, length = map(int, numbers)
    # An agent that has had other ids keeps their sandboxes for a while.
    for agent in (work / "slaves").glob("*"):
        with suppress(OSError), sandbox_files.opened(agent / found[1], found[2], os.O_RDONLY) as file:
            size = os.fstat(file).st_size
            if not 0 <= offset < size:
                return HTTPStatus.OK, _part(b"", size)
            return HTTPStatus.OK, _part(os.pread(file, _MAX_LENGTH if length < 0 else min(length, _MAX_LENGTH), offset), offset)
    return HTTPStatus.NOT_FOUND, b""


def _part(data: bytes, offset: int) -> bytes:
    # Mesos leaves the bytes as they are, also those that are no UTF-8.
    return json.dumps({"data": data.decode("latin-1"), "offset": offset}, ensure_ascii=False).encode("latin-1")
