"""The owners of executors and tasks, from the files of the Mesos agent. They are there also while the agent recovers."""

import json
from dataclasses import dataclass
from pathlib import Path

from .senders import Container, Sender, User
from .settings import Settings


@dataclass(frozen=True)
class Claim:
    """The executor that a message says it comes from, and the tasks that the message reports."""

    framework: str
    executor: str
    tasks: list[str]


def is_true(claim: Claim, sender: Sender, settings: Settings) -> bool:
    """Returns true if the sender has the executor, and the executor has the tasks.

    The agent records tasks only for a framework with checkpointing, such as Marathon. The executors of another framework
    can report each task of that framework.
    """
    if not all(map(_is_file_name, [claim.framework, claim.executor, *claim.tasks])):
        return False
    work = Path(settings.work_directory)
    records = work / "meta/slaves/latest"
    run = Path("frameworks", claim.framework, "executors", claim.executor, "runs/latest")
    try:
        sandbox = (work / "slaves" / records.readlink().name / run).resolve(strict=True)
        if sender not in {User(sandbox.stat().st_uid), *_containers(sandbox.name, settings)}:
            return False
        has_records = (records / "frameworks" / claim.framework).exists()
        return not has_records or all((records / run / "tasks" / task).exists() for task in claim.tasks)
    except OSError:
        return False


def _is_file_name(text: str) -> bool:
    return text not in ("", ".", "..") and "/" not in text and "\0" not in text


def _containers(container_id: str, settings: Settings) -> list[Container]:
    """Lists the addresses that a container of Mesos has in bridge networks."""
    files = [file for folder in settings.network_folders for file in Path(folder, container_id).glob("*/*/network.info")]
    results = [json.loads(file.read_text()) for file in files]
    return [Container(result["ip4"]["ip"].partition("/")[0]) for result in results if "ip4" in result]
