"""Files that other programs read at any time, and after a loss of power."""

import os
from pathlib import Path


def write(path: Path, text: str) -> bool:
    """Replaces a file in one step. Returns false if it had this text already."""
    data = text.encode()
    if path.exists() and path.read_bytes() == data:
        return False
    new = path.with_name(f".{path.name}.new")
    with new.open("wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
    new.replace(path)
    return True
