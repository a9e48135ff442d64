"""JSON as values of dataclasses, for settings and for messages."""

from dataclasses import fields, is_dataclass
from types import UnionType
from typing import Any, TypeVar, cast, get_args, get_origin

T = TypeVar("T")
# Errors of a text that is not JSON, or of a value that has another type.
ERRORS = (ValueError, TypeError, RecursionError)


def read(kind: type[T], value: object) -> T:
    """Converts parsed JSON. Ignores unknown fields. Only a field whose type allows None may be missing."""
    return cast(T, _read(kind, value))


def _read(kind: Any, value: Any) -> Any:
    origin, items = get_origin(kind), get_args(kind)
    if origin is UnionType:
        return None if value is None else _read(items[0], value)
    expected: Any = dict if is_dataclass(kind) else int | float if kind is float else origin or kind
    if not isinstance(value, expected):
        raise TypeError(f"{value!r} is no {kind}")
    if origin is list:
        return [_read(items[0], one) for one in value]
    if origin is dict:
        return {name: _read(items[1], one) for name, one in value.items()}
    if isinstance(kind, type) and is_dataclass(kind):
        return kind(*(_read(field.type, value.get(field.name)) for field in fields(kind)))
    return value
