"""Prints each TCP port at which one of these addresses accepts a connection: open_ports.py ADDRESS…"""

import resource
import select
import socket
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack

# The number of ports that are tried at once, and the seconds that they have for an answer.
BATCH = 4096
PATIENCE = 0.3


def accepting(address: str, ports: range) -> Iterator[int]:
    family, _, _, _, (host, _, *scope) = socket.getaddrinfo(address, 0, type=socket.SOCK_STREAM)[0]
    with ExitStack() as stack, select.epoll() as ended:
        attempts = {}
        for port in ports:
            attempt = stack.enter_context(socket.socket(family, socket.SOCK_STREAM | socket.SOCK_NONBLOCK))
            attempt.connect_ex((host, port, *scope))
            ended.register(attempt, select.EPOLLOUT)
            attempts[attempt.fileno()] = port
        time.sleep(PATIENCE)
        yield from (attempts[number] for number, events in ended.poll(0, BATCH) if events == select.EPOLLOUT)


resource.setrlimit(resource.RLIMIT_NOFILE, (2 * BATCH, 2 * BATCH))
for target in sys.argv[1:]:
    for first in range(1, 65536, BATCH):
        for found in accepting(target, range(first, min(first + BATCH, 65536))):
            print(target, found)
