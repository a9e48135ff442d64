"""The memory of the table and the agents' addresses, on this master's disk and on the other masters."""

import json
from contextlib import suppress
from ipaddress import IPv4Address

from .. import files, http_client
from .settings import Settings
from .table import Memory

FILE = "memory.json"
# Version of the document. docs/formats.md has the rules for changing it.
_VERSION = 1


def save(settings: Settings, memory: Memory, addresses: dict[str, str]) -> None:
    document = {"version": _VERSION, "healthy": sorted(memory.healthy), "claims": memory.claims, "addresses": addresses}
    files.write(settings.state(FILE), json.dumps(document))


def load(settings: Settings) -> tuple[Memory, dict[str, str]]:
    """Merges this master's memory with those of the others, so that all decide alike. Omits what cannot be read."""
    memory, addresses = Memory(), dict[str, str]()
    for master in [None, *(master for master in settings.masters if master != settings.address)]:
        with suppress(*http_client.ERRORS, AttributeError):
            if master:
                text = http_client.get(f"{master}:{settings.status_port}", "/memory", timeout=1) or ""
            else:
                text = settings.state(FILE).read_text()
            document = json.loads(text)
            if document.get("version", 1) > _VERSION:
                continue
            claims = {key: str(time) for key, time in document["claims"].items()}
            memory = memory.merged(Memory(frozenset(document["healthy"]), claims))
            addresses |= {host: str(IPv4Address(address)) for host, address in document["addresses"].items()}
    return memory, addresses
