"""Lets one Marathon start before the others: `-m watch.start_order SETTINGS`. systemd runs this program before Marathon.

Every Marathon exits when ZooKeeper elects a leader. One Marathon is enough to serve the API, and its start takes about three
times as long beside the other starts if the masters share a host's processors.
"""

import json
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

from . import zookeeper
from .zookeeper import buffer

# Seconds after which Marathon starts in any case, and seconds in which a newly elected Marathon loads its state.
_PATIENCE, _LOADING = 20, 3


def claim(server: tuple[str, int], login: bytes) -> bool | None:
    """Returns true if no other master has claimed the first start since ZooKeeper's election, and None without a quorum.

    The claim is an ephemeral node. Its session stays open, so that ZooKeeper deletes the node when the others stop waiting.
    The node has the master's address, because a slow server can create the node after the master has given up its request.
    """
    with suppress(*zookeeper.ERRORS), zookeeper.connect(server, login, _PATIENCE) as session:
        path = buffer(b"/marathon/first-start-%d" % session.ask(zookeeper.PING).epoch)
        readable, ephemeral = struct.pack(">ii", 1, 1) + buffer(b"world") + buffer(b"anyone"), struct.pack(">i", 1)
        own = buffer(server[0].encode())
        is_taken = session.ask(zookeeper.CREATE, path + own + readable + ephemeral).error == zookeeper.NODE_EXISTS
        return not is_taken or session.ask(zookeeper.GET_DATA, path + b"\0").body.startswith(own)
    return None


def leads(address: str, port: int) -> bool:
    """Asks a Marathon. With this header, an instance that does not lead refuses the request instead of forwarding it."""
    with suppress(OSError), socket.create_connection((address, port), 0.5) as connection:
        connection.sendall(f"GET /ping HTTP/1.0\r\nX-Marathon-Via: 1.1 {address}:{port}\r\n\r\n".encode())
        return connection.recv(999).split()[1:2] == [b"200"]
    return False


def wait(claims: Callable[[], bool | None], another_leads: Callable[[], bool]) -> None:
    deadline, is_first, has_waited = time.monotonic() + _PATIENCE, None, False
    while time.monotonic() < deadline:
        if another_leads():
            time.sleep(_LOADING * has_waited)
            return
        if is_first is None and (is_first := claims()):
            return
        has_waited = True
        time.sleep(0.2)


def main() -> None:
    # A start that mesostack or the operator has asked for does not wait.
    restarts = ["systemctl", "show", "--property=NRestarts", "--value", "marathon.service"]
    if int(subprocess.check_output(restarts, timeout=5)) == 0:
        return
    settings = json.loads(Path(sys.argv[1]).read_text())
    address, ports = settings["address"], settings["daemons"]
    others = [master for master in settings["masters"] if master != address]
    login = zookeeper.read_login(settings["zookeeper_login_file"])
    # Marathon uses only its own master's server, so a claim through that server shows that Marathon can work here.
    wait(partial(claim, (address, ports["zookeeper"]), login), lambda: any(leads(other, ports["marathon"]) for other in others))


if __name__ == "__main__":
    main()
