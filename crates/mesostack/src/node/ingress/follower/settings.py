"""Settings of a master's ingress, which mesostack writes as JSON."""

import json
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Settings:
    # Address of this master.
    address: str
    masters: list[str]
    # Range of the cluster's network. No route leads out of it.
    network: str
    # Values of HAPROXY_GROUP that get routes.
    groups: list[str]
    http_port: int
    https_port: int
    # Further ports that applications can ask for.
    ports: list[int]
    # Ports of the agents' own services. No route leads to them.
    own_ports: list[int]
    # Port of the Mesos agents, at which this master tries whether it reaches them.
    agent_port: int
    # Folder of files with a certificate and its key, if there are any. Clients that name no known host get the first.
    certificates: str | None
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

    @staticmethod
    def read(path: Path) -> "Settings":
        return Settings(**json.loads(path.read_text()))

    def state(self, name: str) -> Path:
        return Path(self.state_directory, name)

    def run(self, name: str) -> Path:
        return Path(self.run_directory, name)
