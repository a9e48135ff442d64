"""The request for a job's ticket. A master writes the ticket to ZooKeeper, since agents have no login there."""

import os
import random
import time
from http import HTTPStatus

from .. import http_client, tickets, znodes, zookeeper
from .settings import Settings

# Seconds for a master's answer. The first attempts are short, so that a frozen master delays a job only a little.
_FIRST_SECONDS = 4
_LATER_SECONDS = 15


def use(ticket: str, settings: Settings, seconds: float) -> bool:
    """Returns true for the first use of a valid ticket. Raises `TimeoutError` if no master decides within these seconds."""
    if not tickets.is_valid(ticket, time.time()):
        return False
    mark = os.urandom(16).hex()
    deadline = time.monotonic() + seconds
    patience = _FIRST_SECONDS
    errors: dict[str, str] = {}
    while True:
        for master in random.sample(settings.masters, len(settings.masters)):
            left = deadline - time.monotonic()
            if left <= 0:
                raise TimeoutError(f"no master has decided about a job's ticket: {errors}")
            try:
                return _ask(master, settings, ticket, mark, min(patience, left))
            except (*http_client.ERRORS, *zookeeper.ERRORS) as error:
                errors[master] = str(error)
        patience = _LATER_SECONDS
        time.sleep(1)


def _ask(master: str, settings: Settings, ticket: str, mark: str, seconds: float) -> bool:
    try:
        reply = http_client.request(f"{master}:{settings.tickets_port}", f"/{ticket}/{mark}", seconds, "POST")
    except ConnectionRefusedError:
        # `heal` can give a new agent to masters of 0.1.6. These masters lack the port, and let everyone write tickets.
        with zookeeper.connect((master, settings.zookeeper_port), b"", 10) as session:
            is_first = tickets.use(session, ticket, mark.encode(), znodes.EVERYONE)
            znodes.close(session)
            return is_first
    return reply.status != HTTPStatus.CONFLICT and reply.json() is True
