"""The time of the last large deletion of Marathon's versions. `mesostack status` ignores Marathon's exits before that time.

Each master records that time itself, also if another master deletes, or if the deletion takes several runs.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

# The number of versions that Marathon can certainly list.
_READABLE_VERSIONS = 100_000


@contextmanager
def recorded_in(file: Path, versions: int) -> Iterator[None]:
    """Surrounds a deletion that begins with this number of versions."""
    begun = file.with_suffix(".begun")
    if versions > _READABLE_VERSIONS:
        begun.touch()
    yield
    if begun.exists():
        file.touch()
        begun.unlink()
