"""Settings of a master's ingress, which mesostack writes as JSON."""

import json
import socket
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from .. import typed_json
from ..teams import Team, Traffic


@dataclass(frozen=True)
class Labelled:
    """The ports to which the firewall leads the connections of teams and of root. Each label has one port of each range."""

    teams: list[Team]
    traffic: Traffic
    # The first port of each range, which is root's: for HTTP, for HTTPS, and for all further ports.
    first_ports: list[int]


@dataclass(frozen=True)
class Settings:
    # Address of this master.
    address: str
    masters: list[str]
    # Range of the cluster's network. No route leads out of it.
    network: str
    # Address of CloudStack's router in that network.
    router: str
    # Values of HAPROXY_GROUP that get routes, and those whose routes are served inside the cluster only.
    groups: list[str]
    internal_groups: list[str]
    # True if the router's rules are to lead to `proxy_ports`.
    client_addresses: bool
    http_port: int
    https_port: int
    # Further ports that applications can ask for.
    ports: list[int]
    # Ports whose connections begin with a PROXY header: for HTTP, for HTTPS, and for all further ports.
    proxy_ports: list[int]
    # Ports of the masters' own services. No route listens on them.
    masters_ports: list[int]
    # Ports of the agents' own services. No route leads to them.
    own_ports: list[int]
    # Port of the Mesos agents, at which this master tries whether it reaches them.
    agent_port: int
    # Folder of files with a certificate and its key, if there are any. Clients that name no known host get the first.
    certificates: str | None
    # Folder with the results of the program `acme`, if the cluster orders certificates.
    acme_directory: str | None
    # Port on loopback at which the gateway says which servers lead.
    leaders_port: int
    # Port for this program's metrics and memory.
    status_port: int
    dns_port: int
    # Folder for files that outlast a reboot.
    state_directory: str
    # Folder for sockets and process ids.
    run_directory: str
    # File with the names of the services that refuse connections, because another master does better.
    refusing_file: str
    # File with the addresses of the agents that lose packets.
    avoided_file: str
    # For the name of each team, the ports that are public or another team's, and that this team does not have.
    foreign_ports: dict[str, list[int]] | None = None
    # None in a cluster without teams.
    labelled: Labelled | None = None

    @staticmethod
    def read(path: Path) -> "Settings":
        """Reads the file. The router is the default gateway, unless the file names one."""
        values = json.loads(path.read_text())
        return typed_json.read(Settings, values | {"router": values.get("router") or _gateway(values["network"])})

    def state(self, name: str) -> Path:
        return Path(self.state_directory, name)

    def run(self, name: str) -> Path:
        return Path(self.run_directory, name)


def _gateway(network: str) -> str:
    """Returns the default gateway in a network, or else the network's first address."""
    rows = (line.split() for line in Path("/proc/net/route").read_text().splitlines()[1:])
    gateways = (IPv4Address(socket.ntohl(int(row[2], 16))) for row in rows if row[1] == "00000000")
    return str(next((one for one in gateways if one in IPv4Network(network)), IPv4Network(network)[1]))
