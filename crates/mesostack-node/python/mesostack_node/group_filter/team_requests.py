"""The request that Marathon gets in place of a team's request. `marathon.judge` has checked its ids and the form of its body.

Marathon gets whole definitions, so that it cannot merge a team's fields into a definition that was stored after the judgement.
"""

import re
from dataclasses import replace
from typing import Any

from . import changes, fields, stored
from .changes import Changes
from .definitions import Kind
from .fields import Json, LimitError
from .groups import ID, ReadMarathon, RefusedError, Request
from .marathon import VOLUMES
from .settings import Limits

# The fields that a partial update removes unless it has them.
_ERASED = ("executorResources", "resourceLimits")
# Older fields, each with the field that it replaces in a partial update.
_REPLACING = {"uris": "fetch", "ports": "portDefinitions"}


class UnknownIdError(Exception):
    """A request for an application or a version that Marathon does not have."""

    pass


def rewritten(limits: Limits, request: Request, read: ReadMarathon) -> Request:
    """Raises `RefusedError` if the request exceeds the limits."""
    if request.method == "DELETE" and request.path.startswith("/v2/deployments/") and not _is_on(request, "force", False):
        raise RefusedError(
            "The cancelling of a deployment brings back definitions that the gateway has not judged. "
            "Use `mesostack apps rollback ID --force`, or add ?force=true to end the deployment without a return."
        )
    if restarted := re.fullmatch(rf"/v2/apps(/{ID})/restart", request.path):
        Changes(limits, stored.read(limits.team, read)).check_replacement(restarted[1])
    if request.method == "POST" and request.path.startswith(f"{VOLUMES}/"):
        return replace(request, body=_change_of_volumes(limits, request.path.removeprefix(VOLUMES), request.body, read))
    found = re.fullmatch(rf"/v2/(apps|pods|groups)(?:/({ID})|/)?", request.path)
    if not found or request.method not in ("POST", "PUT", "PATCH"):
        return request
    path_id = f"/{found[2] or ''}"
    body = request.body
    if not isinstance(request.body, list if request.path == "/v2/apps" and request.method != "POST" else dict):
        raise RefusedError("The gateway cannot judge the body, which is no definition.")
    judge = Changes(limits, stored.read(limits.team, read), counts_share=not _is_validation(found[1], path_id, body))
    judged = _with_judged_definitions(judge, request, found[1], path_id, read)
    judge.check_replacements()
    return judged


def _change_of_volumes(limits: Limits, id: str, body: Any, read: ReadMarathon) -> Json:
    """Judges the definition that `volume_changes` will send to Marathon. That program refuses a body for another version."""
    if not isinstance(body, dict) or not isinstance(body.get("definition"), dict):
        raise RefusedError("The gateway cannot judge the body, which lacks a definition.")
    judge = Changes(limits, stored.read(limits.team, read))
    present = judge.present.get(id)
    if present is None:
        raise UnknownIdError(f"App '{id}' does not exist")
    with changes.naming(id):
        if reason := changes.lock(limits, present):
            raise LimitError(reason.field, f"of its present definition {reason.reason}", "An operator can change it")
    definition = judge.member(present.kind, body["definition"] | {"id": id})
    return {"version": body.get("version"), "moves": body.get("moves"), "definition": definition}


def _with_judged_definitions(judge: Changes, request: Request, resource: str, path_id: str, read: ReadMarathon) -> Request:
    body = request.body
    if resource == "groups":
        group = judge.group(body, path_id)
        return replace(request, body=group if request.method != "PATCH" else body)
    if resource == "pods":
        return replace(request, body=_pod(judge, body | {"id": changes.absolute(body, "/" if "id" in body else path_id)}))
    if request.method == "POST":
        return replace(request, body=judge.member(Kind.APP, body | {"id": changes.absolute(body, "/")}))
    updates = [body | {"id": path_id}] if path_id != "/" else [one | {"id": changes.absolute(one, "/")} for one in body]
    return _update_of_apps(judge, request, updates, read)


def completed(limits: list[Limits], entries: Any, is_operator: bool, read: ReadMarathon) -> Json:
    """Answers `mesostack apps`: the definitions as Marathon would get them one after another, or the first refusal.

    Only `apps` knows which definitions replace their tasks. It asks again for these, with `replaces_tasks` in their entries,
    and with `is_removed` in the entries of the members that the same command removes.
    """
    by_name = {one.team.name: one for one in limits}
    present: dict[str, stored.Members] = {}
    judges: dict[str, Changes] = {}
    privileged: dict[str, str] = {}

    def complete(kind: str, definition: Json, is_removed: bool = False) -> Json:
        name = definition["id"].split("/")[1]
        if kind == "group" and is_operator:
            members = {key: one for key, one in (("apps", "application"), ("groups", "group")) if key in definition}
            return definition | {key: [complete(of, one) for one in definition[key]] for key, of in members.items()}
        if name not in by_name:
            return definition
        if name not in present:
            present[name] = stored.read(by_name[name].team, read)
            judges[name] = Changes(by_name[name], present[name])
        if is_removed:
            judges[name].remove(definition["id"])
            return definition
        if is_operator:
            completed, reason = changes.for_operator(by_name[name], Kind(kind), definition, present[name])
            privileged.update({definition["id"]: reason.problem()} if reason else {})
            return completed
        return judges[name].group(definition, "/") if kind == "group" else judges[name].member(Kind(kind), definition)

    try:
        definitions = [complete(entry["kind"], entry["definition"], bool(entry.get("is_removed"))) for entry in entries]
    except LimitError as error:
        return {"refused": _described(error)}
    try:
        for id in [entry["definition"]["id"] for entry in entries if entry.get("replaces_tasks") and not is_operator]:
            judges[id.split("/")[1]].check_replacement(id)
    except LimitError as error:
        return {"lacks_room": _described(error)}
    return {"completed": {"definitions": definitions, "privileged": privileged}}


def _described(error: LimitError) -> Json:
    return {"id": error.id, "field": error.field, "problem": error.problem(), "advice": error.advice}


def _pod(judge: Changes, pod: Json) -> Json:
    present = stored.of_kind(judge.present, Kind.POD, pod["id"])
    if present and changes.only_scales(present, stored.cleaned(pod)):
        return judge.scale(present, pod)
    return judge.member(Kind.POD, pod)


def _update_of_apps(judge: Changes, request: Request, updates: list[Json], read: ReadMarathon) -> Request:
    is_partial = request.method == "PATCH" or _is_on(request, "partialUpdate", True)
    wanted = [_merged(judge, request.method, one, read) if is_partial else stored.cleaned(one) for one in updates]
    present = [stored.of_kind(judge.present, Kind.APP, one["id"]) for one in wanted]
    scaled = [(old, new) for old, new in zip(present, wanted, strict=True) if old and changes.only_scales(old, new)]
    query = [(name, value) for name, value in request.query if name != "partialUpdate"]
    if is_partial and len(scaled) == len(wanted):
        # The tasks keep running, also those that lack the team's defaults. This method creates no application.
        method = "PATCH"
        whole = [judge.scale(old, new) for old, new in scaled]
        bodies = [{name: one[name] for name in ("id", "instances", *_ERASED) if name in one} for one in whole]
    else:
        method = "PUT"
        query.append(("partialUpdate", "false"))
        bodies = [judge.member(Kind.APP, one) for one in wanted]
    return Request(method, request.path, query, bodies if request.path == "/v2/apps" else bodies[0])


def _merged(judge: Changes, method: str, update: Json, read: ReadMarathon) -> Json:
    """Returns the definition that Marathon would make of a partial update."""
    id, version = update["id"], update.get("version")
    present = stored.of_kind(judge.present, Kind.APP, id)
    given = stored.cleaned(update)
    if present is None:
        if method == "PATCH":
            raise UnknownIdError(f"App '{id}' does not exist")
        return given
    if version is not None:
        if len(given) > 1 or not re.fullmatch(r"[0-9][0-9TZ:.-]*", str(version)):
            with changes.naming(id):
                raise LimitError("/version", "has to be a time in UTC, and the only field", "Remove it, or remove the others")
        earlier = read(f"/v2/apps{id}/versions/{version}")
        if earlier is None:
            raise UnknownIdError(f"App '{id}' does not exist in version {version}")
        return stored.cleaned(earlier)
    replaced = [newer for older, newer in _REPLACING.items() if given.get(older)]
    with changes.naming(id):
        container = fields.known(given.get("container") or {}, fields.APP["container"], "/container")
    if "network" in container.get("docker", {}):
        replaced.append("networks")
    return {name: value for name, value in present.definition.items() if name not in replaced} | given


def _is_on(request: Request, parameter: str, default: bool) -> bool:
    """Reads a parameter as Marathon does."""
    return next((value.lower() == "true" for name, value in request.query if name == parameter), default)


def _is_validation(resource: str, path_id: str, body: Any) -> bool:
    """Returns true for a request of `mesostack apps` that Marathon has to refuse. It has only a part of the command's changes."""
    if resource == "pods":
        return path_id == f"{body.get('id')}-validation"
    last = body[-1] if isinstance(body, list) and body else {}
    is_invalid = last.get("container") == {"type": "MESOS"} and not last.keys() & {"cmd", "args", "version"}
    return is_invalid and last.get("unreachableStrategy") == {"inactiveAfterSeconds": 7654321, "expungeAfterSeconds": 1234567}
