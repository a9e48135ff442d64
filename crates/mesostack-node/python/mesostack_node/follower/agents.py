"""Addresses of agents. Marathon knows only their host names, which the network's router resolves."""

import socket
import time
from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from .workloads import Workload

# Seconds until a name that was not found is looked up again.
_RETRY_SECONDS = 10
# Seconds after which a call begins no further lookup, so that a silent router does not hold up all routes.
_MAX_SECONDS = 2


class Agents:
    """Looks up each host name once for each agent id. A known address stays if a lookup fails.

    All names are looked up again when /etc/hosts changes: it has the agents that got another address under their old name.
    """

    def __init__(self, network: str, addresses: dict[str, str], hosts: Path = Path("/etc/hosts")) -> None:
        self.addresses = addresses
        self._hosts, self._hosts_text = hosts, b""
        self._network = IPv4Network(network)
        self._found: set[tuple[str, str]] = set()
        self._retry_at: dict[str, float] = {}

    def look_up(self, workloads: Iterable[Workload]) -> bool:
        """Looks up the new agents of these workloads. Returns true if an address has changed."""
        agents = {(task.host, task.agent_id) for workload in workloads for task in workload.tasks}
        hosts_text = self._hosts.read_bytes()
        self._found &= agents if hosts_text == self._hosts_text else set()
        self._hosts_text = hosts_text
        before, start = dict(self.addresses), time.monotonic()
        for host, agent_id in sorted(agents - self._found, key=lambda agent: agent[0] in before):
            if time.monotonic() > start + _MAX_SECONDS:
                break
            if start < self._retry_at.get(host, 0):
                continue
            if address := self._address(host):
                self.addresses[host] = address
                self._found.add((host, agent_id))
            else:
                self._retry_at[host] = time.monotonic() + _RETRY_SECONDS
        return self.addresses != before

    def _address(self, host: str) -> str | None:
        try:
            address = socket.gethostbyname(host)
        except (OSError, ValueError, TypeError):
            return None
        return address if IPv4Address(address) in self._network else None
