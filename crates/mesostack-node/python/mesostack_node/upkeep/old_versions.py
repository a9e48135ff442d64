"""The deletion of Marathon's old versions and removed definitions from ZooKeeper."""

import time
from collections.abc import Callable, Iterator

from .. import znodes
from ..znodes import Stat
from ..zookeeper import Session
from . import marathon_formats, retention
from .marathon_formats import Reference
from .retention import Retention

_STATE = "/marathon/state"
# The node with the present root group, which has a child for each version.
ROOT_GROUP = f"{_STATE}/group/2/root"
_MIGRATION = f"{_STATE}/migration-in-progress"
_WITH_VERSIONS = ("apps", "pods", "taskFailures")
# Below Marathon's node, the access rights follow a change of ZooKeeper's password.
# The first node has the number of changes that the root group had at the last deletion. The second node exists during a deletion.
_LAST_DELETION = "/marathon/mesostack-upkeep"
_LOCK = "/marathon/mesostack-upkeep-lock"
_LOCK_SECONDS = 600
_READING_ATTEMPTS = 20


def delete(session: Session, access: tuple[bytes, bytes], count: int) -> None:
    """Deletes what is not needed, if enough has changed. Waits for another master that does the same."""
    deadline = time.monotonic() + _LOCK_SECONDS
    while root := _root_if_due(session, count):
        if znodes.create(session, _LOCK, b"", access, is_ephemeral=True):
            _delete_garbage(session, count)
            znodes.delete(session, _LAST_DELETION)
            znodes.create(session, _LAST_DELETION, b"%d" % root.version, access)
            return
        if time.monotonic() > deadline:
            raise TimeoutError("another master has not finished its deletion")
        time.sleep(1)


def _root_if_due(session: Session, count: int) -> Stat | None:
    """Returns the root group after `count` changes. Marathon's own collector can keep its children few, and leave definitions."""
    roots = znodes.stats(session, [ROOT_GROUP])
    if not roots or not roots[0].children or znodes.read(session, _MIGRATION):
        return None
    last = znodes.read(session, _LAST_DELETION)
    is_due = last is None or abs(roots[0].version - int(last[0])) >= count or roots[0].children > 2 * count
    return roots[0] if is_due else None


def _delete_garbage(session: Session, count: int) -> None:
    present, paths = _root_group(session)
    roots = znodes.stats(session, paths)
    in_use = {marathon_formats.version_of_group(present)}
    for _, data in _entries_with_data(session, "deployment"):
        in_use |= marathon_formats.roots_of_deployment(data)
    needed = {marathon_formats.definition_of_instance(name, data) for name, data in _entries_with_data(session, "instance")}
    kept = retention.kept_roots(roots, in_use, count)
    needed.update(marathon_formats.members_of_group(present))
    for root in kept:
        needed.update(marathon_formats.members_of_group(_data(session, root.path)))
    garbage = sorted(set(roots) - set(kept))
    # No version of the root group outlasts its members, wherever this program is killed.
    znodes.delete_unchanged(session, garbage)
    others = _delete_definitions(session, count, needed, max(root.created for root in roots))
    if garbage or others:
        print(f"deleted {len(garbage)} old versions of the root group, and {others} nodes of old definitions", flush=True)


def lost_deployments(session: Session, list_running: Callable[[], set[str]]) -> list[Stat]:
    """Lists the deployments whose versions Marathon's own collector has deleted, after those that these deployments have blocked.

    Marathon can neither read nor delete such a deployment, and beside it, a new leader continues no other deployment. So a stored
    deployment that the leader does not run can be weeks old, and must not return.
    """
    nodes = [node for bucket in _paths_below(session, f"{_STATE}/deployment") for node in _children(session, bucket)]
    if not nodes or znodes.read(session, _MIGRATION):
        return []
    # Marathon stores the versions before their deployment, so this later list has them.
    stored = set(map(marathon_formats.version, znodes.children(session, ROOT_GROUP)))
    # A deployment that has ended and lost its versions meanwhile has no data by now.
    broken = [one for one in nodes if (data := _data(session, one.path)) and marathon_formats.roots_of_deployment(data) - stored]
    if not broken:
        return []
    running = list_running()
    # The broken deployments are last, so that the run after a killed deletion finds the rest.
    return [node for node in nodes if node not in broken and node.path.rpartition("/")[2] not in running] + broken


def _root_group(session: Session) -> tuple[bytes, list[str]]:
    """Returns the present root group and the paths of its versions, both of the same moment."""
    for _ in range(_READING_ATTEMPTS):
        present = _data(session, ROOT_GROUP)
        paths = _paths_below(session, ROOT_GROUP)
        if _data(session, ROOT_GROUP) == present:
            return present, paths
    raise TimeoutError("Marathon keeps changing the root group")


def _delete_definitions(session: Session, count: int, needed: set[Reference], last_change: int) -> int:
    rules = Retention(count, frozenset(needed), frozenset(one.name for one in needed), last_change)
    deleted = 0
    for category in _WITH_VERSIONS:
        for bucket in _paths_below(session, f"{_STATE}/{category}"):
            parents = filter(rules.may_have_garbage, _children(session, bucket))
            garbage = [node for parent in parents for node in rules.garbage(parent, _children(session, parent.path))]
            znodes.delete_unchanged(session, garbage)
            deleted += len(garbage)
    return deleted


def _paths_below(session: Session, path: str) -> list[str]:
    return [f"{path}/{name}" for name in znodes.children(session, path)]


def _children(session: Session, path: str) -> list[Stat]:
    return znodes.stats(session, _paths_below(session, path))


def _data(session: Session, path: str) -> bytes:
    """Returns no bytes for a node that Marathon has just deleted."""
    found = znodes.read(session, path)
    return found[0] if found else b""


def _entries_with_data(session: Session, category: str) -> Iterator[tuple[str, bytes]]:
    """Lists the names and the data of a category. Marathon spreads the entries over 16 nodes."""
    for bucket in _paths_below(session, f"{_STATE}/{category}"):
        for path in _paths_below(session, bucket):
            if data := _data(session, path):
                yield path.rpartition("/")[2], data
