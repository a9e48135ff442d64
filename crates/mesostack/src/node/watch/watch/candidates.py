"""Deletes the candidates that an ended Mesos master or Marathon has left in ZooKeeper: `candidates.py SETTINGS NAME`.

The next election would otherwise wait 10 s, until the ended process's session has expired. systemd runs this program before it
starts the service again, so no running process has a candidate with this master's address.
"""

import json
import os
import re
import socket
import struct
import sys
import time
from contextlib import suppress
from pathlib import Path

# Seconds for which ZooKeeper's own election is awaited after a failure of the service.
_PATIENCE = 3
_DELETE, _GET_DATA, _GET_CHILDREN, _CLOSE, _AUTH = 2, 4, 8, -11, 100


def _buffer(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def delete(server: tuple[str, int], login: bytes, parent: bytes, mark: bytes) -> None:
    """Deletes each child of `parent` that belongs to a session, and whose data has `mark`."""
    with socket.create_connection(server, 0.5) as connection, connection.makefile("rb") as replies:

        def exchange(message: bytes) -> bytes:
            connection.sendall(_buffer(message))
            return replies.read(struct.unpack(">i", replies.read(4))[0])

        def ask(kind: int, body: bytes = b"") -> bytes:
            """Returns the reply without its header. A refused request has nothing there."""
            return exchange(struct.pack(">ii", -4 if kind == _AUTH else 1, kind) + body)[16:]

        connection.settimeout(2)
        exchange(struct.pack(">iqiq", 0, 0, 10_000, 0) + _buffer(bytes(16)))
        if login:
            ask(_AUTH, bytes(4) + _buffer(b"digest") + _buffer(login))
        names = ask(_GET_CHILDREN, _buffer(parent) + b"\0")[4:]
        while names:
            end = 4 + struct.unpack_from(">i", names)[0]
            path, names = _buffer(parent + b"/" + names[4:end]), names[end:]
            # The data is followed by 68 bytes about the node. Bytes 44 to 51 of these are the id of its session.
            node = ask(_GET_DATA, path + b"\0")
            if re.search(rb"(?<![0-9.])" + re.escape(mark), node[4:-68]) and any(node[-24:-16]):
                ask(_DELETE, path + struct.pack(">i", -1))
        ask(_CLOSE)


def main() -> None:
    settings, name = json.loads(Path(sys.argv[1]).read_text()), sys.argv[2]
    address, port = settings["address"], settings["daemons"][name]
    with socket.socket() as connection:
        connection.settimeout(1)
        # A container can outlast the service's own process.
        if connection.connect_ex((address, port)) == 0:
            return
    login = b""
    with suppress(OSError):
        login = Path(settings["zookeeper_login_file"]).read_bytes().removeprefix(b"zk://").rpartition(b"@")[0]
    deadline = time.monotonic() + (_PATIENCE if os.environ.get("SERVICE_RESULT") != "success" else 0)
    parent = b"/mesos" if name == "mesos" else b"/marathon/leader-curator"
    while True:
        for server in sorted(settings["masters"], key=lambda master: master != address)[:3]:
            with suppress(OSError, struct.error):
                delete((server, settings["daemons"]["zookeeper"]), login, parent, f"{address}:{port}".encode())
                return
        if time.monotonic() > deadline:
            return
        time.sleep(0.2)


if __name__ == "__main__":
    main()
