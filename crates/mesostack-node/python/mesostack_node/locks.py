"""Locks between the processes of a node."""

import fcntl
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

_PAUSE = 0.02


@contextmanager
def held(path: Path, seconds: float = 120) -> Iterator[None]:
    """Takes the lock of this file. Raises `TimeoutError` if another process keeps it for these seconds."""
    deadline = time.monotonic() + seconds
    # Whoever can open the file can keep the lock.
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
        while not _takes(file.fileno()):
            if time.monotonic() > deadline:
                raise TimeoutError(f"another process has kept the lock {path} for {seconds} s: `lslocks` names it")
            time.sleep(_PAUSE)
        yield


def _takes(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True
