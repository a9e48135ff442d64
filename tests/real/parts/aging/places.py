"""The names under which paths and processes are added up, without the parts that differ from one round to the next."""

import re
from functools import cache

from .measurement import Tree

# The name of the computer with the watcher, in the place of a node's name.
CLIENT = "client"

_VARIABLE = re.compile(
    r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"  # UUID
    r"|\d{4}-\d\d-\d\dT[\d:.]+Z?"  # time
    r"|(?<![0-9a-z])[0-9a-f]{8,}(?![0-9a-z])"  # hash
    r"|\d+"
)
# Marathon spreads its znodes over 16 buckets, and creates each bucket at its first use.
_BUCKET = re.compile(r"^(/marathon/state/\w+)/[0-9a-f](?=/|$)")
# The measurement of a heap makes Java create this socket.
_ATTACH_SOCKET = re.compile(r".*/tmp/\.java_pid\d+")


def is_counted(tree: Tree, path: str) -> bool:
    return not (_BUCKET if tree is Tree.ZNODES else _ATTACH_SOCKET).fullmatch(path)


def node_of(place: str) -> str:
    """Returns the node with which a path or the name of a process begins."""
    return re.split("[: ]", place, maxsplit=1)[0]


@cache
def general(name: str) -> str:
    """Returns a path or the name of a process with a star for each id, time and number. The node stays."""
    node = "" if name.startswith("/") else node_of(name)
    return node + _VARIABLE.sub("*", _BUCKET.sub(r"\1/*", name.removeprefix(node)))


def folder_of(path: str) -> str:
    return general(path.rpartition("/")[0] + "/")
