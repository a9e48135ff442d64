"""Prints the names of the targets that answer: traffic_client.py NAME=PROTOCOL:HOST:PORT[:HOST_NAME]…

A name can have several targets, which have to agree. A refusal that does not come at once is a failure too.
"""

import socket
import sys
import time


def answers(protocol: str, host: str, port: str, host_name: str = "") -> bool:
    with socket.socket(type=socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM) as client:
        client.settimeout(10)
        # The agent has to replace root's label.
        client.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 130)
        if protocol == "udp":
            # Linux sends each host one refusal a second.
            time.sleep(1)
        try:
            client.connect((host, int(port)))
            client.send(f"GET / HTTP/1.0\r\nHost: {host_name}\r\n\r\n".encode())
            return b"hello" in (client.recv(999) if protocol == "udp" else client.makefile("rb").read())
        except (ConnectionError, PermissionError):
            return False


results: dict[str, set[bool]] = {}
for name, _, target in (argument.partition("=") for argument in sys.argv[1:]):
    results.setdefault(name, set()).add(answers(*target.split(":")))
print(*(name if found == {True} else f"{name}-in-part" for name, found in results.items() if True in found))
