"""The references in what Marathon 1.11 stores. Each function raises `ValueError` or `LookupError` for another format."""

import json
import re
from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple

# The numbers of fields in the protocol buffers of a group, of a group's member, and of a deployment.
_GROUP_VERSION, _GROUPS, _APPS, _PODS = 2, 4, 6, 7
_MEMBER_ID, _MEMBER_VERSION = 1, 2
_ORIGINAL_ROOT, _TARGET_ROOT = 6, 7
_NUMBER, _BYTES = 0, 2


class Reference(NamedTuple):
    """A version of an application or a pod."""

    # The id with `_` between its parts, which is also the name of its node.
    name: str
    version: int


def version(text: str) -> int:
    """Converts a version to Unix milliseconds. Marathon spells the same version with different numbers of digits."""
    found = re.fullmatch(r"([0-9-]{10}T[0-9:]{8})(?:\.([0-9]{1,9}))?(Z|[+-][0-9:]{5})", text)
    if not found:
        raise ValueError(f"{text!a:.60} is no version")
    seconds = datetime.fromisoformat(found[1] + found[3].replace("Z", "+00:00")).timestamp()
    return int(seconds) * 1000 + int((found[2] or "").ljust(3, "0")[:3])


def version_of_group(data: bytes) -> int:
    return version(dict(_fields(data))[_GROUP_VERSION].decode())


def members_of_group(data: bytes) -> Iterator[Reference]:
    """Lists the applications and pods of a group and of all groups below it."""
    for number, value in _fields(data):
        if number == _GROUPS:
            yield from members_of_group(value)
        elif number in (_APPS, _PODS):
            member = dict(_fields(value))
            yield Reference(member[_MEMBER_ID].decode(), version(member[_MEMBER_VERSION].decode()))


def roots_of_deployment(data: bytes) -> set[int]:
    fields = dict(_fields(data))
    return {version(fields[number].decode()) for number in (_ORIGINAL_ROOT, _TARGET_ROOT)}


def definition_of_instance(name: str, data: bytes) -> Reference:
    """Returns the version that an instance runs. The name of its node is the definition's name, a dot, and a random text."""
    return Reference(name.rpartition(".")[0], version(json.loads(data)["runSpecVersion"]))


def _fields(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Lists the fields of a protocol buffer that are texts or messages."""
    at = 0
    while at < len(data):
        key, at = _number(data, at)
        value, at = _number(data, at)
        if key & 7 == _BYTES and at + value <= len(data):
            yield key >> 3, data[at : at + value]
            at += value
        elif key & 7 != _NUMBER:
            raise ValueError("a node of Marathon has an unknown format")


def _number(data: bytes, at: int) -> tuple[int, int]:
    """Reads a number of variable length. Returns the number and the next offset."""
    number = 0
    for count, byte in enumerate(data[at : at + 10]):
        number |= (byte & 0x7F) << 7 * count
        if byte < 0x80:
            return number, at + count + 1
    raise ValueError("a node of Marathon ends inside a number")
