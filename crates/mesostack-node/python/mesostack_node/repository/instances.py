"""The definitions, and the instances whose volumes are saved."""

import re
from dataclasses import dataclass

from ..volume_changes import definitions
from ..volume_changes.cluster import Cluster
from ..volume_changes.definitions import Json, Kind
from ..volume_changes.marathon import Placed
from ..volume_changes.records import Record
from .report import Instance
from .settings import Settings

_LISTS = {Kind.APP: "apps", Kind.POD: "pods"}
# Marathon's defaults for a health check.
_CHECK = {"maxConsecutiveFailures": 3, "intervalSeconds": 60, "timeoutSeconds": 20}


@dataclass(frozen=True)
class Found:
    instance: Instance
    # The part that the ids of the instance's executor and tasks share.
    id: str
    longest_pause: float
    sizes_mb: dict[str, int]
    # The application's last change of volumes, if it has a record.
    last_change: str | None


@dataclass(frozen=True)
class Survey:
    # Marathon's answers, without the definitions that wait for their data.
    # An application that gets new volumes has its earlier definition in place of the placeholder.
    marathon: Json
    found: list[Found]
    # The applications that get new volumes.
    changing: set[str]


def survey(cluster: Cluster, settings: Settings, now: int) -> Survey:
    before = _changes(cluster)
    marathon = cluster.own_marathon.read_all()
    found = []
    for kind, name in _LISTS.items():
        marathon[name] = [
            one
            for one in marathon[name]
            if settings.awaiting_label not in one.get("labels", {}) or definitions.instances(kind, one)
        ]
        for definition in marathon[name]:
            is_cache = cluster.settings.root_disk_label.items() <= definition.get("labels", {}).items()
            if (sizes := definitions.volume_sizes(kind, definition)) and not is_cache:
                state = cluster.own_marathon.read(kind, definition["id"])
                with_volumes = [one for one in state.instances if one.volumes] if state else []
                # A restore creates only as many instances as the definition has, and takes the first.
                for placed in sorted(with_volumes, key=Placed.has_ended):
                    instance = Instance(definition["id"], placed.host, placed.volumes, now)
                    limit, change = pause_limit(kind, definition, settings.longest_pause_seconds), before.get(definition["id"])
                    found.append(Found(instance, _instance_id(placed.id), limit, sizes, change.run if change else None))
    # A change can have begun or finished while Marathon has answered.
    changing = {
        id: record
        for id, record in _changes(cluster).items()
        if not record.phase.is_finished()
        or id not in before
        or before[id].run != record.run
        or not before[id].phase.is_finished()
    }
    for id, record in changing.items():
        others = [one for one in marathon[_LISTS[record.kind]] if one["id"] != id]
        marathon[_LISTS[record.kind]] = others if record.creates() else [*others, record.earlier]
    return Survey(marathon, [one for one in found if one.instance.application not in changing], set(changing))


def has_changed(cluster: Cluster, found: Found) -> bool:
    """Returns true if a change can have taken the data out of the application's volumes since the survey."""
    stored = cluster.store.read(found.instance.application)
    return stored is not None and stored.record.run != found.last_change


def pause_limit(kind: Kind, definition: Json, longest: float) -> float:
    """Returns at most half of the time after which a health check would kill a task that does not answer."""
    listed = definition.get("healthChecks", [])
    of_containers = [one["healthCheck"] for one in definition.get("containers", []) if one.get("healthCheck")]
    checks = [_CHECK | one for one in (listed if kind is Kind.APP else of_containers)]
    killing = [one for one in checks if one["maxConsecutiveFailures"] > 0]
    times = [(one["maxConsecutiveFailures"] - 1) * one["intervalSeconds"] + one["timeoutSeconds"] for one in killing]
    return float(min([longest, *(seconds / 2 for seconds in times)]))


def _changes(cluster: Cluster) -> dict[str, Record]:
    return {id: stored.record for id in cluster.store.versions() if (stored := cluster.store.read(id))}


def _instance_id(id: str) -> str:
    found = re.search("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", id[id.rfind("instance-") + 1 :])
    return found[0] if found else id
