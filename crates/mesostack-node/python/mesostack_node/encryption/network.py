"""Compares the node's network with the wanted one, and changes it. Everything stays in place when this service ends."""

import json
import logging
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from .. import files, systemd
from . import wanted
from .peers import Peer
from .wanted import FILTER, PRIORITIES, TABLE, Settings, device

# Bytes that WireGuard adds to a packet, at most.
OVERHEAD = 80
DEVICES = Path("/sys/class/net")
SOCKETS = Path("/var/run/wireguard")
# The errors of a command.
FAILURES = (OSError, subprocess.SubprocessError)


def seconds(usual: float) -> float:
    return usual * (10 if systemd.is_overloaded() else 1)


def run(command: str, text: str = "", *, check: bool = True, timeout: float = 10) -> str:
    """Runs a command with this input. No word of the command has a space."""
    done = subprocess.run(command.split(), input=text, capture_output=True, text=True, timeout=seconds(timeout))
    if check and done.returncode:
        raise OSError(f"`{command}` failed: {done.stderr.strip()}")
    return done.stdout


def present_routes() -> dict[str, str]:
    listed = run(f"ip -json -4 route show table {TABLE}", check=False)
    return {route["dst"]: route["dev"] for route in json.loads(listed if listed.strip().endswith("]") else "[]")}


def present_priorities() -> set[int]:
    return {rule["priority"] for rule in json.loads(run("ip -json -4 rule show"))} & set(PRIORITIES)


def public_keys(name: str) -> dict[str, str] | None:
    """Returns the key for each allowed address of a device. Returns None if the device is missing, or wireguard-go hangs."""
    try:
        lines = run(f"wg show {name} allowed-ips", timeout=5).splitlines()
    except FAILURES:
        return None
    return {addresses.removesuffix("/32"): key for key, addresses in (line.split("\t") for line in lines)}


def differences(settings: Settings, peers: list[Peer]) -> Iterator[str]:
    """Describes what the node has in another way than it should."""
    rules = run(f"nft list table {FILTER}", check=False)
    if not rules or settings.is_required != bool(re.search(r"counter .* drop", rules)):
        yield "the rules that drop unencrypted packets are not loaded"
    elif set(re.findall(r"\d+\.\d+\.\d+\.\d+", rules)) != {settings.address, *(peer.address for peer in peers)}:
        yield "the rules that drop unencrypted packets have other addresses than the list of peers"
    for generation in settings.generations:
        keys = public_keys(device(generation))
        if keys is None:
            yield f"the device {device(generation)} does not work"
        elif keys != {peer.address: peer.keys[generation] for peer in peers if generation in peer.keys}:
            yield f"the device {device(generation)} has other keys than the list of peers"
    if present_routes() != wanted.routes(settings, peers) or present_priorities() != wanted.routing_rules(settings).keys():
        yield "the routes to the peers differ from the list of peers"


def remove_device(name: str) -> None:
    run(f"systemctl kill --signal KILL {name}.service", check=False)
    run(f"systemctl stop {name}.service", check=False)
    run(f"ip link delete {name}", check=False)


def listens(name: str) -> bool:
    """Asks without `wg`, which deletes a socket that does not listen yet. wireguard-go exits when its socket is deleted."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(1)
        return connection.connect_ex(str(SOCKETS / f"{name}.sock")) == 0


def create_device(name: str) -> None:
    """Creates a device of the kernel's module, or else of wireguard-go."""
    remove_device(name)
    run(f"ip link add {name} type wireguard", check=False)
    if (DEVICES / name).exists():
        return
    # Debian 12 calls the program `wireguard`. Its own unit outlasts this service, and ends after the daemons at a shutdown.
    program = shutil.which("wireguard-go") or "wireguard"
    logging.info("the kernel has no WireGuard, so wireguard-go runs %s", name)
    run(f"systemctl reset-failed {name}.service", check=False)
    run(f"systemd-run --unit {name} --collect -p Before=network.target -p OOMScoreAdjust=-900 {program} --foreground {name}")
    start = time.monotonic()
    while not listens(name):
        if time.monotonic() > start + seconds(10):
            raise OSError(f"wireguard-go has not created {name}; `journalctl -u {name}` shows why")
        time.sleep(0.05)


def apply(settings: Settings, peers: list[Peer], folder: Path) -> bool:
    """Changes the network, and keeps the sessions with unchanged peers. Returns true if a device had to be created."""
    rules = wanted.filter_rules(settings, peers)
    run("nft -f /dev/stdin", rules)
    links = json.loads(run(f"ip -json -4 address show to {settings.address}/32"))
    links = [link for link in links if link.get("addr_info") and not link["ifname"].startswith(wanted.DEVICE_PREFIX)]
    if not links:
        raise OSError(f"no network interface has the address {settings.address}")
    names = [device(generation) for generation in settings.generations]
    missing = [name for name in names if public_keys(name) is None]
    for name, generation in zip(names, settings.generations, strict=True):
        if name in missing:
            create_device(name)
        private_key = (folder / "keys" / str(generation)).read_text().strip()
        run(f"wg syncconf {name} /dev/stdin", wanted.configuration(settings, generation, private_key, peers))
        # Without the node's address on the device, the kernel refuses packets to which it would answer outside of the tunnel.
        run(
            "ip -batch -",
            f"address replace {settings.address}/32 dev {name}\nlink set {name} up mtu {links[0]['mtu'] - OVERHEAD}\n",
        )
    for name in [links[0]["ifname"], *names]:
        # SSH, and any answer while the phases change, takes another way than its request.
        Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("2")
    route(settings.address, wanted.routes(settings, peers), wanted.routing_rules(settings))
    for name in {device(0), device(1)} - set(names):
        if (DEVICES / name).exists():
            remove_device(name)
    for key in (folder / "keys").glob("[0-9]*"):
        if int(key.name) < min(settings.generations):
            key.unlink()
    # The next boot loads this file before the network starts.
    files.write(folder / "rules.nft", rules)
    return bool(missing)


def route(address: str, routes: dict[str, str], rules: dict[int, str]) -> None:
    """Makes the table and the routing rules the given ones."""
    present, priorities = present_routes(), present_priorities()
    commands = [f"route replace {to} dev {name} src {address} table {TABLE}" for to, name in routes.items() - present.items()]
    commands += [f"route delete {to} table {TABLE}" for to in present.keys() - routes.keys()]
    # systemd-networkd removes the rules of others, unless they have the protocol `kernel`.
    commands += [f"rule add priority {at} {rule} protocol kernel" for at, rule in rules.items() if at not in priorities]
    commands += [f"rule delete priority {at}" for at in sorted(priorities - rules.keys(), reverse=True)]
    run("ip -4 -batch -", "".join(f"{command}\n" for command in commands))


def remove() -> None:
    run("nft -f /dev/stdin", f"table {FILTER}\ndelete table {FILTER}\n")
    route("", {}, {})
    remove_device(device(0))
    remove_device(device(1))
