"""Begins the change that creates a restored application. mesostack runs it as root, and the gateway does not offer it.

The command line: python3 -m mesostack_node.volume_changes.creation SETTINGS
"""

import json
import sys
import time
import uuid
from contextlib import closing
from pathlib import Path

from .. import typed_json
from . import definitions, records
from .cluster import Cluster
from .definitions import Json, Kind
from .records import NO_AGENT, Data, Goal, Instance, Phase, Record
from .settings import Settings
from .store import RefusedError


def begin(cluster: Cluster, request: Json) -> Record:
    """Returns the record of the change. A repeated request gets the record of the unfinished change."""
    definition = request["definition"]
    id, kind = definition["id"], Kind.POD if "containers" in definition else Kind.APP
    before = cluster.store.read(id)
    instances = _instances(sorted(definitions.volume_sizes(kind, definition)), request)
    if before and not before.record.phase.is_finished():
        if before.record.wanted == definition and _contents(before.record.instances) == _contents(instances):
            return before.record
        raise RefusedError(
            f"another change or restore of {id} has not finished: wait for it, or end it with `mesostack apps remove`"
        )
    if any(cluster.marathon.read(one, id) for one in Kind):
        raise RefusedError("Marathon has it already")
    record = Record(
        run=records.new_run(),
        id=id,
        kind=kind,
        earlier=definition,
        wanted=definition,
        version="",
        instances=instances,
        folders=before.record.folders if before else [],
        since=int(time.time()),
        phase=Phase.RESERVING,
        goal=Goal.EARLIER_ANYWHERE,
        repository=request.get("source"),
    )
    return cluster.store.begin(before, record)


def _instances(names: list[str], request: Json) -> list[Instance]:
    def data(name: str, saved: Json | None = None) -> Data:
        key = str(uuid.uuid4())
        return Data(name, key, key, saved=saved, user=request.get("user"))

    def saved(copy: Json) -> list[Data]:
        return [data(name, copy["volumes"][name] | {"snapshot": copy["snapshot"]}) for name in names if name in copy["volumes"]]

    if "copies" in request:
        return [Instance(NO_AGENT, NO_AGENT, saved(copy)) for copy in request["copies"]]
    return [Instance(NO_AGENT, NO_AGENT, list(map(data, names))) for _ in range(request["instances"])]


def _contents(instances: list[Instance]) -> list[object]:
    return [(instance.source, data.name, data.saved) for instance in instances for data in instance.data]


def _main() -> None:
    cluster = Cluster.of(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text())))
    with closing(cluster.store):
        try:
            print(json.dumps(begin(cluster, json.load(sys.stdin)).report()))
        except RefusedError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    _main()
