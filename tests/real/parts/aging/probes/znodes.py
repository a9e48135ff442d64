"""Creates the given znodes, and prints the size of each znode of this master's ZooKeeper: znodes.py ADDRESS [PATH…]"""

import json
import sys
import time

from mesostack_node import znodes, zookeeper
from mesostack_node.zookeeper import Session

_TRANSACTIONS_IN_HEAP = 500
_LONGEST_WAIT_SECONDS = 60


def replace_transactions(session: Session) -> None:
    """Replaces the last transactions, which ZooKeeper keeps in its heap, by equal ones that change nothing."""
    for _ in range(_TRANSACTIONS_IN_HEAP):
        znodes.delete(session, "/aging/missing")


def await_end_of_election(session: Session) -> None:
    """Waits until the ephemeral node of Marathon's first start has expired, which takes 20 s. A node that stays is measured."""
    for _ in range(_LONGEST_WAIT_SECONDS):
        if not any(name.startswith("first-start-") for name in znodes.children(session, "/marathon")):
            return
        time.sleep(1)


def walk(session: Session) -> dict[str, int]:
    sizes, paths = {}, ["/"]
    while paths:
        path = paths.pop()
        if found := znodes.read(session, path):
            sizes[path] = len(found[0])
            paths += (f"{path.rstrip('/')}/{name}" for name in znodes.children(session, path))
    return sizes


if __name__ == "__main__":
    with znodes.session([sys.argv[1]], 2181, zookeeper.read_login("/etc/mesostack/mesos-zookeeper"), 30) as opened:
        opened.connection.settimeout(30)
        for new in sys.argv[2:]:
            znodes.create(opened, new, b"", znodes.OWN_LOGIN)
        await_end_of_election(opened)
        print(json.dumps(walk(opened)))
        replace_transactions(opened)
