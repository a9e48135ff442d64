"""Requests for the nodes of ZooKeeper."""

import struct
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import NamedTuple

from . import zookeeper
from .zookeeper import Reply, Session, buffer

_EXISTS, _SET_DATA, _SET_ACL = 3, 5, 7
_NO_NODE, _BAD_VERSION, _NOT_EMPTY = -101, -103, -111
# The number of requests that are sent before their replies are read. A server stops reading at 1,000 open requests.
_BATCH = 200
# The access rights of a new node: all rights for everyone, or for the session's login.
EVERYONE, OWN_LOGIN = (b"world", b"anyone"), (b"auth", b"")


class Stat(NamedTuple):
    path: str
    # The numbers of the transactions that have created the node, and that have last written its data.
    created: int
    written: int
    version: int
    children: int


@contextmanager
def session(masters: list[str], port: int, login: bytes, seconds: int) -> Iterator[Session]:
    """Opens a session with the first server that serves, and closes the session afterwards."""
    with ExitStack() as stack:
        for master in masters:
            try:
                opened = stack.enter_context(zookeeper.connect((master, port), login, seconds))
            except zookeeper.ERRORS:
                continue
            stack.callback(close, opened)
            yield opened
            return
    raise ConnectionError("no ZooKeeper server answers")


def create(session: Session, path: str, data: bytes, access: tuple[bytes, bytes], is_ephemeral: bool = False) -> bool:
    """Creates a node. Returns false if it exists."""
    rest = buffer(data) + _all_rights(access) + struct.pack(">i", is_ephemeral)
    return _ask(session, zookeeper.CREATE, path, rest, zookeeper.NODE_EXISTS) is not None


def set_access(session: Session, path: str, access: tuple[bytes, bytes]) -> None:
    _ask(session, _SET_ACL, path, _all_rights(access) + struct.pack(">i", -1), _NO_NODE)


def _all_rights(access: tuple[bytes, bytes]) -> bytes:
    return struct.pack(">ii", 1, 31) + b"".join(map(buffer, access))


def stats(session: Session, paths: list[str]) -> list[Stat]:
    """Describes those of the nodes that exist."""
    replies = _ask_all(session, _EXISTS, [(path, b"\0") for path in paths], _NO_NODE)
    found = zip(paths, replies, strict=True)
    return [Stat(path, *struct.unpack_from(">qq16xi20xi", reply.body)) for path, reply in found if reply]


def delete_unchanged(session: Session, nodes: list[Stat]) -> None:
    """Deletes nodes in this order. A node stays if it has been written since it was described, or if it has children."""
    requests = [(node.path, struct.pack(">i", node.version)) for node in nodes]
    for _ in _ask_all(session, zookeeper.DELETE, requests, _BAD_VERSION, _NO_NODE, _NOT_EMPTY):
        pass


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
    return next(_ask_all(session, kind, [(path, rest)], *expected_errors))


def _ask_all(session: Session, kind: int, requests: list[tuple[str, bytes]], *expected_errors: int) -> Iterator[Reply | None]:
    """Sends requests, each given by its path and its other fields. Yields None for an expected error."""
    for start in range(0, len(requests), _BATCH):
        batch = requests[start : start + _BATCH]
        replies = session.ask_all(kind, [buffer(path.encode()) + rest for path, rest in batch])
        for (path, _), reply in zip(batch, replies, strict=True):
            if reply.error not in (0, *expected_errors):
                raise ConnectionError(f"ZooKeeper answers a request for {path} with its error {reply.error}")
            yield None if reply.error else reply
