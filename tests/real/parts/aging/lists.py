"""The lists in the JSON that Mesos answers with, as a tree."""

from collections.abc import Iterator
from typing import Any


def members(value: Any, path: str) -> Iterator[str]:
    """Returns a path for each member of each list. A member's name is its id, or else its position."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from members(inner, f"{path}/{key}")
    elif isinstance(value, list):
        for position, inner in enumerate(value):
            name = inner.get("id", position) if isinstance(inner, dict) else position
            own = f"{path}/{name.get('value') if isinstance(name, dict) else name}"
            yield own
            yield from members(inner, own)
