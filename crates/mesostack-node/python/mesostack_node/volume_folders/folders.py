"""The folders of an agent's work directory that a change of volumes uses. Only root can enter them.

| path | contents |
| --- | --- |
| `volumes/roles/ROLE/VOLUME` | a persistent volume |
| `mesostack-volumes/RUN/step` | the highest step of the change RUN that a master has named |
| `mesostack-volumes/RUN/KEY/whole` | all data of one volume, which no task can reach |
| `mesostack-volumes/RUN/KEY/copy` | a copy that another agent has not completed |
| `mesostack-volumes/RUN/KEY/clones` | large files as the last pass has sent them |
| `mesostack-volumes/RUN/KEY/claimed` | the bytes that these clones can come to take, or that the copy still needs |
| `mesostack-volumes/RUN/KEY/filled` | the id of the volume that has got the data |

Data enters and leaves a volume by one rename, so it is never in two halves.
"""

import os
import pwd
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .. import files, locks

_OWN = "mesostack-volumes"
# The folders of `mesostack restore --app`.
_RESTORE_COPIES = "mesostack-restore/copies"
_REPLACED = "mesostack-restore/replaced"
_MEASURING_SECONDS = 25
LONGEST_SECONDS = 3600
# The priority of work during which the application runs.
NICENESS = 10


class RefusedError(Exception):
    pass


class MissingError(RefusedError):
    """A volume is gone, and its data was not taken out."""

    pass


def find_volume(work: Path, volume: str) -> Path | None:
    roles = work / "volumes/roles"
    found = [role / volume for role in roles.iterdir()] if roles.is_dir() else []
    return next((folder for folder in found if folder.is_dir() and not folder.is_symlink()), None)


def used_bytes(folder: Path) -> int | None:
    """Returns None if the folder has too many files for a quick answer."""
    with suppress(subprocess.TimeoutExpired):
        # du fails if a file vanishes, and still prints the sum.
        measured = subprocess.run(["du", "-sxB1", folder], capture_output=True, timeout=_MEASURING_SECONDS)
        return int(measured.stdout.split()[0])
    return None


def is_being_restored(work: Path, volume: str) -> bool:
    return any((role / volume).exists() for role in (work / _RESTORE_COPIES).glob("*/*"))


def copy_of_restore(work: Path, run: str, volume: str) -> Path:
    """Returns the path of the data that `restore --app` will put into a volume, and creates the folders above that path."""
    folder = find_volume(work, volume)
    if folder is None:
        raise MissingError(f"the volume {volume} is gone")
    copy = work / _RESTORE_COPIES / run / folder.parent.name / volume
    copy.parent.mkdir(parents=True, exist_ok=True)
    remove(copy)
    return copy


def spare_bytes(work: Path) -> int:
    """Returns the room that a copy may take. The last twentieth of the disk stays free for the other tasks."""
    disk = os.statvfs(work)
    return (disk.f_bavail - disk.f_blocks // 20) * disk.f_frsize


def claim_room(work: Path, own: Path, size: int) -> bool:
    """Sets the room that the clones in the folder `own` can come to take. Returns false if the disk lacks it."""
    earlier = _claimed_bytes(own / "claimed")
    # The claim precedes the check, so that two processes cannot get the same room.
    files.write(own / "claimed", str(size))
    has_room = unclaimed_bytes(work) >= 0
    if not has_room:
        files.write(own / "claimed", str(earlier))
    return has_room


def add_to_claim(own: Path, size: int) -> None:
    """Changes the claim of the folder `own` without a check, since a copy has been deleted, or has taken a part of its room."""
    if (claimed := _claimed_bytes(own / "claimed")) or size > 0:
        files.write(own / "claimed", str(max(claimed + size, 0)))


def end_claim(own: Path) -> None:
    (own / "claimed").unlink(missing_ok=True)


def unclaimed_bytes(work: Path) -> int:
    """Returns the room that a further copy may take."""
    # No task writes to data that is taken out of its volume.
    claims = [claim for claim in (work / _OWN).glob("*/*/claimed") if not claim.with_name("whole").exists()]
    return spare_bytes(work) - sum(map(_claimed_bytes, claims))


def _claimed_bytes(file: Path) -> int:
    with suppress(FileNotFoundError):
        return int(file.read_text())
    return 0


def sync_disk(folder: Path) -> None:
    subprocess.run(["sync", "-f", folder], check=True, timeout=LONGEST_SECONDS)


def remove(folder: Path) -> None:
    subprocess.run(["rm", "-rf", "--one-file-system", folder], check=True, timeout=LONGEST_SECONDS)


def rename(old: Path, new: Path) -> None:
    old.rename(new)
    sync_files(new.parent, old.parent)


def sync_files(*paths: Path) -> None:
    for path in paths:
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


class Run:
    """The folder of one change."""

    def __init__(self, work: Path, name: str) -> None:
        self._work = work
        self._folder = work / _OWN / name

    def create(self) -> None:
        # While a data disk is not mounted, the folder would keep it from being mounted.
        if not (self._work / "meta").is_dir():
            raise RefusedError("Mesos has no work directory")
        self._folder.mkdir(parents=True, exist_ok=True)
        sync_files(self._work, self._folder.parent)

    def claim_room_for_copies(self, sizes: dict[str, int]) -> int:
        """Keeps the room for copies with these keys and sizes from other changes, if the disk has that room.

        Returns the bytes that the copies may take, including what they have taken.
        """
        # The claims precede the check, so that two changes cannot get the same room.
        for key, size in sizes.items():
            own = self.of(key)
            taken = sum(used_bytes(path) or 0 for path in (own / "copy", own / "whole") if path.exists())
            files.write(own / "claimed", str(max(size - taken, 0)))
        unclaimed = unclaimed_bytes(self._work)
        if unclaimed < 0:
            for key in sizes:
                end_claim(self.of(key))
        return unclaimed + sum(sizes.values())

    @contextmanager
    def at_step(self, step: int) -> Iterator[None]:
        """Refuses a master whose work another master has continued."""
        if not self._folder.is_dir():
            raise RefusedError(f"its work directory lacks the folder {_OWN}/{self._folder.name}")
        with locks.held(self._folder / "lock"):
            highest = self._folder / "step"
            if highest.exists() and int(highest.read_text()) > step:
                raise RefusedError("another master has continued the change")
            files.write(highest, str(step))
            yield

    def of(self, key: str) -> Path:
        """Returns the folder for the data of one volume."""
        (self._folder / key).mkdir(exist_ok=True)
        return self._folder / key

    def existing(self, key: str) -> Path:
        """Returns the same folder, and creates nothing."""
        return self._folder / key

    def take(self, key: str, volume: str, present: list[str]) -> None:
        """Takes the data out of this volume, or of the one among `present` that was filled with it.

        No task can then start on that volume.
        """
        whole = self.of(key) / "whole"
        if whole.exists():
            self.set_aside(volume)
            return
        filled = self.of(key) / "filled"
        folder = find_volume(self._work, volume)
        if folder is None and filled.exists() and filled.read_text() in present:
            folder = find_volume(self._work, filled.read_text())
        if folder is None:
            raise MissingError(f"the volume {volume} is gone")
        sync_files(self._folder)
        rename(folder, whole)

    def fill(self, key: str, volume: str) -> bool:
        """Puts the data into a new volume. Returns false if this agent does not have all data."""
        whole, filled = self.of(key) / "whole", self.of(key) / "filled"
        folder = self._created(volume)
        if not whole.exists():
            return filled.exists() and filled.read_text() == volume
        files.write(filled, volume)
        self.set_aside(volume)
        rename(whole, folder)
        return True

    def give(self, volume: str, user: str) -> None:
        """Gives a new volume to the user, as Mesos does when a task starts. An image can have users that the agent lacks."""
        folder = self._created(volume)
        with suppress(KeyError):
            entry = pwd.getpwnam(user)
            os.chown(folder, entry.pw_uid, entry.pw_gid)

    def _created(self, volume: str) -> Path:
        folder = find_volume(self._work, volume)
        if folder is None:
            raise RefusedError(f"Mesos has not created the volume {volume}")
        return folder

    def set_aside(self, volume: str) -> None:
        """Keeps what a task has written to a volume that the change does not know, as data that a restore has replaced."""
        folder = find_volume(self._work, volume)
        if folder and any(folder.iterdir()):
            kept = self._work / _REPLACED / self._folder.name.partition("-")[0]
            kept.mkdir(parents=True, exist_ok=True)
            rename(folder, kept / volume)

    def discard(self) -> None:
        """Deletes the folder. It is renamed first, so that no request finds a half-deleted copy."""
        discarded = self._folder.with_suffix(".discarded")
        if self._folder.exists():
            with locks.held(self._folder / "lock"):
                rename(self._folder, discarded)
        remove(discarded)
