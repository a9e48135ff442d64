"""Lists of peers, and the folder in which a node keeps them.

A list has its serial number in the first line. Each further line is a node: `NAME ADDRESS GENERATION:KEY…`.
Each line can end with fields `NAME=VALUE`, which are ignored, apart from `version` in the first line. A list without that field
has version 1. docs/formats.md has the rules for changing the format.
"""

import logging
import re
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

from .. import files

_FIELDS = r"(?: [a-z][a-z0-9_-]*=\S*)*"
_FIRST_LINE = re.compile(rf"(\d+){_FIELDS}", re.ASCII)
_LINE = re.compile(rf"((?:master|agent)-\d+) ([\d.]+)((?: \d+:[A-Za-z0-9+/]{{43}}=)+){_FIELDS}", re.ASCII)


@dataclass(frozen=True)
class Peer:
    name: str
    address: str
    # Public keys by their generations.
    keys: dict[int, str]

    @property
    def is_master(self) -> bool:
        return self.name.startswith("master-")


@dataclass(frozen=True)
class PeerList:
    serial: int
    peers: list[Peer]
    text: str

    @staticmethod
    def parse(text: str) -> "PeerList":
        """Reads a list. Raises ValueError for any other text, since the values become parts of commands."""
        first, *lines = text.removesuffix("\n").split("\n")
        if not text.endswith("\n") or not (serial := _FIRST_LINE.fullmatch(first)):
            raise ValueError("the list of peers is incomplete")
        if any(field.startswith("version=") and field != "version=1" for field in first.split()):
            raise ValueError("the list of peers is from a later release: run `mesostack apply` with that release")
        peers = []
        for line in lines:
            if not (parts := _LINE.fullmatch(line)):
                raise ValueError("the list of peers has a line that describes no peer")
            keys = {int(generation): key for generation, key in (pair.split(":") for pair in parts[3].split())}
            peers.append(Peer(parts[1], str(IPv4Address(parts[2])), keys))
        return PeerList(int(serial[1]), peers, text)

    def others(self, address: str) -> list[Peer]:
        return [peer for peer in self.peers if peer.address != address]


class Store:
    """A folder of lists, each named by its serial number. So a list that arrives late never replaces a newer list."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.newest = PeerList(0, [], "0\n")
        self._seen: set[tuple[str, int]] = set()

    def refresh(self) -> PeerList:
        """Reads the files that are new, and returns the newest list. A damaged file is ignored."""
        seen = set()
        for path in self.folder.glob("[0-9]*"):
            try:
                seen.add(version := (path.name, path.stat().st_mtime_ns))
                if version not in self._seen and (found := PeerList.parse(path.read_text())).serial >= self.newest.serial:
                    self.newest = found
            except (OSError, ValueError) as error:
                logging.warning("%s is ignored: %s", path, error)
        self._seen = seen
        return self.newest

    def add(self, found: PeerList) -> None:
        files.write(self.folder / str(found.serial), found.text)

    def remove_older(self) -> None:
        for path in self.folder.glob("[0-9]*"):
            if int(path.name) < self.newest.serial:
                path.unlink()
