"""Files of a sandbox, opened by root while the task can replace each of them by a link."""

import os
import stat
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path


@contextmanager
def opened(sandbox: Path, name: str, flags: int) -> Iterator[int]:
    """Opens a regular file. Raises `OSError` if its path leaves the sandbox, whose own path no task can change."""
    top = os.path.realpath(sandbox)
    # The executor of a pod makes a link for each task.
    path = Path(os.path.realpath(sandbox / name))
    if not path.is_relative_to(top):
        raise PermissionError(f"{name} is not in the sandbox")
    with ExitStack() as stack:
        found = os.open(top, os.O_PATH)
        stack.callback(os.close, found)
        for part in path.relative_to(top).parts:
            found = os.open(part, os.O_PATH | os.O_NOFOLLOW, dir_fd=found)
            stack.callback(os.close, found)
        if not stat.S_ISREG(os.fstat(found).st_mode):
            raise PermissionError(f"{name} is no regular file")
        file = os.open(f"/proc/self/fd/{found}", flags | os.O_NONBLOCK)
        stack.callback(os.close, file)
        yield file
