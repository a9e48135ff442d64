"""The executor of pods, among the processes that `mesos-containerizer launch` starts."""

from pathlib import Path
from typing import Any


def is_started_by(launch: Any, packaged: Path) -> bool:
    """Looks for the executor in the folder with Mesos' own programs. A container of the pod can name the same program."""
    command = launch["command"]
    is_program = command.get("shell") is False and command["value"] == str((packaged / "mesos-default-executor").resolve())
    is_outermost = "rootfs" not in launch and Path(launch.get("working_directory", "/")).parent.name == "runs"
    return is_program and is_outermost
