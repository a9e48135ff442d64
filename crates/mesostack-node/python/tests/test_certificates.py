"""The decisions about certificates: which names get one, when it is ordered, and when it is reported."""

import itertools
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from unittest import mock

from mesostack_node import certificates
from mesostack_node.acme import lego, records
from mesostack_node.acme.records import Record
from mesostack_node.certificates import Certificate

DAY = 86_400


def self_signed(days: int, names: str) -> str:
    command = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout - -days {days}"
    return subprocess.check_output([*command.split(), "-addext", f"subjectAltName={names}"], text=True, stderr=subprocess.DEVNULL)


class Certificates(unittest.TestCase):
    def test_the_warning_begins_thirty_days_or_a_sixth_of_the_life_before_the_end(self) -> None:
        for days, warned_days in ((820, 30), (90, 15), (6, 1)):
            found = certificates.parse(self_signed(days, "DNS:Shop.example,DNS:*.b.example,IP:192.0.2.1"))
            assert found
            self.assertEqual((found.names, found.ends - found.warns_from()), (("shop.example", "*.b.example"), warned_days * DAY))
        self.assertIsNone(certificates.parse("no certificate"))

    def test_a_certificate_is_renewed_after_two_thirds_of_its_life_and_forgotten_only_later(self) -> None:
        now = time.time()
        record = records.ordered(self_signed(90, "DNS:a.example"), now)
        states = [(record.is_due(now + days * DAY), record.can_be_deleted(now + days * DAY)) for days in (59, 61, 76)]
        self.assertEqual(states, [(False, False), (True, False), (True, True)])

    def test_a_failing_name_is_ordered_four_times_in_the_first_hour_then_hourly_for_a_day_and_then_daily(self) -> None:
        record, times = Record(), []
        for now in range(0, 60 * DAY, 60):
            if record.is_due(now):
                record = record.claimed(now)
                times.append(now)
        self.assertEqual([one // 60 for one in times if one <= 3600], [0, 2, 8, 26])
        pauses = {earlier: later - earlier for earlier, later in itertools.pairwise(times)}
        self.assertEqual(max(pause for at, pause in pauses.items() if at < DAY), 3600)
        self.assertEqual({pause for at, pause in pauses.items() if at > DAY}, {DAY})

    def test_a_failed_order_has_the_reason_from_either_stream_of_lego(self) -> None:
        # lego 4.1 logs to the standard output, and lego 4.9 to the standard error.
        for redirection in ("2>&1", ">&2"):
            with tempfile.TemporaryDirectory() as folder, socket.socket() as refusing:
                refusing.bind(("127.0.0.1", 0))
                Path(folder, "lego").write_text(f'#!/bin/sh\nexec {shutil.which("lego")} "$@" {redirection}\n')
                Path(folder, "lego").chmod(0o700)
                settings = mock.Mock(directory=f"https://127.0.0.1:{refusing.getsockname()[1]}/dir", mail="a@a.example")
                with (
                    mock.patch.dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}"),
                    self.assertRaisesRegex(lego.OrderError, "connection refused"),
                ):
                    lego.order(settings, lego.new_account_key(), "a.example")

    def test_an_authority_that_requires_an_account_binding_gets_advice_that_mesostack_can_follow(self) -> None:
        with (
            tempfile.TemporaryDirectory() as folder,
            HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=folder)) as server,
        ):
            Path(folder, "dir").write_text('{"newAccount": "a", "newOrder": "o", "meta": {"externalAccountRequired": true}}')
            threading.Thread(target=server.handle_request, daemon=True).start()
            settings = mock.Mock(directory=f"http://127.0.0.1:{server.server_port}/dir", mail="a@a.example")
            with self.assertRaisesRegex(lego.OrderError, "does not support. Choose another authority"):
                lego.order(settings, lego.new_account_key(), "a.example")

    def test_a_master_keeps_its_valid_certificate_until_zookeeper_has_a_valid_one(self) -> None:
        short, long, other = (self_signed(days, "DNS:a.example") for days in (1, 90, 30))
        stored, own = (
            {"restored": short, "renewed": other},
            {"restored": long, "renewed": long, "new account": long, "old": short},
        )
        self.assertEqual(
            records.served(stored, own, time.time() + 2 * DAY), {"restored": long, "renewed": other, "new account": long}
        )

    def test_only_public_host_names_without_another_certificate_are_ordered(self) -> None:
        public = ["a.example/x", "a.example/y", "z.example/", "own.example/", "b.wild.example/", "c.b.wild.example/"]
        routes = [
            {"is_internal": False, "locations": [*public, "192.0.2.1/", "localhost/", "a_b.example/"]},
            {"is_internal": True, "locations": ["internal.example/"]},
        ]
        others = [Certificate(("own.example", "*.wild.example"), 0, 0)]
        names = records.wanted_names({"applications": [{"routes": routes}]}, others, ["z.example"])
        self.assertEqual(names, ["z.example", "a.example", "c.b.wild.example"])
