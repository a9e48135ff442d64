"""Pauses the processes of an instance with SIGSTOP, since agents without limits have no freezer.

The executor is among them, so it starts no health check meanwhile. Each process is in a file before it gets the signal. Three
parties read that file and let the processes continue: the pause's own end, a process that waits for its deadline, and the
command that systemd runs after the program.
"""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from .folders import RefusedError

_PROC = Path("/proc")
_POLL_SECONDS = 0.002
# The states of a thread that runs no code: stopped, stopped by a debugger, and ended.
_STILL = "TtZX"
# The program that ends a pause when its input ends, or after some seconds.
_GUARD = """
import select, sys
from pathlib import Path
sys.path.insert(0, sys.argv[1])
from mesostack_node.volume_folders import pause
print(flush=True)
sys.stdin.buffer.raw.read(1)
select.select([sys.stdin], [], [], float(sys.argv[3]))
pause.resume(Path(sys.argv[2]))
"""


@dataclass(frozen=True)
class _Process:
    parent: int
    state: str
    # The time of the start, which tells the process from a later one with its number.
    started: str


class OverdueError(RefusedError):
    pass


class Instance:
    """The processes that Mesos has started for an instance, those that can write to its files, and all of their children."""

    def __init__(self, id: str, files: set[tuple[int, int]]) -> None:
        """`id` is in the ids of the instance's executor and tasks. `files` has pairs of a device and an inode."""
        self._variable = re.compile(rb"(^|\0)MESOS_(EXECUTOR|TASK)_ID=[^\0]*" + re.escape(id.encode()))
        self._files = files
        self._belongs: dict[tuple[int, str], bool] = {}
        # The search takes most of the time, so a pause has to look only at new processes.
        self.processes()

    def processes(self) -> dict[int, _Process]:
        found = {int(name): _read(_PROC / name) for name in os.listdir(_PROC) if name.isdigit()}  # noqa: PTH208
        living = {number: one for number, one in found.items() if one and number not in (1, os.getpid())}
        own = {number for number, one in living.items() if self._is_own(number, one)}
        while children := {number for number, one in living.items() if one.parent in own} - own:
            own |= children
        return {number: living[number] for number in own}

    def _is_own(self, number: int, process: _Process) -> bool:
        key = number, process.started
        if key not in self._belongs:
            folder = _PROC / str(number)
            self._belongs[key] = False
            with suppress(OSError):
                self._belongs[key] = bool(self._variable.search((folder / "environ").read_bytes())) or self._writes(folder)
        return self._belongs[key]

    def _writes(self, folder: Path) -> bool:
        for link in (folder / "fd").iterdir():
            with suppress(OSError):
                # The mode of the link shows whether the file is open for writing.
                if link.lstat().st_mode & 0o200 and ((status := link.stat()).st_dev, status.st_ino) in self._files:
                    return True
        mappings = re.findall(rb"(?m)^\S+ .w.s \S+ (\w+):(\w+) (\d+)", (folder / "maps").read_bytes())
        return any((os.makedev(int(high, 16), int(low, 16)), int(inode)) in self._files for high, low, inode in mappings)


@contextmanager
def paused(instance: Instance, listed_in: Path, seconds: float) -> Iterator[float]:
    """Yields the pause's beginning. Raises `OverdueError` at the end if the processes have continued before."""
    package_folder = Path(__file__).parents[2]
    command = [sys.executable, "-B", "-c", _GUARD, str(package_folder), str(listed_in), str(seconds)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, start_new_session=True) as guard:
        if not guard.stdin or not guard.stdout or not guard.stdout.readline():
            raise RefusedError("the process that would end the pause does not start")
        deadline = time.monotonic() + seconds
        guard.stdin.write(b"\n")
        try:
            _stop_all(instance, listed_in, deadline)
            yield deadline - seconds
            _check(deadline)
        finally:
            resume(listed_in)
            listed_in.unlink(missing_ok=True)


def _check(deadline: float) -> None:
    if time.monotonic() >= deadline:
        raise OverdueError


def resume(listed_in: Path) -> None:
    """Lets the children continue before their parents, so that no parent notices that its child was stopped."""
    with suppress(FileNotFoundError):
        for number, _, started in (line.partition(" ") for line in reversed(listed_in.read_text().splitlines())):
            process = _read(_PROC / number)
            if process and process.started == started:
                with suppress(ProcessLookupError):
                    os.kill(int(number), signal.SIGCONT)


def _stop_all(instance: Instance, listed_in: Path, deadline: float) -> None:
    """Stops parents before their children. A parent in `vfork` could not stop after its child."""
    seen: set[int] = set()
    with listed_in.open("w") as file:
        while waiting := {number: one for number, one in instance.processes().items() if number not in seen}:
            first = {number: one for number, one in waiting.items() if one.parent not in waiting}
            seen |= first.keys()
            # A process that somebody else has stopped stays stopped.
            stopping = {number: one for number, one in first.items() if one.state not in "Tt"}
            file.write("".join(f"{number} {one.started}\n" for number, one in stopping.items()))
            file.flush()
            for number in stopping:
                with suppress(ProcessLookupError):
                    os.kill(number, signal.SIGSTOP)
            _check(deadline)
            while not all(map(_is_still, stopping)):
                _check(deadline)
                time.sleep(_POLL_SECONDS)


def _is_still(number: int) -> bool:
    with suppress(FileNotFoundError, ProcessLookupError):
        threads = [_read(folder) for folder in (_PROC / f"{number}/task").iterdir()]
        return all(one is None or one.state in _STILL for one in threads)
    return True


def _read(folder: Path) -> _Process | None:
    with suppress(OSError, IndexError):
        fields = (folder / "stat").read_bytes().rpartition(b")")[2].decode().split()
        return _Process(parent=int(fields[1]), state=fields[0], started=fields[19])
    return None
