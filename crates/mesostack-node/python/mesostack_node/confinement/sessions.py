"""The sessions of `apps exec` and `open` with a team's login. Each lasts as long as its connection through the gateway."""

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
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass
from functools import partial
from io import FileIO
from pathlib import Path
from threading import Event, Thread

from .. import enter_task, typed_json
from ..teams import Team
from . import frames, ports, processes
from .frames import Connection, Kind
from .processes import Process

# CloudStack's router closes a connection after 50 s without data.
_PAUSE_SECONDS = 15
_POLL_MILLISECONDS = 500
# More readings than a full pipe or terminal needs.
_LAST_PARTS = 256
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

    @contextmanager
    def process(self) -> Iterator[Process]:
        with processes.found(self.team, self.task, self.container) as found:
            if found is None:
                raise RefusedError("The task has no process of the team: it has just ended, or is older than the team's limits.")
            yield found

    def check(self) -> None:
        with self.process() as process:
            if self.port is not None and not ports.addresses(self.team, process.folder, self.port):
                raise self._without_listener()

    def connect(self) -> socket.socket:
        with self.process() as process:
            server = ports.connect(self.team, process.folder, self.port or 0)
        if server is None:
            raise self._without_listener()
        return server

    def _without_listener(self) -> RefusedError:
        return RefusedError(f"No program of the team takes connections at the port {self.port} in the task's network.")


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
    with ExitStack() as stack:
        with ExitStack() as of_child:
            if wish.terminal is None:
                stdin, keyboard = _pipe(of_child, stack)
                (output, stdout), (errors, stderr) = _pipe(stack, of_child), _pipe(stack, of_child)
                outputs = {Kind.OUTPUT: output, Kind.ERRORS: errors}
            else:
                own, other = os.openpty()
                keyboard = stack.enter_context(FileIO(own, "r+"))
                stdin = stdout = stderr = of_child.enter_context(FileIO(other, "r+"))
                outputs = {Kind.OUTPUT: keyboard}
                _resize(keyboard, next(iter(connection), (Kind.SIZE, b""))[1])
            command = [sys.executable, "-B", "-m", "mesostack_node.confinement", str(settings_file), "session"]
            variables = {"PATH": os.environ.get("PATH", os.defpath), "TERM": wish.terminal or "dumb"}
            variables[_VARIABLE] = json.dumps(asdict(wish))
            child = subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=stderr, env=variables, start_new_session=True)
        stack.enter_context(child)
        stack.callback(_end_session, child.pid)
        os.set_blocking(keyboard.fileno(), False)
        is_gone = Event()

        def write(kind: int, content: bytes) -> None:
            if kind == Kind.SIZE:
                _resize(keyboard, content)
            elif not content and wish.terminal is None:
                keyboard.close()
            while kind == Kind.INPUT and content and not is_gone.is_set():
                if _is_ready(keyboard.fileno(), select.POLLOUT, _POLL_MILLISECONDS):
                    content = content[keyboard.write(content) or 0 :]

        def wait() -> int:
            copies = [_start(partial(_copy, file.fileno(), kind, connection, is_gone)) for kind, file in outputs.items()]
            # The process stays in the list until its id has been used for the last time.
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
        with wish.process() as process:
            if wish.terminal is not None:
                fcntl.ioctl(0, termios.TIOCSCTTY, 0)
                os.fchown(0, int(process.status["Uid:"][0]), -1)
            enter_task.enter(process.folder, process.status, process.variables, wish.command, ends_with_parent=True)
    except RefusedError as refusal:
        sys.exit(str(refusal))


def _pipe(of_reader: ExitStack, of_writer: ExitStack) -> tuple[FileIO, FileIO]:
    reader, writer = os.pipe()
    return of_reader.enter_context(FileIO(reader, "r")), of_writer.enter_context(FileIO(writer, "w"))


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
    """Sends a file up to its end. A daemon can keep the file open, so only what it has is sent once the command `is_gone`."""
    # A terminal ends with an error.
    with suppress(OSError):
        while not is_gone.is_set():
            if _is_ready(file, select.POLLIN, _POLL_MILLISECONDS) and not _send_part(file, kind, connection):
                return
        for _ in range(_LAST_PARTS):
            if not _is_ready(file, select.POLLIN, 0) or not _send_part(file, kind, connection):
                return


def _send_part(file: int, kind: Kind, connection: Connection) -> bool:
    """Returns false at the file's end."""
    with suppress(BlockingIOError):
        content = os.read(file, frames.MAX_BYTES)
        if not content:
            return False
        connection.send(kind, content)
    return True


def _is_ready(file: int, event: int, milliseconds: int) -> bool:
    files = select.poll()
    files.register(file, event)
    return bool(files.poll(milliseconds))


def _resize(terminal: FileIO, size: bytes) -> None:
    with suppress(struct.error):
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", *struct.unpack(">2H", size), 0, 0))


def _end_session(leader: int) -> None:
    """Ends the processes of a session, which has a group for each job of a shell."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.getsid(int(process.name)) == leader:
                os.kill(int(process.name), signal.SIGKILL)
