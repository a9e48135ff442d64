"""Work in the network namespace of another process."""

import ctypes
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")
# A process in the agent's own network.
OF_AGENT = Path("/proc/1")
_CLONE_NEWNET = 0x40000000


def is_shared_with(process: Path) -> bool:
    return (process / "ns/net").samefile("/proc/self/ns/net")


def call_in(process: Path, work: Callable[[], T]) -> T:
    def enter_and_work() -> T:
        with (process / "ns/net").open() as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), _CLONE_NEWNET):
                raise OSError(f"the network of {process} cannot be entered")
        return work()

    # The thread stays in that network, so it serves nothing else.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(enter_and_work).result()
