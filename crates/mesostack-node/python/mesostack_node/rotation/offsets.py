"""The file `stdout.offsets`, which says where `stdout.1` and `stdout` begin in the whole output. Readers find gaps with it."""

import json
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass

from .. import typed_json

# The file always has this size and is overwritten in place, which also works on a full disk.
_SIZE = 256


@dataclass(frozen=True)
class Offsets:
    rotated: int = 0
    present: int = 0
    # False if the last rotation may have lost bytes between the two files.
    is_exact: bool = True
    # True during a rotation. Readers wait meanwhile.
    is_changing: bool = False


def read(folder: int, output: str) -> Offsets:
    """Returns the offsets of the output with this name. Without a valid file, the offsets are 0."""
    with suppress(OSError, *typed_json.ERRORS), _opened(folder, output, os.O_RDONLY) as file:
        return typed_json.read(Offsets, json.loads(os.pread(file, _SIZE, 0)))
    return Offsets()


def write(folder: int, output: str, offsets: Offsets) -> None:
    """Writes the offsets if possible. The rotation has to happen in any case."""
    with suppress(OSError), _opened(folder, output, os.O_WRONLY | os.O_CREAT) as file:
        os.pwrite(file, json.dumps(asdict(offsets)).encode().ljust(_SIZE), 0)


@contextmanager
def _opened(folder: int, output: str, flags: int) -> Iterator[int]:
    file = os.open(f"{output}.offsets", flags | os.O_NOFOLLOW | os.O_NONBLOCK, 0o644, dir_fd=folder)
    try:
        if not stat.S_ISREG((status := os.fstat(file)).st_mode) or status.st_nlink != 1:
            raise OSError("the task has replaced the file")
        yield file
    finally:
        os.close(file)
