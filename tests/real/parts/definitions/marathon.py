"""The real Marathon as the judge: what it has stored, and what it does with a file that mesostack has not touched."""

from __future__ import annotations

import base64
import http.client
import json
import os
from dataclasses import dataclass

from shapes import Json

# Fields about tasks and versions.
STATE = ("version", "tasks", "deployments", "lastTaskFailure", "readinessCheckResults")
# Lists that are sets in Marathon's source, and that it returns in any order.
SETS = ("acceptedResourceRoles", "constraints", "dependencies", "healthChecks", "httpStatusCodesForReady")
REPLACED = {"uris": "fetch", "ports": "portDefinitions", "ipAddress": "networks"}
SETTINGS = (
    "mesos_role",
    "mesos_bridge_name",
    "default_network_name",
    "new_group_enforce_role",
    "local_port_min",
    "local_port_max",
)


@dataclass
class Stored:
    """Marathon's replies for the ids of one test."""

    root: Json
    apps: list[Json]
    pods: list[Json]

    def run_specs(self) -> dict[str, Json]:
        return {one["id"]: sorted_sets(without_state(one)) for one in self.apps + self.pods}

    def groups(self) -> dict[str, Json]:
        found, open_groups = {}, list(self.root["groups"])
        while open_groups:
            group = open_groups.pop()
            found[group["id"]] = (sorted(group["dependencies"]), group.get("enforceRole", False))
            open_groups += group["groups"]
        return found

    def changed_in(self, after: Stored) -> list[str]:
        """Lists the ids whose definitions differ. A group that comes or goes counts only if it has no members."""
        specs, groups = (self.run_specs(), after.run_specs()), (self.groups(), after.groups())
        changed = {name for name in {*specs[0], *specs[1]} if specs[0].get(name) != specs[1].get(name)}
        for name in {*groups[0], *groups[1]}:
            is_empty = not any(member.startswith(name + "/") for member in {*specs[0], *specs[1]})
            if groups[0].get(name) != groups[1].get(name) and (is_empty or (name in groups[0] and name in groups[1])):
                changed.add(name)
        return sorted(changed)

    def restarted_in(self, after: Stored) -> list[str]:
        """Lists the ids whose tasks Marathon replaces. A pod gets a new version when it restarts or is scaled."""
        apps = {one["id"]: one["versionInfo"]["lastConfigChangeAt"] for one in self.apps}
        restarted = [
            one["id"] for one in after.apps if apps.get(one["id"]) not in (None, one["versionInfo"]["lastConfigChangeAt"])
        ]
        pods = [(old, new) for old in self.pods for new in after.pods if old["id"] == new["id"]]
        return sorted(
            restarted + [old["id"] for old, new in pods if old["version"] != new["version"] and old["scaling"] == new["scaling"]]
        )


def without_state(definition: Json) -> Json:
    return {name: value for name, value in definition.items() if not name.startswith(STATE)}


def without_omitted(definition: Json) -> Json:
    """Removes what mesostack omits from a definition that Marathon has printed: versions, and replaced fields."""
    omitted = [
        old
        for old, new in REPLACED.items()
        if definition.get(new) is not None and (definition[new] != [] or definition.get(old) == [])
    ]
    omitted += ["version", "versionInfo"]
    members = {name: [without_omitted(one) for one in definition[name]] for name in ("apps", "groups") if name in definition}
    return {**{name: value for name, value in definition.items() if name not in omitted}, **members}


def sorted_sets(value: Json, name: str = "") -> Json:
    if isinstance(value, dict):
        return {key: sorted_sets(one, key) for key, one in value.items()}
    if isinstance(value, list):
        entries = [sorted_sets(one) for one in value]
        return sorted(entries, key=lambda one: json.dumps(one, sort_keys=True)) if name in SETS else entries
    return value


class Marathon:
    def __init__(self, port: int) -> None:
        self.port = port
        self.headers = {"Content-Type": "application/json"}
        if login := os.environ.get("MARATHON_LOGIN"):
            self.headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
        self.settings = {name: value for name, value in self.get("/v2/info")["marathon_config"].items() if name in SETTINGS}

    def ask(self, method: str, path: str, body: Json = None) -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request(method, path, None if body is None else json.dumps(body), self.headers)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        finally:
            connection.close()

    def get(self, path: str) -> Json:
        status, text = self.ask("GET", path)
        if status != 200:
            raise RuntimeError(f"Marathon answers GET {path} with {status}: {text}")
        return json.loads(text)

    def stored(self, top: str) -> Stored:
        def own(definitions: list[Json]) -> list[Json]:
            return sorted((one for one in definitions if one["id"].startswith(f"/{top}")), key=lambda one: str(one["id"]))

        def plain(group: Json) -> Json:
            fields = {name: group[name] for name in ("id", "dependencies", "enforceRole") if name in group}
            return {**fields, "groups": [plain(inner) for inner in own(group["groups"])]}

        apps = [{**without_state(one), "versionInfo": one["versionInfo"]} for one in own(self.get("/v2/apps")["apps"])]
        return Stored(plain(self.get("/v2/groups?embed=group.groups")), apps, own(self.get("/v2/pods")))

    def put(self, file: Json) -> str | None:
        """Sends the definitions of a file one after another. Returns the first refusal."""
        for one in file if isinstance(file, list) else [file]:
            kind = "pods" if "containers" in one else "groups" if "apps" in one else "apps"
            status, text = self.ask(
                "PUT", f"/v2/{kind}/{one['id'].lstrip('/')}?force=true&partialUpdate=false", without_omitted(one)
            )
            if refusal := f"{status} {text}" if status >= 300 else self.put(one.get("pods", [])):
                return refusal
        return None

    def remove(self, top: str) -> None:
        for path in (f"groups/{top}", f"apps/{top}-a"):
            self.ask("DELETE", f"/v2/{path}?force=true")
