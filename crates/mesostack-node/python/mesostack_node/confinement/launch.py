"""The start of a team's process by Mesos' own containerizer, in two parts.

The agent starts `mesos-containerizer launch`, which mounts the volumes, waits for the downloads, and starts the command.
`start_helper` replaces that command by `enter`, which runs as root without the task's variables.
"""

import json
import os
import sys
import time
from pathlib import Path
from typing import Any

from .. import pod_executor
from . import hardware_address, networks, view
from .settings import Settings

_LAUNCH = "MESOS_CONTAINERIZER_LAUNCH_INFO"
# The agent sets this variable for a check of a pod, which joins the mounts of its container.
_JOINED = "MESOS_CONTAINERIZER_NAMESPACE_MNT_TARGET"
# The beginning that hides the name of a task's variable from the processes of root.
_HIDDEN = "TASK_"
# The token allows to start processes as root. Only an executor with the HTTP API needs it.
_DROPPED = ("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "MESOS_HTTP_COMMAND_EXECUTOR")
_SECRETS_SECONDS = 30
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def await_secrets(settings: Settings, user: object) -> None:
    """Waits for the secrets of a team's user on an agent that has just booted. A master sends them within a second."""
    deadline = time.monotonic() + _SECRETS_SECONDS
    while settings.user(user) and not Path(settings.secrets_called_file).exists():
        if time.monotonic() > deadline:
            sys.exit("the task has not started, since no master has sent this agent the secrets of teams: see `mesostack status`")
        time.sleep(0.1)


def is_of_check() -> bool:
    return _JOINED in os.environ


def start_helper(settings: Settings, settings_file: Path, arguments: list[str]) -> None:
    launch = json.loads(os.environ[_LAUNCH])
    if not is_of_check():
        await_secrets(settings, launch.get("user"))
    if is_confined(settings, launch, joins=is_of_check()):
        os.environ[_LAUNCH] = json.dumps(with_entry(launch, settings_file), separators=(",", ":"))
    elif pod_executor.is_started_by(launch, Path(settings.packaged)):
        os.environ[_LAUNCH] = json.dumps(_with_programs_of(settings_file.with_name("bin"), launch), separators=(",", ":"))
    os.execv(settings.containerizer, [settings.containerizer, *arguments])


def _with_programs_of(folder: Path, launch: Any) -> Any:
    variables = launch.get("environment", {}).get("variables", [])
    path = next((one["value"] for one in variables if one["name"] == "PATH"), _PATH)
    others = [one for one in variables if one["name"] != "PATH"]
    return launch | {"environment": {"variables": [*others, {"name": "PATH", "value": f"{folder}:{path}"}]}}


def is_confined(settings: Settings, launch: Any, *, joins: bool) -> bool:
    """Returns true for a team's user, unless an operator has given the container an image."""
    is_in_work = Path(launch.get("working_directory", "/")).is_relative_to(settings.work_directory)
    has_image = "rootfs" in launch or (joins and not is_in_work)
    return settings.user(launch.get("user")) is not None and not has_image


def with_entry(launch: Any, settings_file: Path) -> Any:
    """Returns the description of a launch that runs `enter` as root."""
    sandbox = launch["working_directory"]
    # The executor of a pod has another user, and owns the pod's volumes.
    volumes = [
        one["source"] for one in launch.get("mounts", []) if "source" in one and str(Path(one["target"]).parent) == sandbox
    ]
    rest = {"command": launch["command"], "groups": launch.get("supplementary_groups", []), "volumes": volumes}
    # The helper starts the command in the sandbox, where `python3 -m` would look for the program.
    python = ["env", "-C", str(settings_file.parent), sys.executable, "-B", "-m", "confinement", str(settings_file)]
    arguments = [*python, "enter", launch["user"], sandbox, json.dumps(rest)]
    variables = launch.get("environment", {}).get("variables", [])
    hidden = [one | {"name": _HIDDEN + one["name"]} for one in variables if one["name"] not in _DROPPED]
    command = {"shell": False, "value": "/usr/bin/env", "arguments": arguments}
    return launch | {"user": "root", "command": command, "environment": {"variables": hidden}}


def enter(settings: Settings, name: str, sandbox: Path, rest: Any) -> None:
    work, user = Path(settings.work_directory), settings.user(name)
    if user is None or not sandbox.is_relative_to(work):
        sys.exit(f"the task cannot be confined: {name} is no user of a team any more, or {sandbox} is not in {work}")
    linked = view.linked_volumes(sandbox, work)
    for volume in [*linked, *map(Path, rest["volumes"])]:
        if volume.is_relative_to(work):
            os.chown(volume, user.id, user.id)
    if (label := settings.label_of(name)) and not networks.is_shared_with(networks.OF_AGENT):
        hardware_address.give_to_own_network(label)
    view.enter(work, sandbox, linked, user, [user.id, *rest["groups"]])
    prefix = _HIDDEN.encode()
    variables = {key.removeprefix(prefix): value for key, value in os.environb.items() if key.startswith(prefix)}
    command = rest["command"]
    if command.get("shell", True):
        program, arguments = "sh", ["sh", "-c", command["value"]]
    else:
        program, arguments = command["value"], command.get("arguments") or [command["value"]]
    try:
        # Mesos looks for a program in the sandbox first.
        program = f"./{program}" if "/" not in program and Path(program).is_file() and os.access(program, os.X_OK) else program
        os.execvpe(program, arguments, {b"PATH": _PATH.encode()} | variables)
    except OSError as error:
        sys.exit(f"could not start {program}: {error.strerror}")
