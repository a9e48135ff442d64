"""Saves the volumes of an instance in the repository, and fetches a volume from there.

| path in the work directory | contents |
| --- | --- |
| `mesostack-backup/lock` | the lock of the one backup that an agent makes at a time |
| `mesostack-backup/copy/NAME` | the copy of a volume, while restic reads it |
| `mesostack-backup/saved/VOLUME` | what the last snapshot of this volume's instance has of each file |
"""

import marshal
import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

from .. import locks
from ..restic import Access, Restic
from . import copies, folders, moment, pause
from .folders import MissingError, RefusedError
from .sender import LINK
from .settings import Settings

_OWN = "mesostack-backup"
_LOCK_SECONDS = 60
# The inode of a file, the time of its change if that time would show a later change, and its time of modification in a snapshot.
_Known = dict[str, tuple[int, int | None, int]]


@dataclass(frozen=True)
class Save:
    access: Access
    # The part that the ids of the instance's executor and tasks share, and the ids of its volumes by their names.
    instance: str
    volumes: dict[str, str]
    longest_pause: float
    sizes_mb: dict[str, int]
    tags: list[str]
    # The instance's last snapshot, if the repository has one.
    parent: str | None


@dataclass(frozen=True)
class Fetch:
    access: Access
    snapshot: str
    name: str
    bytes: int
    # The ids that the user without a fixed id had, if the volume was that user's.
    owner: list[int] | None


def save(settings: Settings, wanted: Save, on_progress: Callable[[int], None]) -> dict[str, Any]:
    work = Path(settings.work_directory)
    own = work / _OWN
    volumes = {_in_snapshot(name): _present(work, volume) for name, volume in wanted.volumes.items()}
    (own / "saved").mkdir(parents=True, exist_ok=True)
    with _new_copy(settings) as target:
        free_bytes = folders.unclaimed_bytes(work)
        taken = moment.copy(volumes, target, free_bytes, wanted.instance, Path(settings.paused_file), wanted.longest_pause)
        for volume in wanted.volumes.values():
            _present(work, volume)
        os.nice(folders.NICENESS)
        saved_file = own / "saved" / min(wanted.volumes.values())
        parent, before = marshal.loads(saved_file.read_bytes()) if saved_file.exists() else ("", {})
        has_parent = parent == wanted.parent
        known, sizes = _mark_changes(target, taken, before if has_parent else {})
        _check_holes(wanted, target, sizes)
        options = ["--ignore-inode", f"--parent={parent}"] if has_parent else ["--force"]
        snapshot = Restic(wanted.access, _with_room(work, on_progress)).back_up(target, sorted(volumes), wanted.tags, *options)
        (own / "saved.new").write_bytes(marshal.dumps((snapshot, known)))
        folders.sync_files(own / "saved.new")
        (own / "saved.new").rename(saved_file)
        for path in (own / "saved").iterdir():
            if folders.find_volume(work, path.name) is None:
                path.unlink()
        described = {
            name: {"bytes": sizes[_in_snapshot(name)], "owner": copies.owner(settings, target / _in_snapshot(name))}
            for name in wanted.volumes
        }
    return {"snapshot": snapshot, "time": taken.time, "pause_seconds": taken.pause_seconds, "volumes": described}


def clean_up(settings: Settings) -> None:
    """Ends the pause of a backup that was killed, and deletes its copy."""
    own = Path(settings.work_directory) / _OWN
    if (own / "copy").exists():
        with suppress(TimeoutError), locks.held(own / "lock", 0):
            _clean_up(settings)


def fetch(settings: Settings, wanted: Fetch, target: Path, on_progress: Callable[[int], None]) -> None:
    """Creates the folder `target` in one step, with the data of one volume."""
    work, partial, name = Path(settings.work_directory), target.with_name(".fetching"), _in_snapshot(wanted.name)
    with locks.held(target.with_name(".fetching-lock")):
        folders.remove(partial)
        if wanted.bytes > (room := max(folders.unclaimed_bytes(work), 0)):
            raise RefusedError(f"its disk has room for {room >> 20} MB, and the data has {wanted.bytes >> 20} MB")
        partial.mkdir()
        try:
            restic = Restic(wanted.access, _with_room(work, on_progress))
            restic.run("restore", "--no-lock", f"--include=/{name}", f"--target={partial}", "--", wanted.snapshot)
            if not (partial / name).is_dir() or (partial / name).is_symlink():
                raise RefusedError(f"the snapshot {wanted.snapshot} lacks the volume {wanted.name}")
            _change_owner(partial / name, *copies.own_ids(settings, wanted.owner))
            folders.sync_disk(partial)
            folders.rename(partial / name, target)
        finally:
            folders.remove(partial)


def _in_snapshot(name: str) -> str:
    """Returns the name of a volume's folder in a snapshot. It has no character that restic reads as a pattern."""
    return quote(name, safe="") if name.strip(".") else name.replace(".", "%2E")


def _present(work: Path, volume: str) -> Path:
    folder = folders.find_volume(work, volume)
    if folder is None:
        raise MissingError(f"the volume {volume} is gone")
    if folders.is_being_restored(work, volume):
        raise RefusedError("`mesostack restore --app` has not finished with it")
    return folder


@contextmanager
def _new_copy(settings: Settings) -> Iterator[Path]:
    own = Path(settings.work_directory) / _OWN
    with locks.held(own / "lock", _LOCK_SECONDS):
        _clean_up(settings)
        (own / "copy").mkdir()
        try:
            yield own / "copy"
        finally:
            _clean_up(settings)


def _clean_up(settings: Settings) -> None:
    pause.resume(Path(settings.paused_file))
    Path(settings.paused_file).unlink(missing_ok=True)
    folders.remove(Path(settings.work_directory) / _OWN / "copy")


def _with_room(work: Path, on_progress: Callable[[int], None]) -> Callable[[int], None]:
    """Adds a check of the disk. Each write of a task takes new room while a clone has the earlier block."""

    def check(read: int) -> None:
        if folders.spare_bytes(work) < 0:
            raise RefusedError("the copy would fill its disk")
        on_progress(read)

    return check


def _check_holes(wanted: Save, target: Path, sizes: dict[str, int]) -> None:
    """restic reads the holes of sparse files, which can take days, and a restore fills them with zeros."""
    for name in wanted.volumes:
        size = sizes[_in_snapshot(name)]
        if size <= wanted.sizes_mb.get(name, 0) << 20:
            continue
        used = folders.used_bytes(target / _in_snapshot(name))
        if used is not None and size > 2 * used:
            raise RefusedError(f"its sparse files would take {size >> 20} MB after a restore: give {name} at least that size")


def _mark_changes(target: Path, taken: moment.Moment, before: _Known) -> tuple[_Known, dict[str, int]]:
    """Gives each file that may have changed another time of modification than it has in the last snapshot.

    restic reads only such files, since all inodes of a copy are new. Returns the files, and the bytes of each volume.
    """
    known: _Known = {}
    sizes = dict.fromkeys(taken.files, 0)
    for name, root in taken.files.items():
        for path, (kind, inode, changed_ns, is_trusted, _) in moment.regular_files(root, name):
            status, earlier = (target / path).lstat(), before.get(path)
            modified_ns = status.st_mtime_ns
            if earlier and earlier[:2] == (inode, changed_ns):
                modified_ns = earlier[2]
            elif earlier and earlier[2] == modified_ns:
                modified_ns += 1
            if modified_ns != status.st_mtime_ns:
                os.utime(target / path, ns=(status.st_atime_ns, modified_ns), follow_symlinks=False)
            known[path] = inode, changed_ns if is_trusted else None, modified_ns
            sizes[name] += 0 if kind == LINK else status.st_size
    return known, sizes


def _change_owner(folder: Path, users: dict[int, int], groups: dict[int, int]) -> None:
    changes = [(f"+{old}", f"+{new}") for old, new in users.items() if old != new]
    changes += [(f":+{old}", f":+{new}") for old, new in groups.items() if old != new]
    for old, new in changes:
        subprocess.run(["chown", "-hRP", f"--from={old}", new, folder], check=True, timeout=folders.LONGEST_SECONDS)
