"""The page `/output`, which answers like Mesos' `/files/read`. The gateway has checked that the path is the team's."""

import json
import os
import re
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from .. import http_server
from . import sandbox_files
from .settings import Settings

_PATH = r"(?:/.*)?/(frameworks/[\w-]+/executors/\w[\w.-]*/runs/[\w-]+)/((?:tasks/\w[\w.-]*/)?std(?:out|err)(?:\.1|\.offsets)?)"
# The most that Mesos sends at once.
_MAX_LENGTH = 65536


def server(settings: Settings, address: str = "") -> http_server.Server:
    class Handler(http_server.Handler):
        def do_GET(self) -> None:
            status, body = answer(Path(settings.work_directory), dict(parse_qsl(urlsplit(self.path).query)))
            self.send_response_only(status)
            self.send_body(body, {"Content-Type": "application/json"})

    class Server(http_server.Server):
        request_queue_size = 64
        clients = settings.masters

    return Server((address, settings.port), Handler)


def answer(work: Path, query: dict[str, str]) -> tuple[HTTPStatus, bytes]:
    found = re.fullmatch(_PATH, query.get("path", ""), re.ASCII)
    numbers = [query.get(name, "-1") for name in ("offset", "length")]
    if not found or not all(re.fullmatch("-1|[0-9]{1,18}", number) for number in numbers):
        return HTTPStatus.BAD_REQUEST, b""
    offset, length = map(int, numbers)
    # An agent that has had other ids keeps their sandboxes for a while.
    for agent in (work / "slaves").glob("*"):
        with suppress(OSError), sandbox_files.opened(agent / found[1], found[2], os.O_RDONLY) as file:
            size = os.fstat(file).st_size
            if not 0 <= offset < size:
                return HTTPStatus.OK, _part(b"", size)
            return HTTPStatus.OK, _part(os.pread(file, _MAX_LENGTH if length < 0 else min(length, _MAX_LENGTH), offset), offset)
    return HTTPStatus.NOT_FOUND, b""


def _part(data: bytes, offset: int) -> bytes:
    # Mesos leaves the bytes as they are, also those that are no UTF-8.
    return json.dumps({"data": data.decode("latin-1"), "offset": offset}, ensure_ascii=False).encode("latin-1")
