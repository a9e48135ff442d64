"""The answer to an agent's request for a ticket: `POST /TICKET/MARK`.

Every machine in the cluster's network can send such a request.
So a master writes only a ticket that one of Marathon's jobs has, and each ticket once.
"""

import socket
from http import HTTPStatus
from typing import Any

from .. import tickets
from . import single_request, store
from .rounds import Master

# The length of the random text by which an agent recognises its own use of a ticket.
_MARK_LENGTH = 32


def answer(master: Master, connection: socket.socket) -> None:
    """Answers, and closes the connection."""
    single_request.answer(connection, lambda request: grant(master, request.method, request.path))


def grant(master: Master, method: str, path: str) -> tuple[HTTPStatus, Any]:
    ticket, _, mark = path[1:].partition("/")
    if method != "POST" or len(mark) != _MARK_LENGTH or not tickets.is_valid(ticket, master.times().now):
        return HTTPStatus.CONFLICT, False
    if not any(_has_ticket(job, ticket) for job in master.marathon.jobs().values()):
        # The agent asks again, since Marathon can launch a job's task before it lists the job.
        return HTTPStatus.NOT_FOUND, {"message": "Marathon has no job with this ticket"}
    with store.opened(master.settings, master.zookeeper_login) as opened:
        is_first = opened.use(ticket, mark.encode())
    return HTTPStatus.OK if is_first else HTTPStatus.CONFLICT, is_first


def _has_ticket(job: Any, ticket: str) -> bool:
    uris = [one["uri"] for one in job.get("fetch") or []] + (job.get("uris") or [])
    return any(uri.endswith(f"/once/{ticket}") for uri in uris)
