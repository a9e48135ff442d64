"""Ids of Marathon, and the question whether they lie in a group."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

# An id as the names between its slashes. The root has none.
Id = tuple[str, ...]

# Marathon takes three names for the end of an id, wherever they stand in a path.
_NAME = r"(?!(?:tasks|versions|restart)(?:[/:]|$))[a-z0-9][a-z0-9.-]*"
ID = rf"{_NAME}(?:/{_NAME})*"
UUID = r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"


class RefusedError(Exception):
    """A request that leaves the group, or that cannot be judged."""

    pass


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    query: list[tuple[str, str]] = field(default_factory=list)
    # The parsed JSON, or None without a body.
    body: Any = None


# A function that removes the parts of other groups from a reply's JSON.
ReplyFilter = Callable[[Any], Any]
# A function that returns the JSON of a page of Marathon, or None if Marathon has no such page.
ReadMarathon = Callable[[str], Any]


def resolve(text: object, base: Id = ()) -> Id:
    """Parses an id, which starts at `base` if it has no first slash. Refuses `..`, doubled slashes and all unusual characters."""
    if text == "/":
        return ()
    if not isinstance(text, str) or not re.fullmatch(f"/?{ID}", text):
        raise RefusedError(f"The gateway cannot judge the id {text!r:.200}. Write an id such as /shop/web.")
    return (*(() if text.startswith("/") else base), *text.lstrip("/").split("/"))


@dataclass(frozen=True)
class Group:
    """The group of a login."""

    names: Id

    def __str__(self) -> str:
        return "/" + "/".join(self.names)

    def has_group(self, names: Id) -> bool:
        return names[: len(self.names)] == self.names

    def has_member(self, names: Id) -> bool:
        """Returns true for an application or a pod in the group. An application with the group's own id is not in it."""
        return self.has_group(names) and names != self.names

    def shows(self, text: str) -> bool:
        """Returns true for the id of a member, as Marathon writes it."""
        return self.has_member(tuple(text.split("/")[1:]))

    def has_task(self, task: object) -> bool:
        """Judges the id of a task or an instance, which begins with its application's id. That id has `_` for each slash."""
        start = "".join(f"{name}_" for name in self.names)
        return isinstance(task, str) and re.fullmatch(rf"{re.escape(start)}[\w-]+\.[\w.-]+", task, re.ASCII) is not None

    def has_executor(self, executor: str) -> bool:
        """Judges the id of an executor. An application's executor has the id of its task, and a pod's has a prefix."""
        of_pod = re.fullmatch(rf"instance-(.+\.{UUID})", executor)
        return self.has_task(of_pod[1] if of_pod else executor)

    def require(self, is_inside: bool) -> None:
        if not is_inside:
            raise RefusedError(f"This login may only use the applications and pods of the group {self}.")
