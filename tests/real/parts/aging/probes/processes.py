"""Prints the processes of this node by systemd's unit, with their memory and open files."""

import json
import re
import subprocess
import time
from contextlib import suppress
from pathlib import Path

# The units of the probes, and systemd's manager that comes and goes with a user's sessions.
_PASSING = ("mesostack-exec-", "user@")
_READINGS = 5
_ATTEMPTS = 4
_PAUSE_SECONDS = 0.25


def read(pid: int) -> dict[str, int]:
    """Returns what a process holds now. The memory is its own, without the cached files that the kernel can take back."""
    status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return {
        "memory": 1024 * sum(int(status.get(key, "0").split()[0]) for key in ("RssAnon", "VmSwap")),
        "open_files": len(list(Path(f"/proc/{pid}/fd").iterdir())),
    }


def lowest(pids: list[int]) -> dict[int, dict[str, int]]:
    """Returns the lowest values of several readings, for the processes that last through all readings."""
    readings: dict[int, list[dict[str, int]]] = {pid: [] for pid in pids}
    for _ in range(_READINGS):
        for pid, values in readings.items():
            with suppress(FileNotFoundError, ProcessLookupError):
                values.append(read(pid))
        time.sleep(_PAUSE_SECONDS)
    lasting = {pid: values for pid, values in readings.items() if len(values) == _READINGS}
    return {pid: {key: min(value[key] for value in values) for key in values[0]} for pid, values in lasting.items()}


def names() -> dict[int, str]:
    """Returns the unit and the program of each process. Omits the services that a timer or a request has started for a moment."""
    command = ["systemctl", "list-units", "--state=activating", "--plain", "--no-legend"]
    starting = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout.split()
    found = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(FileNotFoundError, ProcessLookupError):
            units = re.findall(r"[^/\n]+\.(?:service|scope)", (folder / "cgroup").read_text())
            if units and units[0] not in starting and not units[0].startswith(_PASSING):
                found[int(folder.name)] = f"{units[0]} {(folder / 'comm').read_text().strip()}"
    return found


if __name__ == "__main__":
    # A process that ends during the readings, such as the `sleep` of a loop, would be missing together with its successor.
    for _ in range(_ATTEMPTS):
        named = names()
        lasting = lowest(list(named))
        if lasting.keys() == named.keys():
            break
    print(json.dumps([{"name": named[pid], "pid": pid, **values} for pid, values in lasting.items()]))
