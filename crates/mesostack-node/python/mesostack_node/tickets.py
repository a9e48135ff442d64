"""The tickets of jobs. A ticket is used when ZooKeeper has a node with its name.

A ticket begins with the time until which it is valid. So its node can be deleted later, and a job that returns with a backup
does not run again.
"""

import re

from . import znodes
from .zookeeper import Session

ROOT = "/mesostack-jobs"
# Seconds for which a node outlasts its ticket, since the clocks of nodes can differ.
KEPT_SECONDS = 86_400


def is_valid(ticket: str, now: float) -> bool:
    found = re.fullmatch(r"([0-9]{1,12})-[0-9a-f]{32}", ticket)
    return found is not None and now <= int(found[1])


def use(session: Session, ticket: str, mark: bytes, access: tuple[bytes, bytes]) -> bool:
    """Returns true if the first use of a ticket has had this mark. So a request whose reply was lost can be repeated."""
    # The root exists if ZooKeeper refuses clients without a login. Otherwise agents of 0.1.6 have to write below the root.
    znodes.create(session, ROOT, b"", znodes.EVERYONE)
    path = f"{ROOT}/{ticket}"
    return znodes.create(session, path, mark, access) or znodes.read(session, path) == (mark, 0)


def delete_expired(session: Session, now: float) -> None:
    expired = [f"{ROOT}/{name}" for name in znodes.children(session, ROOT) if not is_valid(name, now - KEPT_SECONDS)]
    znodes.delete_unchanged(session, znodes.stats(session, expired))
