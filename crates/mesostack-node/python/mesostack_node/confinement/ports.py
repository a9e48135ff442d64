"""A connection to a port at which a team listens, in the network of one of its tasks."""

import socket
from contextlib import suppress
from functools import partial
from pathlib import Path

from .. import sockets
from ..teams import Team
from . import networks

_FAMILIES = (socket.AF_INET, socket.AF_INET6)
_CONNECT_SECONDS = 10
# Docker can turn IPv6 off in a container, also on loopback.
_OF_WILDCARDS = {"0.0.0.0": ["127.0.0.1"], "::": ["::1", "127.0.0.1"]}


def addresses(team: Team, process: Path, port: int) -> list[str]:
    """Lists the addresses at which the port leads to the team. There are none if another user has the same port."""
    listeners = [one for family in _FAMILIES for one in sockets.listening(process, port, family)]
    if not {one.owner for one in listeners} <= {user.id for user in team.users}:
        return []
    return [address for one in listeners[:1] for address in _OF_WILDCARDS.get(one.own[0], [one.own[0]])]


def connect(team: Team, process: Path, port: int) -> socket.socket | None:
    """Connects from within the process's network. Returns None unless the team's listener has got the connection."""
    for address in addresses(team, process, port):
        with suppress(OSError):
            server = networks.call_in(process, partial(socket.create_connection, (address, port), _CONNECT_SECONDS))
            # A task can listen at another machine's address, or at a port that the agent maps to another container.
            with suppress(OSError):
                ends = ((address, port), server.getsockname()[:2])
                if any((one.own, one.peer) == ends for family in _FAMILIES for one in sockets.with_port(process, port, family)):
                    return server
            server.close()
    return None
