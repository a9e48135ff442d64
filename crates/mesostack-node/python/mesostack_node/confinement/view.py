"""The mount namespace of a team's process: of the agent's work directory, it has only its own sandbox and volumes.

The folders for temporary files are a folder of the sandbox, so they count for the task's `disk`.
"""

import ctypes
import os
import signal
import stat
from contextlib import suppress
from pathlib import Path

from ..teams import User

_CLONE_NEWNS = 0x20000
_NOSUID_NODEV = 0x6
_RECURSIVE_BIND = 0x5000
_RECURSIVE_SLAVE = 0x84000
_PR_SET_NO_NEW_PRIVS = 38
_TEMPORARY = ("/tmp", "/var/tmp", "/var/crash", "/run/lock")
# Through these sockets, systemd would start a process of the user outside of the namespace.
_SOCKETS = ("/run/dbus", "/run/user")
_LIBC = ctypes.CDLL(None, use_errno=True)


def linked_volumes(sandbox: Path, work: Path) -> list[Path]:
    """Lists the volumes to which Mesos has made links in a sandbox. A running task can replace each entry at any time."""
    volumes = []
    for name in os.listdir(sandbox):  # noqa: PTH208 - only the names are safe to use
        with suppress(FileNotFoundError):
            entry = os.open(sandbox / name, os.O_PATH | os.O_NOFOLLOW)
            status = os.fstat(entry)
            if stat.S_ISLNK(status.st_mode) and status.st_uid == 0:
                volumes.append(Path(os.readlink("", dir_fd=entry)))
            os.close(entry)
    return [one for one in volumes if one.is_relative_to(work)]


def enter(work: Path, sandbox: Path, further: list[Path], user: User, group_ids: list[int]) -> None:
    """Gives this process of root the view, and then the user with these groups. No later program can gain privileges."""
    _check(_LIBC.unshare(_CLONE_NEWNS), "unshare")
    _mount("none", Path("/"), None, _RECURSIVE_SLAVE)
    visible = {path: os.open(path, os.O_PATH | os.O_DIRECTORY) for path in [sandbox, *further]}
    temporary = _temporary_folder(visible[sandbox], user)
    for folder in map(Path, _TEMPORARY):
        if folder.is_dir() and not work.is_relative_to(folder):
            _mount(f"/proc/self/fd/{temporary}", folder, None, _RECURSIVE_BIND)
    for folder in [work, *filter(Path.is_dir, map(Path, _SOCKETS))]:
        _mount("tmpfs", folder, "tmpfs", _NOSUID_NODEV, "mode=755,size=1m")
    _mount("tmpfs", Path("/dev/shm"), "tmpfs", _NOSUID_NODEV, "mode=1777")
    mask = os.umask(0o022)
    for path, opened in visible.items():
        path.mkdir(parents=True, exist_ok=True)
        _mount(f"/proc/self/fd/{opened}", path, None, _RECURSIVE_BIND)
    os.umask(mask)
    # The present folder would still lead to the whole work directory.
    os.chdir(sandbox)
    _check(_LIBC.prctl(_PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0))), "prctl")
    os.setgroups(group_ids)
    os.setgid(group_ids[0])
    os.setuid(user.id)
    # Python ignores these signals, and a program would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)


def _temporary_folder(sandbox: int, user: User) -> int:
    with suppress(FileExistsError):
        os.mkdir(".tmp", 0o700, dir_fd=sandbox)
    folder = os.open(".tmp", os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=sandbox)
    os.fchown(folder, user.id, user.id)
    return folder


def _mount(source: str, target: Path, kind: str | None, flags: int, options: str = "") -> None:
    result = _LIBC.mount(source.encode(), bytes(target), kind and kind.encode(), ctypes.c_ulong(flags), options.encode())
    _check(result, f"mount {target}")


def _check(result: int, call: str) -> None:
    if result != 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{call}: {os.strerror(number)}")
