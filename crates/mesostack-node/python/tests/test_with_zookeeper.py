"""Tickets and ordered certificates, with a real ZooKeeper, lego and the ACME authority pebble."""

import json
import os
import socket
import ssl
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path
from unittest import mock

from definitions import application, labels
from mesostack_node import certificates, znodes, zookeeper
from mesostack_node.acme import keeper, lego
from mesostack_node.acme.settings import Settings
from mesostack_node.follower.marathon import get
from mesostack_node.job_cleaner.records import WAITING, Record, Run, Ticket
from mesostack_node.job_cleaner.store import Store
from mesostack_node.launches import tickets
from servers import Marathon, Master, free_ports, process, until
from test_certificates import self_signed

JARS = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
LOGIN = b"mesostack:password"


class WithZooKeeper(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.server = "127.0.0.1", free_ports(1)[0]
        lines = [f"dataDir={self.folder}", f"clientPort={self.server[1]}", "clientPortAddress=127.0.0.1"]
        (self.folder / "zoo.cfg").write_text("\n".join([*lines, "admin.enableServer=false"]))
        java = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", JARS, "org.apache.zookeeper.server.ZooKeeperServerMain"]
        self.stack.enter_context(process(*java, self.folder / "zoo.cfg"))
        self.assertTrue(tickets.use(self.ticket(60, 0), [self.server], 60))

    def ticket(self, seconds: int, number: int) -> str:
        return f"{int(time.time()) + seconds}-{number:032x}"

    def test_one_of_many_agents_gets_a_ticket_and_old_tickets_are_deleted(self) -> None:
        ticket, servers = self.ticket(60, 1), [("127.0.0.1", free_ports(1)[0]), self.server]
        with zookeeper.connect(self.server, b"", 30) as session:
            old, recent = self.ticket(-90_000, 2), self.ticket(-80_000, 3)
            for name in (old, recent):
                znodes.create(session, f"/mesostack-jobs/{name}", b"", znodes.EVERYONE)
            with ThreadPoolExecutor(8) as agents:
                self.assertEqual(sum(agents.map(lambda _: tickets.use(ticket, servers, 60), range(8))), 1)
            self.assertEqual({old, recent} & set(znodes.children(session, "/mesostack-jobs")), {recent})

    def test_a_run_is_revoked_or_started_and_only_one_master_writes_its_record(self) -> None:
        now = int(time.time())
        started, revoked = (Run(WAITING, now, ticket=self.ticket(60, number), requested_at=now) for number in (4, 5))
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            znodes.create(session, "/marathon", b"", znodes.EVERYONE)
            store = Store(session, znodes.OWN_LOGIN)
            self.assertTrue(tickets.use(started.ticket, [self.server], 60))
            self.assertEqual([store.revoke(run, now) for run in (started, revoked)], [Ticket.USED, Ticket.REVOKED])
            self.assertFalse(tickets.use(revoked.ticket, [self.server], 60))
            for run in (started, revoked):
                before = store.read("/a/b")
                self.assertEqual(store.save("/a/b", before, Record(runs=[run])), store.read("/a/b"))
                self.assertIsNone(store.save("/a/b", before, Record(handled_until=1)))
            self.assertEqual(store.ids(), ["/a/b"])

    def test_the_record_of_a_name_outlasts_a_short_time_without_its_route(self) -> None:
        report = self.folder / "report.json"
        report.write_text(json.dumps({"applications": []}))
        one = keeper.Keeper(Settings("https://a.example", "a@a.example", [], 0, "", "", str(report), "", str(self.folder)))
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            znodes.create(session, "/marathon", b"", znodes.EVERYONE)
            one.round(session)
            root = f"/marathon/{znodes.children(session, '/marathon')[0]}"
            znodes.create(session, f"{root}/shop.example", b'{"attempts": 0, "next_attempt": 0}', znodes.OWN_LOGIN)
            for seconds, wanted in ((0, ["shop.example"]), (200, ["shop.example"]), (400, [])):
                with mock.patch("time.time", return_value=time.time() + seconds):
                    one.round(session)
                self.assertEqual(znodes.children(session, root), wanted, seconds)

    def start_pebble(self, http_port: int) -> str:
        """Starts an authority for which each name leads to loopback. Returns the URL of its directory."""
        port, management, dns, dns_management = (f"127.0.0.1:{port}" for port in free_ports(4))
        pem, settings = self.folder / "pebble.pem", self.folder / "pebble.json"
        pem.write_text(self_signed(1, "IP:127.0.0.1"))
        values = {"listenAddress": port, "managementListenAddress": management, "httpPort": http_port}
        settings.write_text(json.dumps({"pebble": values | {"certificate": str(pem), "privateKey": str(pem)}}))
        variables = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "LEGO_CA_CERTIFICATES": str(pem), "no_proxy": "*"}
        self.stack.enter_context(mock.patch.dict(os.environ, variables))
        unused = ["-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="]
        self.stack.enter_context(process("pebble-challtestsrv", f"-dns01={dns}", f"-management={dns_management}", *unused))
        self.stack.enter_context(process("pebble", "-config", settings, "-dnsserver", dns))
        until("pebble answers", lambda: ssl.get_server_certificate(("127.0.0.1", int(port.split(":")[1]))))
        until("the name server answers", lambda: get(dns_management, "/") is None)
        self.name_server = dns_management
        return f"https://{port}/dir"

    def test_two_masters_share_one_order_for_each_name_and_a_failing_name_holds_up_no_other(self) -> None:
        own, states = self.folder / "own", [self.folder / "first", self.folder / "second"]
        for folder in (own, *states):
            folder.mkdir()
        (own / "000.pem").write_text(self_signed(1, "DNS:own.example"))
        marathon = self.stack.enter_context(Marathon())
        marathon.put(application("/web", labels(VHOST="broken.example,own.example,shop.example"), []))
        master = self.stack.enter_context(Master(marathon.port, certificates=str(own), acme_directory=str(states[0])))
        directory = self.start_pebble(master.settings.http_port)
        with closing(HTTPConnection(self.name_server)) as connection:
            connection.request("POST", "/set-servfail", json.dumps({"host": "broken.example"}))
            self.assertEqual(connection.getresponse().status, 200)
        report = master.folder / "report.json"
        settings = [Settings(directory, "a@a.example", [], 0, "", "", str(report), str(own), str(one)) for one in states]
        keepers = list(map(keeper.Keeper, settings))

        def rounds() -> bool:
            with zookeeper.connect(self.server, LOGIN, 30) as session:
                znodes.create(session, "/marathon", b"", znodes.EVERYONE)
                for one in keepers:
                    one.round(session)
                znodes.close(session)
            time.sleep(0.1)
            return True

        def served() -> str:
            plain = socket.create_connection(("127.0.0.1", master.settings.https_port))
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            with context.wrap_socket(plain, server_hostname="shop.example") as connection:
                return ssl.DER_cert_to_PEM_cert(connection.getpeercert(binary_form=True) or b"")

        with mock.patch.object(lego, "order", wraps=lego.order) as order:
            with mock.patch.object(keeper, "_SETTLING_SECONDS", 10**6):
                rounds()
                master.start()
            with mock.patch.object(keeper, "_SETTLING_SECONDS", 0):
                files = [state / certificates.ACME_FOLDER / "shop.example.pem" for state in states]
                until("both masters have the same certificate", lambda: rounds() and files[0].read_text() == files[1].read_text())
                until("HAProxy serves the certificate", lambda: served() in files[0].read_text())
                until("the report has the certificate", lambda: len(json.loads(report.read_text())["certificates"]) > 1)
                until("the report has the failure", lambda: rounds() and json.loads(report.read_text())["failed_orders"])
        self.assertEqual(sorted(call.args[2] for call in order.call_args_list), ["broken.example", "shop.example"])
        reported = json.loads(report.read_text())
        self.assertEqual([one["name"] for one in reported["certificates"]], ["own.example", "shop.example"])
        self.assertIn("urn:ietf:params:acme:error", reported["failed_orders"]["broken.example"])
        with zookeeper.connect(self.server, b"", 30) as task:
            self.assertRaises(ConnectionError, znodes.read, task, f"/marathon/{znodes.children(task, '/marathon')[0]}")
