"""The daemons of a master, as the watch and the elections know them."""

import socket
from contextlib import suppress
from dataclasses import dataclass


@dataclass(frozen=True)
class Daemon:
    unit: str
    port: int


@dataclass(frozen=True)
class Daemons:
    mesos: Daemon
    marathon: Daemon
    zookeeper: Daemon


def marathon_leads(address: str, port: int, seconds: float) -> bool:
    """Asks a Marathon. With this header, an instance that does not lead refuses the request instead of forwarding it."""
    with suppress(OSError), socket.create_connection((address, port), seconds) as connection:
        connection.sendall(f"GET /ping HTTP/1.0\r\nX-Marathon-Via: 1.1 {address}:{port}\r\n\r\n".encode())
        return connection.recv(999).split()[1:2] == [b"200"]
    return False
