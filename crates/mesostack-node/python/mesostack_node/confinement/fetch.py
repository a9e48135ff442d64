"""The downloads of a team's task, and the check of its sandbox before root uses it again."""

import json
import os
import stat
import sys
from contextlib import suppress
from pathlib import Path

from . import view
from .settings import Settings

_FETCH = "MESOS_FETCHER_INFO"
# The group `nogroup`. With the user's own group, the user's tasks could reach the sandbox through /proc/PID/root.
_GROUP_ID = 65534
_MAX_LOGINS_SIZE = 65536


def run(settings: Settings) -> int:
    """Runs Mesos' fetcher. Returns the exit code."""
    fetcher = f"{settings.packaged}/mesos-fetcher"
    fetch = json.loads(os.environ[_FETCH])
    user = settings.user(fetch.pop("user", None))
    if user is None:
        os.execv(fetcher, [fetcher])
    work, sandbox = Path(settings.work_directory), Path(fetch["sandbox_directory"])
    visible = view.linked_volumes(sandbox, work)
    if "cache_directory" in fetch:
        cache = Path(fetch["cache_directory"])
        cache.mkdir(parents=True, exist_ok=True)
        cache.chmod(0o700)
        os.chown(cache, user.id, user.id)
        visible += [cache] if cache.is_relative_to(work) else []
    child = os.fork()
    if child == 0:
        view.enter(work, sandbox, visible, user, [_GROUP_ID])
        os.execve(fetcher, [fetcher], os.environ | {_FETCH: json.dumps(fetch)})
    has_failed = os.waitpid(child, 0)[1] != 0
    problems = clear(sandbox)
    for problem in problems:
        print(f"The downloads of a team's task may not {problem}.", file=sys.stderr)
    return int(has_failed or bool(problems))


def clear(sandbox: Path) -> list[str]:
    """Removes the entries of a sandbox that would mislead root. Returns what the downloads should not have done."""
    problems = []
    for entry in sandbox.iterdir():
        status = entry.lstat()
        is_plain = stat.S_ISREG(status.st_mode) or stat.S_ISDIR(status.st_mode)
        if not is_plain and status.st_uid != 0:
            entry.unlink()
            problems.append(f"put the link or special file {entry.name!a} directly into the sandbox: put it into a folder")
    if not _has_only_logins(sandbox / ".docker"):
        problems.append("put more than `auths` in config.json into the folder .docker, which root's Docker client reads")
    return problems


def _has_only_logins(folder: Path) -> bool:
    if not folder.is_dir() or not any(folder.iterdir()):
        return True
    file = folder / "config.json"
    status = file.lstat() if list(folder.iterdir()) == [file] else None
    if status is None or not stat.S_ISREG(status.st_mode) or status.st_size > _MAX_LOGINS_SIZE:
        return False
    with suppress(ValueError, RecursionError):
        config = json.loads(file.read_bytes())
        return isinstance(config, dict) and config.keys() <= {"auths"}
    return False
