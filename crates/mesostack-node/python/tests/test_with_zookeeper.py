"""Tickets and ordered certificates, with a real ZooKeeper, lego and the ACME authority pebble."""

import json
import os
import socket
import ssl
import tarfile
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import asdict, replace
from http.client import HTTPConnection
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer
from unittest import mock

from definitions import application, labels
from mesostack_node import certificates, tickets, znodes, zookeeper
from mesostack_node.acme import keeper, lego
from mesostack_node.acme.settings import Settings
from mesostack_node.http_client import get
from mesostack_node.launches import ticket_requests
from mesostack_node.launches.settings import Settings as LaunchesSettings
from mesostack_node.own_znodes import access
from mesostack_node.scheduler import rounds, ticket_server
from mesostack_node.scheduler.records import WAITING, Record, Run, Ticket
from mesostack_node.scheduler.store import Store
from mesostack_node.upkeep import routines
from servers import SOURCE, Marathon, Master, free_ports, process, until, zookeeper_server
from test_certificates import self_signed
from test_schedules import SETTINGS

LOGIN = b"mesostack:password"


class WithZooKeeper(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.server = self.stack.enter_context(zookeeper_server(self.folder))
        # The settings of an agent whose masters are of 0.1.6.
        self.of_agent = LaunchesSettings(0, ["127.0.0.1"], self.server[1], free_ports(1)[0])

    def ticket(self, seconds: int, number: int) -> str:
        return f"{int(time.time()) + seconds}-{number:032x}"

    def start_master(self, jobs_tickets: list[str]) -> LaunchesSettings:
        """Starts a master whose Marathon has a job for each of these tickets. Returns the settings of its agents."""
        master = rounds.Master(replace(SETTINGS, masters=["127.0.0.1"], zookeeper_port=self.server[1]))
        master.zookeeper_login = LOGIN
        jobs = {one: {"fetch": [{"uri": f"http://127.0.0.1:5052/once/{one}"}]} for one in jobs_tickets}
        self.stack.enter_context(mock.patch.object(master.marathon, "jobs", lambda: jobs))

        class Handler(BaseRequestHandler):
            def handle(self) -> None:
                ticket_server.answer(master, self.request.dup())

        server = self.stack.enter_context(ThreadingTCPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.stack.callback(server.shutdown)
        return replace(self.of_agent, tickets_port=server.server_address[1])

    def test_one_of_many_agents_gets_a_ticket_from_a_master_or_from_the_zookeeper_of_older_masters(self) -> None:
        of_new, of_old = self.ticket(60, 1), self.ticket(60, 2)
        for ticket, settings in (of_new, self.start_master([of_new])), (of_old, self.of_agent):
            with ThreadPoolExecutor(8) as agents:
                uses = [agents.submit(ticket_requests.use, ticket, settings, 60) for _ in range(8)]
            self.assertEqual(sum(use.result() for use in uses), 1, ticket)

    def test_a_task_cannot_make_a_master_write_a_ticket_of_no_job(self) -> None:
        settings = self.start_master([self.ticket(60, 1)])
        self.assertRaises(TimeoutError, ticket_requests.use, self.ticket(60, 2), settings, 0.5)
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            self.assertEqual(znodes.children(session, tickets.ROOT), [])

    def test_tickets_are_deleted_a_day_after_their_end(self) -> None:
        recent = self.ticket(-80_000, 0)
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            for name in (recent, "no-ticket", *(self.ticket(-90_000, number) for number in range(450))):
                tickets.use(session, name, b"", znodes.OWN_LOGIN)
            tickets.delete_expired(session, time.time())
            self.assertEqual(znodes.children(session, tickets.ROOT), [recent])

    def test_a_login_of_a_users_program_replaces_the_rights_of_all_its_znodes(self) -> None:
        with zookeeper.connect(self.server, b"", 30) as task, zookeeper.connect(self.server, b"kafka:secret", 30) as program:
            for path in ("/kafka", "/kafka/a", "/kafka/a/b"):
                znodes.create(task, path, b"", znodes.EVERYONE)
            access.give(program, "/kafka", access.of_login("kafka:secret"))
            self.assertRaises(ConnectionError, znodes.create, task, "/kafka/a/b/c", b"", znodes.EVERYONE)
            self.assertTrue(znodes.create(program, "/kafka/a/b/c", b"", znodes.OWN_LOGIN))
        for path in ("/", "kafka", "/a/b", "/..", "/marathon", "/mesos", "/zookeeper", "/mesostack-jobs"):
            self.assertRaises(ValueError, access.check_path, path)

    def test_a_run_is_revoked_or_started_and_only_one_master_writes_its_record(self) -> None:
        now = int(time.time())
        started, revoked = (Run(WAITING, now, ticket=self.ticket(60, number), requested_at=now) for number in (4, 5))
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            znodes.create(session, "/marathon", b"", znodes.EVERYONE)
            store = Store(session, znodes.OWN_LOGIN)
            self.assertTrue(ticket_requests.use(started.ticket, self.start_master([started.ticket]), 60))
            self.assertEqual([store.revoke(run, now) for run in (started, revoked)], [Ticket.USED, Ticket.REVOKED])
            self.assertFalse(ticket_requests.use(revoked.ticket, self.start_master([revoked.ticket]), 60))
            for run in (started, revoked):
                before = store.read("/a/b")
                self.assertEqual(store.save("/a/b", before, Record(runs=[run])), store.read("/a/b"))
                self.assertIsNone(store.save("/a/b", before, Record(handled_until=1)))
            self.assertEqual(store.ids(), ["/a/b"])

    def test_the_record_of_a_schedule_that_0_1_6_has_stored_is_read(self) -> None:
        with tarfile.open(SOURCE.parents[1] / "mesostack/tests/releases/b7d20c18.tar.gz") as archive:
            stored = archive.extractfile("./schedule.json")
            assert stored
            data = stored.read()
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            for path in ("/marathon", "/marathon/mesostack-schedules", "/marathon/mesostack-schedules/_nightly"):
                znodes.create(session, path, data, znodes.EVERYONE)
            record = Store(session, znodes.OWN_LOGIN).read("/nightly").record
        self.assertEqual(([run.exit_code for run in record.runs], asdict(record)), ([0], json.loads(data)))

    def test_a_routine_without_a_record_has_the_time_0(self) -> None:
        with zookeeper.connect(self.server, LOGIN, 30) as session:
            znodes.create(session, "/marathon", b"", znodes.EVERYONE)
            znodes.create(session, "/marathon/mesostack-last-watcher", b"1800000000", znodes.OWN_LOGIN)
            wanted = {"last_backup_timestamp_seconds": 0, "last_watcher_timestamp_seconds": 1_800_000_000}
            wanted["last_repository_timestamp_seconds"] = 0
            self.assertEqual(routines.metrics(session), wanted)

    def test_the_keeper_of_certificates_waits_quietly_for_zookeeper_and_then_logs_plain_words(self) -> None:
        login = self.folder / "login"
        login.write_text("zk://user:password@host/")
        settings = Settings("https://a.example", "a@a.example", ["127.0.0.1"], free_ports(1)[0], str(login), "", "", "", "")
        with (
            mock.patch("time.monotonic", side_effect=[0, 1, 119, 120, 121]),
            mock.patch("time.sleep", side_effect=[None, None, None, KeyboardInterrupt]),
            mock.patch("logging.info") as log,
            self.assertRaises(KeyboardInterrupt),
        ):
            keeper.Keeper(settings).run()
        self.assertEqual([call.args[1] for call in log.call_args_list], ["no ZooKeeper server answers"])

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
