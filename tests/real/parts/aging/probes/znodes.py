"""Creates the given znodes, and prints the size of each znode of this master's ZooKeeper: znodes.py ADDRESS [PATH…]"""

import json
import socket
import struct
import sys
from pathlib import Path

_CREATE, _DELETE, _GET_CHILDREN_WITH_STAT, _CLOSE, _AUTH = 1, 2, 12, -11, 100
_NO_NODE, _NODE_EXISTS = -101, -110
# The place of the data's length in a znode's stat.
_DATA_LENGTH = ">52xi"
_TRANSACTIONS_IN_HEAP = 500


def _buffer(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Session:
    """A session with the masters' login."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection, self._replies = connection, connection.makefile("rb")
        self._exchange(struct.pack(">iqiq", 0, 0, 30_000, 0) + _buffer(bytes(16)))
        login = Path("/etc/mesostack/mesos-zookeeper").read_bytes().removeprefix(b"zk://").rpartition(b"@")[0]
        self.ask(_AUTH, bytes(4) + _buffer(b"digest") + _buffer(login))

    def _exchange(self, message: bytes) -> bytes:
        self._connection.sendall(_buffer(message))
        return self._replies.read(struct.unpack(">i", self._replies.read(4))[0])

    def ask(self, kind: int, body: bytes, expected_error: int = 0) -> bytes:
        """Returns the body of the reply, which is empty after the expected error."""
        reply = self._exchange(struct.pack(">ii", -4 if kind == _AUTH else 1, kind) + body)
        (error,) = struct.unpack_from(">12xi", reply)
        if error not in (0, expected_error):
            sys.exit(f"ZooKeeper answers a request of the kind {kind} with its error {error}")
        return reply[16:]


def create(session: Session, path: str) -> None:
    rights = struct.pack(">ii", 1, 31) + _buffer(b"auth") + _buffer(b"")
    session.ask(_CREATE, _buffer(path.encode()) + _buffer(b"") + rights + bytes(4), _NODE_EXISTS)


def replace_transactions(session: Session) -> None:
    """Replaces the last transactions, which ZooKeeper keeps in its heap, by equal ones that change nothing."""
    for _ in range(_TRANSACTIONS_IN_HEAP):
        session.ask(_DELETE, _buffer(b"/aging/missing") + struct.pack(">i", -1), _NO_NODE)


def walk(session: Session) -> dict[str, int]:
    sizes, paths = {}, ["/"]
    while paths:
        path = paths.pop()
        if reply := session.ask(_GET_CHILDREN_WITH_STAT, _buffer(path.encode()) + b"\0", _NO_NODE):
            at = 4
            for _ in range(struct.unpack_from(">i", reply)[0]):
                end = at + 4 + struct.unpack_from(">i", reply, at)[0]
                paths.append(f"{path.rstrip('/')}/{reply[at + 4 : end].decode()}")
                at = end
            (sizes[path],) = struct.unpack_from(_DATA_LENGTH, reply, at)
    return sizes


if __name__ == "__main__":
    with socket.create_connection((sys.argv[1], 2181), 30) as server:
        opened = Session(server)
        for new in sys.argv[2:]:
            create(opened, new)
        print(json.dumps(walk(opened)))
        replace_transactions(opened)
        opened.ask(_CLOSE, b"")
