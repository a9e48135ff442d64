"""Requests for single nodes of ZooKeeper."""

import struct
from contextlib import suppress

from . import zookeeper
from .zookeeper import Reply, Session, buffer

_SET_DATA, _NO_NODE, _BAD_VERSION = 5, -101, -103
# The access rights of a new node: all rights for everyone, or for the session's login.
EVERYONE, OWN_LOGIN = (b"world", b"anyone"), (b"auth", b"")


def create(session: Session, path: str, data: bytes, access: tuple[bytes, bytes]) -> bool:
    """Creates a node. Returns false if it exists."""
    rights = struct.pack(">ii", 1, 31) + b"".join(map(buffer, access))
    return _ask(session, zookeeper.CREATE, path, buffer(data) + rights + bytes(4), zookeeper.NODE_EXISTS) is not None


def read(session: Session, path: str) -> tuple[bytes, int] | None:
    """Returns the data and the version of a node, if it exists."""
    if (reply := _ask(session, zookeeper.GET_DATA, path, b"\0", _NO_NODE)) is None:
        return None
    end = 4 + max(struct.unpack_from(">i", reply.body)[0], 0)
    return reply.body[4:end], struct.unpack_from(">32xi", reply.body, end)[0]


def write(session: Session, path: str, data: bytes, version: int) -> bool:
    """Replaces the data of a node. Returns false if the node has another version by now."""
    return _ask(session, _SET_DATA, path, buffer(data) + struct.pack(">i", version), _BAD_VERSION, _NO_NODE) is not None


def delete(session: Session, path: str, version: int = -1) -> None:
    _ask(session, zookeeper.DELETE, path, struct.pack(">i", version), _BAD_VERSION, _NO_NODE)


def children(session: Session, path: str) -> list[str]:
    reply, names, at = _ask(session, zookeeper.GET_CHILDREN, path, b"\0", _NO_NODE), [], 4
    while reply and at < len(reply.body):
        end = at + 4 + struct.unpack_from(">I", reply.body, at)[0]
        names.append(reply.body[at + 4 : end].decode(errors="replace"))
        at = end
    return names


def close(session: Session) -> None:
    with suppress(*zookeeper.ERRORS):
        session.ask(zookeeper.CLOSE)


def _ask(session: Session, kind: int, path: str, rest: bytes, *expected_errors: int) -> Reply | None:
    reply = session.ask(kind, buffer(path.encode()) + rest)
    if reply.error not in (0, *expected_errors):
        raise ConnectionError(f"ZooKeeper answers a request for {path} with its error {reply.error}")
    return None if reply.error else reply
