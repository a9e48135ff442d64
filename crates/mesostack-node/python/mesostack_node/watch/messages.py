"""The datagrams between the watches of nodes: JSON objects with `version` and the fields of one of these classes.

docs/formats.md has the rules for changing them, since the nodes of a cluster get a new release one after another.
"""

import json
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import TypeVar

from .. import typed_json
from .decision import Report

T = TypeVar("T")
VERSION = 1


@dataclass(frozen=True)
class Question:
    """A request to a master for an answer with the same number. The questions that count lost packets have negative numbers."""

    question: int


@dataclass(frozen=True)
class Answer:
    answer: int
    # The master's `Report` as JSON. It has a version of its own, since agents relay it without reading it.
    report: object
    # Seconds for which an agent should pause between its rounds.
    pause: float


@dataclass(frozen=True)
class Relayed:
    """An agent's message to each master that has answered: the reports of these masters, by their addresses."""

    reports: dict[str, object]


@dataclass(frozen=True)
class Loss:
    """An agent's message that it has counted a harmful loss of packets."""

    lost_percent: int


Message = Question | Answer | Relayed | Loss


def document(value: Message | Report) -> dict[str, object]:
    return {"version": VERSION, **asdict(value)}


def read(kind: type[T], fields: object) -> T | None:
    """Returns None for a document of another kind or of a later version. A question is the same in all versions."""
    with suppress(*typed_json.ERRORS):
        if isinstance(fields, dict) and (kind is Question or fields.get("version", 1) <= VERSION):
            return typed_json.read(kind, fields)
    return None


def parse(datagram: bytes) -> Message | None:
    with suppress(*typed_json.ERRORS):
        fields = json.loads(datagram)
        return read(Question, fields) or read(Answer, fields) or read(Relayed, fields) or read(Loss, fields)
    return None
