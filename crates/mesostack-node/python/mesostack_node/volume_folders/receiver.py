"""The receiving side of one pass. It writes only below its folder, whatever the messages say."""

import os
import stat
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO

from . import folders, frames
from .folders import RefusedError
from .frames import Attributes

_FILE_FLAGS = os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK
# The bytes between two checks of the disk's room. Each file counts as a block.
_CHECKED_BYTES = 16 * 1024 * 1024
_FILE_BYTES = 4096


class Receiver:
    def __init__(
        self, root: Path, users: dict[int, int], groups: dict[int, int], on_written: Callable[[int], None] = lambda _: None
    ) -> None:
        """`users` and `groups` have this agent's ids for those of the sender that differ."""
        self._on_written = on_written
        self._root, self._users, self._groups = root, users, groups
        self._folders = [os.open(root, frames.FOLDER_FLAGS)]
        self._file = -1
        self._unchecked_bytes = _CHECKED_BYTES
        self._written_bytes = 0

    def receive(self, stream: BinaryIO) -> None:
        """Carries the messages out, until the sender leaves the root."""
        while self._folders:
            self.take(*frames.read(stream))

    def take(self, message: list[Any], data: bytes | memoryview = b"") -> None:
        self._check_room(len(data) or _FILE_BYTES)
        self._carry_out(message, data)
        self._written_bytes += len(data)

    def close(self) -> None:
        """Closes what a pass that has failed has left open."""
        for descriptor in {*self._folders, self._file} - {-1}:
            os.close(descriptor)

    def _check_room(self, further_bytes: int) -> None:
        self._unchecked_bytes += further_bytes
        if self._unchecked_bytes > _CHECKED_BYTES:
            self._unchecked_bytes = 0
            self._on_written(self._written_bytes)
            self._written_bytes = 0
            if folders.spare_bytes(self._root) < 0:
                raise RefusedError("the copy would fill the disk that gets it")

    def _carry_out(self, message: list[Any], data: bytes | memoryview) -> None:
        folder = self._folders[-1]
        match message:
            case ["enter", name]:
                with suppress(FileExistsError):
                    os.mkdir(_checked(name), dir_fd=folder)
                self._folders.append(os.open(name, frames.FOLDER_FLAGS, dir_fd=folder))
            case ["leave", attributes]:
                self._set_attributes(folder, Attributes(**attributes))
                os.close(self._folders.pop())
            case ["remove", name]:
                _remove(folder, _checked(name))
            case ["open", name]:
                self._file = _open_regular(folder, _checked(name))
            case ["data", offset]:
                if os.pwrite(self._file, data, offset) < len(data):
                    raise RefusedError("the disk that gets the copy is full")
            case ["close", size, attributes]:
                os.ftruncate(self._file, size)
                self._set_attributes(self._file, Attributes(**attributes))
                os.close(self._file)
                self._file = -1
            case ["symlink", name, target, attributes]:
                _remove(folder, _checked(name))
                os.symlink(target, name, dir_fd=folder)
                self._set_attributes_by_name(folder, name, Attributes(**attributes))
            case ["special", name, device, attributes]:
                _remove(folder, _checked(name))
                os.mknod(name, stat.S_IFMT(attributes["mode"]), device, dir_fd=folder)
                self._set_attributes_by_name(folder, name, Attributes(**attributes))
                os.chmod(name, stat.S_IMODE(attributes["mode"]), dir_fd=folder)
            case ["link", name, path]:
                _remove(folder, _checked(name))
                self._link(folder, name, path)
            case _:
                raise RefusedError(f"the other agent does not know the message {message[0]}")

    def _link(self, folder: int, name: str, path: list[str]) -> None:
        parent = os.dup(self._folders[0])
        for step in path[:-1]:
            inner = os.open(_checked(step), frames.FOLDER_FLAGS, dir_fd=parent)
            os.close(parent)
            parent = inner
        os.link(_checked(path[-1]), name, src_dir_fd=parent, dst_dir_fd=folder, follow_symlinks=False)
        os.close(parent)

    def _owner(self, attributes: Attributes) -> tuple[int, int]:
        return self._users.get(attributes.user, attributes.user), self._groups.get(attributes.group, attributes.group)

    def _set_attributes(self, opened: int, attributes: Attributes) -> None:
        """A new owner clears some bits of the mode, and the capabilities. So the owner comes first."""
        os.chown(opened, *self._owner(attributes))
        for name in set(os.listxattr(opened)) - attributes.extended.keys():
            os.removexattr(opened, name)
        for name, value in attributes.extended.items():
            os.setxattr(opened, name, bytes.fromhex(value))
        os.chmod(opened, stat.S_IMODE(attributes.mode))
        os.utime(opened, ns=(attributes.accessed_ns, attributes.modified_ns))

    def _set_attributes_by_name(self, folder: int, name: str, attributes: Attributes) -> None:
        os.chown(name, *self._owner(attributes), dir_fd=folder, follow_symlinks=False)
        os.utime(name, ns=(attributes.accessed_ns, attributes.modified_ns), dir_fd=folder, follow_symlinks=False)


def _checked(name: str) -> str:
    if name in ("", ".", "..") or "/" in name:
        raise RefusedError(f"{name!a} is no name of a file")
    return name


def _open_regular(folder: int, name: str) -> int:
    with suppress(FileNotFoundError):
        if not stat.S_ISREG(os.stat(name, dir_fd=folder, follow_symlinks=False).st_mode):
            raise RefusedError(f"{name!a} is no regular file")
    return os.open(name, _FILE_FLAGS, 0o600, dir_fd=folder)


def _remove(folder: int, name: str) -> None:
    try:
        os.unlink(name, dir_fd=folder)
    except FileNotFoundError:
        pass
    except IsADirectoryError:
        inner = os.open(name, frames.FOLDER_FLAGS, dir_fd=folder)
        for child in os.listdir(inner):  # noqa: PTH208 - a Path cannot stand for an open folder
            _remove(inner, child)
        os.close(inner)
        os.rmdir(name, dir_fd=folder)
