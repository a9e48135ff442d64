"""The copy of the log of changes in ZooKeeper, which outlasts the masters' machines. `change_log.rs` reads that copy.

The log is a row of numbered nodes with whole lines. A killed run can store lines twice, so the reader removes repetitions.
"""

import shutil
import subprocess
from collections import deque
from collections.abc import Iterable
from pathlib import Path

from .. import znodes
from ..zookeeper import Session
from .settings import Changes

ROOT = "/marathon/mesostack-changes"
# A node takes no further line when it has this number of bytes. ZooKeeper logs a whole node for each addition.
NODE_SIZE = 16_000
KEPT_NODES = 128
# More lines than these nodes can take.
_MAX_LINES = 50_000


def copy_new(session: Session, access: tuple[bytes, bytes], settings: Changes) -> None:
    """Stores the lines that the journal has got since the last copy."""
    cursor = Path(settings.cursor_file)
    next_cursor = cursor.with_suffix(".next")
    next_cursor.unlink(missing_ok=True)
    if cursor.exists():
        shutil.copyfile(cursor, next_cursor)
    command = ["timeout", "60", "journalctl", "--quiet", "--output=cat", f"--cursor-file={next_cursor}", *settings.matches]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as journal:
        lines = deque((line for line in journal.stdout or () if line.startswith(b"change ")), _MAX_LINES)
    if journal.returncode:
        raise subprocess.CalledProcessError(journal.returncode, command)
    if lines:
        append(session, access, lines)
    if next_cursor.exists():
        next_cursor.replace(cursor)


def append(session: Session, access: tuple[bytes, bytes], lines: Iterable[bytes]) -> None:
    """Adds lines to the newest nodes, and deletes the oldest nodes. All masters do so at the same second."""
    znodes.create(session, ROOT, b"", access)
    number = max(_numbers(session), default=0)
    waiting = deque(lines)
    while waiting:
        znodes.create(session, _path(number), b"", access)
        data, version = znodes.read(session, _path(number)) or (b"", 0)
        if len(data) >= NODE_SIZE:
            number += 1
            continue
        added = []
        while waiting and len(data) < NODE_SIZE:
            added.append(waiting.popleft())
            data += added[-1]
        if not znodes.write(session, _path(number), data, version):
            waiting.extendleft(reversed(added))
    for old in sorted(_numbers(session))[:-KEPT_NODES]:
        znodes.delete(session, _path(old))


def _numbers(session: Session) -> list[int]:
    return [int(name) for name in znodes.children(session, ROOT) if name.isdecimal()]


def _path(number: int) -> str:
    return f"{ROOT}/{number}"
