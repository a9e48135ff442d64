"""Everything that can grow at one moment, and the folder with the measurements of a test."""

import gzip
import json
from dataclasses import asdict, dataclass, field
from enum import Enum
from pathlib import Path
from typing import NamedTuple

from .kinds import Kind


class Tree(str, Enum):
    ZNODES = "znodes"
    FILES = "files"
    # The members of the lists in Mesos' state and registry.
    LISTS = "members"
    CLOUD = "resources"


class Process(NamedTuple):
    # The node, systemd's unit and the program, with spaces between them.
    name: str
    pid: int
    memory: int
    open_files: int


def unit_of(process: str) -> str:
    """Returns the node and the unit in the name of a process."""
    return " ".join(process.split()[:2])


class Instances(NamedTuple):
    """The objects of one class in a heap."""

    objects: int
    size: int


Heap = dict[str, Instances]


@dataclass(frozen=True)
class Measurement:
    # None before the work, and while the bounds are lowered after it.
    kind: Kind | None = None
    rounds: int = 0
    # The bytes by path. A path of files or lists begins with its node and a colon.
    trees: dict[Tree, dict[str, int]] = field(default_factory=dict)
    processes: list[Process] = field(default_factory=list)
    # The heaps by the name of their process.
    heaps: dict[str, Heap] = field(default_factory=dict)
    # Since the last measurement, `upkeep` has had a low limit for Marathon's heap, and the test has restarted nothing.
    follows_heap_limit: bool = False

    def tree(self, tree: Tree) -> dict[str, int]:
        return self.trees.get(tree, {})

    def pids(self, unit: str) -> set[int]:
        return {process.pid for process in self.processes if unit_of(process.name) == unit}


def append(folder: Path, measurement: Measurement) -> None:
    folder.mkdir(exist_ok=True)
    fields = asdict(measurement) | {"kind": measurement.kind and measurement.kind.value}
    path = folder / f"{len(list(folder.iterdir())):03}.json.gz"
    path.write_bytes(gzip.compress(json.dumps(fields).encode(), compresslevel=1))


def read_all(folder: Path) -> list[Measurement]:
    return [_read(path) for path in sorted(folder.iterdir())]


def _read(path: Path) -> Measurement:
    fields = json.loads(gzip.decompress(path.read_bytes()))
    return Measurement(
        fields["kind"] and Kind(fields["kind"]),
        fields["rounds"],
        {Tree(tree): sizes for tree, sizes in fields["trees"].items()},
        [Process(*values) for values in fields["processes"]],
        {name: {kind: Instances(*values) for kind, values in heap.items()} for name, heap in fields["heaps"].items()},
        fields.get("follows_heap_limit", False),
    )
