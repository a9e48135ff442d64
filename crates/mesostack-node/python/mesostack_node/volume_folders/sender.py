"""The sending side of one pass. It sends what differs from the previous pass, and reads only the files that may have changed.

A file is unchanged if it has the same inode and the same time of its last change, which no task can set. For the other files,
the digests of their blocks tell what to send.
"""

import errno
import hashlib
import os
import stat
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from typing import Any, Protocol

from . import frames
from .folders import RefusedError
from .frames import Attributes

# A write sets the time of a file's change before it copies the data. No write takes longer than this.
LONGEST_WRITE_NS = 10 * 10**9
_BLOCK = 64 * 1024
_CHUNK = 64 * _BLOCK
_DIGEST_SIZE = 12
_ZEROS = bytes(_BLOCK)
# The digest of a block of zeros, and so of a hole.
_HOLE = bytes(_DIGEST_SIZE)
_THREADS = min(os.cpu_count() or 1, 4)
# Each file takes about 300 bytes of memory during a pass.
MAX_FILES = 3_000_000
MAX_DEPTH = 200
# The errors for a name that a running task has removed, or has given to a file of another kind.
_VANISHED = (errno.ENOENT, errno.ELOOP, errno.ENXIO, errno.EINVAL, errno.ENODATA)
_FILE_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY
# The kind of a further name of a file. All other kinds are those of `stat`.
LINK = -1

# What the receiver has of a file: its kind, its inode, the time of its change, whether a later change would show in that time,
# and its contents. Those of a folder are entries by names, and those of a regular file are digests by the numbers of chunks.
# It is a plain tuple, so that `marshal` can store it.
Entry = tuple[int, int, int, bool, dict[Any, Any]]


class Emit(Protocol):
    """The way of a message to the receiver."""

    def __call__(self, message: list[Any], data: bytes | memoryview = b"", /) -> None:
        pass


class Sender:
    def __init__(self, emit: Emit, trusted_before_ns: int) -> None:
        """A file that has changed since `trusted_before_ns` can change again without getting a new time."""
        self.sent_bytes = 0
        self._emit = emit
        self._trusted_before_ns = trusted_before_ns
        self._first_names: dict[int, list[str]] = {}
        self._files = 0
        self._pool = ThreadPoolExecutor(_THREADS)

    def send(self, root: str, known: Entry | None) -> Entry:
        with self._pool, _opened(root, frames.FOLDER_FLAGS, None) as folder:
            return self._folder(folder, [], known[4] if known else {})

    def _folder(self, folder: int, path: list[str], known: dict[str, Entry]) -> Entry:
        if len(path) > MAX_DEPTH:
            raise RefusedError(f"the volume has folders that are more than {MAX_DEPTH} levels deep")
        status = os.fstat(folder)
        names = sorted(os.listdir(folder))
        self._files += len(names)
        if self._files > MAX_FILES:
            raise RefusedError(f"the volume has more than {MAX_FILES} files")
        for name in known.keys() - names:
            self._emit(["remove", name])
        entries = {}
        for name in names:
            if entry := self._child(folder, [*path, name], known.get(name)):
                entries[name] = entry
            else:
                self._emit(["remove", name])
        self._emit(["leave", _attributes(status, folder)])
        return self._entry(stat.S_IFDIR, status, entries)

    def _child(self, folder: int, path: list[str], known: Entry | None) -> Entry | None:
        """Returns None if the file has vanished."""
        name = path[-1]
        status = None
        with _unless_vanished():
            status = os.stat(name, dir_fd=folder, follow_symlinks=False)
        if status is None:
            return None
        kind = stat.S_IFMT(status.st_mode)
        has_other_names = kind != stat.S_IFDIR and status.st_nlink > 1
        if has_other_names and status.st_ino in self._first_names:
            self._emit(["link", name, self._first_names[status.st_ino]])
            return self._entry(LINK, status, {})
        if known and known[:2] != (kind, status.st_ino):
            self._emit(["remove", name])
            known = None
        if known and kind != stat.S_IFDIR and known[2:4] == (status.st_ctime_ns, True):
            entry: Entry | None = known
        elif kind in (stat.S_IFDIR, stat.S_IFREG):
            entry = self._opened_child(folder, path, status, known[4] if known else {})
        else:
            entry = self._other(folder, name, status)
        if entry and has_other_names:
            self._first_names[status.st_ino] = path
        return entry

    def _opened_child(self, folder: int, path: list[str], listed: os.stat_result, known: dict[Any, Any]) -> Entry | None:
        with ExitStack() as stack:
            opened = None
            with _unless_vanished():
                opened = stack.enter_context(_opened(path[-1], _FILE_FLAGS, folder))
            if opened is None:
                return None
            status = os.fstat(opened)
            if (status.st_ino, stat.S_IFMT(status.st_mode)) != (listed.st_ino, stat.S_IFMT(listed.st_mode)):
                return None
            if stat.S_ISDIR(status.st_mode):
                self._emit(["enter", path[-1]])
                return self._folder(opened, path, known)
            self._emit(["open", path[-1]])
            digests = self._contents(opened, status.st_size, known)
            self._emit(["close", status.st_size, _attributes(status, opened)])
            return self._entry(stat.S_IFREG, status, digests)

    def _other(self, folder: int, name: str, status: os.stat_result) -> Entry | None:
        target = None
        if stat.S_ISLNK(status.st_mode):
            with _unless_vanished():
                target = os.readlink(name, dir_fd=folder)
            if target is None:
                return None
            self._emit(["symlink", name, target, _attributes(status, None)])
        else:
            self._emit(["special", name, status.st_rdev, _attributes(status, None)])
        return self._entry(stat.S_IFMT(status.st_mode), status, {})

    def _entry(self, kind: int, status: os.stat_result, contents: dict[Any, Any]) -> Entry:
        return kind, status.st_ino, status.st_ctime_ns, status.st_ctime_ns < self._trusted_before_ns, contents

    def _contents(self, file: int, size: int, known: dict[int, bytes]) -> dict[int, bytes]:
        """Sends the blocks with new digests. Returns all digests."""
        numbers = sorted({*_chunks_with_data(file, size), *(number for number in known if number * _CHUNK < size)})
        digests = {}
        for number, (data, present) in zip(numbers, self._read_chunks(file, size, numbers), strict=True):
            for start, end in _changed_ranges(known.get(number, b""), present):
                self._emit(["data", number * _CHUNK + start], data[start:end])
                self.sent_bytes += len(data[start:end])
            digests[number] = present
        return digests

    def _ranges(self, file: int, size: int, known: dict[int, bytes], ranges: Iterator[tuple[int, int]]) -> dict[int, bytes]:
        """Sends these ranges, outside of which the file is as `known` says. Their chunks get digests that no data has."""
        unknown = os.urandom(_DIGEST_SIZE) * (_CHUNK // _BLOCK)
        digests = {number: of_chunk for number, of_chunk in known.items() if number * _CHUNK < size}
        digests[(size - 1) // _CHUNK] = unknown
        for start, end in ranges:
            for number in range(start // _CHUNK, (end - 1) // _CHUNK + 1):
                offset = max(start, number * _CHUNK)
                data = os.pread(file, min(end, (number + 1) * _CHUNK) - offset, offset)
                self._emit(["data", offset], data)
                self.sent_bytes += len(data)
                digests[number] = unknown
        return digests

    def _read_chunks(self, file: int, size: int, numbers: list[int]) -> Iterator[tuple[memoryview, bytes]]:
        if len(numbers) < 2:
            yield from (_read_chunk(file, size, number) for number in numbers)
            return
        reading: deque[Future[tuple[memoryview, bytes]]] = deque()
        for number in numbers:
            reading.append(self._pool.submit(_read_chunk, file, size, number))
            if len(reading) > _THREADS:
                yield reading.popleft().result()
        while reading:
            yield reading.popleft().result()


def is_unchanged(root: str, sent: Entry) -> bool:
    """Returns true if no file has changed since a pass has begun to read it."""
    with _opened(root, frames.FOLDER_FLAGS, None) as folder:
        return _is_unchanged_folder(folder, sent)


def _is_unchanged_folder(folder: int, sent: Entry) -> bool:
    if os.fstat(folder).st_ctime_ns != sent[2] or set(os.listdir(folder)) != sent[4].keys():
        return False
    for name, entry in sent[4].items():
        status = os.stat(name, dir_fd=folder, follow_symlinks=False)
        if (status.st_ino, status.st_ctime_ns) != entry[1:3]:
            return False
        if entry[0] == stat.S_IFDIR:
            with _opened(name, frames.FOLDER_FLAGS, folder) as inner:
                if not _is_unchanged_folder(inner, entry):
                    return False
    return True


@contextmanager
def _opened(name: str, flags: int, folder: int | None) -> Iterator[int]:
    descriptor = os.open(name, flags, dir_fd=folder)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def _unless_vanished() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        if error.errno not in _VANISHED:
            raise


def _attributes(status: os.stat_result, opened: int | None) -> dict[str, Any]:
    extended = {}
    if opened is not None:
        for name in os.listxattr(opened):
            with _unless_vanished():
                extended[name] = os.getxattr(opened, name).hex()
    return vars(Attributes(status.st_mode, status.st_uid, status.st_gid, status.st_atime_ns, status.st_mtime_ns, extended))


def _chunks_with_data(file: int, size: int) -> Iterator[int]:
    offset = 0
    while offset < size:
        try:
            start = os.lseek(file, offset, os.SEEK_DATA)
        except OSError as error:
            if error.errno != errno.ENXIO:
                raise
            return
        if start < size:
            yield start // _CHUNK
        offset = (start // _CHUNK + 1) * _CHUNK


def _read_chunk(file: int, size: int, number: int) -> tuple[memoryview, bytes]:
    """Returns the data of a chunk, and the digests of its blocks. Zeros stand for what a running task has cut off."""
    length = min(_CHUNK, size - number * _CHUNK)
    data = memoryview(os.pread(file, length, number * _CHUNK).ljust(length, b"\0"))
    return data, b"".join(_digest(data[start : start + _BLOCK]) for start in range(0, length, _BLOCK))


def _digest(block: memoryview) -> bytes:
    # Only the volume's own task could make two blocks with the same digest.
    return _HOLE if _ZEROS.startswith(block) else hashlib.sha1(block, usedforsecurity=False).digest()[:_DIGEST_SIZE]


def _changed_ranges(known: bytes, present: bytes) -> Iterator[tuple[int, int]]:
    """Lists the starts and ends of the runs of blocks in a chunk whose digests differ."""
    known = known[: len(present)].ljust(len(present), b"\0")
    if known == present:
        return
    start = None
    for block in range(len(present) // _DIGEST_SIZE + 1):
        digest = slice(block * _DIGEST_SIZE, (block + 1) * _DIGEST_SIZE)
        if known[digest] != present[digest]:
            start = block if start is None else start
        elif start is not None:
            yield start * _BLOCK, block * _BLOCK
            start = None
