"""The server. It builds each request anew from the parts that were judged, so that no daemon can read it in another way."""

import http.client
import json
import re
import select
import socket
import socketserver
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlencode

from .. import http_server, typed_json
from . import marathon, mesos, team_requests, team_secrets, team_tasks, variables
from .groups import Group, RefusedError, Request, resolve
from .settings import Limits, Settings
from .team_requests import UnknownIdError

# HAProxy lets a request wait up to 30 s for Marathon's next leader.
_TIMEOUT = 60
_MAX_BODY = 1_000_000
_REPLY_HEADERS = ("Content-Type", "Location", "Marathon-Deployment-Id", "Retry-After")


@dataclass(frozen=True)
class _Reply:
    status: int
    headers: dict[str, str]
    body: bytes


def _message(status: int, text: str) -> _Reply:
    return _Reply(status, {"Content-Type": "text/plain"}, f"{text}\n".encode())


def _json(status: int, value: object) -> _Reply:
    return _Reply(status, {"Content-Type": "application/json"}, json.dumps(value).encode())


def _without_variables(reply: _Reply) -> _Reply:
    if "json" not in reply.headers.get("Content-Type", "") or not reply.body:
        return reply
    shown = variables.hidden(json.loads(reply.body.decode(errors="replace")))
    return _Reply(reply.status, reply.headers, json.dumps(shown).encode())


def _address(name: str) -> bytes:
    """Returns the address of an abstract socket. HAProxy fills the name with zeros."""
    return name.replace("abns@", "\0").encode().ljust(108, b"\0")


def serve(settings: Settings) -> None:
    class Handler(_Handler):
        own_settings = settings

    class Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
        daemon_threads = True
        request_queue_size = 64

    Server(_address(settings.socket), Handler).serve_forever()


class _Handler(http_server.SilentHandler):
    """A handler without a log, since HAProxy logs the changes."""

    own_settings: Settings
    protocol_version = "HTTP/1.1"
    timeout = _TIMEOUT

    def do_GET(self) -> None:
        try:
            reply = self._answer()
        except RefusedError as refusal:
            reply = _message(403, str(refusal))
        except UnknownIdError as unknown:
            reply = _json(404, {"message": str(unknown)})
        except (OSError, http.client.HTTPException, LookupError, AttributeError, OverflowError, *typed_json.ERRORS) as error:
            reply = _message(503, f"The gateway has no usable answer of Marathon or Mesos ({type(error).__name__}). Ask again.")
        self.send_response(reply.status)
        self.send_body(reply.body, {**reply.headers, "Connection": "close"})

    do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_GET

    def _answer(self) -> _Reply:
        settings, request = self.own_settings, self._request()
        # HAProxy sets these headers.
        login, frontend = self.headers["X-Mesostack-Login"], self.headers["X-Mesostack-Frontend"]
        is_about_teams = frontend == "marathon" and request.path == settings.teams_path
        is_about_agent = frontend == "mesos" and request.path.startswith("/agent/")
        if self.headers["X-Mesostack-Reads-Only"] == "1" and not is_about_teams and not is_about_agent:
            return self._read_without_variables(frontend, request)
        # For that path, HAProxy also passes the requests of logins that have no group.
        default = "/" if is_about_teams else None
        group = Group(resolve(json.loads(Path(settings.groups_file).read_text()).get(login, default)))
        limits = next((one for one in settings.limits if group.names[:1] == (one.team.name,)), None)
        if is_about_teams:
            return self._about_teams(group, limits, request)
        if frontend == "marathon" and limits and request.path.startswith(settings.secrets_path):
            return self._about_secrets(group, limits, request)
        if frontend == "marathon":
            keep = marathon.judge(group, request, settings.routes_path, self._read_marathon)
            if limits:
                request = team_requests.rewritten(limits, request, self._read_marathon)
        elif limits and team_tasks.is_for_agent(request):
            request, keep = team_tasks.judge(group, limits, request, self._read_marathon)
        elif limits:
            request, keep = mesos.judge_for_team(group, request, self._read_marathon)
        else:
            keep = mesos.judge(group, request, self._read_marathon)
        reply = self._send(frontend, request)
        if keep is None or reply.status != http.client.OK:
            return reply
        return _Reply(reply.status, reply.headers, json.dumps(keep(json.loads(reply.body.decode(errors="replace")))).encode())

    def _read_without_variables(self, frontend: str, request: Request) -> _Reply:
        """Asks for JSON also if the client wants a script, as the web interface of Mesos does."""
        function = dict(request.query).get("jsonp") if frontend == "mesos" else None
        if function is not None and not re.fullmatch(r"[\w.]+", function, re.ASCII):
            raise RefusedError("The parameter jsonp has to be the name of a function.")
        query = [(name, value) for name, value in request.query if name != "jsonp"]
        reply = _without_variables(self._send(frontend, replace(request, query=query)))
        if function is None or reply.status != http.client.OK:
            return reply
        return _Reply(reply.status, {"Content-Type": "text/javascript"}, b"%s(%s);" % (function.encode(), reply.body))

    def _about_teams(self, group: Group, own: Limits | None, request: Request) -> _Reply:
        """Lists the teams that the login can deploy to, or completes definitions."""
        limits = [own] if own else [] if group.names else self.own_settings.limits
        if request.method == "GET":
            return _json(200, {"teams": [one.team.name for one in limits], "is_confined": own is not None})
        marathon.require_definitions(group, request.body)
        return _json(200, team_requests.completed(limits, request.body, own is None, self._read_marathon))

    def _about_secrets(self, group: Group, limits: Limits, request: Request) -> _Reply:
        try:
            return _json(200, team_secrets.answer(self.own_settings, group, limits.team, request))
        except OSError as error:
            return _message(503, f"The service team-secrets has failed: {error}. Ask again.")

    def _request(self) -> Request:
        length = int(self.headers["Content-Length"] or 0)
        if "Transfer-Encoding" in self.headers or length > _MAX_BODY:
            raise RefusedError(f"The gateway can only judge a body with a Content-Length of up to {_MAX_BODY} bytes.")
        text, (path, _, query) = self.rfile.read(length), self.path.partition("?")
        try:
            body = json.loads(text) if text.strip() else None
            json.dumps(body, allow_nan=False)
        except typed_json.ERRORS:
            raise RefusedError("The gateway cannot judge the body, which is not JSON.") from None
        return Request(self.command, path, parse_qsl(query, keep_blank_values=True), body)

    def _read_marathon(self, path: str) -> Any:
        path, _, query = path.partition("?")
        reply = self._send("marathon", Request("GET", path, parse_qsl(query)))
        if reply.status not in (http.client.OK, http.client.NOT_FOUND):
            raise http.client.HTTPException(reply.status)
        return json.loads(reply.body) if reply.status == http.client.OK else None

    def _send(self, frontend: str, request: Request) -> _Reply:
        headers = {name: self.headers[name] or "" for name in ("Authorization", "Host")}
        headers |= dict.fromkeys(("Accept", "Content-Type"), "application/json")
        body = None if request.body is None else json.dumps(request.body, separators=(",", ":"))
        with closing(http.client.HTTPConnection("gateway")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(_TIMEOUT)
            connection.sock.connect(_address(self.own_settings.judged[frontend]))
            connection.request(request.method, f"{request.path}?{urlencode(request.query)}".removesuffix("?"), body, headers)
            # A request whose client has gone must not wait for the next leader, since it could overwrite a later request.
            if connection.sock not in select.select([connection.sock, self.connection], [], [], _TIMEOUT)[0]:
                raise TimeoutError
            reply = connection.getresponse()
            return _Reply(
                reply.status, {name: reply.headers[name] for name in _REPLY_HEADERS if name in reply.headers}, reply.read()
            )
