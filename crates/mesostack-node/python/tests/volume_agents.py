"""Agents on loopback with the real program `volume_folders`. As a program: python3 volume_agents.py SETTINGS…"""

import json
import os
import selectors
import shutil
import signal
import socket
import stat
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import Any
from unittest import SkipTest

from mesostack_node.volume_changes.records import Agent
from mesostack_node.volume_folders import requests
from mesostack_node.volume_folders.settings import Settings
from servers import process, until

MASTER = "127.0.0.1"
AGENTS = [Agent(f"agent-{number}", f"127.0.0.1{number}") for number in (1, 2, 3)]


@contextmanager
def xfs_disk(folder: Path) -> Iterator[Path]:
    """Mounts a new disk of 400 MB in the folder."""
    disk, mounted = folder / "disk", folder / "work"
    mounted.mkdir()
    if os.geteuid() != 0 or not shutil.which("mkfs.xfs"):
        raise SkipTest("XFS needs root and xfsprogs")
    subprocess.run(["mkfs.xfs", "-q", "-d", f"file,name={disk},size=400m"], check=True)
    if subprocess.run(["mount", "-o", "loop", disk, mounted]).returncode != 0:
        raise SkipTest("the kernel lacks XFS or loop devices")
    try:
        yield mounted
    finally:
        subprocess.run(["umount", mounted], check=True)


@contextmanager
def running(folder: Path, port: int) -> Iterator[None]:
    """Gives each agent the work directory `folder/HOST`."""
    settings = [
        Settings(agent.address, [MASTER], port, str(folder / agent.host), None, str(folder / f"{agent.host}.paused"))
        for agent in AGENTS
    ]
    for agent in AGENTS:
        (folder / agent.host / "meta").mkdir(parents=True)
    with process(sys.executable, __file__, *(json.dumps(asdict(one)) for one in settings)):
        until("the agents listen", lambda: socket.create_connection((AGENTS[-1].address, port)).close() is None)  # type: ignore[func-returns-value]
        yield


def contents(root: Path) -> dict[str, Any]:
    """Describes all that a copy has to keep."""
    described = {}
    first_names: dict[int, str] = {}
    for path in [root, *sorted(root.rglob("*"))]:
        status, name = path.lstat(), str(path.relative_to(root))
        data: object = path.readlink() if path.is_symlink() else path.read_bytes() if stat.S_ISREG(status.st_mode) else None
        extended = {key: os.getxattr(path, key) for key in os.listxattr(path, follow_symlinks=False)}
        same_as = first_names.setdefault(status.st_ino, name)
        described[name] = (status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, same_as, extended, data)
    return described


def _serve(all_settings: list[Settings]) -> None:
    """Starts a process for each connection, as systemd does."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    listeners = selectors.DefaultSelector()
    for settings in all_settings:
        listeners.register(socket.create_server((settings.address, settings.port)), selectors.EVENT_READ, settings)
    while True:
        for key, _ in listeners.select():
            assert isinstance(key.fileobj, socket.socket)
            with key.fileobj.accept()[0] as connection:
                if os.fork() == 0:
                    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                    requests.answer(key.data, connection)
                    os._exit(0)


if __name__ == "__main__":
    _serve([Settings(**json.loads(text)) for text in sys.argv[1:]])
