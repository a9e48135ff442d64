"""Lets one Marathon start before the others. systemd runs this program before Marathon.

Every Marathon exits when ZooKeeper elects a leader. One Marathon is enough to serve the API, and its start takes about three
times as long beside the other starts if the masters share a host's processors.

The masters decide through an ephemeral node in ZooKeeper which Marathon starts first. A fixed choice, such as the
master of ZooKeeper's leader, could pick a master whose Marathon is stopped. A leaving master is such a master, and its
high number makes it a likely leader.
"""

import struct
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from .. import zookeeper
from ..daemons import marathon_leads
from ..zookeeper import buffer
from .settings import Settings

# Seconds after which Marathon starts in any case, and seconds in which a newly elected Marathon loads its state.
_LONGEST_WAIT, _LOADING = 20, 3


def claim(server: tuple[str, int], login: bytes) -> bool | None:
    """Returns true if no other master has claimed the first start since ZooKeeper's election, and None without a quorum.

    The claim is an ephemeral node. Its session stays open, so that ZooKeeper deletes the node when the others stop waiting.
    The node has the master's address, because a slow server can create the node after the master has given up its request.
    """
    with suppress(*zookeeper.ERRORS), zookeeper.connect(server, login, _LONGEST_WAIT) as session:
        path = buffer(b"/marathon/first-start-%d" % session.ask(zookeeper.PING).epoch)
        readable, ephemeral = struct.pack(">ii", 1, 1) + buffer(b"world") + buffer(b"anyone"), struct.pack(">i", 1)
        own = buffer(server[0].encode())
        is_taken = session.ask(zookeeper.CREATE, path + own + readable + ephemeral).error == zookeeper.NODE_EXISTS
        return not is_taken or session.ask(zookeeper.GET_DATA, path + b"\0").body.startswith(own)
    return None


def wait(claims: Callable[[], bool | None], another_leads: Callable[[], bool]) -> None:
    deadline, is_first, has_waited = time.monotonic() + _LONGEST_WAIT, None, False
    while time.monotonic() < deadline:
        if another_leads():
            time.sleep(_LOADING * has_waited)
            return
        if is_first is None and (is_first := claims()):
            return
        has_waited = True
        time.sleep(0.2)


def await_turn(settings: Settings) -> None:
    address, marathon = settings.address, settings.daemons.marathon
    # A start that mesostack or the operator has asked for does not wait.
    if int(subprocess.check_output(["systemctl", "show", "--property=NRestarts", "--value", marathon.unit], timeout=5)) == 0:
        return
    # Marathon uses only its own master's server, so a claim through that server shows that Marathon can work here.
    claims = partial(claim, (address, settings.daemons.zookeeper.port), zookeeper.read_login(settings.login_file))
    wait(claims, lambda: any(marathon_leads(other, marathon.port, 0.5) for other in settings.masters if other != address))
