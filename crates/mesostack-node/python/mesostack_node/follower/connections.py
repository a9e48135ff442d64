"""Trial connections to tasks and agents, many at a time, and the ports at which other programs listen."""

import errno
import os
import selectors
import socket
import time
from collections.abc import Collection
from contextlib import ExitStack
from itertools import islice, takewhile
from pathlib import Path

Address = tuple[str, int]

# Largest number of sockets at a time.
_BATCH = 200
_LISTEN = "0A"


def accepting(addresses: Collection[Address], seconds: float) -> set[Address]:
    """Returns the addresses that accept a connection."""
    return {address for address, error in _attempt(addresses, seconds).items() if not error}


def unreachable_routes(routes: Collection[frozenset[str]], port: int) -> int:
    """Counts the routes, each given as the addresses of its tasks' agents, of which no agent answers. A refusal is an answer."""

    def answering(agents: set[str], seconds: float) -> set[str]:
        errors = _attempt([(agent, port) for agent in agents], seconds)
        return {agent for (agent, _), error in errors.items() if error in (0, errno.ECONNREFUSED)}

    # Usually all agents answer, so one agent of each route is tried first.
    reached = answering({min(agents) for agents in routes}, 0.2)
    doubtful = [agents for agents in routes if not agents & reached]
    # The kernel repeats a lost attempt after a second.
    reached = answering(set[str]().union(*doubtful), 1.5)
    return sum(not agents & reached for agents in doubtful)


def ports_of_others() -> set[int]:
    """Returns the TCP ports at which other users listen on this master. The kernel lists listening sockets first."""
    ports = set[int]()
    for path in Path("/proc/net").glob("tcp*"):
        with path.open() as lines:
            rows = takewhile(lambda row: row[3] == _LISTEN, map(str.split, islice(lines, 1, None)))
            ports.update(int(row[1][-4:], 16) for row in rows if int(row[7]) != os.getuid())
    return ports


def _attempt(addresses: Collection[Address], seconds: float) -> dict[Address, int]:
    """Returns the error number of each attempt that has ended in time, or 0 for a connection. The batches share the time."""
    errors: dict[Address, int] = {}
    waiting = list(addresses)
    for at in range(0, len(waiting), _BATCH):
        deadline = time.monotonic() + max(seconds * _BATCH / max(len(waiting), _BATCH), 0.05)
        with ExitStack() as stack, selectors.DefaultSelector() as selector:
            for address in waiting[at : at + _BATCH]:
                connection = stack.enter_context(socket.socket())
                connection.setblocking(False)
                if (error := connection.connect_ex(address)) == errno.EINPROGRESS:
                    selector.register(connection, selectors.EVENT_WRITE, (address, connection))
                else:
                    errors[address] = error
            while selector.get_map() and (ended := selector.select(max(deadline - time.monotonic(), 0))):
                for key, _ in ended:
                    address, connection = key.data
                    errors[address] = connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
                    selector.unregister(connection)
    return errors
