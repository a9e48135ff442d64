"""A connection to a port at which a team listens, in the network of one of its tasks."""

import ctypes
import re
import socket
import struct
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ..teams import Team

_LISTENS = "0A"
_CLONE_NEWNET = 0x40000000
_CONNECT_SECONDS = 10
# Docker can turn IPv6 off in a container, also on loopback.
_OF_WILDCARDS = {"0.0.0.0": ["127.0.0.1"], "::": ["::1", "127.0.0.1"]}


class _Socket(NamedTuple):
    own: tuple[str, int]
    peer: tuple[str, int]
    listens: bool
    owner: int


def addresses(team: Team, process: Path, port: int) -> list[str]:
    """Lists the addresses at which the port leads to the team. There are none if another user has the same port."""
    listeners = [one for one in _sockets(process, port) if one.listens]
    if not {one.owner for one in listeners} <= {user.id for user in team.users}:
        return []
    return [address for one in listeners[:1] for address in _OF_WILDCARDS.get(one.own[0], [one.own[0]])]


def connect(team: Team, process: Path, port: int) -> socket.socket | None:
    """Connects from within the process's network. Returns None unless the team's listener has got the connection."""
    for address in addresses(team, process, port):
        # The thread stays in that network, so it serves nothing else.
        with suppress(OSError), ThreadPoolExecutor(1) as thread:
            server = thread.submit(_connect_in_network, process, (address, port)).result()
            # A task can listen at another machine's address, or at a port that the agent maps to another container.
            with suppress(OSError):
                if any((one.own, one.peer) == ((address, port), server.getsockname()[:2]) for one in _sockets(process, port)):
                    return server
            server.close()
    return None


def _connect_in_network(process: Path, target: tuple[str, int]) -> socket.socket:
    with (process / "ns/net").open() as namespace:
        if ctypes.CDLL(None).setns(namespace.fileno(), _CLONE_NEWNET):
            raise OSError("the task's network cannot be entered")
    return socket.create_connection(target, _CONNECT_SECONDS)


def _sockets(process: Path, port: int) -> Iterator[_Socket]:
    """Lists the sockets of TCP that have this port in the process's network."""
    for family, table in ((socket.AF_INET, "tcp"), (socket.AF_INET6, "tcp6")):
        with suppress(FileNotFoundError), (process / "net" / table).open() as lines:
            next(lines)
            for _, own, peer, state, _, _, _, owner, *_ in map(str.split, lines):
                if own.endswith(f":{port:04X}"):
                    yield _Socket(_end(family, own), _end(family, peer), state == _LISTENS, int(owner))


def _end(family: int, text: str) -> tuple[str, int]:
    words, _, port = text.partition(":")
    packed = b"".join(struct.pack("=I", int(word, 16)) for word in re.findall(".{8}", words))
    return socket.inet_ntop(family, packed).removeprefix("::ffff:"), int(port, 16)
