"""Runs a command with the namespaces, cgroups, folder, user and variables of a task of Mesos' own containerizer: TASK COMMAND…

It runs as root. Only the command gets the task's variables, after this program has become the task's user.
"""

import ctypes
import os
import signal
import sys
import warnings  # noqa: F401 - os.execvpe imports it, and the container has no Python
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

# The programs that Mesos runs around a task. The name of a task's own program can begin with `mesos-` too.
PROGRAMS_OF_MESOS = {
    "mesos-cni-port-mapper",
    "mesos-containerizer",
    "mesos-default-executor",
    "mesos-executor",
    "mesos-fetcher",
    "mesos-io-switchboard",
    "mesos-logrotate-logger",
    "mesos-network-helper",
    "mesos-tcp-connect",
}
PR_SET_PDEATHSIG, PR_SET_NO_NEW_PRIVS = 1, 38


def first_process(task: str, can_be: Callable[[Path], bool] = Path.exists) -> Path | None:
    """Finds the task's oldest process. A program can overwrite its variables, so those of its parents count too."""
    marked, found = set[str](), []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            fields = (process / "stat").read_bytes().rpartition(b")")[2].decode().split()
            variables = (process / "environ").read_bytes()
            is_marked = task.encode() in variables and b"SUDO_COMMAND=" not in variables
            is_mesos = (process / "exe").readlink().name.removesuffix(" (deleted)") in PROGRAMS_OF_MESOS
            found.append((int(fields[19]), int(process.name), fields[1], is_marked, is_mesos))
    for _, number, parent, is_marked, is_mesos in sorted(found):
        if is_marked or parent in marked:
            marked.add(str(number))
            process = Path("/proc", str(number))
            if not is_mesos and can_be(process):
                return process
    return None


def status_of(process: Path) -> dict[str, list[str]]:
    lines = (process / "status").read_bytes().decode(errors="replace").split("\n")
    return {name: values for name, *values in map(str.split, filter(None, lines))}


def variables_of(process: Path) -> list[bytes]:
    return (process / "environ").read_bytes().split(b"\0")


def main(task: str, *command: str) -> None:
    process = first_process(task) or sys.exit("the task has no process: it has not started yet, or has just ended")
    enter(process, status_of(process), variables_of(process), command)


def enter(
    process: Path, status: dict[str, list[str]], entries: list[bytes], command: Sequence[str], ends_with_parent: bool = False
) -> None:
    """Runs the command with the user of this status, and with these entries as its variables. Ends with its exit status."""
    pairs = (entry.partition(b"=") for entry in entries)
    variables = {b"TERM": os.environb.get(b"TERM", b"dumb")} | {name: value for name, sign, value in pairs if name and sign}
    libc, parent = ctypes.CDLL(None), os.getppid()
    # For a traceback, root would read the source and import its encoding among the task's files.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        become(process, status, libc)
    except BaseException:
        os.write(2, b"the task's container cannot be entered, or has just ended\n")
        os._exit(126)
    # Only a child process is in the task's namespace of process ids.
    if child := os.fork():
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        if ends_with_parent:
            signal.signal(signal.SIGHUP, lambda *_: os.killpg(0, signal.SIGKILL))
            libc.prctl(PR_SET_PDEATHSIG, *map(ctypes.c_ulong, (signal.SIGHUP, 0, 0, 0)))
            if os.getppid() != parent:
                signal.raise_signal(signal.SIGHUP)
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        os._exit(code if code >= 0 else 128 - code)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    try:
        os.execvpe(command[0], list(command), variables)
    except OSError as error:
        print(f"{command[0]}: {error.strerror}", file=sys.stderr, flush=True)
        os._exit(127)


def become(process: Path, status: dict[str, list[str]], libc: ctypes.CDLL) -> None:
    for line in (process / "cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        with suppress(OSError):
            Path(f"/sys/fs/cgroup/{controllers.removeprefix('name=')}{path}/cgroup.procs").write_text("0")
    names = [
        name for name in ("ipc", "uts", "net", "pid", "mnt") if not (process / "ns" / name).samefile(f"/proc/self/ns/{name}")
    ]
    root, folder, *namespaces = [
        os.open(process / path, os.O_RDONLY) for path in ("root", "cwd", *(f"ns/{one}" for one in names))
    ]
    if any(libc.setns(namespace, 0) for namespace in namespaces):
        raise PermissionError
    if status.get("NoNewPrivs:") == ["1"]:
        libc.prctl(PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    os.fchdir(root)
    os.chroot(".")
    os.fchdir(folder)
    os.setgroups(list(map(int, status["Groups:"])))
    os.setgid(int(status["Gid:"][0]))
    os.setuid(int(status["Uid:"][0]))


if __name__ == "__main__":
    main(*sys.argv[1:])
