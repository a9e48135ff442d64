"""Labels that restrict a route, the forms of labels that marathon-lb took, and the command `check`."""

import json
import os
import socket
import subprocess
import unittest
from typing import Any
from unittest import mock

from definitions import LATER, Json, application, labels, settings, task
from mesostack_node.follower import connections, table, workloads
from mesostack_node.follower.labels import Route, routes
from servers import SOURCE, Master

WEB = labels(VHOST="web.example", PORT="10000")
BIND = "\nfrontend {backend}\n  bind {bindAddr}:{servicePort}{sslCert}{bindOptions}\n  mode {mode}\n"
HOST_ACL = "  acl host_{cleanedUpHostname} hdr(host) -i {hostname}\n"
USE = "  use_backend {backend} if host_{cleanedUpHostname}"
SERVER = "  server {serverName} {host_ipv4}:{port}{cookieOptions}{healthCheckOptions}{otherOptions}"

RESTRICTING = [
    ("AUTH", "realm:user:secret"),
    ("BACKEND_HTTP_OPTIONS", "  option forwardfor\n  http-request deny if { path_beg /secret }\n"),
    ("BACKEND_HTTP_OPTIONS", "option forwardfor\rhttp-request auth realm secret"),
    ("BACKEND_HTTP_OPTIONS", "option forwardfor\\n http-request deny"),
    ("BACKEND_HTTP_OPTIONS", "redirect scheme https unless { ssl_fc }"),
    ("BACKEND_HTTP_OPTIONS", "reqideny ^GET\\ /secret"),
    ("BACKEND_HTTP_OPTIONS", "http-request del-header X-Admin"),
    ("BACKEND_HTTP_OPTIONS", "http-request set-header X-Remote-User nobody"),
    ("BACKEND_HTTP_OPTIONS", "http-request set-header X-Real-IP %[src]"),
    ("BACKEND_HTTP_OPTIONS", "http-request set-header X-Inside 0 unless { src 10.0.0.0/8 }"),
    ("BACKEND_HTTP_OPTIONS", "http-request set-path /public%[path]"),
    ("BACKEND_HEAD", "backend {backend}\n  disabled\n"),
    ("BACKEND_HEAD", "backend {backend}\n  tcp-request content reject unless { src 10.0.0.0/8 }\n"),
    ("BACKEND_SERVER_OPTIONS", f"{SERVER} send-proxy"),
    ("BACKEND_SERVER_OPTIONS", ""),
    ("BACKEND_STICKY_OPTIONS", "http-request tarpit"),
    ("BALANCE", "roundrobin\n  http-request deny if secret"),
    ("BIND_ADDR", "127.0.0.1"),
    ("BIND_OPTIONS", "ca-file /secret.pem verify required"),
    ("SSL_CERT", "/a.pem ca-file /secret.pem verify required"),
    ("FRONTEND_HEAD", BIND.replace("{bindAddr}", "10.0.0.1")),
    ("FRONTEND_HEAD", BIND.replace("{bindOptions}", " ssl verify required")),
    ("FRONTEND_BACKEND_GLUE", "  use_backend {backend} if { src 10.0.0.0/8 }"),
    ("HTTP_FRONTEND_ACL", f"{HOST_ACL}{USE} {{{{ src 10.0.0.0/8 }}}}"),
    ("HTTP_FRONTEND_ACL", HOST_ACL),
    ("HTTPS_FRONTEND_ACL", ""),
    ("HTTP_FRONTEND_ACL_ONLY_WITH_PATH", "acl path_{backend} path_beg /public"),
    ("HTTP_BACKEND_NETWORK_ALLOWED_ACL", "acl network_allowed src 10.0.0.0/8"),
    ("NETWORK_ALLOWED_ACL", "10.0.0.0/8"),
    ("WHITELIST", "10.0.0.0/8"),
]
HARMLESS = [
    ("BACKEND_HTTP_OPTIONS", "  option forwardfor\r\n  no option http-keep-alive # why\r\n\ttimeout  server 10m\r\n"),
    ("BACKEND_HTTP_OPTIONS", "http-request add-header X-Forwarded-Proto https if { ssl_fc }\n"),
    ("BACKEND_HTTP_OPTIONS", 'rspadd Access-Control-Allow-Methods:\\ GET\nhttp-response set-header Cache-Control "a, b"'),
    ("BACKEND_HEAD", "backend {backend}\n  balance {balance}\n  mode {mode}\n  timeout tunnel 1h\n"),
    ("BACKEND_HTTP_HEALTHCHECK_OPTIONS", "  option  httpchk GET {healthCheckPath}\n  http-check expect status 200\n"),
    ("BACKEND_SERVER_OPTIONS", f"{SERVER} maxconn 10"),
    ("BACKEND_SERVER_HTTP_HEALTHCHECK_OPTIONS", "  check inter {healthCheckIntervalSeconds}s fall 3{healthCheckPortOptions}"),
    ("BACKEND_STICKY_OPTIONS", "cookie JSESSIONID prefix nocache"),
    ("BACKEND_REDIRECT_HTTP_TO_HTTPS", "redirect scheme https code 308 if !{{ ssl_fc }} host_{cleanedUpHostname}"),
    ("BACKEND_WEIGHT", "1"),
    ("BACKEND_HEALTHCHECK_PORT_INDEX", "1"),
    ("BIND_ADDR", "0.0.0.0"),
    ("FRONTEND_HEAD", BIND),
    ("FRONTEND_BACKEND_GLUE", "  use_backend {backend}\n"),
    ("HTTP_FRONTEND_ACL", HOST_ACL + USE),
    ("HTTPS_FRONTEND_ACL", "  use_backend {backend} if {{ ssl_fc_sni {hostname} }}\n"),
    ("DEPLOYMENT_GROUP", "web"),
]


def routed(its_labels: dict[str, str], **changes: Any) -> tuple[Route | None, str]:
    found, remarks = routes(workloads.of_application(application("/web", its_labels, [])), settings(**changes))
    return next(iter(found), None), "; ".join(remarks)


def route(its_labels: dict[str, str], **changes: Any) -> Route:
    found, remarks = routed(its_labels, **changes)
    assert found, (its_labels, remarks)
    return found


class Restrictions(unittest.TestCase):
    def assert_closes(self, key: str, value: str) -> None:
        found, remarks = routed(WEB | {key: value}, client_addresses=True)
        self.assertIsNone(found, (key, value))
        self.assertEqual(remarks.count(key), 1, remarks)
        self.assertNotIn("secret", remarks)

    def test_an_ignored_label_that_can_restrict_closes_its_port_in_every_spelling(self) -> None:
        for name, value in RESTRICTING:
            for key in (f"HAPROXY_0_{name}", f"HAPROXY_{name}", f"haproxy_0_{name.lower()}", f"HAPROXY_00_{name}"):
                self.assert_closes(key, value)

    def test_a_supported_restriction_closes_its_port_if_it_is_misspelled(self) -> None:
        values = {"ENABLED": "false", "PATH": "/a", "REDIRECT_TO_HTTPS": "true", "BACKEND_NETWORK_ALLOWED_ACL": "10.0.0.1"}
        for name, value in values.items():
            for key in (f"HAPROXY_{name}", f"HAPROXY_{{n}}_{name}", f" HAPROXY_0_{name}"):
                self.assert_closes(key, value)
        self.assert_closes("haproxy_0_group", "internal")
        route(WEB | {"HAPROXY_ENABLED": "true", "HAPROXY_VHOST": "a.example"})

    def test_a_restriction_closes_no_other_port(self) -> None:
        ports = [{"port": 10001, "protocol": "tcp"}, {"port": 10002, "protocol": "tcp"}]
        app = application("/web", WEB | {"HAPROXY_1_VHOST": "a.example", "HAPROXY_1_AUTH": "a:b:c"}, [], portDefinitions=ports)
        self.assertEqual([one.index for one in routes(workloads.of_application(app), settings())[0]], [0])

    def test_harmless_lines_keep_the_route(self) -> None:
        for name, value in HARMLESS:
            found, remarks = routed(WEB | labels(**{name: value}))
            self.assertEqual((found, remarks), (route(WEB), f'the label "HAPROXY_0_{name}" is not supported'))

    def test_a_port_without_its_plain_frontend_keeps_only_its_host_names(self) -> None:
        for more in ({"FRONTEND_HEAD": "", "FRONTEND_BACKEND_GLUE": ""}, {"FRONTEND_BACKEND_GLUE": "#"}, {"SSL_CERT": "/a.pem"}):
            found = route(WEB | labels(**more))
            self.assertEqual((found.locations, found.port), (("web.example/",), None))
            self.assertIsNone(routed(labels(PORT="10000", **more))[0])

    def test_an_address_list_needs_client_addresses_and_valid_entries(self) -> None:
        listed = WEB | labels(BACKEND_NETWORK_ALLOWED_ACL="10.1.40.7/24  10.1.55.43\n10.2.0.0/255.255.0.0 2001:db8::/32")
        self.assertEqual(route(listed, client_addresses=True).allowed, ("10.1.40.0/24", "10.1.55.43/32", "10.2.0.0/16"))
        found, remarks = routed(listed)
        self.assertIsNone(found)
        self.assertIn("ingress.client_addresses", remarks)
        for value in ("secret.example", "-f /secret", "10.0.0.0/33", "10.0.0.0/0.0.0.255", " ", "::1", "10.0.0.1 " * 501):
            self.assert_closes("HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL", value)
        self.assertEqual(route(WEB | labels(BACKEND_NETWORK_ALLOWED_ACL="")).allowed, ())


class Forms(unittest.TestCase):
    def test_host_names_and_paths(self) -> None:
        self.assertEqual(
            route(labels(VHOST="A.example:80, b.example c.example,")).locations, tuple(f"{n}.example/" for n in "abc")
        )
        self.assertEqual(route(labels(VHOST="", PORT=" 10000")).port, 10000)
        found = route(WEB | labels(PATH="-m beg -i -- /A\t/b"))
        self.assertEqual((found.locations, found.ignores_case), (("web.example/a", "web.example/b"), True))
        for path in ("-m reg /a", "-m str /a", "-f /a", "-i", "/a -i", "a"):
            self.assertIsNone(routed(WEB | labels(PATH=path))[0], path)

    def test_the_port_of_host_names_is_no_mistake_beside_a_host_name(self) -> None:
        self.assertEqual(routed(WEB | labels(PORT="80")), (route(WEB | labels(PORT="443")), ""))
        self.assertIn("no HAPROXY_0_VHOST, and the port 80 serves only host names", routed(labels(PORT="80"))[1])

    def test_only_plain_paths_reach_the_configuration(self) -> None:
        for name in ("HTTP_BACKEND_PROXYPASS_PATH", "HTTP_BACKEND_REVPROXY_PATH", "HTTP_BACKEND_REDIR"):
            for value in ("/a b", "/a\n", "/a'", '/a"', "/${A}", "/%[src]", "/a#", "/a\\", "/a }", "-f"):
                self.assertIsNone(routed(WEB | labels(**{name: value}))[0], (name, value))


class InternalGroups(unittest.TestCase):
    def test_a_port_is_in_marathons_range_and_not_one_of_a_master(self) -> None:
        inside = {"HAPROXY_GROUP": "internal"}
        self.assertEqual((route(inside).port, route(inside).is_port_internal), (10007, True))
        for port in ("9999", "20001", "15050"):
            self.assertIsNone(routed(inside | {"HAPROXY_0_PORT": port})[0])
        with socket.create_server(("127.0.0.1", 0)) as server:
            self.assertNotIn(server.getsockname()[1], connections.ports_of_others())
            with mock.patch("os.getuid", return_value=os.getuid() + 1):
                self.assertIn(server.getsockname()[1], connections.ports_of_others())

    def test_host_names_and_listed_ports_need_client_addresses(self) -> None:
        found, remarks = routed(WEB | {"HAPROXY_GROUP": "internal"})
        self.assertIsNone(found)
        self.assertIn("ingress.client_addresses", remarks)
        found, remarks = routed(labels(VHOST="a.example", GROUP="internal"))
        self.assertEqual(found and (found.locations, found.port), ((), 10007))
        self.assertIn("ingress.client_addresses", remarks)

    def test_both_kinds_of_groups_give_public_host_names_and_an_internal_port(self) -> None:
        found = route(labels(VHOST="a.example", GROUP="internal,external"))
        self.assertEqual((found.is_internal, found.port, found.is_port_internal), (False, 10007, True))

    def test_an_internal_route_takes_nothing_from_a_public_one(self) -> None:
        apps = [application("/a", WEB | labels(GROUP="internal"), [task(1)]), application("/b", WEB, [], LATER)]
        entries, _ = table.build(map(workloads.of_application, apps), settings(client_addresses=True), table.Memory(), {}, ())
        self.assertEqual([len(one.routes) for one in entries], [0, 1])


class Check(unittest.TestCase):
    def test_definitions_are_read_as_users_write_them(self) -> None:
        second = labels(VHOST="a.example") | {"HAPROXY_1_VHOST": "b.example"}
        mappings = [{"containerPort": 80}, {"containerPort": 81, "servicePort": 0}]
        fine: list[Json] = [
            {"id": "/without-labels", "labels": None},
            {"id": "/default-port", "labels": WEB},
            {"id": "/assigned-port", "labels": {"HAPROXY_GROUP": "internal"}, "portDefinitions": [{"port": 0}]},
            {"id": "/ports", "labels": second, "ports": [0, 0]},
            {"id": "/service-port", "labels": labels(), "ports": [10000]},
            {"id": "/docker", "labels": second, "container": {"docker": {"network": "BRIDGE", "portMappings": mappings}}},
            {
                "id": "/bridge",
                "labels": second,
                "networks": [{"mode": "container/bridge"}],
                "container": {"portMappings": mappings},
            },
            {"id": "/pod", "labels": WEB, "containers": [{"name": "a", "endpoints": [{"name": "http", "hostPort": 0}]}]},
        ]
        others: list[Json] = [
            {"id": "/auth", "labels": WEB | labels(AUTH="a:b:c")},
            {"id": "/no-port", "labels": WEB, "portDefinitions": []},
            {"id": "/overlay", "labels": WEB, "networks": [{"mode": "container"}], "container": {"portMappings": mappings}},
            {"id": "/unlisted", "labels": labels()},
            {"id": "/unreadable", "labels": WEB, "portDefinitions": 1},
        ]
        with Master(0, ports=[10000]) as master:
            text, command = json.dumps(fine + others), master.command("check")
            command.insert(1, "-B")
            printed = subprocess.run(command, input=text, text=True, capture_output=True, check=True, cwd=SOURCE).stdout
            self.assertEqual([path.name for path in master.folder.iterdir()], ["settings.json"])
        counts = {key: bool(remarks) for key, remarks in json.loads(printed).items()}
        self.assertEqual(counts, {one["id"]: one in others for one in fine + others}, printed)


class Teams(unittest.TestCase):
    def test_an_assigned_service_port_gives_a_team_no_port_of_others(self) -> None:
        def ports(app_id: str, **of_port: str) -> list[int | None]:
            app = application(app_id, labels(VHOST="a.example", **of_port), [], portDefinitions=[{"port": 10000}])
            found, _ = routes(workloads.of_application(app), settings(foreign_ports={"shop": [10000]}))
            return [route.port for route in found]

        self.assertEqual([ports(one) for one in ("/shop/a/web", "/bank/web", "/shop")], [[None], [10000], [10000]])
        # Only an operator can write this label.
        self.assertEqual(ports("/shop/web", PORT="10000"), [10000])
