"""Answers HTTP and datagrams with `hello`: traffic_server.py PORT…"""

import select
import socket
import sys
from contextlib import suppress

streams = [socket.create_server(("", int(port))) for port in sys.argv[1:]]
datagrams = [socket.socket(type=socket.SOCK_DGRAM) for _ in streams]
for one, port in zip(datagrams, sys.argv[1:], strict=True):
    one.bind(("", int(port)))
while True:
    for one in select.select(streams + datagrams, [], [])[0]:
        if one in datagrams:
            one.sendto(b"hello", one.recvfrom(999)[1])
            continue
        with suppress(OSError), one.accept()[0] as client:
            client.settimeout(1)
            client.recv(9999)
            client.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\nhello")
