"""The requests that a task may send to Mesos.

A message has no login. Mesos acts on its ids, and sends its answers as root to the process that the message names as its
origin. So the ids and the origin have to be the sender's own. An ordinary request needs a login or an executor's token.
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from .executors import Claim
from .protobuf import Field, decode
from .requests import Head
from .senders import Container, Sender

_PROCESS = re.compile(r"[A-Za-z0-9_()-]+@([0-9.]+):([1-9][0-9]{0,4})")
_AGENT_API = re.compile(r"(/slave\(1\))?/api/v1")
_EXECUTOR_API = re.compile(r"(/slave\(1\))?/api/v1/executor")
_TO_AGENT = "/slave(1)/mesos.internal."
_AUTHENTICATE = "/master/mesos.internal.AuthenticateMessage"
# The master compares the origin of each of these messages with the process that has logged in.
_OF_SCHEDULERS = re.compile(
    r"/master/mesos\.scheduler\.Call"
    r"|/master/mesos\.internal\.(RegisterFramework|ReregisterFramework|UnregisterFramework|DeactivateFramework|ResourceRequest"
    r"|LaunchTasks|ReviveOffers|KillTask|StatusUpdateAcknowledgement|FrameworkToExecutor|ReconcileTasks)Message"
    r"|/crammd5-authenticator-session\([0-9]+\)/mesos\.internal\.Authentication(Start|Step)Message"
)

_ID = {1: Field("value")}
_FRAMEWORK, _EXECUTOR = Field("framework_id", _ID), Field("executor_id", _ID)
_STATUS = Field("status", {1: Field("task_id", _ID)})
_UPDATE = {1: _FRAMEWORK, 2: _EXECUTOR, 4: _STATUS}
_OF_EXECUTORS = {
    f"{_TO_AGENT}RegisterExecutorMessage": {1: _FRAMEWORK, 2: _EXECUTOR},
    f"{_TO_AGENT}ReregisterExecutorMessage": {1: _EXECUTOR, 2: _FRAMEWORK, 4: Field("updates", _UPDATE, is_repeated=True)},
    f"{_TO_AGENT}StatusUpdateMessage": {1: Field("update", _UPDATE), 2: Field("pid")},
    f"{_TO_AGENT}ExecutorToFrameworkMessage": {2: _FRAMEWORK, 3: _EXECUTOR},
}
_CALL = {
    1: _EXECUTOR,
    2: _FRAMEWORK,
    4: Field("subscribe", {2: Field("unacknowledged_updates", {1: _STATUS}, is_repeated=True)}),
    5: Field("update", {1: _STATUS}),
}


@dataclass(frozen=True)
class Peer:
    """The sender of a connection, with the questions that the rules ask about that sender."""

    sender: Sender
    is_to_agent: bool
    # The address of this agent.
    address: str
    # Tells whether only the sender gets the connections to this address and port of the agent.
    has_port: Callable[[str, int], bool]
    is_true: Callable[[Claim], bool]


def reads_body(head: Head, peer: Peer) -> bool:
    """Returns true if `check_body` has to see the request. Raises ValueError if the request is refused without its body."""
    if head.origin is not None:
        is_known = head.path in _OF_EXECUTORS if peer.is_to_agent else _is_of_scheduler(head.path)
        if not is_known or head.method != "POST":
            raise ValueError("no executor or scheduler sends this message")
        _check_origin(head.origin, peer)
        return peer.is_to_agent or head.path == _AUTHENTICATE
    if not peer.is_to_agent or head.method != "POST" or _AGENT_API.fullmatch(head.path):
        return False
    if _EXECUTOR_API.fullmatch(head.path):
        return True
    # The agent's API for resource providers asks for no login.
    raise ValueError("tasks may post only to /api/v1 and /api/v1/executor")


def check_body(head: Head, body: bytes, peer: Peer) -> None:
    """Raises ValueError unless the request is in the sender's own name."""
    if "content-encoding" in head.headers:
        raise ValueError("its body is compressed")
    try:
        if head.origin is None:
            _check_claim(_claim_of_call(head, body), peer)
        elif head.path == _AUTHENTICATE:
            # The master forgets the login of this process.
            _check_origin(decode(body, {1: Field("pid")})["pid"], peer)
        else:
            _check_claim(_claim_of_message(decode(body, _OF_EXECUTORS[head.path]), head.origin), peer)
    except (KeyError, TypeError, AttributeError, RecursionError):
        raise ValueError("it lacks an id") from None


def _is_of_scheduler(path: str) -> bool:
    return path == _AUTHENTICATE or _OF_SCHEDULERS.fullmatch(path) is not None


def _check_origin(origin: str, peer: Peer) -> None:
    process = _PROCESS.fullmatch(origin)
    if process is None or not _is_own(process[1], int(process[2]), peer):
        raise ValueError(f"{origin[:100]!r} is no process of the sender")


def _is_own(address: str, port: int, peer: Peer) -> bool:
    if peer.is_to_agent and isinstance(peer.sender, Container):
        return address == peer.sender.address
    is_local = address == peer.address or (peer.is_to_agent and address in ("127.0.0.1", "127.0.1.1"))
    return is_local and peer.has_port(address, port)


def _check_claim(claim: Claim, peer: Peer) -> None:
    if not peer.is_true(claim):
        raise ValueError(f"the executor {claim.executor[:200]!r}, or a task that it reports, is not the sender's")


def _claim_of_message(message: dict[str, Any], origin: str) -> Claim:
    # The agent sends its acknowledgement to `pid`, and takes an update without that field for its own.
    if "update" in message and message["pid"] != origin:
        raise ValueError("its update names another process")
    updates = [message["update"]] if "update" in message else message.get("updates", [])
    claim = _claim(message.get("update", message), updates)
    if any(_claim(update, updates=[]) != Claim(claim.framework, claim.executor, []) for update in updates):
        raise ValueError("its updates are of another executor")
    return claim


def _claim_of_call(head: Head, body: bytes) -> Claim:
    is_json = head.headers.get("content-type") == "application/json"
    call = json.loads(body.decode(), object_pairs_hook=_without_duplicates) if is_json else decode(body, _CALL)
    updates = (call.get("subscribe") or {}).get("unacknowledged_updates") or []
    return replace(_claim(call, [*updates, call["update"]] if call.get("update") else updates), is_call=True)


def _claim(message: dict[str, Any], updates: list[Any]) -> Claim:
    tasks = [update["status"]["task_id"]["value"] for update in updates]
    return Claim(message["framework_id"]["value"], message["executor_id"]["value"], tasks)


def _without_duplicates(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    fields = dict(pairs)
    if len(fields) < len(pairs):
        raise ValueError("a field has two values")
    return fields
