"""The owners of executors and tasks, from the files of the Mesos agent. They are there also while the agent recovers."""

import json
import pwd
from dataclasses import dataclass
from pathlib import Path

from .protobuf import number_in
from .senders import Container, Sender, User
from .settings import Settings

# The field `type` of Mesos' ExecutorInfo, and its value for the executor of a pod.
_TYPE, _DEFAULT = 15, 1
# Each record of the agent begins with its length.
_LENGTH_BYTES = 4


@dataclass(frozen=True)
class Claim:
    """The executor that a message says it comes from, and the tasks that the message reports."""

    framework: str
    executor: str
    tasks: list[str]
    # True for a call of the HTTP API, for which Mesos asks for a token.
    is_call: bool = False


def is_true(claim: Claim, sender: Sender, settings: Settings) -> bool:
    """Returns true if the sender has the executor, and the executor has the tasks.

    The agent records tasks only for a framework with checkpointing, such as Marathon. The executors of another framework
    can report each task of that framework.
    """
    if not all(map(_is_file_name, [claim.framework, claim.executor, *claim.tasks])):
        return False
    work = Path(settings.work_directory)
    records = work / "meta/slaves/latest"
    executor = Path("frameworks", claim.framework, "executors", claim.executor)
    run = executor / "runs/latest"
    try:
        sandbox = (work / "slaves" / records.readlink().name / run).resolve(strict=True)
        owners = {User(sandbox.stat().st_uid), *_containers(sandbox.name, settings)}
        if claim.is_call:
            owners.add(User(pwd.getpwnam(settings.pod_user).pw_uid))
        if sender not in owners:
            return False
        if not (records / "frameworks" / claim.framework).exists():
            return True
        # The owner of a pod's sandbox need not be the user of its tasks, and the pod's executor sends no messages.
        if not claim.is_call and _is_of_pod(records / executor):
            return False
        return all((records / run / "tasks" / task).exists() for task in claim.tasks)
    except OSError:
        return False


def _is_of_pod(records: Path) -> bool:
    return number_in((records / "executor.info").read_bytes()[_LENGTH_BYTES:], _TYPE) == _DEFAULT


def _is_file_name(text: str) -> bool:
    return text not in ("", ".", "..") and "/" not in text and "\0" not in text


def _containers(container_id: str, settings: Settings) -> list[Container]:
    """Lists the addresses that a container of Mesos has in bridge networks."""
    files = [file for folder in settings.network_folders for file in Path(folder, container_id).glob("*/*/network.info")]
    results = [json.loads(file.read_text()) for file in files]
    return [Container(result["ip4"]["ip"].partition("/")[0]) for result in results if "ip4" in result]
