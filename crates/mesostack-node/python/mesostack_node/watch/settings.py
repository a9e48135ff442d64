"""Settings of a node's watch, which mesostack writes as JSON."""

from dataclasses import dataclass

from ..daemons import Daemons
from .hangs import Check


@dataclass(frozen=True)
class Ingress:
    # Ports at which the ingress accepts the connections of the router and of teams. The first is the port of HTTP.
    ports: list[int]
    follower_port: int


@dataclass(frozen=True)
class MasterSettings:
    # Ports of the gateway, by the names `mesos` and `marathon`.
    gateway: dict[str, int]
    ingress: Ingress | None
    daemons: Daemons
    # File with the operator's login for the gateway.
    login_file: str
    # Files for the follower: the services that refuse connections, and the agents that lose packets.
    refusing_file: str
    avoided_file: str


@dataclass(frozen=True)
class Settings:
    # Address of this node.
    address: str
    masters: list[str]
    # Port for the messages between nodes, and for `mesostack status` on loopback.
    port: int
    checks: list[Check]
    # None on an agent.
    master: MasterSettings | None
