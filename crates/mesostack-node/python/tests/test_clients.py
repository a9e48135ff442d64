"""Clients' addresses, address lists and internal routes, with a real HAProxy as CloudStack's router."""

import http.client
import os
import socket
import ssl
import subprocess
import tempfile
from contextlib import closing, suppress
from pathlib import Path

from definitions import ROUTER, application, labels, task
from mesostack_node.follower.settings import Labelled
from mesostack_node.teams import Team, Traffic, User
from servers import TIMEOUT, Router, status, until
from test_programs import HOST, WEB, WithServers

PUBLIC, MASTER = Router.PUBLIC, "127.0.0.1"
ADMITTED, OTHER = "127.0.0.50", "127.0.0.51"


def free_service_port() -> int:
    for port in range(19000, 20000):
        with suppress(OSError), socket.create_server((MASTER, port)):
            return port
    raise AssertionError("no service port is free")


class Clients(WithServers):
    def test_a_task_gets_the_clients_address_and_port_at_each_kind_of_port(self) -> None:
        folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        command = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={HOST} -keyout -"
        (folder / HOST).write_bytes(subprocess.run(command.split(), capture_output=True, check=True).stdout)
        # The ports for `tcp-proxy` also serve without the setting.
        master = self.serve(self.a, certificates=str(folder))
        self.stack.enter_context(Router(master, "tcp-proxy"))
        settings, [listed] = master.settings, master.settings.ports
        self.assertIsNone(status(PUBLIC, listed))
        self.marathon.put(application("/web", WEB | labels(PORT=str(listed)), [task(self.a)]))
        until("the port answers", lambda: status(PUBLIC, listed) == 200)
        for port in (settings.http_port, settings.https_port, listed):
            with closing(http.client.HTTPConnection(HOST)) as connection:
                connection.sock = socket.create_connection((PUBLIC, port), TIMEOUT, (OTHER, 0))
                if port == settings.https_port:
                    context = ssl.create_default_context(cafile=folder / HOST)
                    connection.sock = context.wrap_socket(connection.sock, server_hostname=HOST)
                for sent in ({}, {"X-Forwarded-For": "192.0.2.1"}):
                    connection.request("GET", "/", headers=sent)
                    connection.getresponse().read()
                    headers = self.tasks[0].headers
                    self.assertEqual(headers["x-forwarded-for"], ", ".join([*sent.values(), OTHER]))
                    self.assertEqual(headers["x-forwarded-port"], str(port))
        checked = subprocess.run(["haproxy", "-c", "-f", master.folder / "haproxy.cfg"], capture_output=True, check=True)
        self.assertNotIn(b"WARNING", checked.stderr)

    def test_an_address_list_admits_only_its_clients_and_never_the_router(self) -> None:
        master = self.serve(self.a, client_addresses=True)
        web, [listed] = master.settings.http_port, master.settings.ports
        restricted = labels(PORT=str(listed), BACKEND_NETWORK_ALLOWED_ACL=f"{ADMITTED} {ROUTER}/31")
        for more, refusal in [({}, None), (WEB, 403)]:
            self.marathon.put(application("/web", restricted | more, [task(self.a)]))
            until("the list holds", lambda: [status(MASTER, listed), status(MASTER, listed, HOST, OTHER)] == [200, refusal])  # noqa: B023
            for port in (web, listed) if more else (listed,):
                with Router(master, "tcp-proxy"):
                    for address in (PUBLIC, MASTER):
                        self.assertEqual([status(address, port, HOST, one) for one in (ADMITTED, OTHER)], [200, refusal])
                with Router(master, "tcp"):
                    self.assertEqual(status(PUBLIC, port, HOST, ADMITTED), refusal)

    def test_an_internal_route_answers_inside_only(self) -> None:
        master = self.serve(self.a, client_addresses=True)
        web, [listed], unlisted = master.settings.http_port, master.settings.ports, free_service_port()
        self.marathon.put(application("/api", labels(GROUP="internal", VHOST="api.example", PORT=str(listed)), [task(self.b)]))
        self.marathon.put(application("/db", labels(GROUP="internal", PORT=str(unlisted)), [task(self.c)]))
        until("the routes answer", lambda: [status(MASTER, port, "api.example") for port in (web, listed, unlisted)] == [200] * 3)
        for protocol in ("tcp-proxy", "tcp"):
            with Router(master, protocol):
                self.assertEqual([status(PUBLIC, port, "api.example") for port in (web, listed)], [404, None])
                self.assertEqual(status(PUBLIC, web, HOST), 200)
        # A rule stays until `apply --prune`, although its port is not listed any more.
        self.assertIsNone(status(MASTER, unlisted, client=ROUTER))
        with socket.create_connection((MASTER, master.settings.proxy_ports[2]), TIMEOUT) as connection, suppress(ConnectionError):
            connection.sendall(f"PROXY TCP4 {OTHER} {PUBLIC} 40000 {unlisted}\r\nGET / HTTP/1.0\r\n\r\n".encode())
            self.assertEqual(connection.recv(100), b"")
        [route] = master.report()["/api"]["routes"]
        self.assertEqual((route["is_internal"], route["is_port_internal"]), (True, True))


class OfTeams(WithServers):
    def test_an_internal_host_name_serves_only_the_labels_of_its_clients(self) -> None:
        teams = [Team(name, [User(name, 0)], [], [], {}, reaches) for name, reaches in (("shop", ["/cache"]), ("bank", None))]
        # No firewall leads to these ports here. They are above those that Linux gives to clients.
        first = 61000 + os.getpid() % 400 * 10
        labelled = Labelled(teams, Traffic({"shop": 131, "bank": 132}, 130, 132, True), [first, first + 3, first + 6])
        master = self.serve(self.a, client_addresses=True, labelled=labelled)
        for name, user in (("shop/web", "shop"), ("cache", "nobody")):
            internal = labels(VHOST=f"{name.replace('/', '.')}.example") | {"HAPROXY_GROUP": "internal"}
            self.marathon.put(application(f"/{name}", internal, [task(self.b)], user=user))
        # Root, shop, bank, and the others.
        ports = [first, first + 1, first + 2, master.settings.http_port]
        for host, wanted in [
            (HOST, [200] * 4),
            ("shop.web.example", [200, 200, 403, 403]),
            ("cache.example", [200, 200, 403, 200]),
        ]:
            until(f"{host} has its route", lambda: status(MASTER, first, host) == 200)  # noqa: B023
            self.assertEqual([status(MASTER, port, host) for port in ports], wanted, host)
        checked = subprocess.run(["haproxy", "-c", "-f", master.folder / "haproxy.cfg"], capture_output=True, check=True)
        self.assertNotIn(b"WARNING", checked.stderr)
