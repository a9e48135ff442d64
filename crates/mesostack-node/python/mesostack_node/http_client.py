"""Single HTTP requests, to Marathon and to the other services of a cluster."""

import json
from base64 import b64encode
from contextlib import closing
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any

# Errors of a server that is away, or that answers something unexpected.
ERRORS = (OSError, HTTPException, ValueError, LookupError, TypeError, RecursionError)


@dataclass(frozen=True)
class Reply:
    status: int
    body: bytes

    def text(self) -> str:
        """Returns the body. Raises `HTTPException` unless the request has succeeded."""
        if self.status != HTTPStatus.OK:
            raise HTTPException(f"the answer has the status {self.status}: {self.body[:200]!a}")
        return self.body.decode(errors="replace")

    def json(self) -> Any:
        return json.loads(self.text())


def basic_authorization(login: bytes) -> str:
    """Returns the value of the header `Authorization` for `USER:PASSWORD`."""
    return f"Basic {b64encode(login.strip()).decode()}"


def request(
    server: str, path: str, seconds: float, method: str = "GET", body: str | None = None, authorization: str = ""
) -> Reply:
    """Sends a request to `HOST:PORT`. The seconds limit each wait for the server."""
    headers = {"Accept": "application/json"}
    if body is not None:
        headers["Content-Type"] = "application/json"
    if authorization:
        headers["Authorization"] = authorization
    with closing(HTTPConnection(server, timeout=seconds)) as connection:
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        return Reply(response.status, response.read())


def get(server: str, path: str, timeout: float = 10) -> str | None:
    """Returns the body of a page, or None if the server has no such page."""
    reply = request(server, path, timeout)
    return None if reply.status == HTTPStatus.NOT_FOUND else reply.text()
