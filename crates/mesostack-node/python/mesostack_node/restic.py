"""Runs restic on one folder of the repository's store. The commands are those that restic 0.12 and later have."""

import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The time for which restic may read and write almost nothing, and the bytes that count as progress.
_STALLED_SECONDS = 600
_LISTING_SECONDS = 45
_PROGRESS_BYTES = 64 * 1024
_PAUSE = 1
_SUMMARY = '"message_type":"summary"'
_CACHE = "/var/cache/mesostack-restic"
# The words with which restic, S3 servers and ssh name the causes of a failure.
_CAUSES = {
    "a long backup needs the right to delete in the store's folders named locks": "failed to refresh lock",
    "the store refuses the login": "access ?denied|permission denied|access key|signature|forbidden",
    "the store has another host key than `repository.host_key`": "host key verification failed",
    "the store is full": "no space left|quota|storage ?full|free (drive|disk) threshold|insufficient storage",
    "the store does not answer": "connection (refused|reset|closed|lost)|timed? ?out|no such host|resolve|no route|unreachable",
    "the store has ended the connection": "sftp session",
}


class StoreError(Exception):
    pass


class AbsentError(StoreError):
    """The folder has no repository."""

    pass


@dataclass(frozen=True, repr=False)
class Store:
    """The address and the login, as `Store` in Rust writes them."""

    url: str
    environment: dict[str, str]
    # The contents of files, each by the name of the variable that gets the file's path.
    files: dict[str, str]
    options: list[str]


@dataclass(frozen=True, repr=False)
class Access:
    store: Store
    folder: str
    key: str


@dataclass(frozen=True)
class Snapshot:
    id: str
    # The values of the tags `NAME=VALUE`.
    tags: dict[str, list[str]]

    def tag(self, name: str) -> str:
        return self.tags.get(name, [""])[0]


class Restic:
    def __init__(self, access: Access, on_progress: Callable[[int], None] = lambda _: None) -> None:
        """`on_progress` gets the bytes that a command has read, each second. Its exception ends the command."""
        self._access, self._on_progress = access, on_progress

    def run(self, *arguments: str, folder: Path | None = None, stalled_seconds: int = _STALLED_SECONDS) -> str:
        store = self._access.store
        with ExitStack() as stack:
            environment = {"PATH": os.environ["PATH"], "RESTIC_CACHE_DIR": os.environ.get("RESTIC_CACHE_DIR", _CACHE)}
            environment |= store.environment | {name: _in_memory(stack, text) for name, text in store.files.items()}
            environment |= {"RESTIC_REPOSITORY": f"{store.url}/{self._access.folder}", "RESTIC_PASSWORD": self._access.key}
            command = ["restic", "--cleanup-cache", *store.options, *arguments]
            try:
                process = subprocess.Popen(
                    command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE
                )
            except FileNotFoundError:
                raise StoreError("the node's image lacks restic: run `mesostack image build` and `mesostack upgrade`") from None
            stack.enter_context(process)
            stack.callback(_end, process)
            return self._follow(process, stalled_seconds)

    def _follow(self, process: subprocess.Popen[bytes], stalled_seconds: int) -> str:
        counted, counted_at = 0, time.monotonic()
        while True:
            try:
                output, errors = map(_text, process.communicate(timeout=_PAUSE))
                break
            except subprocess.TimeoutExpired as waiting:
                output, errors = _text(waiting.stdout), _text(waiting.stderr)
            if _SUMMARY in output and errors and all("Remove(<lock/" in line for line in errors.splitlines()):
                # The backup is complete. restic would repeat the deletion of its lock for minutes, although the store forbids it.
                process.kill()
                return output
            read, written = _transferred(process.pid)
            self._on_progress(read)
            if read + written > counted + _PROGRESS_BYTES:
                counted, counted_at = read + written, time.monotonic()
            if time.monotonic() > counted_at + stalled_seconds:
                raise failure(errors or "restic has timed out")
        # restic 0.12 ends with 0 if it cannot restore a file.
        if process.returncode != 0 or "ignoring error" in errors:
            raise failure(errors)
        return output

    def snapshots(self) -> list[Snapshot]:
        listed: Any = json.loads(self.run("snapshots", "--json", "--no-lock", stalled_seconds=_LISTING_SECONDS)) or []
        return [Snapshot(one["id"], _tag_values(one.get("tags", []))) for one in listed]

    def snapshots_after_creation(self) -> list[Snapshot]:
        """Creates the repository only if the store says that it lacks one. After another error, restic 0.14 would replace it."""
        try:
            return self.snapshots()
        except AbsentError:
            self.run("init")
            return []

    def back_up(self, folder: Path, paths: list[str], tags: list[str], *options: str) -> str:
        """Stores these paths of a folder. Returns the beginning of the snapshot's id."""
        tagging = [f"--tag={tag}" for tag in tags]
        output = self.run("backup", "--json", "--quiet", "--host=mesostack", *tagging, *options, "--", *paths, folder=folder)
        summary = next(line for line in output.splitlines() if _SUMMARY in line)
        return str(json.loads(summary)["snapshot_id"])[:8]


def failure(errors: str) -> StoreError:
    """Names the cause in restic's messages, and quotes the line that shows it."""
    lines = [" ".join(line.split())[:300] for line in errors.splitlines() if line.strip()]
    for line in lines:
        if re.search("unable to open config file.*((key|bucket|file) does not exist|no such file)", line):
            return AbsentError(f"the store lacks the repository ({line})")
    for cause, pattern in _CAUSES.items():
        for line in lines:
            if re.search(pattern, line, re.IGNORECASE):
                return StoreError(f"{cause} ({line})")
    fatal = [line for line in lines if line.startswith("Fatal")]
    return StoreError(f"restic has failed ({'; '.join(dict.fromkeys(lines[:1] + fatal[:1]))})")


def _text(output: bytes | None) -> str:
    return (output or b"").decode(errors="replace")


def _tag_values(tags: list[str]) -> dict[str, list[str]]:
    values: dict[str, list[str]] = {}
    for tag in tags:
        name, _, value = tag.partition("=")
        values.setdefault(name, []).append(value)
    return values


def _in_memory(stack: ExitStack, text: str) -> str:
    """Returns the path of a file that only root can open, and that ends with this process."""
    descriptor = os.memfd_create("login")
    stack.callback(os.close, descriptor)
    os.fchmod(descriptor, 0o600)
    os.write(descriptor, text.encode())
    return f"/proc/{os.getpid()}/fd/{descriptor}"


def _transferred(process: int) -> tuple[int, int]:
    """Returns the bytes that a process has read, and those that it has written."""
    with suppress(OSError):
        words = Path(f"/proc/{process}/io").read_text().split()
        return int(words[1]), int(words[3])
    return 0, 0


def _end(process: subprocess.Popen[bytes]) -> None:
    """Lets restic remove its lock before it is killed."""
    process.send_signal(signal.SIGINT)
    with suppress(subprocess.TimeoutExpired):
        process.wait(5)
    process.kill()
