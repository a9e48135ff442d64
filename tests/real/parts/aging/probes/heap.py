"""Prints the objects and bytes by class that a Java process has after a full collection: heap.py PID

The nodes have no `jmap`, so this program sends jmap's request to the process's attach socket.
"""

import json
import os
import re
import signal
import socket
import sys
import time
from pathlib import Path

_SECONDS = 60


def open_attach_socket(pid: int) -> Path:
    """Returns the path of the socket. Java opens the socket when it gets SIGQUIT while a certain file exists."""
    own_pid = re.findall(r"NSpid:.*\s(\d+)\n", Path(f"/proc/{pid}/status").read_text())[0]
    os.chdir(f"/proc/{pid}/root/tmp")
    # Java 8 accepts only its own user.
    owner = Path(f"/proc/{pid}").stat()
    os.setegid(owner.st_gid)
    os.seteuid(owner.st_uid)
    path, request = Path(f".java_pid{own_pid}"), Path(f".attach_pid{own_pid}")
    if not path.exists():
        request.touch()
        os.kill(pid, signal.SIGQUIT)
        deadline = time.monotonic() + _SECONDS
        while not path.exists() and time.monotonic() < deadline:
            time.sleep(0.1)
        request.unlink()
    return path


def histogram(path: Path) -> dict[str, tuple[int, int]]:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(_SECONDS)
        connection.connect(str(path))
        connection.sendall(b"1\0inspectheap\0-live\0\0\0")
        text = connection.makefile().read()
    classes = {name: (int(objects), int(size)) for objects, size, name in re.findall(r"\d+: +(\d+) +(\d+) +(\S+)", text)}
    if not classes:
        sys.exit(f"Java has answered without a histogram: {text[:200]}")
    return classes


if __name__ == "__main__":
    print(json.dumps(histogram(open_attach_socket(int(sys.argv[1])))))
