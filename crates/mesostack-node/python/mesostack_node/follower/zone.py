"""The zone `mesos` with the names of mesos-dns, and the configuration of NSD, which serves it."""

import re
from dataclasses import dataclass

from .settings import Settings
from .table import Entry

# Seconds for which others can keep an answer. They keep no negative one.
TTL = 1

# Applications that were written for marathon-lb reach its ports under its names.
_BALANCERS = ("marathon-lb", "marathon-lb-internal")
_DOMAINS = ("marathon", "marathon.slave")
_PORT_NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,61}")

_CONFIGURATION = """\
# Written by mesostack
server:
    ip-address: {address}@{port}
    do-ip6: no
    username: ""
    chroot: ""
    database: ""
    zonesdir: "{state}"
    zonelistfile: "{run}/zone.list"
    xfrdfile: ""
    xfrdir: "{run}"
    pidfile: "{run}/nsd.pid"
    rrl-size: 1
    rrl-ratelimit: 0
    rrl-whitelist-ratelimit: 0
    round-robin: yes
    minimal-responses: yes
remote-control:
    control-enable: no
zone:
    name: mesos
    zonefile: mesos.zone
"""


@dataclass(frozen=True)
class Leaders:
    """Address and port of the leading Mesos master and of the leading Marathon."""

    mesos: str | None = None
    marathon: str | None = None


def configuration(settings: Settings) -> str:
    return _CONFIGURATION.format(
        address=settings.address, port=settings.dns_port, state=settings.state_directory, run=settings.run_directory
    )


def names(entries: list[Entry]) -> dict[str, list[str]]:
    """Returns the workloads' names by id: `/shop/web` has `web-shop` and `web.shop`. The first to ask for a name has it."""
    taken, found = {"", *_BALANCERS}, dict[str, list[str]]()
    for entry in sorted(entries, key=lambda one: one.named_at):
        dotted = ".".join(reversed(entry.workload.id[1:].split("/")))
        joined = dotted.replace(".", "-").strip("-")
        # A label has up to 63 characters, and mesos-dns fills them up after a hyphen. An SRV record needs one for its underscore.
        forms = [(joined[:63].rstrip("-") + joined[63:].lstrip("-"))[:63], joined[:62].rstrip("-"), dotted]
        if free := [name for name in dict.fromkeys(forms) if name not in taken and _fits(f"{name}.marathon")]:
            taken.update(free)
            found[entry.workload.id] = free
    return found


def _fits(owner: str) -> bool:
    """Returns true if DNS allows this name in the zone. NSD would refuse the whole zone otherwise."""
    return len(f"{owner}.mesos") <= 253 and all(0 < len(label) <= 63 for label in owner.split("."))


def text(entries: list[Entry], leaders: Leaders, settings: Settings) -> str:
    lines = ["$ORIGIN mesos.", f"$TTL {TTL}", "@ SOA master root 1 60 60 86400 0", "@ NS master"]
    of_masters = ["master", *(f"{name}.{domain}" for name in _BALANCERS for domain in _DOMAINS)]
    lines += [f"{name} A {master}" for name in of_masters for master in settings.masters]
    lines += [f"master{number} A {master}" for number, master in enumerate(settings.masters)]
    if leaders.mesos:
        address, port = leaders.mesos.split(":")
        lines += [f"leader A {address}", f"_leader._tcp SRV 0 0 {port} leader", f"_leader._udp SRV 0 0 {port} leader"]
    if leaders.marathon:
        lines.append(f"marathon A {leaders.marathon.split(':')[0]}")
    name_of = names(entries)
    agents = {target.address: target.address.replace(".", "-") + ".agent" for one in entries for target in one.serving}
    lines += [f"{agent} A {address}" for address, agent in sorted(agents.items())]
    for entry in entries:
        for name in name_of.get(entry.workload.id, []):
            lines += _records(name, entry, agents)
    return "\n".join(lines) + "\n"


def _records(name: str, entry: Entry, agents: dict[str, str]) -> list[str]:
    """Lists a workload's records. All have the agents' addresses and ports: other nodes cannot reach a container's own."""
    addresses = sorted({target.address for target in entry.serving})
    lines = [f"{name}.{domain} A {address}" for domain in _DOMAINS if _fits(f"{name}.{domain}") for address in addresses]
    for index, port in enumerate(entry.workload.ports):
        data = sorted(f"SRV 0 0 {one.ports[index]} {agents[one.address]}" for one in entry.serving if one.ports[index])
        for protocol in port.protocols:
            owners = [f"_{name}._{protocol}.{domain}" for domain in _DOMAINS]
            if port.name and _PORT_NAME.fullmatch(port.name):
                owners.append(f"_{port.name}.{owners[0]}")
            lines += [f"{owner} {one}" for owner in filter(_fits, owners) for one in data]
    return lines
