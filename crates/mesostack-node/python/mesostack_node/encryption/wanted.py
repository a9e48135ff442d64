"""The devices, routes and rules that a node needs, as pure functions of its settings and its peers."""

from dataclasses import dataclass

from .peers import Peer

# Start of the devices' names, and name of nftables' table.
DEVICE_PREFIX = "mesostack-wg"
FILTER = "inet mesostack-encryption"
# Number of the routing table with the peers, and the mark of WireGuard's own packets.
TABLE = 5060
# Priorities of all routing rules that a node can have.
PRIORITIES = range(TABLE, TABLE + 6)


@dataclass(frozen=True)
class Settings:
    address: str
    # Port for the lists of peers. The next two ports are those of WireGuard.
    port: int
    # Generations of the keys that the node accepts, and the generation that it sends with.
    generations: list[int]
    generation: int
    is_used: bool
    is_required: bool

    def listen_port(self, generation: int) -> int:
        return self.port + 1 + generation % 2


def device(generation: int) -> str:
    """Returns the device for a generation of keys. A device has one key, so a node has two devices while its key changes."""
    return f"{DEVICE_PREFIX}{generation % 2}"


def configuration(settings: Settings, generation: int, private_key: str, peers: list[Peer]) -> str:
    """Returns the input of `wg syncconf`."""
    port = settings.listen_port(generation)
    return f"[Interface]\nPrivateKey = {private_key}\nListenPort = {port}\nFwMark = {TABLE}\n" + "".join(
        f"[Peer]\nPublicKey = {peer.keys[generation]}\nAllowedIPs = {peer.address}/32\nEndpoint = {peer.address}:{port}\n"
        for peer in peers
        if generation in peer.keys
    )


def routes(settings: Settings, peers: list[Peer]) -> dict[str, str]:
    """Returns the device for each address."""
    return {peer.address: device(settings.generation) for peer in peers if settings.generation in peer.keys}


def routing_rules(settings: Settings) -> dict[int, str]:
    """Returns the rules by their priorities. WireGuard's own packets and the node's own SSH take the usual routes."""
    rules = [f"fwmark {TABLE} lookup main", *(f"iif lo ipproto tcp {port} 22 lookup main" for port in ("sport", "dport"))]
    rules += [f"sport {settings.port} lookup {TABLE}", f"dport {settings.port} lookup {TABLE}"]
    return dict(zip(PRIORITIES, rules + [f"lookup {TABLE}"] * settings.is_used, strict=False))


def filter_rules(settings: Settings, peers: list[Peer]) -> str:
    """Returns the input of `nft`, which replaces earlier rules in one transaction.

    The rules drop packets, since an unreachable route would also make the kernel refuse the ARP requests of a peer.
    """
    elements = f"elements = {{ {', '.join(peer.address for peer in peers)} }}" if peers else ""
    port, devices = settings.port, f'"{DEVICE_PREFIX}*"'
    return f"""table {FILTER}
delete table {FILTER}
table {FILTER} {{
    set peers {{ type ipv4_addr; {elements}
    }}
    chain incoming {{
        type filter hook prerouting priority raw; policy accept;
        iif lo accept
        iifname {devices} accept
        ip daddr {settings.address} meta l4proto {{ tcp, udp }} th dport {port} drop
        ip saddr @peers jump unencrypted
    }}
    chain outgoing {{
        type filter hook postrouting priority filter; policy accept;
        oifname {devices} accept
        ip daddr @peers jump unencrypted
    }}
    chain containers {{
        type filter hook forward priority mangle; policy accept;
        oifname {devices} tcp flags & syn == syn tcp option maxseg size set rt mtu
    }}
    chain unencrypted {{
        meta l4proto {{ tcp, udp }} th sport {port} drop
        meta l4proto {{ tcp, udp }} th dport {port} drop
        udp dport {port + 1}-{port + 2} accept
        tcp dport 22 accept
        tcp sport 22 tcp flags & (syn | ack) != syn accept
        {"counter drop" if settings.is_required else ""}
    }}
}}
"""
