"""HAProxy and NSD. systemd starts each when its configuration exists, and they serve without this program."""

import os
import re
import signal
import socket
import time
from contextlib import suppress

from .. import files
from . import haproxy_config, tls, zone
from .haproxy_config import Backend
from .settings import Settings
from .table import Entry

_TIMEOUT = 20
# Largest number of characters of commands in one request. HAProxy's buffer has 16 kB.
_MAX_REQUEST = 8000
# Lines of HAProxy's replies to commands that have succeeded.
_SUCCESS = re.compile(r"(IP changed|no need to change|port changed).*|")


class Haproxy:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._backends: list[Backend] = []
        # Process that is known to have these backends.
        self._worker: str | None = None
        # Times of the last changes of the certificates.
        self._certificates_at: list[int] = []

    def ask(self, commands: str, name: str = "haproxy.sock") -> str:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(_TIMEOUT)
            connection.connect(str(self._settings.run(name)))
            connection.sendall(f"{commands}\n".encode())
            connection.shutdown(socket.SHUT_WR)
            with connection.makefile() as reply:
                return reply.read()

    def _answering_worker(self, commands: str = "") -> tuple[str | None, list[str]]:
        """Runs commands. Returns the process that has run them, if any, and the lines of its replies."""
        try:
            info, _, replies = self.ask(f"show info;{commands}".rstrip(";")).partition("\n\n")
        except OSError:
            return None, []
        worker = re.search(r"^Pid: (\d+)$", info, re.MULTILINE)
        return worker[1] if worker else None, replies.splitlines()

    def is_outdated(self) -> bool:
        """Returns true if a process answers whose backends are not known, or whose certificates were replaced."""
        self._note_certificates()
        return self._answering_worker()[0] not in (None, self._worker)

    def _note_certificates(self) -> None:
        changed_at = tls.changed_at(self._settings)
        if changed_at is not None and changed_at != self._certificates_at:
            self._certificates_at, self._worker = changed_at, None

    def serve(self, entries: list[Entry]) -> None:
        self._note_certificates()
        change = haproxy_config.changed(self._backends, entries) if self._worker else None
        if change and self._run(change[1]):
            self._backends = change[0]
            self._write()
            return
        self._backends, self._worker = haproxy_config.backends(entries), None
        self._write()
        self._reload()

    def _run(self, commands: list[str]) -> bool:
        requests = [""]
        for command in commands:
            if len(requests[-1]) > _MAX_REQUEST:
                requests.append("")
            requests[-1] += f"{command};"
        for request in requests:
            worker, replies = self._answering_worker(request)
            if worker != self._worker or not all(map(_SUCCESS.fullmatch, replies)):
                return False
        return True

    def _write(self) -> None:
        settings = self._settings
        files.write(settings.state("routes.map"), haproxy_config.routes_map(self._backends))
        files.write(settings.state("haproxy.cfg"), haproxy_config.configuration(self._backends, settings))

    def _reload(self) -> None:
        old = self._answering_worker()[0]
        if old is None:
            return
        # A signal would be lost just after HAProxy's start. The reload can reset the connection.
        with suppress(ConnectionResetError):
            self.ask("reload", "haproxy-master.sock")
        deadline = time.monotonic() + _TIMEOUT
        # Both processes answer until the old one has stopped listening.
        answers: list[str | None] = []
        while len(answers) < 3 or any(worker in (None, old) for worker in answers[-3:]):
            if time.monotonic() > deadline:
                raise TimeoutError("HAProxy keeps its old routes; `mesostack logs NODE --service ingress` shows why")
            time.sleep(0.02)
            answers.append(self._answering_worker()[0])
        self._worker = answers[-1]


class Nsd:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        # Process that has got a signal since the last change of the zone.
        self._signalled: int | None = None

    def serve(self, text: str) -> None:
        if files.write(self._settings.state("mesos.zone"), text):
            self._signalled = None
        files.write(self._settings.state("nsd.conf"), zone.configuration(self._settings))
        self.reload_if_outdated()

    def reload_if_outdated(self) -> None:
        # An NSD that starts later gets its signal at a later call.
        with suppress(OSError, ValueError):
            process = int(self._settings.run("nsd.pid").read_text())
            if process != self._signalled:
                os.kill(process, signal.SIGHUP)
                self._signalled = process
