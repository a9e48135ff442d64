"""The decision which of Marathon's stored versions are deleted.

Marathon makes one change at a time. It writes the changed definitions, a new version of the root group, the deployment, and the
present root group, in this order. A changed definition always gets a new version, also in a rollback. So Marathon, under any
leader, can later need only these versions:

- the versions that the present root group, a deployment or an instance refers to;
- the last created version of the root group with its members, which can belong to an unfinished change;
- everything that was written after that version.

The order is that of ZooKeeper's transactions, so no clock matters. The caller has to read the present root group and the list
of its versions at one moment, and then the deployments and the instances, in this order.
"""

from dataclasses import dataclass

from ..znodes import Stat
from . import marathon_formats
from .marathon_formats import Reference


def version_of(node: Stat) -> int:
    return marathon_formats.version(_name(node))


def _name(node: Stat) -> str:
    return node.path.rpartition("/")[2]


def kept_roots(roots: list[Stat], in_use: set[int], count: int) -> list[Stat]:
    """Chooses the versions of the root group that stay."""
    newest = {*sorted(roots, key=version_of)[-count:], max(roots, key=lambda root: root.created)}
    return [root for root in roots if root in newest or version_of(root) in in_use]


@dataclass(frozen=True)
class Retention:
    """The rules for the nodes of applications, pods and their last failures. Each such node has a child for each version."""

    # The number of versions that stay for a rollback.
    count: int
    # The members of the root groups that stay, and the versions that instances run.
    needed: frozenset[Reference]
    # The names of these definitions.
    known: frozenset[str]
    # The transaction that has created the last version of the root group.
    last_change: int

    def may_have_garbage(self, parent: Stat) -> bool:
        return parent.children > self.count or _name(parent) not in self.known

    def garbage(self, parent: Stat, versions: list[Stat]) -> list[Stat]:
        """Lists the nodes to delete, the parent last."""
        name = _name(parent)
        if name not in self.known:
            nodes = [*versions, parent]
            return nodes if all(node.written < self.last_change for node in nodes) else []
        # Marathon stores the definition of a refused change too. Such versions count, since `apps rollback` lists them.
        older = sorted(versions, key=version_of)[: -self.count]
        return [one for one in older if one.written < self.last_change and Reference(name, version_of(one)) not in self.needed]
