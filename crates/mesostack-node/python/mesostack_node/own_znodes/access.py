"""The creation of a node, and the access rights of that node and of all nodes below it."""

import hashlib
import re
from base64 import b64encode

from .. import tickets, znodes
from ..zookeeper import Session

_RESERVED = ("/mesos", "/marathon", "/zookeeper", tickets.ROOT)


def check_path(path: str) -> None:
    """Raises `ValueError` unless the path is that of a user's node directly below the root."""
    if not re.fullmatch(r"/\w[\w.-]{0,99}", path, re.ASCII):
        raise ValueError(f"{path!a} is no path directly below the root; use a slash and a name, such as /locks")
    if path in _RESERVED:
        raise ValueError(f"{path} belongs to the cluster itself; choose another name")


def of_login(login: str) -> tuple[bytes, bytes]:
    """Returns the access rights for `USER:PASSWORD`."""
    return b"digest", login.partition(":")[0].encode() + b":" + b64encode(hashlib.sha1(login.encode()).digest())


def give(session: Session, path: str, access: tuple[bytes, bytes]) -> None:
    znodes.create(session, path, b"", access)
    left = [path]
    while left:
        node = left.pop()
        znodes.set_access(session, node, access)
        left += [f"{node}/{name}" for name in znodes.children(session, node)]
