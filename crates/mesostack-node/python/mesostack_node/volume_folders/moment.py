"""Copies the volumes of an instance as they are at one moment, on their own disk.

The first passes run beside the tasks. The last pass runs during a pause, and reads only the files that have changed. On XFS and
Btrfs, a copy shares its blocks with the original, so no pass reads any data. A copy counts only if no file has changed during
the last pass, whichever processes were paused.
"""

import os
import stat
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import clones, folders, pause, sender
from .folders import RefusedError
from .receiver import Receiver
from .sender import Entry

# The time after which the kernel gives a change a later time than the previous change.
_TICK_SECONDS = 0.02
# The part of the pause's limit below which a pass needs no further pass beside the tasks.
_QUICK = 1 / 30
_MAX_PASSES = 3


@dataclass(frozen=True)
class Moment:
    # The seconds since 1970.
    time: int
    pause_seconds: float
    # The files of each volume, by the names of the copies.
    files: dict[str, Entry]


class _Cloner(sender.Sender):
    def _contents(self, file: int, size: int, known: dict[int, bytes]) -> dict[int, bytes]:
        self._emit(["clone", file])
        return {}


class _CloneReceiver(Receiver):
    def _carry_out(self, message: list[Any], data: bytes | memoryview) -> None:
        if message[0] == "clone":
            # The kernel refuses to clone a file into the middle of a longer one.
            os.ftruncate(self._file, 0)
            clones.clone(message[1], self._file)
        else:
            super()._carry_out(message, data)


def copy(volumes: dict[str, Path], target: Path, free_bytes: int, instance_id: str, paused_in: Path, limit: float) -> Moment:
    """Gives the folder `target` a copy of each volume under its name. The pause takes at most `limit` seconds."""
    can_clone = _can_clone(target)
    if not can_clone:
        _check_room(volumes, free_bytes)
    files: dict[str, Entry] = {}
    trusted_before_ns = 0

    def copy_changes() -> None:
        for name, volume in volumes.items():
            (target / name).mkdir(exist_ok=True)
            with closing((_CloneReceiver if can_clone else Receiver)(target / name, {}, {})) as receiver:
                sending = (_Cloner if can_clone else sender.Sender)(receiver.take, trusted_before_ns)
                files[name] = sending.send(str(volume), files.get(name))

    for _ in range(_MAX_PASSES):
        trusted_before_ns = time.time_ns() - sender.LONGEST_WRITE_NS
        # A write through a mapping changes the file's time only if its page has been written to the disk.
        folders.sync_disk(target)
        began = time.monotonic()
        copy_changes()
        if (pass_seconds := time.monotonic() - began) < limit * _QUICK:
            break
    overdue = RefusedError(
        f"its changed files cannot be copied within a pause of {limit:g} s. `repository.longest_pause` and the application's "
        f"health checks set that limit{'' if can_clone else ', and a new data disk needs a much shorter pause'}"
    )
    if pass_seconds > 2 * limit:
        raise overdue
    inodes = {(volumes[name].stat().st_dev, one[1]) for name, root in files.items() for _, one in regular_files(root)}
    instance = pause.Instance(instance_id, inodes)
    if can_clone:
        # A clone waits until its file is on the disk.
        folders.sync_disk(target)
    try:
        with pause.paused(instance, paused_in, limit) as paused_at:
            time.sleep(_TICK_SECONDS)
            copy_changes()
            if not all(sender.is_unchanged(str(volume), files[name]) for name, volume in volumes.items()):
                raise RefusedError("a process outside of its task has changed it during the pause")
    except pause.OverdueError:
        raise overdue from None
    return Moment(int(time.time()), round(time.monotonic() - paused_at, 2), files)


def regular_files(folder: Entry, path: str = "") -> Iterator[tuple[str, Entry]]:
    """Lists the regular files and their further names, with paths that begin with a slash."""
    for name, entry in folder[4].items():
        if entry[0] == stat.S_IFDIR:
            yield from regular_files(entry, f"{path}/{name}")
        elif entry[0] in (stat.S_IFREG, sender.LINK):
            yield f"{path}/{name}", entry


def _can_clone(folder: Path) -> bool:
    with tempfile.TemporaryFile(dir=folder) as original, tempfile.TemporaryFile(dir=folder) as clone:
        try:
            clones.clone(original.fileno(), clone.fileno())
        except OSError:
            return False
    return True


def _check_room(volumes: dict[str, Path], free_bytes: int) -> None:
    needed = sum(folders.used_bytes(volume) or 0 for volume in volumes.values())
    room = max(free_bytes, 0)
    if needed > room:
        raise RefusedError(f"its disk has room for {room >> 20} MB, and the copy needs {needed >> 20} MB during the backup")
