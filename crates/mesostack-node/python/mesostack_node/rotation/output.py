"""The rotation of one file, to which a task keeps appending.

The task's user owns the sandbox, and this program runs as root. So the program follows no symbolic link.
"""

import os
import stat
import subprocess
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path

from . import job_output, offsets
from .offsets import Offsets


def rotate(path: Path, limit: int) -> None:
    """Moves the contents of a file that has reached `limit` to the file with the ending `.1`. Of a huge file, the end is kept."""
    with ExitStack() as opened, suppress(FileNotFoundError):
        if not _is_large(path.lstat(), limit):
            return
        folder = _open_folder(path, opened)
        file = os.open(path.name, os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder)
        opened.callback(os.close, file)
        if not _is_large(os.fstat(file), limit):
            return
        if marker := job_output.find_marker(file):
            job_output.make_room(file, marker, 2 * limit)
        else:
            _move_start(file, folder, path.name, limit)


def end_interrupted_rotation(path: Path) -> None:
    """Lets readers continue if this program was killed in a rotation of a file. The readers then report a possible gap."""
    with ExitStack() as opened, suppress(OSError):
        folder = _open_folder(path, opened)
        if (before := offsets.read(folder, path.name)).is_changing:
            offsets.write(folder, path.name, Offsets(before.present, before.present, is_exact=False))


def _open_folder(path: Path, opened: ExitStack) -> int:
    folder = os.open("/", os.O_PATH)
    opened.callback(os.close, folder)
    for part in path.parts[1:-1]:
        folder = os.open(part, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=folder)
        opened.callback(os.close, folder)
    return folder


def _move_start(file: int, folder: int, name: str, limit: int) -> None:
    # The kernel removes only whole blocks, and not the last byte.
    block = os.fstatvfs(file).f_bsize
    end = (os.fstat(file).st_size - 1) // block * block
    start = max(os.lseek(file, 0, os.SEEK_DATA), 0 if end <= 3 * limit else end - 2 * limit)
    before, copied = offsets.read(folder, name), 0
    offsets.write(folder, name, replace(before, is_changing=True))
    try:
        copied = _copy(file, range(start, end), folder, f"{name}.1")
    finally:
        # Also without a copy, as on a full disk: Mesos would end the task for the size of its output.
        if not (is_exact := _remove_start(file, end)):
            copied = 0
            with suppress(OSError):
                copied = _copy(file, range(start, end + limit), folder, f"{name}.1")
                end = start + copied
            os.ftruncate(file, 0)
        offsets.write(folder, name, Offsets(before.present + end - copied, before.present + end, is_exact))


def _is_large(status: os.stat_result, limit: int) -> bool:
    # A file that a task has opened without O_APPEND keeps its size, but has a hole at its start.
    return stat.S_ISREG(status.st_mode) and status.st_nlink == 1 and status.st_size >= limit and status.st_blocks * 1024 >= limit


def _copy(file: int, part: range, folder: int, name: str) -> int:
    """Replaces the file `name` in one step, by a part of another file, with that file's owner and mode. Returns the size."""
    new, status = f".{name}.new", os.fstat(file)
    with suppress(FileNotFoundError):
        os.unlink(new, dir_fd=folder)
    copy = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=folder)
    try:
        at = part.start
        while at < part.stop and (sent := os.sendfile(copy, file, at, part.stop - at)):
            at += sent
        os.fchown(copy, status.st_uid, status.st_gid)
        os.fchmod(copy, status.st_mode & 0o666)
        os.rename(new, name, src_dir_fd=folder, dst_dir_fd=folder)
        return at - part.start
    except OSError:
        # A reader would take the earlier copy for the new one.
        with suppress(OSError):
            os.unlink(name, dir_fd=folder)
        raise
    finally:
        os.close(copy)
        with suppress(FileNotFoundError):
            os.unlink(new, dir_fd=folder)


def _remove_start(file: int, length: int) -> bool:
    """Removes the first bytes of a file, and keeps what a task appends meanwhile. Only ext4 and XFS can do that."""
    command = ["fallocate", "--collapse-range", "--offset=0", f"--length={length}", f"/proc/self/fd/{file}"]
    with suppress(OSError, subprocess.TimeoutExpired):
        return subprocess.run(command, pass_fds=[file], capture_output=True, timeout=60).returncode == 0
    return False
