"""Services that hang. Each gets a request now and then, and is killed if it does not answer. systemd then starts it again.

HAProxy, ZooKeeper, Mesos and Marathon cannot report to systemd's watchdog themselves, and adding a second process to
each unit would need their restart. So one service of each node asks all these daemons.
"""

import logging
import os
import re
import select
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from .. import systemd

# Seconds without an answer after which a service is killed: if a process is stopped, and even if a thread works.
_STOPPED_SECONDS, _BUSY_SECONDS = 2, 180


@dataclass(frozen=True)
class Check:
    unit: str
    port: int
    # Text that the service answers without the help of any other.
    request: str
    # Seconds between requests.
    interval: float
    # Seconds without an answer in which no thread works, after which the service is killed.
    limit: int
    # Number of open files from which the service can be at its limit of connections. Its silence then is no hang.
    full_at: int | None


def repeat(action: Callable[[], object], interval: float) -> None:
    """Starts a thread that repeats an action. An unexpected error ends the program, so that systemd restarts it."""

    def run() -> None:
        try:
            while True:
                action()
                time.sleep(interval)
        finally:
            logging.exception("a check has failed")
            os._exit(1)

    threading.Thread(target=run, daemon=True).start()


def output(*command: str) -> str:
    """Runs a program. Returns nothing if it cannot run."""
    try:
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=30, check=False).stdout
    except (OSError, subprocess.SubprocessError):
        return ""


def watch(address: str, check: Check) -> None:
    def kill_if_hung() -> None:
        if processes := hung_processes(address, check, lambda: _processes(address, check)):
            logging.warning("%s does not answer, and is killed", check.unit)
            for process in processes:
                with suppress(OSError):
                    os.kill(process, signal.SIGKILL)

    repeat(kill_if_hung, check.interval)


def hung_processes(address: str, check: Check, find: Callable[[], set[int]]) -> set[int]:
    """Sends the request. Returns the service's processes if it hangs. A slow service that works is given more time.

    Seconds are counted, and not read from the clock, so that a pause of the whole machine kills nothing.
    """
    with socket.socket() as connection:
        connection.setblocking(False)
        connection.connect_ex((address, check.port))
        processes: set[int] = set()
        is_sent, idle, stopped = False, 0, 0
        for second in range(systemd.OVERLOAD_SECONDS):
            if second >= _BUSY_SECONDS and not systemd.is_overloaded():
                break
            try:
                if not is_sent and select.select([], [connection], [], 1)[1]:
                    connection.sendall(check.request.encode())
                    is_sent = True
                if is_sent and select.select([connection], [], [], 1)[0]:
                    # Mesos logs a warning if a connection is closed before its reply was read.
                    connection.recv(65535)
                    return set()
            except OSError:
                # A service that does not listen is starting or waits for another service, unless a signal has stopped it.
                # `find` starts two programs, which would take processor time from a slow start.
                processes = find() if not is_sent and _has_stopped_process() else set()
                return processes if "T" in _states(processes) else set()
            processes = processes or find()
            states = _states(processes)
            if check.full_at and "T" not in states and _open_files(processes) >= check.full_at:
                return set()
            idle, stopped = 0 if states & {"R", "D"} else idle + 1, stopped + ("T" in states)
            if idle >= check.limit or stopped >= _STOPPED_SECONDS:
                break
        return processes


def _processes(address: str, check: Check) -> set[int]:
    """Returns the main process of a running unit, and the processes that listen at its port, such as those in a container."""
    state = output("systemctl", "show", "--property=MainPID,ActiveState", check.unit)
    main = re.findall(r"MainPID=([1-9]\d*)", state)
    if not main or "ActiveState=deactivating" in state:
        return set()
    # Other programs can have the same port at another address.
    listeners = output("ss", "-Hltnp", f"sport = :{check.port}").splitlines()
    own = " ".join(line for line in listeners if re.search(rf" (\*|0\.0\.0\.0|\S*{re.escape(address)}]?):{check.port} ", line))
    return set(map(int, main + re.findall(r"pid=(\d+)", own)))


def _state(process_or_thread: Path) -> str:
    return (process_or_thread / "stat").read_bytes().rpartition(b") ")[2][:1].decode()


def _has_stopped_process() -> bool:
    for process in Path("/proc").iterdir():
        with suppress(OSError):
            if process.name.isdigit() and _state(process) == "T":
                return True
    return False


def _open_files(processes: set[int]) -> int:
    count = 0
    for process in processes:
        with suppress(OSError):
            count += sum(1 for _ in Path(f"/proc/{process}/fd").iterdir())
    return count


def _states(processes: set[int]) -> set[str]:
    """Returns the states of all threads: R and D work, and T is stopped."""
    states = set()
    for process in processes:
        with suppress(OSError):
            for thread in Path(f"/proc/{process}/task").iterdir():
                with suppress(OSError):
                    states.add(_state(thread))
    return states
