"""The sessions of `apps exec` and `open` with a team's login. Each lasts as long as its connection through the gateway."""

import ctypes
import fcntl
import json
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import termios
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path
from threading import Event, Thread

from .. import enter_task, typed_json
from ..teams import Team
from . import frames, processes
from .frames import Connection, Kind
from .processes import Process

# CloudStack's router closes a connection after 50 s without data.
_PAUSE_SECONDS = 15
_CONNECT_SECONDS = 10
_POLL_MILLISECONDS = 500
_CLONE_NEWNET = 0x40000000
_VARIABLE = "SESSION"


class RefusedError(Exception):
    pass


@dataclass(frozen=True)
class Wish:
    """A session that the gateway has allowed. It has a command or a port."""

    team: Team
    task: str
    # The name of the task's container in Docker.
    container: str | None
    command: list[str]
    # The value of TERM, if the command gets a terminal.
    terminal: str | None
    # The port as the task sees it.
    port: int | None

    def process(self) -> Process:
        found = processes.find(self.team, self.task, self.container)
        if found is None:
            raise RefusedError("The task has no process of the team: it has just ended, or it is older than the team's limits.")
        return found

    def target(self, process: Process) -> tuple[str, int]:
        address = processes.listening_address(self.team, process, self.port or 0)
        if address is None or self.port is None:
            raise RefusedError(f"No program of the team listens at the port {self.port} in the task's network.")
        return address, self.port


def connect(wish: Wish) -> socket.socket:
    """Connects to the port from within the task's network."""
    process = wish.process()
    target = wish.target(process)

    def in_network() -> socket.socket:
        with (process.folder / "ns/net").open() as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), _CLONE_NEWNET):
                raise OSError("the task's network cannot be entered")
        return socket.create_connection(target, _CONNECT_SECONDS)

    # The thread stays in that network, so it serves nothing else.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(in_network).result()


def relay(connection: Connection, server: socket.socket) -> None:
    """Passes bytes between the client and a task's port, until either closes its connection."""
    server.settimeout(None)
    server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def write(kind: int, content: bytes) -> None:
        if kind == Kind.INPUT and content:
            server.sendall(content)
        elif kind == Kind.INPUT:
            server.shutdown(socket.SHUT_WR)

    def wait() -> int:
        _copy(server.fileno(), Kind.OUTPUT, connection, is_gone=Event())
        return 0

    _serve(connection, write, wait, end=partial(server.shutdown, socket.SHUT_RDWR))


def run(connection: Connection, wish: Wish, settings_file: Path) -> None:
    """Runs the command in a process of its own. With a terminal, the client's first frame has the size."""
    with ExitStack() as files:
        start = partial(
            subprocess.Popen,
            [sys.executable, "-B", "-m", "mesostack_node.confinement", str(settings_file), "session"],
            env={
                "PATH": os.environ.get("PATH", os.defpath),
                "TERM": wish.terminal or "dumb",
                _VARIABLE: json.dumps(asdict(wish)),
            },
            start_new_session=True,
            bufsize=0,
        )
        if wish.terminal is None:
            child = files.enter_context(start(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
            assert child.stdin
            assert child.stdout
            assert child.stderr
            keyboard, outputs = child.stdin, {Kind.OUTPUT: child.stdout, Kind.ERRORS: child.stderr}
        else:
            own, of_child = os.openpty()
            keyboard = files.enter_context(os.fdopen(own, "r+b", 0))
            with os.fdopen(of_child, "r+b", 0) as terminal:
                _resize(own, next(iter(connection), (Kind.SIZE, b""))[1])
                child = files.enter_context(start(stdin=terminal, stdout=terminal, stderr=terminal))
            outputs = {Kind.OUTPUT: keyboard}

        def write(kind: int, content: bytes) -> None:
            if kind == Kind.SIZE:
                _resize(keyboard.fileno(), content)
            elif not content and wish.terminal is None:
                keyboard.close()
            while kind == Kind.INPUT and content:
                content = content[keyboard.write(content) :]

        def wait() -> int:
            is_gone = Event()
            copies = [_start(partial(_copy, file.fileno(), kind, connection, is_gone)) for kind, file in outputs.items()]
            # The process stays in the list until `end` has used its id.
            ended = os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
            _end_session(child.pid)
            is_gone.set()
            for copy in copies:
                copy.join()
            return ended.si_status + (0 if ended.si_code == os.CLD_EXITED else 128) if ended else 255

        _serve(connection, write, wait, end=partial(_end_session, child.pid))


def enter() -> None:
    """Runs the command of a session. This process becomes the task's user."""
    wish = typed_json.read(Wish, json.loads(os.environ[_VARIABLE]))
    try:
        process = wish.process()
    except RefusedError as refusal:
        sys.exit(str(refusal))
    if wish.terminal is not None:
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)
        os.fchown(0, int(process.status["Uid:"][0]), -1)
    enter_task.enter(process.folder, process.status, process.variables, wish.command)


def _serve(connection: Connection, write: Callable[[int, bytes], None], wait: Callable[[], int], end: Callable[[], None]) -> None:
    """Gives `write` the client's frames, and sends the result of `wait`. If the client is gone, `end` makes that wait end."""
    is_over = Event()

    def receive() -> None:
        with suppress(OSError, ValueError):
            for kind, content in connection:
                # A command need not read its input.
                with suppress(OSError, ValueError):
                    write(kind, content)
        is_over.set()

    def keep_open() -> None:
        with suppress(OSError):
            while not is_over.wait(_PAUSE_SECONDS):
                connection.send(Kind.OUTPUT)
        with suppress(OSError):
            end()

    receiver, keeper = _start(receive), _start(keep_open)
    with suppress(OSError):
        connection.send(Kind.EXIT, bytes([wait()]))
    is_over.set()
    keeper.join()
    # A connection that is closed with unread input would lose its last output.
    receiver.join(_PAUSE_SECONDS)
    with suppress(OSError):
        connection.client.shutdown(socket.SHUT_RDWR)


def _start(work: Callable[[], None]) -> Thread:
    thread = Thread(target=work, daemon=True)
    thread.start()
    return thread


def _copy(file: int, kind: Kind, connection: Connection, is_gone: Event) -> None:
    """Sends a file up to its end. A daemon can keep the file open, so a pause is the end too once the command `is_gone`."""
    readable = select.poll()
    readable.register(file, select.POLLIN)
    # A terminal ends with an error.
    with suppress(OSError):
        while True:
            was_gone = is_gone.is_set()
            if not readable.poll(_POLL_MILLISECONDS):
                if was_gone:
                    return
            elif content := os.read(file, frames.MAX_BYTES):
                connection.send(kind, content)
            else:
                return


def _resize(terminal: int, size: bytes) -> None:
    with suppress(struct.error):
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", *struct.unpack(">2H", size), 0, 0))


def _end_session(leader: int) -> None:
    """Ends the processes of a session, which has a group for each job of a shell."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.getsid(int(process.name)) == leader:
                os.kill(int(process.name), signal.SIGKILL)
