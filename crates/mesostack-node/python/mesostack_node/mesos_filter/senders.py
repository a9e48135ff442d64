"""The owners of connections and of ports on this agent."""

import re
import socket
import struct
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .. import sockets

_NETLINK_NETFILTER = 12
_GET_CONNECTION = 0x101
_CONNECTION = 0x100
_REQUEST = 1
_NESTED = 0x8000
# Attributes of a tracked connection, from Linux's nfnetlink_conntrack.h.
_TUPLE_REPLY, _MARK = 2, 8
_TUPLE_IP, _TUPLE_PROTO = 1, 2
_SOURCE_ADDRESS, _TARGET_ADDRESS = 1, 2
_PROTOCOL, _SOURCE_PORT, _TARGET_PORT = 1, 2, 3
_HEADER = struct.Struct("=IHHIIBBH")
_ATTRIBUTE = struct.Struct("=HH")
_SO_ORIGINAL_DST = 80
_MAPPING = re.compile(r"-p tcp .*--dport (\d+) .*-j DNAT --to-destination ([0-9.]+):")


@dataclass(frozen=True)
class User:
    """A user in the agent's own network."""

    id: int

    def __str__(self) -> str:
        return f"the user {self.id}"


@dataclass(frozen=True)
class Container:
    """A container in a bridge network. Its packets have no user."""

    address: str

    def __str__(self) -> str:
        return f"the container at {self.address}"


Sender = User | Container


def target_of(connection: socket.socket) -> tuple[str, int]:
    """Returns the address and the port from which the firewall has redirected a connection."""
    port, address = struct.unpack("!2xH4s8x", connection.getsockopt(socket.SOL_IP, _SO_ORIGINAL_DST, 16))
    return socket.inet_ntoa(address), port


def sender_of(own: tuple[str, int], peer: tuple[str, int]) -> Sender:
    """Returns who has made the connection with these two ends. The firewall has written a user's id into its mark.

    The list of sockets would not do: it has no user for a socket that is closed, as Mesos' are after a single message.
    """
    addresses = _attribute(_SOURCE_ADDRESS, socket.inet_aton(own[0])) + _attribute(_TARGET_ADDRESS, socket.inet_aton(peer[0]))
    ports = _attribute(_SOURCE_PORT, own[1].to_bytes(2, "big")) + _attribute(_TARGET_PORT, peer[1].to_bytes(2, "big"))
    protocol = _attribute(_PROTOCOL, bytes([socket.IPPROTO_TCP])) + ports
    ends = _attribute(_NESTED | _TUPLE_IP, addresses) + _attribute(_NESTED | _TUPLE_PROTO, protocol)
    question = _attribute(_NESTED | _TUPLE_REPLY, ends)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_NETFILTER) as kernel:
        kernel.settimeout(5)
        kernel.send(_HEADER.pack(_HEADER.size + len(question), _GET_CONNECTION, _REQUEST, 1, 0, socket.AF_INET, 0, 0) + question)
        answer = kernel.recv(8192)
    if _HEADER.unpack_from(answer)[1] != _CONNECTION:
        raise OSError("the kernel does not track the connection")
    mark = int.from_bytes(_attributes(answer[_HEADER.size :]).get(_MARK, b""), "big")
    # The firewall sends the connections of users to the loopback address, and those of a bridge to the bridge's address.
    return User(mark) if own[0] == "127.0.0.1" else Container(peer[0])


def listeners(address: str, port: int) -> set[Sender]:
    """Lists the users whose sockets can get a connection to this address of the agent."""
    at_port = sockets.listening(Path("/proc/self"), port, socket.AF_INET)
    return {User(one.owner) for one in at_port if one.own[0] in (address, "0.0.0.0")}


def mapped_ports() -> dict[int, Container]:
    """Returns the container of each port that Docker or Mesos has mapped. An agent without iptables has no bridges."""
    try:
        rules = subprocess.run(["iptables", "-w", "-t", "nat", "-S"], capture_output=True, text=True, timeout=30, check=True)
    except FileNotFoundError:
        return {}
    return {int(port): Container(address) for port, address in _MAPPING.findall(rules.stdout)}


def _attribute(kind: int, value: bytes) -> bytes:
    return _ATTRIBUTE.pack(_ATTRIBUTE.size + len(value), kind) + value + bytes(-len(value) % 4)


def _attributes(data: bytes) -> dict[int, bytes]:
    found = {}
    while data:
        size, kind = _ATTRIBUTE.unpack_from(data)
        found[kind] = data[_ATTRIBUTE.size : size]
        data = data[size + -size % 4 :]
    return found
