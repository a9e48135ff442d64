"""The commands that mesostack runs on a master as root. Each reads JSON, and prints JSON. The gateway offers none of them."""

from dataclasses import asdict
from typing import Any

from ..restic import StoreError
from ..volume_changes.cluster import Cluster
from ..volume_changes.definitions import Json
from . import folder
from .record import Record
from .settings import Settings


def answer(settings: Settings, cluster: Cluster, request: Json) -> Any:
    match request["do"]:
        case "run":
            return Record(settings, cluster.store).request()
        case "end_restore":
            return Record(settings, cluster.store).end_restore()
        case "fetch":
            return _fetch(settings, cluster, request)
    raise StoreError("the master does not know the request: `mesostack apply` gives it the present programs")


def _fetch(settings: Settings, cluster: Cluster, request: Json) -> None:
    """Lets an agent put saved data beside a volume, for `restore --app`."""
    listed = next((one for one in cluster.agents.listed().values() if request["volume"] in one.volumes), None)
    if listed is None:
        raise StoreError(f"no agent has the volume {request['volume']}")
    access = {"store": asdict(folder.read_store(settings))} | request["source"]
    # The output ends this program, and so the agent's work, when mesostack no longer reads it.
    cluster.agents.ask(listed.agent, request | {"do": "fetch for restore", "access": access}, lambda _: print(flush=True))
