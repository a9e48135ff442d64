"""Nodes of different releases in one cluster: 94ed5e00, whose messages have no version, today's, and a later one."""

import importlib
import json
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from contextlib import closing
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import definitions
from mesostack_node import typed_json
from mesostack_node.encryption import exchange
from mesostack_node.encryption.peers import Peer, PeerList, Store
from mesostack_node.follower import memory
from mesostack_node.follower.table import Memory
from mesostack_node.watch import messages
from mesostack_node.watch.decision import Report
from mesostack_node.watch.exchange import Exchange, Relay
from mesostack_node.watch.messages import Answer, Message, Question
from servers import SOURCE, until
from test_encryption import LINES, PEERS
from test_watch import WithExchanges, report

MASTERS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
AGENT = "127.0.0.9"


def released(test: unittest.TestCase, folder: str, module: str) -> Any:
    """Imports a module of 94ed5e00 from Git. Skips the test in a clone without that commit."""
    tree = f"94ed5e00:crates/mesostack/src/node/{folder}"
    archive = subprocess.run(["git", "archive", tree], cwd=SOURCE.parents[2], capture_output=True, check=False)
    if archive.returncode:
        test.skipTest("the clone lacks 94ed5e00")
    with tempfile.TemporaryDirectory() as unpacked:
        subprocess.run(["tar", "-xC", unpacked], input=archive.stdout, check=True)
        sys.path.append(unpacked)
        try:
            return importlib.import_module(module)
        finally:
            sys.path.remove(unpacked)


class WatchOf94ed5e00(WithExchanges):
    def setUp(self) -> None:
        super().setUp()
        self.old = released(self, "watch", "watch.exchange")

    def old_report(self, failures: int) -> Any:
        return self.old.Report({"ingress": self.old.Service(failures, True, True)}, 1, True)

    def test_old_and_new_masters_read_each_others_reports_and_drop_no_packets(self) -> None:
        old = self.master(MASTERS[0], MASTERS, self.old_report(1), self.old.Exchange)
        new, _ = (self.master(address, MASTERS, report(2)) for address in MASTERS[1:])
        until("the new masters are heard", lambda: old.others() == [self.old_report(2)] * 2)
        until("the old master is heard", lambda: report(1) in new.others())
        for one in (old, new):
            until("the link is good", lambda one=one: one.link() == 1)  # type: ignore[misc]
            self.assertEqual((one.masters_that_only_send(), one.count_loss(), one.hears_agents()), ([], 0, False))

    def relays_between_old_and_new(self, relay: type[Relay]) -> None:
        def cut_off(kind: Any) -> Any:
            def send(exchange: Exchange, message: object, *addresses: str) -> None:
                kind.send(exchange, message, *(one for one in addresses if one not in MASTERS))

            return type("CutOff", (kind,), {"send": send})

        class Lossy(relay):  # type: ignore[valid-type,misc]
            def send(self, message: Any, *addresses: str) -> None:
                if (message if isinstance(message, dict) else asdict(message)).get("question", 0) % 5 != 3:
                    super().send(message, *addresses)

        old = self.master(MASTERS[0], MASTERS[:2], self.old_report(1), cut_off(self.old.Exchange))
        new = self.master(MASTERS[1], MASTERS[:2], report(2), cut_off(Exchange))
        self.keep_running(self.stack.enter_context(closing(Lossy(AGENT, MASTERS[:2], self.port))).run_round)
        until("the agent has relayed", lambda: old.others() == [self.old_report(2)] and new.others() == [report(1)])
        until("both know its loss", lambda: old.lossy_agents() == new.lossy_agents() == {AGENT: 20})
        self.assertTrue(old.hears_agents() and new.hears_agents())

    def test_an_old_agent_relays_and_reports_its_loss_to_old_and_new_masters(self) -> None:
        self.relays_between_old_and_new(self.old.Relay)

    def test_a_new_agent_relays_and_reports_its_loss_to_old_and_new_masters(self) -> None:
        self.relays_between_old_and_new(Relay)


class LaterWatch(WithExchanges):
    def changing(self, kind: Any, changes: dict[str, str]) -> Any:
        """Returns a class whose datagrams have these replacements, as soon as `changes` has any."""

        def send(node: Exchange, message: Message, *addresses: str) -> None:
            text = json.dumps(messages.document(message))
            for before, after in list(changes.items()):
                text = text.replace(before, after)
            for address in addresses:
                node._socket.sendto(text.encode(), (address, self.port))

        return type("Later", (kind,), {"send": send})

    def test_unknown_fields_are_ignored(self) -> None:
        first = self.master(MASTERS[0], MASTERS, report())
        more = {'"version"': '"new": [1], "version"', '"failures"': '"new": null, "failures"'}
        self.master(MASTERS[1], MASTERS, report(2), self.changing(Exchange, more))
        until("the report is read", lambda: first.others() == [report(2)])

    def test_a_master_whose_answers_cannot_be_read_is_alive_and_its_report_does_not_count(self) -> None:
        changes: dict[str, str] = {}
        first, _ = (self.master(address, MASTERS, report()) for address in MASTERS[:2])
        self.master(MASTERS[2], MASTERS, report(2), self.changing(Exchange, changes))
        later = {'"version": 1': '"version": 2'}
        for change in ({'"failures"': '"renamed"'}, {'"answer"': '"renamed"'}, later, {'"answer"': "no JSON"}):
            until("the third master is heard", lambda: report(2) in first.others())
            changes.update(change)
            until("its last report has expired", lambda: first.others() == [report()])
            # An answer counts as long as a report.
            time.sleep(0.3)
            self.assertEqual((first.silent_masters(), first.masters_that_only_send()), ([], []), change)
            changes.clear()

    def test_an_agent_whose_messages_cannot_be_read_is_heard(self) -> None:
        first = self.master(MASTERS[0], MASTERS[:1], report())
        later = self.changing(Relay, {'"reports"': '"renamed"'})
        self.keep_running(self.stack.enter_context(closing(later(AGENT, MASTERS[:1], self.port))).run_round)
        until("the agent is heard", first.hears_agents)

    def test_an_agent_tells_a_master_that_it_hears_answers_which_it_cannot_read(self) -> None:
        later = self.master(MASTERS[0], MASTERS[:1], report(), self.changing(Exchange, {'"answer"': '"renamed"'}))
        self.keep_running(self.stack.enter_context(closing(Relay(AGENT, MASTERS[:1], self.port))).run_round)
        until("the agent is heard", later.hears_agents)

    def test_a_question_of_any_version_is_read_and_a_relayed_report_has_its_own_version(self) -> None:
        self.assertEqual(messages.parse(b'{"version": 7, "question": 3}'), Question(3))
        document = messages.document(report())
        self.assertEqual(messages.parse(json.dumps(messages.document(Answer(1, document, 0))).encode()), Answer(1, document, 0))
        self.assertEqual([messages.read(Report, document | {"version": one}) for one in (1, 2, "1")], [report(), None, None])


class Encryption(unittest.TestCase):
    def test_a_list_may_have_unknown_fields_and_no_later_version(self) -> None:
        later = PeerList.parse("7 version=1 made=today\n" + LINES.replace("\n", " ipv6=::1 keep-alive=\n"))
        self.assertEqual((later.serial, later.peers), (7, PEERS.peers))
        self.assertRaisesRegex(ValueError, "later release", PeerList.parse, f"7 version=2\n{LINES}")

    def test_a_peer_whose_answer_cannot_be_read_is_reached(self) -> None:
        peer = Peer("master-1", MASTERS[0], {})
        for answer, serial in ((b"7 version=2", 7), (b"\xff", 0)):
            with socket.socket(type=socket.SOCK_DGRAM) as server:
                server.bind((peer.address, 0))
                threading.Thread(target=lambda text=answer: server.sendto(text, server.recvfrom(16)[1]), daemon=True).start()
                self.assertEqual(exchange.ask([peer], server.getsockname()[1], 60), {peer.address: serial})

    def test_nodes_of_94ed5e00_and_of_today_fetch_each_others_lists(self) -> None:
        old, store, master = (
            released(self, "encryption", "encryption.exchange"),
            Store(Path()),
            Peer("master-1", MASTERS[0], {}),
        )
        store.newest = PEERS
        for serving, asking in ((old, exchange), (exchange, old)):
            with socket.create_server((master.address, 0)) as server:
                threading.Thread(target=lambda it=serving: it.send_list(server.accept()[0], store), daemon=True).start()
                self.assertEqual(asking.fetch(master, server.getsockname()[1]).text, PEERS.text)


class FollowersMemory(unittest.TestCase):
    def test_a_memory_without_a_version_or_with_unknown_fields_is_read_and_a_later_version_is_not(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            settings, saved = (definitions.settings(state_directory=folder), Memory(frozenset({"task"}), {}))
            memory.save(settings, saved, {})
            fields = json.loads(settings.state(memory.FILE).read_text())
            self.assertEqual(fields.pop("version"), 1)
            for more, wanted in (({}, saved), ({"version": 1, "new": 1}, saved), ({"version": 2}, Memory())):
                settings.state(memory.FILE).write_text(json.dumps(fields | more))
                self.assertEqual(memory.load(settings)[0], wanted)


class Types(unittest.TestCase):
    def test_a_missing_field_and_a_value_of_another_type_are_errors(self) -> None:
        @dataclass
        class Sample:
            shares: dict[str, list[float]]
            name: str | None
            count: int = 0

        good = {"shares": {"a": [1, 0.5]}, "count": 2}
        self.assertEqual(typed_json.read(Sample, good), Sample({"a": [1, 0.5]}, None, 2))
        changes: list[dict[str, object]] = [{"count": None}, {"count": 0.5}, {"name": 1}, {"shares": {"a": "1"}}, {"shares": []}]
        for bad in [[], {"shares": {}}, *(good | change for change in changes)]:
            self.assertRaises(TypeError, typed_json.read, Sample, bad)
