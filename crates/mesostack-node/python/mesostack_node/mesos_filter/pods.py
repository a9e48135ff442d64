"""The start of a pod's executor as a user that no task has.

Mesos would start the executor as the framework's user. Each task of that user could then end the pod, whatever user the pod's
containers have, and could read the executor's token, which starts processes as root.
"""

import json
import os
from pathlib import Path
from typing import Any

from .. import pod_executor
from .settings import Settings

_LAUNCH = "MESOS_CONTAINERIZER_LAUNCH_INFO"
# The time within which the executor looks for its restarted agent. An agent that has lost the filter waits no longer.
_LONGEST_PAUSE = "2secs"


def start_helper(settings: Settings, helper: Path, arguments: list[str]) -> None:
    """Replaces this process by Mesos' own `mesos-containerizer`."""
    launch = json.loads(os.environ[_LAUNCH])
    if pod_executor.is_started_by(launch, helper.parent):
        for variable in launch["environment"]["variables"]:
            if variable["name"] == "MESOS_SUBSCRIPTION_BACKOFF_MAX":
                variable["value"] = _LONGEST_PAUSE
        is_root = launch.get("user", "root") == "root"
        os.environ[_LAUNCH] = json.dumps(launch if is_root else _with_user(launch, settings.pod_user))
    os.execv(helper, [str(helper), *arguments])


def _with_user(launch: Any, user: str) -> Any:
    """Lets the user make its links in the sandbox. The owner stays, since Mesos gives the pod's volumes to that owner."""
    sandbox = Path(launch["working_directory"])
    sandbox.chmod(0o770)
    return launch | {"user": user, "supplementary_groups": [*launch.get("supplementary_groups", []), sandbox.stat().st_gid]}
