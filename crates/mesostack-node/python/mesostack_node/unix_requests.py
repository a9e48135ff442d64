"""Single requests in JSON to a program of the same node."""

import json
import socket
from typing import Any


def ask(path: str, request: object, seconds: float) -> Any:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(seconds)
        connection.connect(path)
        connection.sendall(json.dumps(request).encode())
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as reply:
            return json.load(reply)
