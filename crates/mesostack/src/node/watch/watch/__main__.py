"""The command line: `python3 -m watch SETTINGS`."""

import json
import logging
import os
import socket
import sys
from pathlib import Path

from . import hangs
from .exchange import Exchange, Relay
from .master import Master


def notify(text: str) -> None:
    """Sends a message to systemd, which restarts this program when the messages stop."""
    if path := os.environ.get("NOTIFY_SOCKET"):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
            connection.sendto(text.encode(), path.replace("@", "\0", 1))


def main() -> None:
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    settings = json.loads(Path(sys.argv[1]).read_text())
    members = settings["address"], settings["masters"], settings["port"]
    node = Master(settings, Exchange(*members)) if settings["gateway"] else Relay(*members)
    for check in settings["checks"]:
        hangs.watch(settings["address"], hangs.Check(**check))
    while True:
        notify("READY=1\nWATCHDOG=1")
        node.run_round()


main()
