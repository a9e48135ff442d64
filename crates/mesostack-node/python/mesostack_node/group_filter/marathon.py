"""The requests to Marathon that a login may send, and the parts of the replies that it may see."""

import re
from typing import Any

from .groups import ID, UUID, Group, Id, ReadMarathon, RefusedError, ReplyFilter, Request, resolve

_PARAMETERS = {"cmd", "dryRun", "embed", "force", "host", "id", "label", "partialUpdate", "scale", "status", "wipe"}
_VERSION = r"[0-9][0-9TZ:.+-]*"
_TASK = r"(?P<task>[\w.-]+)"
# The path at which `scheduler` answers.
_SCHEDULES = "/mesostack/schedules"
# The path at which `volume_changes` answers.
VOLUMES = "/mesostack/volumes"
# Methods and paths that name an application or a pod.
_OF_MEMBERS = [
    ("GET", rf"/v2/apps/(?P<id>{ID})(/tasks|/versions(/{_VERSION})?)?"),
    ("GET", rf"/v2/pods/(?P<id>{ID})(::status|::versions(/{_VERSION})?)?"),
    ("PUT PATCH", rf"/v2/apps/(?P<id>{ID})"),
    ("PUT", rf"/v2/pods/(?P<id>{ID})"),
    ("POST", rf"/v2/apps/(?P<id>{ID})/restart"),
    ("DELETE", rf"/v2/apps/(?P<id>{ID})(/tasks(/{_TASK})?)?"),
    ("DELETE", rf"/v2/pods/(?P<id>{ID})(::instances(/{_TASK})?)?"),
    ("DELETE", rf"/v2/queue/(?P<id>{ID})/delay"),
    ("POST", rf"{_SCHEDULES}/(?P<id>{ID})"),
    ("GET POST DELETE", rf"{VOLUMES}/(?P<id>{ID})"),
]


def judge(group: Group, request: Request, routes_path: str, read: ReadMarathon) -> ReplyFilter | None:
    """Raises `RefusedError` unless the request stays inside the group. Returns the filter that its reply needs."""
    method, path, body = request.method, request.path, request.body
    if unknown := [name for name, _ in request.query if name not in _PARAMETERS]:
        raise RefusedError(f"The gateway cannot judge the parameter {unknown[0]!r:.100}.")
    if method == "GET" and path in (lists := _lists(group, routes_path)):
        return lists[path]
    for methods, pattern in _OF_MEMBERS:
        if method in methods.split() and (found := re.fullmatch(pattern, path, re.ASCII)):
            group.require(group.has_member(resolve(found["id"])))
            task = found.groupdict().get("task")
            # The body is a list of instances, or a definition.
            _require_tasks(group, ([task] if task else []) + (body if isinstance(body, list) else []))
            group.require(not isinstance(body, dict) or "id" not in body or group.has_member(resolve(body["id"])))
            return None
    if found := re.fullmatch(rf"/v2/groups(?:/({ID})(/versions(?:/{_VERSION})?)?|/)?", path):
        _judge_group(group, request, resolve(found[1] or "/"), names_version=found[2] is not None)
    elif method == "POST" and path in ("/v2/apps", "/v2/pods"):
        _require_members(group, [body], ())
    elif (method in ("PUT", "PATCH") and path == "/v2/apps") or (method == "POST" and path == _SCHEDULES):
        _require_members(group, body, ())
    elif method == "POST" and path == "/v2/tasks/delete":
        _require_tasks(group, _typed(body, dict).get("ids"))
    elif method == "DELETE" and (found := re.fullmatch(f"/v2/deployments/({UUID})", path)):
        affected = [
            one for deployment in read("/v2/deployments") if deployment["id"] == found[1] for one in _affected(deployment)
        ]
        group.require(bool(affected) and all(map(group.shows, affected)))
    else:
        raise RefusedError("A login for deployments cannot send this request, or the gateway cannot judge its path.")
    return None


def require_definitions(group: Group, entries: object) -> None:
    """Raises `RefusedError` unless each entry has a `kind`, and a `definition` with an absolute id inside the group."""
    for entry in _typed(entries, list):
        kind, definition = _typed(entry, dict).get("kind"), _typed(entry.get("definition"), dict)
        group.require(kind in ("application", "pod", "group") and str(definition.get("id")).startswith("/"))
        if kind == "group":
            _require_tree(group, definition, ())
        else:
            _require_members(group, [definition], ())


def _lists(group: Group, routes_path: str) -> dict[str, ReplyFilter | None]:
    """Returns the pages whose paths name no id, each with its filter."""

    def under(key: str, id_field: str = "id") -> ReplyFilter:
        return lambda reply: {key: [one for one in reply[key] if group.shows(one[id_field])]}

    def pods(reply: Any) -> Any:
        return [one for one in reply if group.shows(one["id"])]

    return {
        "/ping": None,
        "/v2/info": None,
        "/v2/leader": None,
        "/v2/apps": under("apps"),
        "/v2/pods": pods,
        "/v2/pods/::status": pods,
        "/v2/tasks": under("tasks", "appId"),
        "/v2/groups": lambda reply: _own_part(group, reply),
        "/v2/queue": lambda reply: {
            "queue": [one for one in reply["queue"] if group.shows((one.get("app") or one["pod"])["id"])]
        },
        # A deployment that also changes other groups locks the group's applications too. It has only ids of the others.
        "/v2/deployments": lambda reply: [one for one in reply if any(map(group.shows, _affected(one)))],
        routes_path: under("applications"),
        VOLUMES: under("changes"),
        _SCHEDULES: lambda reply: {"cluster": reply["cluster"], **under("schedules")(reply)},
    }


def _own_part(group: Group, tree: Any) -> Any:
    """Removes everything from a tree of groups but the login's group, and the empty groups above it."""
    names = tuple(filter(None, tree["id"].split("/")))
    if group.has_group(names):
        return tree
    next_id = "/" + "/".join(group.names[: len(names) + 1])
    below = [_own_part(group, one) for one in tree.get("groups", []) if one["id"] == next_id]
    return {**tree, "apps": [], "pods": [], "groups": below}


def _judge_group(group: Group, request: Request, names: Id, *, names_version: bool) -> None:
    group.require(request.method == "GET" or not names_version)
    if request.method in ("POST", "PUT"):
        # Marathon takes the id from the body if the body has one.
        group.require(not names or group.has_group(names))
        _require_tree(group, request.body, names)
    else:
        # The path /v2/groups/a/apps lists the applications of /a.
        group.require(group.has_group(names[:-1] if request.method == "GET" and names[-1:] == ("apps",) else names))
        group.require(bool(names))


def _require_tree(group: Group, definition: object, base: Id) -> None:
    fields = _typed(definition, dict)
    names = resolve(fields["id"], base) if "id" in fields else base
    group.require(group.has_group(names))
    for key in ("apps", "pods"):
        _require_members(group, fields.get(key) or [], names)
    for inner in _typed(fields.get("groups") or [], list):
        _require_tree(group, inner, names)


def _require_members(group: Group, definitions: object, base: Id) -> None:
    for definition in _typed(definitions, list):
        group.require(group.has_member(resolve(_typed(definition, dict).get("id"), base)))


def _require_tasks(group: Group, tasks: object) -> None:
    group.require(all(map(group.has_task, _typed(tasks, list))))


def _affected(deployment: Any) -> list[str]:
    return [*deployment["affectedApps"], *deployment.get("affectedPods", [])]


def _typed(value: object, kind: type) -> Any:
    if not isinstance(value, kind):
        raise RefusedError(f"The gateway cannot judge the body: it lacks a JSON {'list' if kind is list else 'object'}.")
    return value
