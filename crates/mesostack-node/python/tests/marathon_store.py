"""A model of the writes with which Marathon 1.11 changes its data in ZooKeeper. `marathon-nodes.json` has real nodes."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timezone

from mesostack_node import znodes
from mesostack_node.upkeep.old_versions import ROOT_GROUP
from mesostack_node.zookeeper import Session

STATE = "/marathon/state"
# The version of each application.
Members = dict[str, str]


def _field(number: int, value: bytes) -> bytes:
    length = bytes([len(value)]) if len(value) < 128 else bytes([len(value) & 127 | 128, len(value) >> 7])
    return bytes([number << 3 | 2]) + length + value


def _group(version: str, members: Members) -> bytes:
    """Encodes a root group whose applications are two groups further down."""
    group = b"".join(_field(6, _field(1, name.encode()) + _field(2, one.encode())) for name, one in members.items())
    for _ in range(2):
        group = _field(4, _field(2, version.encode()) + group + bytes([9 << 3, 0]))
    return _field(1, b"") + _field(2, version.encode()) + group


def application_path(name: str) -> str:
    return f"{STATE}/apps/{sum(name.encode()) % 16:x}/{name}"


@dataclass
class Store:
    session: Session
    # Unix time in milliseconds.
    now: int = 1_798_761_600_000
    present: str = ""
    roots: dict[str, Members] = field(default_factory=lambda: {"": {}})
    # The original and the target root group of each deployment, and the version of each application's instance.
    deployments: dict[str, tuple[str, str]] = field(default_factory=dict)
    instances: Members = field(default_factory=dict)

    def write(self, path: str, data: bytes) -> None:
        if not znodes.write(self.session, path, data, -1):
            parts = path.split("/")
            for end in range(2, len(parts)):
                znodes.create(self.session, "/".join(parts[:end]), b"", znodes.EVERYONE)
            znodes.create(self.session, path, data, znodes.EVERYONE)

    def change(self, name: str, *, removes: bool = False, is_refused: bool = False) -> Iterator[None]:
        """Deploys or removes an application. Yields after each write."""
        self.now += 1010
        time = datetime.fromtimestamp(self.now / 1000, timezone.utc).isoformat(timespec="milliseconds")
        version = time[:23].rstrip("0").rstrip(".") + "Z" if self.now % 1000 else time[:19] + "Z"
        members = {other: one for other, one in self.roots[self.present].items() if other != name}
        definition = [] if removes else [(application_path(name), b"app"), (f"{application_path(name)}/{version}", b"app")]
        if not removes:
            members[name] = version
        self.roots[version] = members
        root = _group(version, members)
        for path, data in [*definition, (f"{ROOT_GROUP}/{version}", root)]:
            self.write(path, data)
            yield
        if is_refused:
            return
        original = self.present or version
        self.deployments[version] = original, version
        self.write(f"{STATE}/deployment/0/{version}", _field(6, original.encode()) + _field(7, version.encode()))
        yield
        for path, data in [
            *(definition or [(application_path(name), b"")]),
            (ROOT_GROUP, root),
            (f"{ROOT_GROUP}/{version}", root),
        ]:
            self.write(path, data)
            yield
        self.present = version

    def end_deployment(self, id: str) -> None:
        del self.deployments[id]
        znodes.delete(self.session, f"{STATE}/deployment/0/{id}")

    def launch(self, name: str) -> None:
        """Lets the application's instance run its present version."""
        self.instances[name] = self.roots[self.present][name]
        version = self.instances[name].removesuffix("Z")
        # The JSON of an instance always has three digits.
        text = f"{version if '.' in version else version + '.':0<23}Z"
        self.write(f"{STATE}/instance/0/{name}.instance-1", json.dumps({"runSpecVersion": text}).encode())

    def kill(self, name: str) -> None:
        del self.instances[name]
        znodes.delete(self.session, f"{STATE}/instance/0/{name}.instance-1")

    def missing(self) -> list[str]:
        """Lists the nodes that a new leader would need and not find, and the missing members of any stored root group."""
        roots = {self.present, *(root for pair in self.deployments.values() for root in pair)} - {""}
        roots |= set(znodes.children(self.session, ROOT_GROUP))
        versions = {*self.instances.items(), *(member for root in roots for member in self.roots[root].items())}
        paths = {f"{ROOT_GROUP}/{root}" for root in roots} | {f"{application_path(name)}/{one}" for name, one in versions}
        return sorted(paths - {node.path for node in znodes.stats(self.session, list(paths))})
