"""The server."""

import pwd
from http import HTTPStatus

from .. import http_server
from . import ticket_requests
from .settings import Settings

# Mesos' fetcher gives up after a minute without data.
_TICKET_SECONDS = 50


def serve(settings: Settings, address: str = "") -> None:
    class Handler(http_server.Handler):
        def do_GET(self) -> None:
            status, text = _answer(settings, self.path, self.client_address[0])
            self.send_response(status)
            self.send_body(text.encode())

        def log_request(self, code: object = "-", size: object = "-") -> None:
            if self.path.startswith("/once/"):
                super().log_request(str(code))

    http_server.Server((address, settings.port), Handler).serve_forever()


def _answer(settings: Settings, path: str, client: str) -> tuple[HTTPStatus, str]:
    page, _, name = path[1:].partition("/")
    if page == "users" and client in settings.masters:
        try:
            user = pwd.getpwnam(name)
        except (KeyError, ValueError):
            return HTTPStatus.OK, "false"
        return HTTPStatus.OK, f"[{user.pw_uid},{user.pw_gid}]"
    if page == "once" and client == "127.0.0.1":
        try:
            is_first = ticket_requests.use(name, settings, _TICKET_SECONDS)
        except TimeoutError as error:
            print(error, flush=True)
            return HTTPStatus.SERVICE_UNAVAILABLE, ""
        return HTTPStatus.OK if is_first else HTTPStatus.CONFLICT, ""
    return HTTPStatus.NOT_FOUND, ""
