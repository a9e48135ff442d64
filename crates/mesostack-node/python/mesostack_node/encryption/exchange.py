"""The requests between nodes. They pass through WireGuard in every phase, so an answer is from the peer that has that address.

Each node answers a datagram that begins with `?` with the serial number of its list. Further text in both is ignored.
A master also sends its list to whoever connects over TCP.
"""

import itertools
import logging
import socket
import time
from contextlib import suppress

from .peers import Peer, PeerList, Store

# Seconds for an answer, and the largest list in bytes.
TIMEOUT = 1.5
LARGEST_LIST = 16 << 20
# Number of agents that an agent tries to reach when it is asked.
TRIED_AGENTS = 16


def answer_datagrams(server: socket.socket, store: Store) -> None:
    while True:
        with suppress(OSError):
            request, sender = server.recvfrom(16)
            if request.startswith(b"?"):
                server.sendto(str(store.newest.serial).encode(), sender)


def send_list(connection: socket.socket, store: Store) -> None:
    with connection, suppress(OSError):
        connection.settimeout(10)
        connection.sendall(f"{store.newest.text}end".encode())


def ask(peers: list[Peer], port: int, timeout: float = TIMEOUT) -> dict[str, int]:
    """Returns the serial numbers of the peers that answer, by their addresses. A lost request is repeated twice.

    An answer that cannot be read has the number 0.
    """
    serials: dict[str, int] = {}
    wanted = {peer.address for peer in peers}
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
        for _ in range(3):
            for address in wanted - serials.keys():
                with suppress(OSError):
                    connection.sendto(b"?", (address, port))
            end = time.monotonic() + timeout / 3
            while len(serials) < len(wanted) and (left := end - time.monotonic()) > 0:
                connection.settimeout(left)
                with suppress(OSError):
                    answer, (address, from_port) = connection.recvfrom(32)
                    if address in wanted and from_port == port:
                        serials[address] = int(number) if (number := answer.partition(b" ")[0]).isdigit() else 0
    return serials


def fetch(master: Peer, port: int) -> PeerList:
    with socket.create_connection((master.address, port), timeout=5) as connection:
        text = connection.makefile(encoding="ascii").read(LARGEST_LIST)
    # A list that was cut off after a line would remove the other peers.
    if not text.endswith("\nend"):
        raise ValueError("the list of peers is incomplete")
    return PeerList.parse(text.removesuffix("end"))


def follow(store: Store, address: str, port: int) -> None:
    """Asks one master each second, and fetches its list if that list is newer."""
    for turn in itertools.count():
        time.sleep(1)
        masters = [peer for peer in store.newest.others(address) if peer.is_master]
        master = masters[turn % len(masters)] if masters else None
        if master and ask([master], port, 0.6).get(master.address, 0) > store.newest.serial:
            try:
                store.add(fetch(master, port))
            except (OSError, ValueError) as error:
                logging.warning("the list of peers was not fetched from %s: %s", master.name, error)


def peers_to_try(found: PeerList, address: str) -> list[Peer]:
    """Chooses the peers that a node tries to reach: an agent tries the masters, and each node tries later nodes of its role.

    Only one node of a pair asks. If both began a handshake at the same moment, WireGuard would need 5 s for the next one.
    """
    own = next((peer for peer in found.peers if peer.address == address), None)
    if own is None:
        return []
    later = [peer for peer in found.peers[found.peers.index(own) + 1 :] if peer.is_master == own.is_master]
    return later if own.is_master else [peer for peer in found.peers if peer.is_master] + later[:TRIED_AGENTS]
