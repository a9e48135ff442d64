"""The answers to the gateway, which has checked the login.

| request | answer |
| --- | --- |
| `GET PATH` | the reports of all changes |
| `GET PATH/ID` | what a client needs for its plan: the instances with their volumes, and what competes for their room |
| `POST PATH/ID` with `version`, `definition` and `moves` | the report of a new change |
| `DELETE PATH/ID` | cancels a change that still copies |
| `DELETE PATH/ID?force=true` | does the same, and lets a later phase go on without the instances whose data is out of reach |
| `DELETE PATH/ID?wipe=true` | removes the application and its data, in any phase |

Without a `definition`, the present one stays. `moves` has the next agent by the id of any volume of an instance.
The answer to a request that cannot succeed as it is has a `refusal`.
"""

import json
import os
import re
import shutil
import socketserver
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from .. import http_server
from . import definitions, records
from .agents import AgentError, Listed
from .cluster import ERRORS, Cluster
from .definitions import Json, Kind
from .marathon import Placed, State
from .records import Data, Instance, Phase, Record
from .store import RefusedError

_MAX_AGENTS = 16


def create(cluster: Cluster) -> socketserver.BaseServer:
    class Handler(http_server.SilentHandler):
        def do_GET(self) -> None:
            status = HTTPStatus.OK
            try:
                reply = _answer(cluster, self.command, self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)))
            except (RefusedError, AgentError) as error:
                reply = {"refusal": str(error)}
            except (AttributeError, *ERRORS) as error:
                status, reply = HTTPStatus.SERVICE_UNAVAILABLE, {"message": f"{type(error).__name__}: {error}"}
            self.send_response_only(status)
            self.send_body(json.dumps(reply).encode(), {"Content-Type": "application/json"})

        do_POST = do_DELETE = do_GET

    class Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
        daemon_threads = True
        request_queue_size = 64

    path = Path(cluster.settings.socket)
    path.unlink(missing_ok=True)
    os.umask(0o117)
    server = Server(str(path), Handler)
    shutil.chown(path, group=cluster.settings.socket_group)
    return server


def _answer(cluster: Cluster, method: str, target: str, body: bytes) -> Json:
    url = urlsplit(target)
    id = url.path.removeprefix(cluster.settings.path)
    if method == "GET" and not id:
        found = map(cluster.store.read, sorted(cluster.store.versions()))
        return {"changes": [one.record.report() for one in found if one]}
    if not re.fullmatch(r"(/[a-z0-9][a-z0-9.-]*)+", id):
        raise RefusedError("the path has no id of an application or a pod")
    if method == "GET":
        return {"done": _survey(cluster, id)}
    if method == "POST":
        return {"done": _begin(cluster, id, json.loads(body)).report()}
    return {"done": _give_up(cluster, id, {name for name, value in parse_qsl(url.query) if value == "true"}).report()}


def _read(cluster: Cluster, id: str) -> tuple[Kind, State]:
    for kind in Kind:
        state = cluster.marathon.read(kind, id)
        # Marathon reads the end of some paths, such as /tasks, as no part of an id.
        if state and state.definition["id"] == id:
            return kind, state
    raise RefusedError("Marathon does not have it")


def _agent_of(listed: dict[str, Listed], host: str) -> records.Agent:
    if host not in listed or not listed[host].takes_tasks:
        raise RefusedError(f"{host} is away, or takes no tasks")
    return listed[host].agent


def _survey(cluster: Cluster, id: str) -> Json:
    kind, state = _read(cluster, id)
    listed = cluster.agents.listed()
    sizes = definitions.volume_sizes(kind, state.definition)

    def measured(instance: Placed) -> Json:
        request = {"do": "measure", "volumes": list(instance.volumes.values())}
        found = cluster.agents.ask(_agent_of(listed, instance.host), request)["volumes"]
        named = sorted(instance.volumes.items())
        volumes = [{"id": volume, "name": name, "size": sizes[name]} | found[volume] for name, volume in named]
        return {"agent": instance.host, "volumes": volumes}

    with ThreadPoolExecutor(_MAX_AGENTS) as pool:
        instances = list(pool.map(measured, [one for one in state.instances if one.volumes]))
    waiting = [
        {"kind": Kind.APP if "app" in one else Kind.POD, "needs": definitions.needs(definition), "count": one["count"]}
        for one in cluster.marathon.queue()
        if (definition := one.get("app") or one["pod"])["id"] != id
    ]
    rules = {"placement": cluster.settings.placement, "roles": cluster.marathon.roles_for(id)}
    return {"kind": kind, "version": state.version, "instances": instances, "waiting": waiting} | rules


def _begin(cluster: Cluster, id: str, request: Json) -> Record:
    before = cluster.store.read(id)
    if before and not before.record.phase.is_finished():
        raise RefusedError("another change of its volumes has not finished")
    kind, state = _read(cluster, id)
    wanted = request.get("definition") or state.definition
    if (request["version"], wanted["id"], "containers" in wanted) != (state.version, id, kind is Kind.POD):
        raise RefusedError("somebody has changed it since the plan")
    if cluster.settings.placeholder_label in wanted.get("labels", {}) | state.definition.get("labels", {}):
        raise RefusedError(f"only a placeholder has the label {cluster.settings.placeholder_label}")
    roles = cluster.marathon.roles_for(id)
    if (role := wanted.get("role", roles[0])) not in roles:
        raise RefusedError(f"Marathon gives no new reservation the role {role}, so its definition needs the role {roles[0]}")
    earlier = state.definition if state.definition.get("role", role) in roles else state.definition | {"role": role}
    listed = cluster.agents.listed()

    def planned(placed: Placed) -> Instance:
        hosts = [request["moves"][volume] for volume in placed.volumes.values() if volume in request["moves"]]
        data = [Data(name, volume.rpartition("#")[2], volume) for name, volume in sorted(placed.volumes.items())]
        return Instance(_agent_of(listed, placed.host), _agent_of(listed, hosts[0] if hosts else placed.host), data)

    instances = [planned(one) for one in state.instances if one.volumes]
    folders = before.record.folders if before else []
    record = Record(records.new_run(), id, kind, earlier, wanted, state.version, instances, folders, int(time.time()))
    record = record.with_folder_on([agent for one in instances for agent in (one.source, one.target)])
    return cluster.store.begin(before, record)


def _give_up(cluster: Cluster, id: str, options: set[str]) -> Record:
    # A write fails only if the leader has just changed the record.
    for _ in range(10):
        before = cluster.store.read(id)
        if before is None:
            raise RefusedError("it has no change of its volumes")
        record = before.record
        if "wipe" in options:
            record = replace(record, phase=Phase.REMOVING, failure="somebody has removed it")
        elif record.phase is Phase.COPYING:
            record = replace(record, phase=Phase.KEEPING, failure="somebody has cancelled the change")
        elif "force" in options and record.phase in (Phase.STOPPING, Phase.RESERVING, Phase.FILLING):
            record = replace(record.again(), gives_up_lost=True)
        else:
            return record
        if cluster.store.save(before, replace(record, since=int(time.time()), note=None)):
            return record
    raise RefusedError("its change keeps writing its record")
