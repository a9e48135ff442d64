"""Clones of files, which share their blocks with the original on XFS and Btrfs.

A write to such an original gets a new block of the disk. So a pass keeps a clone of each large file that it has sent, and the
next pass reads only the parts of the file whose blocks are no longer those of the clone.
"""

import fcntl
import hashlib
import os
import struct
import time
from collections.abc import Iterator
from pathlib import Path

from . import folders, sender

_FICLONE, _FIEMAP = 0x40049409, 0xC020660B
# The kernel's `fiemap` and `fiemap_extent`, and the flag that first writes the file to the disk.
_REQUEST, _EXTENT = struct.Struct("=QQIII4x"), struct.Struct("=QQQ16xI12x")
_SYNC = 1
_EXTENTS_OF_REQUEST = 4096
# The flag of an extent that reads as zeros, and the flags that leave an extent's address valid: last, merged and shared.
_UNWRITTEN, _HARMLESS = 0x800, 0x1 | 0x1000 | 0x2000
_END = 2**63 - 1
# A smaller file is quickly read again, and an older one will hardly change.
_SMALLEST_BYTES = 1024 * 1024
_RECENT_SECONDS = 3600


def clone(original: int, target: int) -> None:
    fcntl.ioctl(target, _FICLONE, original)


class CloningSender(sender.Sender):
    def __init__(self, emit: sender.Emit, trusted_before_ns: int, work: Path, own: Path) -> None:
        """`own` is the folder for this volume's data in the work directory."""
        super().__init__(emit, trusted_before_ns)
        self._work, self._own, self._clones = work, own, own / "clones"
        self._clones.mkdir(exist_ok=True)
        self._cloned_bytes = sum(map(_allocated_bytes, self._clones.iterdir()))

    def _contents(self, file: int, size: int, known: dict[int, bytes]) -> dict[int, bytes]:
        if size < _SMALLEST_BYTES:
            return super()._contents(file, size, known)
        earlier, new = self._path_of(known), self._clones / "new"
        self._cloned_bytes -= _allocated_bytes(earlier)
        with new.open("w+b") as copy:
            is_cloned = self._try_clone(file, size, copy.fileno())
            if is_cloned and earlier.exists():
                with earlier.open("rb") as before:
                    digests = self._ranges(copy.fileno(), size, known, _differences(before.fileno(), copy.fileno(), size))
            else:
                digests = super()._contents(copy.fileno() if is_cloned else file, size, known)
        earlier.unlink(missing_ok=True)
        if is_cloned:
            new.rename(self._path_of(digests))
        return digests

    def _path_of(self, digests: dict[int, bytes]) -> Path:
        """Names a clone after its contents, since a task can give a file's name and inode to another file."""
        name = hashlib.sha256()
        for number, of_chunk in sorted(digests.items()):
            name.update(number.to_bytes(8, "big") + of_chunk)
        return self._clones / name.hexdigest()

    def _try_clone(self, file: int, size: int, target: int) -> bool:
        status = os.fstat(file)
        cloned_bytes = self._cloned_bytes + status.st_blocks * 512
        if status.st_ctime < time.time() - _RECENT_SECONDS:
            return False
        try:
            clone(file, target)
        except OSError:
            return False
        # A task can write all blocks again, and the clone then takes room of its own.
        has_room = folders.claim_room(self._work, self._own, cloned_bytes)
        os.ftruncate(target, size if has_room else 0)
        if has_room:
            self._cloned_bytes = cloned_bytes
        return has_room


def _allocated_bytes(path: Path) -> int:
    try:
        return path.stat().st_blocks * 512
    except FileNotFoundError:
        return 0


def _differences(earlier: int, present: int, size: int) -> Iterator[tuple[int, int]]:
    """Lists the starts and ends of the ranges in which two files can have different data."""
    old, new = _pieces(earlier), _pieces(present)
    start = old_end = new_end = 0
    old_place = new_place = None
    while start < size:
        if old_end == start:
            old_end, old_place = next(old)
        if new_end == start:
            new_end, new_place = next(new)
        end = min(old_end, new_end, size)
        if old_place != new_place and start < end:
            yield start, end
        start = end


def _pieces(file: int) -> Iterator[tuple[int, object]]:
    """Lists the end of each piece of a file, with its place on the disk. Pieces with equal places have the same data."""
    end = 0
    while extents := _extents_after(file, end):
        for offset, address, length, flags in extents:
            if offset > end:
                yield offset, None
            end = offset + length
            if flags & ~_HARMLESS == _UNWRITTEN:
                yield end, None
            else:
                # A new object equals no other.
                yield end, object() if flags & ~_HARMLESS else address - offset
    yield _END, None


def _extents_after(file: int, offset: int) -> list[tuple[int, int, int, int]]:
    reply = bytearray(_REQUEST.size + _EXTENTS_OF_REQUEST * _EXTENT.size)
    _REQUEST.pack_into(reply, 0, offset, _END - offset, _SYNC, 0, _EXTENTS_OF_REQUEST)
    fcntl.ioctl(file, _FIEMAP, reply)
    count = _REQUEST.unpack_from(reply)[3]
    return list(_EXTENT.iter_unpack(reply[_REQUEST.size : _REQUEST.size + count * _EXTENT.size]))
