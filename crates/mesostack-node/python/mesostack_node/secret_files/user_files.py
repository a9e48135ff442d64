"""The files USER/NAME that tasks read."""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Keeps the other writer of the folder waiting: the set-up, or the service `team-secrets`."""
    _make_folder(folder)
    with os.fdopen(os.open(folder / ".lock", os.O_WRONLY | os.O_CREAT, 0o600), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def write(path: Path, value: bytes, owner: int) -> None:
    # The folders belong to root, since a user must not replace anything in a folder to which root writes.
    _make_folder(path.parent)
    if path.is_file() and path.stat().st_uid == owner and path.read_bytes() == value:
        return
    new = path.with_name(".new")
    new.unlink(missing_ok=True)
    with os.fdopen(os.open(new, os.O_WRONLY | os.O_CREAT, 0o400), "wb") as file:
        file.write(value)
        file.flush()
        os.fchown(file.fileno(), owner, -1)
        os.fsync(file.fileno())
    new.replace(path)


def _make_folder(folder: Path) -> None:
    if not folder.is_dir():
        folder.mkdir()
        folder.chmod(0o711)
