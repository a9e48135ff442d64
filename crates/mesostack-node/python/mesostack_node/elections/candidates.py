"""Deletes the candidates that an ended Mesos master or Marathon has left in ZooKeeper.

The next election would otherwise wait 10 s, until the ended process's session has expired. systemd runs this program before it
starts the service again, so no running process has a candidate with this master's address.
"""

import os
import re
import socket
import struct
import time
from contextlib import suppress

from .. import zookeeper
from ..zookeeper import buffer
from .settings import Settings

# Seconds for which ZooKeeper's own election is awaited after a failure of the service.
_ELECTION_SECONDS = 3


def delete(server: tuple[str, int], login: bytes, parent: bytes, mark: bytes) -> None:
    """Deletes each child of `parent` that belongs to a session, and whose data has `mark`."""
    with zookeeper.connect(server, login, 10) as session:
        names = session.ask(zookeeper.GET_CHILDREN, buffer(parent) + b"\0").body[4:]
        while names:
            end = 4 + struct.unpack_from(">i", names)[0]
            path, names = buffer(parent + b"/" + names[4:end]), names[end:]
            # The data is followed by 68 bytes about the node. Bytes 44 to 51 of these are the id of its session.
            node = session.ask(zookeeper.GET_DATA, path + b"\0").body
            if re.search(rb"(?<![0-9.])" + re.escape(mark), node[4:-68]) and any(node[-24:-16]):
                session.ask(zookeeper.DELETE, path + struct.pack(">i", -1))
        session.ask(zookeeper.CLOSE)


def delete_ended(settings: Settings, parent: bytes, port: int) -> None:
    """Deletes the candidates of this master's daemon with this port, unless the daemon still listens."""
    address = settings.address
    with socket.socket() as connection:
        connection.settimeout(1)
        # A container can outlast the service's own process.
        if connection.connect_ex((address, port)) == 0:
            return
    login = zookeeper.read_login(settings.login_file)
    deadline = time.monotonic() + (_ELECTION_SECONDS if os.environ.get("SERVICE_RESULT") != "success" else 0)
    while True:
        for server in sorted(settings.masters, key=lambda master: master != address)[:3]:
            with suppress(*zookeeper.ERRORS):
                delete((server, settings.daemons.zookeeper.port), login, parent, f"{address}:{port}".encode())
                return
        if time.monotonic() > deadline:
            return
        time.sleep(0.2)
