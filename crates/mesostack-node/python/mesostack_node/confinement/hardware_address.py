"""The label of a container in a bridge network. It is part of the container's MAC address, which only root can change."""

import fcntl
import os
import socket
import struct
from pathlib import Path

_START = bytes([0x02, 0x6D])
_DEVICE = "eth0"
_GET_ADDRESS, _SET_ADDRESS = 0x8927, 0x8924
_ETHERNET = 1
# Linux's `ifreq` with a hardware address.
_REQUEST = struct.Struct("16sH6s16x")


def start_of(label: int) -> bytes:
    return _START + bytes([label])


def new(label: int) -> str:
    return (start_of(label) + os.urandom(3)).hex(":")


def give_to_own_network(label: int) -> None:
    """Labels the device of this process's container, unless an earlier process of its pod has done so."""
    with socket.socket(type=socket.SOCK_DGRAM) as kernel:
        _, _, present = _REQUEST.unpack(fcntl.ioctl(kernel, _GET_ADDRESS, _REQUEST.pack(_DEVICE.encode(), 0, b"")))
        wanted = start_of(label) + present[3:]
        if wanted != present:
            # The agent has learned the earlier address from the pod's executor.
            Path(f"/proc/sys/net/ipv4/conf/{_DEVICE}/arp_notify").write_text("1")
            fcntl.ioctl(kernel, _SET_ADDRESS, _REQUEST.pack(_DEVICE.encode(), _ETHERNET, wanted))
