"""The machines of the nodes, from a list of peers."""

import re
from contextlib import suppress
from ipaddress import IPv4Address

from ..encryption.peers import PeerList


def of_nodes(peers: PeerList) -> dict[str, str]:
    """Returns the address of each node's machine, by the node's address. Leaves out a node whose line has no such address."""
    machines = {}
    for peer, line in zip(peers.peers, peers.text.splitlines()[1:], strict=True):
        if field := re.search(r" machine=(\S+)", line):
            with suppress(ValueError):
                machines[peer.address] = str(IPv4Address(field[1]))
    return machines


def elements(table: str, machines: dict[str, str]) -> str:
    """Returns the input of `nft` that adds the machines to the table."""
    if not machines:
        return ""
    pairs = ", ".join(f"{node} : {machine}" for node, machine in machines.items())
    addresses = ", ".join(sorted(set(machines.values())))
    return f"add element {table} machines {{ {pairs} }}\nadd element {table} machine_addresses {{ {addresses} }}\n"
