"""The frames on the connection of a session: a byte for the kind, four for the length, and the content.

`session.rs` is the client.
"""

import socket
import struct
from collections.abc import Iterator
from enum import IntEnum
from io import BufferedIOBase
from threading import Lock

_HEAD = struct.Struct(">BI")
MAX_BYTES = 1 << 16


class Kind(IntEnum):
    # From the client. Input without content is the end of the input.
    INPUT = 0
    # The numbers of rows and of columns, with two bytes each.
    SIZE = 1
    # To the client. Output without content keeps the connection open.
    OUTPUT = 2
    ERRORS = 3
    # The last frame, with the exit status in one byte.
    EXIT = 4


class Connection:
    def __init__(self, client: socket.socket, received: BufferedIOBase) -> None:
        self.client, self._received, self._sending = client, received, Lock()

    def send(self, kind: Kind, content: bytes = b"") -> None:
        with self._sending:
            self.client.sendall(_HEAD.pack(kind, len(content)) + content)

    def __iter__(self) -> Iterator[tuple[int, bytes]]:
        """Yields the client's frames, until the connection ends or a frame is too long."""
        while len(head := self._received.read(_HEAD.size)) == _HEAD.size:
            kind, length = _HEAD.unpack(head)
            if length > MAX_BYTES:
                return
            yield kind, self._received.read(length)
