"""The fields of a message in Protobuf's wire format, in the shape that Mesos gives the same message in JSON."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

_NUMBER, _WITH_LENGTH = 0, 2
_FIXED_SIZES = {1: 8, 5: 4}
_MAX_NUMBER_BYTES = 10


@dataclass(frozen=True)
class Field:
    name: str
    # The fields of an inner message by their numbers, or None for a text.
    fields: "dict[int, Field] | None" = None
    is_repeated: bool = False


def decode(data: bytes, fields: dict[int, Field]) -> dict[str, Any]:
    """Returns the values of these fields. Raises ValueError for a second value of a field, which Mesos would merge."""
    message: dict[str, Any] = {}
    for number, kind, content in _parts(data):
        field = fields.get(number)
        if field is None:
            continue
        if kind != _WITH_LENGTH:
            raise ValueError(f"{field.name} has the wrong type")
        value = content.decode() if field.fields is None else decode(content, field.fields)
        if field.is_repeated:
            message.setdefault(field.name, []).append(value)
        elif field.name in message:
            raise ValueError(f"{field.name} has two values")
        else:
            message[field.name] = value
    return message


def number_in(data: bytes, wanted: int) -> int | None:
    """Returns the value of a field that is a number or an enum."""
    values = (_number(content, 0)[0] for number, kind, content in _parts(data) if (number, kind) == (wanted, _NUMBER))
    return next(values, None)


def _parts(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yields the number, the wire type and the content of each field."""
    at = 0
    while at < len(data):
        key, at = _number(data, at)
        kind = key & 7
        # Mesos would read only the lower 32 bits, and so find a field that this function takes for another.
        if key >> 32:
            raise ValueError("a field's number is too large")
        if kind == _NUMBER:
            size = _number(data, at)[1] - at
        elif kind == _WITH_LENGTH:
            size, at = _number(data, at)
        elif kind in _FIXED_SIZES:
            size = _FIXED_SIZES[kind]
        else:
            raise ValueError(f"a field has the wire type {kind}")
        if at + size > len(data):
            raise ValueError("a field is cut off")
        yield key >> 3, kind, data[at : at + size]
        at += size


def _number(data: bytes, start: int) -> tuple[int, int]:
    """Returns the number at this position, and the position after it."""
    value = 0
    for index, byte in enumerate(data[start : start + _MAX_NUMBER_BYTES]):
        value |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            return value, start + index + 1
    raise ValueError("a number has no end")
