"""The definitions that a team's request may leave in Marathon, given the present ones.

A present definition with more rights than the team has is locked: it is an operator's, or older than the limits.
The team can scale, restart and remove it.
"""

import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from . import definitions, docker, fields, routes, share, stored
from .definitions import Kind
from .fields import Json, LimitError
from .groups import resolve
from .settings import Limits
from .stored import Member, Members

# The label with which `mesostack apps restart` restarts a pod.
_RESTART_LABEL = "MESOSTACK_RESTARTED_AT"


def lock(limits: Limits, member: Member) -> LimitError | None:
    """Returns the reason why only an operator can change a present definition."""
    try:
        definitions.confined(limits, member.kind, member.definition, member.definition)
        _check_owner(limits, member.definition)
    except LimitError as excess:
        return excess
    return None


def only_scales(present: Member, wanted: Json) -> bool:
    """Returns true if a definition differs from the present one at most in its instances and in the label of a restart."""
    return _without_scale(present.definition) == _without_scale(wanted)


class Changes:
    """The members of a team's group, as the definitions of one request change them."""

    def __init__(self, limits: Limits, present: Members, *, counts_share: bool = True) -> None:
        self.present = present
        self._limits = limits
        self._counts_share = counts_share
        self._after = dict(present)

    def member(self, kind: Kind, given: Json) -> Json:
        """Judges a complete definition with an absolute id. Returns the definition that Marathon may get."""
        wanted = stored.cleaned(given)
        present = stored.of_kind(self.present, kind, wanted["id"])
        with naming(wanted["id"]):
            if present and (reason := lock(self._limits, present)):
                return self.scale(present, self._as_present(present, wanted, reason))
            earlier = present.definition if present else None
            judged = definitions.confined(self._limits, kind, wanted, earlier)
            # Limits that have become tighter do not keep the team from scaling.
            if not (present and only_scales(present, wanted)):
                routes.check(self._limits, judged, earlier)
            self._set(Member(kind, judged))
            return judged

    def scale(self, present: Member, wanted: Json) -> Json:
        """Returns the present definition with the instances of another one, and with its label of a restart."""
        scaled = dict(present.definition)
        with naming(scaled["id"]):
            if present.kind is Kind.APP:
                scaled["instances"] = fields.known(wanted.get("instances", 1), float, "/instances")
            else:
                scaled["scaling"] = fields.known(wanted.get("scaling", {"kind": "fixed"}), fields.POD["scaling"], "/scaling")
                if restart := fields.known(wanted.get("labels", {}), fields.POD["labels"], "/labels").get(_RESTART_LABEL):
                    scaled["labels"] = scaled.get("labels", {}) | {_RESTART_LABEL: restart}
            self._set(Member(present.kind, scaled))
        return scaled

    def remove(self, id: str) -> None:
        self._after.pop(id, None)

    def check_replacement(self, id: str) -> None:
        """Raises `LimitError` if new tasks for this member would wait for ever, after all changes."""
        if self._counts_share and id in self.present and id in self._after:
            with naming(id):
                share.check_replacement(self._limits.team, self._after.values(), self._after[id], self.present[id])

    def check_replacements(self) -> None:
        """Checks each member that has a field with a new value. Marathon keeps the tasks of the others."""
        for id, member in self._after.items():
            present = self.present.get(id, member)
            if present is not member and not _is_part(_without_older_fields(member.definition), present.definition):
                self.check_replacement(id)

    def group(self, given: Json, parent: str) -> Json:
        """Judges the definition of a group. Returns it with absolute ids, and with judged applications."""
        self._remove_unlisted(given, parent)
        return self._group(given, parent)

    def _group(self, given: Json, parent: str) -> Json:
        id = absolute(given, parent)
        with naming(id):
            group: Json = fields.known(given, fields.GROUP)
        # Marathon takes `scaleBy` only as the single field.
        if group.keys() != {"scaleBy"}:
            group["id"] = id
        if "scaleBy" in group:
            for member in [one for name, one in self.present.items() if name.startswith(f"{id}/") and one.kind is Kind.APP]:
                self.scale(member, {"instances": math.ceil(min(share.instances(member) * group["scaleBy"], 2**31))})
        if "apps" in group:
            group["apps"] = [self.member(Kind.APP, app | {"id": absolute(app, id)}) for app in group["apps"]]
        if "groups" in group:
            group["groups"] = [self._group(inner, id) for inner in group["groups"]]
        return group

    def _remove_unlisted(self, group: Json, parent: str) -> None:
        """Frees the share of the members that Marathon removes for this definition."""
        id = absolute(group, parent)
        if group.get("scaleBy") is not None:
            return
        lists = {key: [absolute(one, id) for one in group[key]] for key in ("apps", "groups") if isinstance(group.get(key), list)}
        for name, member in list(self._after.items()):
            first, _, rest = name.removeprefix(f"{id}/").partition("/")
            listed = lists.get("groups" if rest else "apps" if member.kind is Kind.APP else "")
            if name.startswith(f"{id}/") and listed is not None and f"{id}/{first}" not in listed:
                del self._after[name]
        for inner in group.get("groups") or []:
            self._remove_unlisted(inner, id)

    def _set(self, member: Member) -> None:
        id = member.definition["id"]
        present = self.present.get(id)
        self._after[id] = member = replace(member, placed=present.placed if present else 0)
        if self._counts_share:
            share.check(self._limits.team, self.present.values(), self._after.values(), member, present)

    def _as_present(self, present: Member, wanted: Json, reason: LimitError) -> Json:
        """Accepts a locked definition as its file has it: without Marathon's defaults, and with the field that locks it."""
        own_reason = lock(self._limits, Member(present.kind, wanted)) if _is_part(wanted, present.definition) else None
        if own_reason is None or own_reason.field != reason.field:
            advice = "This login can scale, restart and remove it. An operator can change it"
            raise LimitError(reason.field, f"of its present definition {reason.reason}", advice)
        return wanted


def for_operator(limits: Limits, kind: Kind, given: Json, present: Members) -> tuple[Json, LimitError | None]:
    """Gives an operator's definition the team's defaults. Returns a privileged one with at most the role, and with the reason."""
    member = stored.of_kind(present, kind, given["id"])
    earlier = member.definition if member else None
    wanted = stored.cleaned(given)
    try:
        confined = definitions.confined(limits, kind, wanted, earlier)
        # The files in persistent volumes have their owner, so only a new user in the definition changes the tasks' user.
        if earlier and wanted.get("user") in (None, earlier.get("user")) and not definitions.runs_as_team(limits.team, wanted):
            _check_owner(limits, earlier)
    except LimitError as reason:
        has_role = earlier is None or earlier.get("role") == limits.team.name
        return {"role": limits.team.name} | given if has_role else given, reason
    return confined, None


def _check_owner(limits: Limits, present: Json) -> None:
    if definitions.volume_sizes(present) and not definitions.runs_as_team(limits.team, present):
        reason = "is not the team's for all tasks, and the files in the persistent volumes have that owner"
        if docker.is_docker(present):
            reason += f" (Docker's parameter `user` with the value {limits.team.users[0].id} chooses the team's user)"
        raise LimitError("/user", reason, "")


def absolute(definition: Json, parent: str) -> str:
    """Returns the id of a definition in the group `parent`. A group without an id is that group itself."""
    base = resolve(parent)
    return "/" + "/".join(resolve(definition["id"], base) if "id" in definition else base)


@contextmanager
def naming(id: str) -> Iterator[None]:
    """Adds the id of the innermost definition to a `LimitError`."""
    try:
        yield
    except LimitError as error:
        error.id = error.id or id
        raise


def _without_scale(definition: Json) -> Json:
    rest = {name: value for name, value in definition.items() if name not in ("instances", "scaling")}
    if isinstance(labels := rest.setdefault("labels", {}), dict) and "containers" in rest:
        rest["labels"] = {name: value for name, value in labels.items() if name != _RESTART_LABEL}
    return rest


def _without_older_fields(definition: Json) -> Json:
    """Removes the fields that Marathon stores under other names."""
    rest = {name: value for name, value in definition.items() if name not in ("ports", "uris", "residency")}
    if options := rest.get("container", {}).get("docker"):
        kept = {name: value for name, value in options.items() if name not in ("network", "portMappings")}
        rest["container"] = rest["container"] | {"docker": kept}
    return rest


def _is_part(wanted: Json, present: Json) -> bool:
    def is_part(part: Any, whole: Any, name: str) -> bool:
        if isinstance(part, dict) and isinstance(whole, dict):
            return all(is_part(one, whole.get(key), key) for key, one in part.items())
        if isinstance(part, list) and isinstance(whole, list):
            return len(part) == len(whole) and all(is_part(one, other, name) for one, other in zip(part, whole, strict=True))
        # Marathon leaves empty fields out, and replaces the service port 0.
        return bool(part == whole or (not part and (whole is None or name in ("port", "servicePort"))))

    return is_part(_without_scale(wanted), _without_scale(present), "")
