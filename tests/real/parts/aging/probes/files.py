"""Prints the size of each file and folder below a folder, on all disks and file systems in memory: files.py FOLDER"""

import json
import os
import sys
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

# File systems whose files the kernel makes up.
_VIRTUAL = ("proc", "sysfs", "cgroup", "cgroup2", "devpts", "devtmpfs", "autofs", "fuse.lxcfs")


def walk(root: str, left_out: Collection[str] = ()) -> dict[str, int]:
    """Returns the bytes by path. A folder has no bytes of its own."""
    sizes, folders = {}, [root]
    while folders:
        with suppress(FileNotFoundError), os.scandir(folders.pop()) as entries:
            for entry in entries:
                with suppress(FileNotFoundError):
                    is_folder = entry.is_dir(follow_symlinks=False)
                    sizes[entry.path] = 0 if is_folder else entry.stat(follow_symlinks=False).st_size
                    if is_folder and entry.path not in left_out:
                        folders.append(entry.path)
    return sizes


def virtual_mounts() -> set[str]:
    mounts = (line.split()[1:3] for line in Path("/proc/mounts").read_text().splitlines())
    return {path for path, file_system in mounts if file_system in _VIRTUAL}


if __name__ == "__main__":
    print(json.dumps(walk(sys.argv[1], virtual_mounts())))
