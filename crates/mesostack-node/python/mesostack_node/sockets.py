"""The sockets of TCP that Linux lists in /proc."""

import re
import socket
import struct
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

_LISTENS = "0A"
_TABLES = {socket.AF_INET: "tcp", socket.AF_INET6: "tcp6"}


class Socket(NamedTuple):
    own: tuple[str, int]
    peer: tuple[str, int]
    owner: int


def listening(process: Path, port: int, family: socket.AddressFamily) -> Iterator[Socket]:
    """Lists the sockets that listen at this port in the process's network."""
    for state, found in _read(process, family, port):
        # The kernel lists the listening sockets first, and the rest of the table takes long.
        if state != _LISTENS:
            return
        if found:
            yield found


def with_port(process: Path, port: int, family: socket.AddressFamily) -> Iterator[Socket]:
    """Lists all sockets that have this port in the process's network."""
    return (found for _, found in _read(process, family, port) if found)


def _read(process: Path, family: socket.AddressFamily, port: int) -> Iterator[tuple[str, Socket | None]]:
    """Yields the state of each socket, and the socket itself if it has the port."""
    ending = f":{port:04X}"
    with suppress(FileNotFoundError), (process / "net" / _TABLES[family]).open() as lines:
        next(lines)
        for _, own, peer, state, _, _, _, owner, *_ in map(str.split, lines):
            yield state, Socket(_end(family, own), _end(family, peer), int(owner)) if own.endswith(ending) else None


def _end(family: socket.AddressFamily, text: str) -> tuple[str, int]:
    words, _, port = text.partition(":")
    packed = b"".join(struct.pack("=I", int(word, 16)) for word in re.findall(".{8}", words))
    return socket.inet_ntop(family, packed).removeprefix("::ffff:"), int(port, 16)
