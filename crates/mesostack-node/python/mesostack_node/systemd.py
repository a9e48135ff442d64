"""Messages to systemd."""

import os
import socket

# Commands that inherit the variable would send their own messages.
_ADDRESS = os.environ.pop("NOTIFY_SOCKET", "").replace("@", "\0", 1)


def notify() -> None:
    """Tells systemd that the program works. systemd restarts the program when these messages stop."""
    if _ADDRESS:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
            connection.sendto(b"READY=1\nWATCHDOG=1", _ADDRESS)
