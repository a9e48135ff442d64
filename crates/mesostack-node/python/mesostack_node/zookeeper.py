"""A small client of ZooKeeper's protocol."""

import socket
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from io import BufferedReader
from pathlib import Path
from typing import NamedTuple

CREATE, DELETE, GET_DATA, GET_CHILDREN, PING, CLOSE, _AUTH = 1, 2, 4, 8, 11, -11, 100
NODE_EXISTS = -110
# Errors of a server that is away, has no quorum, or has closed the connection.
ERRORS = (OSError, struct.error)


class Reply(NamedTuple):
    # Number that grows with each election of ZooKeeper's leader.
    epoch: int
    error: int
    # A refused request has no body.
    body: bytes


def buffer(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def read_login(path: str) -> bytes:
    """Returns the user and the password in a file with ZooKeeper's URL. A cluster without authentication has none."""
    with suppress(OSError):
        return Path(path).read_bytes().removeprefix(b"zk://").rpartition(b"@")[0]
    return b""


class Session:
    def __init__(self, connection: socket.socket, replies: BufferedReader) -> None:
        self._connection, self._replies = connection, replies

    def exchange(self, message: bytes) -> bytes:
        self._connection.sendall(buffer(message))
        return self._replies.read(struct.unpack(">i", self._replies.read(4))[0])

    def ask(self, kind: int, body: bytes = b"") -> Reply:
        reply = self.exchange(struct.pack(">ii", {_AUTH: -4, PING: -2}.get(kind, 1), kind) + body)
        epoch, error = struct.unpack_from(">4xi4xi", reply)
        return Reply(epoch, error, reply[16:])


@contextmanager
def connect(server: tuple[str, int], login: bytes, seconds: int) -> Iterator[Session]:
    """Opens a session. Unless it gets the request CLOSE, the session lasts these seconds longer than its connection."""
    with socket.create_connection(server, 0.5) as connection, connection.makefile("rb") as replies:
        connection.settimeout(2)
        session = Session(connection, replies)
        session.exchange(struct.pack(">iqiq", 0, 0, 1000 * seconds, 0) + buffer(bytes(16)))
        if login:
            session.ask(_AUTH, bytes(4) + buffer(b"digest") + buffer(login))
        yield session
