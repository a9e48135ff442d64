"""systemd's watchdog, and the load that can make a working program late."""

import os
import socket

# Commands that inherit the variable would send their own messages.
_ADDRESS = os.environ.pop("NOTIFY_SOCKET", "").replace("@", "\0", 1)
# Longest time for which the machine's load counts as the reason for a program's silence.
OVERLOAD_SECONDS = 600
_SECONDS_OF_UNIT = int(os.environ.get("WATCHDOG_USEC", "0")) // 10**6


def is_overloaded() -> bool:
    """Returns true if the load of the last minute exceeds the number of processors."""
    return os.getloadavg()[0] > (os.cpu_count() or 1)


def notify(seconds: int = _SECONDS_OF_UNIT) -> None:
    """Tells systemd that the program works. systemd restarts the program if no further message comes within these seconds.

    On an overloaded machine, the program gets more time, since a restart would only add to the load.
    """
    if is_overloaded():
        seconds = min(20 * seconds, OVERLOAD_SECONDS)
    if _ADDRESS:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
            connection.sendto(f"READY=1\nWATCHDOG=1\nWATCHDOG_USEC={seconds * 10**6}".encode(), _ADDRESS)
