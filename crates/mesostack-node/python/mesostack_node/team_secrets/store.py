"""The entries of a node. Each is the file USER/NAME in a folder that only root reads."""

import hashlib
import json
import os
import pwd
import re
import time
from base64 import b64decode
from contextlib import nullcontext, suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from threading import RLock

from .. import files, typed_json, user_files

# An entry for a removal keeps an absent node from bringing the secret back. Each user keeps only the newest of them.
_MAX_REMOVALS = 1000
# The names that `SecretName::of_secret` accepts.
_KEY = re.compile(r"[\w.-]{1,32}/(?![.-])(?!.*[A-Za-z0-9]{31})[\w.-]{1,64}", re.ASCII)


@dataclass(frozen=True, repr=False)
class Entry:
    # Begins with the time of the change, and ends with random digits, so that no two changes have the same stamp.
    stamp: str
    # None for a removal.
    base64: str | None
    # True if the masters' file has a value too. Such a removal is never forgotten, since that value would count again.
    hides_value: bool = False


def is_key(text: str) -> bool:
    """Returns true for `USER/NAME`."""
    return _KEY.fullmatch(text) is not None and not text.startswith(".")


def stamp_after(earlier: str) -> str:
    """Returns a higher stamp, also if another master's clock is ahead."""
    return f"{max(time.time_ns(), int(earlier[:20] or 0) + 1):020}{os.urandom(4).hex()}"


class Store:
    def __init__(self, folder: Path, of_users: Path | None) -> None:
        """Reads the entries. An agent has the folder `of_users`, whose files it writes again."""
        self._folder, self._of_users, self._lock = folder, of_users, RLock()
        self._stamps: dict[str, str] = {}
        self._removals: set[str] = set()
        self.digest = b""
        folder.mkdir(0o700, parents=True, exist_ok=True)
        self.merge({key: self._read(key) for path in folder.glob("*/*") if is_key(key := str(path.relative_to(folder)))})

    def stamps(self) -> dict[str, str]:
        with self._lock:
            return dict(self._stamps)

    def newer_than(self, stamps: dict[str, str]) -> dict[str, Entry]:
        with self._lock:
            return {key: self._read(key) for key, stamp in self._stamps.items() if stamp > stamps.get(key, "")}

    def of_users(self, users: list[str]) -> dict[str, Entry]:
        with self._lock:
            return {key: self._read(key) for key in self._stamps if key.partition("/")[0] in users}

    def merge(self, entries: dict[str, Entry]) -> None:
        """Takes the entries with higher stamps than its own."""
        # Most exchanges bring nothing. The first call computes the digest.
        if self.digest and not entries:
            return
        with self._lock, user_files.locked(self._of_users) if self._of_users else nullcontext():
            for key, entry in entries.items():
                if is_key(key) and entry.stamp > self._stamps.get(key, ""):
                    self._write(key, entry)
            self._forget_old_removals()
            self.digest = hashlib.sha256(json.dumps(self._stamps, sort_keys=True).encode()).digest()

    def _read(self, key: str) -> Entry:
        return typed_json.read(Entry, json.loads((self._folder / key).read_text()))

    def _write(self, key: str, entry: Entry) -> None:
        path = self._folder / key
        path.parent.mkdir(0o700, exist_ok=True)
        files.write(path, json.dumps(asdict(entry)))
        if self._of_users and entry.base64 is None:
            (self._of_users / key).unlink(missing_ok=True)
        elif self._of_users and entry.base64 is not None:
            # An agent that lacks the user restarts this program when it gets that user.
            with suppress(KeyError):
                user_files.write(self._of_users / key, b64decode(entry.base64), pwd.getpwnam(path.parent.name).pw_uid)
        self._stamps[key] = entry.stamp
        (self._removals.add if entry.base64 is None and not entry.hides_value else self._removals.discard)(key)

    def _forget_old_removals(self) -> None:
        by_user: dict[str, list[str]] = {}
        for key in sorted(self._removals, key=self._stamps.__getitem__):
            by_user.setdefault(key.partition("/")[0], []).append(key)
        for key in (key for keys in by_user.values() for key in keys[:-_MAX_REMOVALS]):
            (self._folder / key).unlink()
            self._removals.remove(key)
            del self._stamps[key]
