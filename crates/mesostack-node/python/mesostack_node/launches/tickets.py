"""The tickets of jobs. A ticket is used when ZooKeeper has a node with its name.

A ticket begins with the time until which it is valid. So its node can be deleted later, and a job that returns with a backup
does not run again.
"""

import itertools
import os
import re
import time
from contextlib import suppress

from .. import znodes, zookeeper

_ROOT = "/mesostack-jobs"
_TICKET = r"([0-9]{1,12})-[0-9a-f]{32}"
# Seconds for which a node outlasts its ticket, since the clocks of agents can differ.
_KEPT_SECONDS = 86_400


def use(ticket: str, servers: list[tuple[str, int]], seconds: float) -> bool:
    """Returns true for the first use of a valid ticket. Raises `TimeoutError` if no server answers within these seconds."""
    if not _is_valid(ticket, time.time()):
        return False
    path, own, deadline = f"{_ROOT}/{ticket}", os.urandom(16), time.monotonic() + seconds
    for server in itertools.cycle(servers):
        with suppress(*zookeeper.ERRORS), zookeeper.connect(server, b"", 10) as session:
            znodes.create(session, _ROOT, b"", znodes.EVERYONE)
            for old in znodes.children(session, _ROOT):
                if not _is_valid(old, time.time() - _KEPT_SECONDS):
                    znodes.delete(session, f"{_ROOT}/{old}")
            # An earlier attempt can have created the node, and lost the reply.
            is_first = znodes.create(session, path, own, znodes.EVERYONE) or znodes.read(session, path) == (own, 0)
            znodes.close(session)
            return is_first
        if time.monotonic() > deadline:
            break
        time.sleep(0.3)
    raise TimeoutError


def _is_valid(ticket: str, now: float) -> bool:
    found = re.fullmatch(_TICKET, ticket)
    return found is not None and now <= int(found[1])
