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
        self.connection, self._replies = connection, replies

    def send(self, messages: list[bytes]) -> None:
        self.connection.sendall(b"".join(map(buffer, messages)))

    def receive(self) -> bytes:
        length = struct.unpack(">i", self._replies.read(4))[0]
        # A shorter list of children would look complete.
        return bytes(struct.unpack(f"{length}s", self._replies.read(length))[0])

    def ask(self, kind: int, body: bytes = b"") -> Reply:
        return self.ask_all(kind, [body])[0]

    def ask_all(self, kind: int, bodies: list[bytes]) -> list[Reply]:
        """Sends all requests before it reads the replies."""
        self.send([struct.pack(">ii", {_AUTH: -4, PING: -2}.get(kind, 1), kind) + body for body in bodies])
        return [self._reply() for _ in bodies]

    def _reply(self) -> Reply:
        reply = self.receive()
        epoch, error = struct.unpack_from(">4xi4xi", reply)
        return Reply(epoch, error, reply[16:])


@contextmanager
def connect(server: tuple[str, int], login: bytes, seconds: int) -> Iterator[Session]:
    """Opens a session. Unless it gets the request CLOSE, the session lasts these seconds longer than its connection."""
    with socket.create_connection(server, 0.5) as connection, connection.makefile("rb") as replies:
        connection.settimeout(2)
        session = Session(connection, replies)
        session.send([struct.pack(">iqiq", 0, 0, 1000 * seconds, 0) + buffer(bytes(16))])
        session.receive()
        if login:
            session.ask(_AUTH, bytes(4) + buffer(b"digest") + buffer(login))
        yield session
