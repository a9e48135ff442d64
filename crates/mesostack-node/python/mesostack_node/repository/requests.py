"""The commands that mesostack runs on a master as root. Each reads JSON, and prints JSON. The gateway offers none of them."""

import time
import uuid
from dataclasses import asdict
from typing import Any

from ..restic import StoreError
from ..volume_changes import definitions, records
from ..volume_changes.cluster import Cluster
from ..volume_changes.definitions import Json, Kind
from ..volume_changes.records import Agent, Data, Goal, Instance, Phase
from ..volume_changes.store import MAX_BYTES
from . import folder
from .record import Record
from .settings import Settings

# The agent of data that is only in the repository.
_NO_AGENT = Agent("the repository", "")


def answer(settings: Settings, cluster: Cluster, request: Json) -> Any:
    match request["do"]:
        case "run":
            return Record(settings, cluster.store).request()
        case "end_restore":
            return Record(settings, cluster.store).end_restore()
        case "create":
            return _create(cluster, request).report()
        case "fetch":
            return _fetch(settings, cluster, request)
    raise StoreError("the master does not know the request: `mesostack apply` gives it the present programs")


def _create(cluster: Cluster, request: Json) -> records.Record:
    """Lets `volume_changes` create an application whose volumes have saved data, unless it is at that work."""
    definition = request["definition"]
    id, kind = definition["id"], Kind.POD if "containers" in definition else Kind.APP
    before = cluster.store.read(id)
    if before and not before.record.phase.is_finished():
        if before.record.repository:
            return before.record
        raise StoreError("another change of its volumes has not finished")
    if any(cluster.marathon.read(one, id) for one in Kind):
        raise StoreError("Marathon has it already")

    def saved(copy: Json) -> Instance:
        names = sorted(definitions.volume_sizes(kind, definition).keys() & copy["volumes"].keys())
        keys = {name: str(uuid.uuid4()) for name in names}
        data = [Data(name, key, key, saved=copy["volumes"][name] | {"snapshot": copy["snapshot"]}) for name, key in keys.items()]
        return Instance(_NO_AGENT, _NO_AGENT, data)

    record = records.Record(
        run=records.new_run(),
        id=id,
        kind=kind,
        earlier=definition,
        wanted=definition,
        version="",
        instances=list(map(saved, request["copies"])),
        folders=before.record.folders if before else [],
        since=int(time.time()),
        phase=Phase.RESERVING,
        goal=Goal.EARLIER_ANYWHERE,
        repository=request["source"],
    )
    if len(records.encode(record)) > MAX_BYTES:
        raise StoreError(f"its definition has more than {MAX_BYTES // 2} bytes")
    if not cluster.store.save(before, record):
        raise StoreError("another change of its volumes has just begun or ended")
    return record


def _fetch(settings: Settings, cluster: Cluster, request: Json) -> None:
    """Lets an agent put saved data beside a volume, for `restore --app`."""
    listed = next((one for one in cluster.agents.listed().values() if request["volume"] in one.volumes), None)
    if listed is None:
        raise StoreError(f"no agent has the volume {request['volume']}")
    access = {"store": asdict(folder.read_store(settings))} | request["source"]
    # The output ends this program, and so the agent's work, when mesostack no longer reads it.
    cluster.agents.ask(listed.agent, request | {"do": "fetch for restore", "access": access}, lambda _: print(flush=True))
