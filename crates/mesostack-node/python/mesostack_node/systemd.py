"""systemd's watchdog, and the load that can make a working program late."""

import os
import socket
import threading
import time
from contextlib import suppress
from pathlib import Path

# Commands that inherit the variable would send their own messages.
_ADDRESS = os.environ.pop("NOTIFY_SOCKET", "").replace("@", "\0", 1)
# Longest time for which the machine's load counts as the reason for a program's silence.
OVERLOAD_SECONDS = 600


def is_overloaded() -> bool:
    """Returns true if more threads need a processor or a disk than the machine has processors, now or in the last minute."""
    average, _, _, threads, _ = Path("/proc/loadavg").read_text().split()
    return max(float(average), int(threads.split("/")[0]) - 1) > (os.cpu_count() or 1)


def notify(message: str) -> None:
    if _ADDRESS:
        with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
            connection.sendto(message.encode(), _ADDRESS)


def process_age() -> float:
    ticks = Path("/proc/self/stat").read_text().rsplit(")", 1)[1].split()[19]
    return time.clock_gettime(time.CLOCK_BOOTTIME) - int(ticks) / os.sysconf("SC_CLK_TCK")


class Watchdog:
    """Lets systemd restart a program whose rounds stop. On an overloaded machine, a restart would only add to the load."""

    def __init__(self, seconds: float = 0) -> None:
        self._limit = seconds or int(os.environ.get("WATCHDOG_USEC", "0")) / 1e6
        # The load can hold up all threads. The duration of the program's start shows for how long.
        self._limit_under_load = max(self._limit, min(3 * process_age(), OVERLOAD_SECONDS))
        self.begin_round()
        threading.Thread(target=self._extend_rounds, daemon=True).start()

    def begin_round(self) -> None:
        self._began = time.monotonic()
        limit = self._limit_under_load if is_overloaded() else self._limit
        notify(f"READY=1\nWATCHDOG=1\nWATCHDOG_USEC={limit * 1e6:.0f}")

    def _extend_rounds(self) -> None:
        while True:
            time.sleep(1)
            if 1 < time.monotonic() - self._began < OVERLOAD_SECONDS and is_overloaded():
                notify("WATCHDOG=1")
