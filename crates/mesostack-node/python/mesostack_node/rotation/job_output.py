"""The output of a job, whose client needs each byte. Such a file is not rotated, and loses bytes only on a nearly full disk."""

import os
import re
import subprocess
from contextlib import suppress

# The line with which a job's task begins the output. The number is the offset up to which bytes have been deleted.
_START_MARKER = rb"~mesostack-start-[0-9a-f]{32} ([0-9]{20})\n"
# Number of first bytes that have the marker. They are never deleted.
_HEAD = 65536


def find_marker(file: int) -> re.Match[bytes] | None:
    """Returns the start marker, if the file has the output of a job."""
    return re.search(_START_MARKER, os.pread(file, _HEAD, 0))


def lacking_bytes(file: int) -> int:
    """Returns how far the free space of a file's disk is below 5 % or 1 GiB, whichever is less."""
    disk = os.fstatvfs(file)
    return min(disk.f_blocks * disk.f_frsize // 20, 1 << 30) - disk.f_bavail * disk.f_frsize


def make_room(file: int, marker: re.Match[bytes], kept: int) -> None:
    """Deletes as many of the oldest bytes as the disk lacks, but not the last `kept` bytes. The others keep their offsets."""
    start = max(int(marker[1]), _HEAD)
    end = min(start + lacking_bytes(file), os.fstat(file).st_size - kept) // _HEAD * _HEAD
    if end > start:
        # The marker changes first, so that no client takes the zeros of the hole for output.
        os.pwrite(file, b"%020d" % end, marker.start(1))
        command = ["fallocate", "--punch-hole", f"--offset={_HEAD}", f"--length={end - _HEAD}", f"/proc/self/fd/{file}"]
        with suppress(subprocess.TimeoutExpired):
            subprocess.run(command, pass_fds=[file], capture_output=True, timeout=60)
