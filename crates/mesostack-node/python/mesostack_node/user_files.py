"""The secrets of applications, and the files USER/NAME in which tasks read them."""

import os
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from . import locks


@dataclass(frozen=True, repr=False)
class Secret:
    users: list[str]
    base64: str


@dataclass(frozen=True)
class Secrets:
    changes: int
    # The name of a removed secret has no values.
    by_name: dict[str, list[Secret]]


def locked(folder: Path) -> AbstractContextManager[None]:
    """Keeps the other writer of the folder waiting: the set-up, or the service `team-secrets`."""
    _make_folder(folder)
    return locks.held(folder / ".lock")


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
