"""The watch: its decisions, its exchange of reports on loopback, and its check of real processes."""

import itertools
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import astuple
from pathlib import Path
from unittest import mock

from mesostack_node.daemons import marathon_leads
from mesostack_node.elections import start_order
from mesostack_node.watch.decision import Acceptance, Report, Service, link, lost_share, refusal, should_not_lead
from mesostack_node.watch.exchange import Exchange, Relay
from mesostack_node.watch.hangs import Check, hung_processes
from mesostack_node.watch.master import Master
from mesostack_node.watch.messages import Answer, Loss, Message, Question, Relayed
from mesostack_node.watch.settings import MasterSettings, Settings
from servers import Handler, Server, free_ports, process, until


def report(
    failures: int = 0, is_current: bool = True, link: float = 1, hears_agents: bool = True, is_used: bool = True
) -> Report:
    return Report({"ingress": Service(failures, is_current, is_used)}, link, hears_agents)


def refuses(own: Report, *others: Report, masters: int = 3) -> bool:
    return refusal("ingress", own, others, masters) is not None


class Decisions(unittest.TestCase):
    def test_a_master_refuses_if_another_does_better(self) -> None:
        for worse in (report(failures=1), report(is_current=False), report(link=0.5)):
            self.assertTrue(refuses(worse, worse, report()), worse)
            self.assertFalse(refuses(worse, worse, worse), "a fault that all masters have, such as a lost agent")
            self.assertFalse(refuses(worse, report(is_used=False)), "the router does not use the other master yet")

    def test_a_master_that_is_cut_off_refuses_what_it_cannot_serve(self) -> None:
        alone = report(failures=1, is_current=False, link=0, hears_agents=False)
        self.assertTrue(refuses(alone))
        self.assertTrue(refuses(alone, alone, masters=5))
        self.assertFalse(refuses(alone, alone), "most masters are together")
        self.assertFalse(refuses(alone, masters=1))
        self.assertFalse(refuses(Report({"ingress": Service(failures=1, reaches_some=True)})), "the others have no watch yet")

    def test_the_last_master_keeps_serving(self) -> None:
        self.assertFalse(refuses(report(failures=1, is_current=False, link=0)))
        self.assertFalse(refuses(report(is_current=False, link=0, hears_agents=False)), "it still reaches all tasks")

    def test_a_service_that_has_stopped_listening_keeps_its_connections(self) -> None:
        self.assertFalse(refuses(Report({}, 1, True), report()))

    def test_masters_that_hear_each_other_never_all_refuse(self) -> None:
        choose = random.Random(1).choice
        for _ in range(5000):
            reports = [
                report(choose([0, 1, 2]), choose([True, False]), choose([0, 0.7, 0.9, 1]), choose([True, False]))
                for _ in range(choose([2, 3, 5]))
            ]
            verdicts = [refuses(own, *reports[:at], *reports[at + 1 :], masters=len(reports)) for at, own in enumerate(reports)]
            self.assertIn(False, verdicts, reports)

    def test_a_leader_gives_way_only_to_a_master_that_is_connected_better(self) -> None:
        deaf, lossy = report(hears_agents=False), report(link=0.5)
        self.assertTrue(should_not_lead(deaf, [report()], has_heard_agents=True))
        self.assertTrue(should_not_lead(lossy, [report()], has_heard_agents=True))
        self.assertFalse(should_not_lead(deaf, [report()], has_heard_agents=False), "the agents do not know a new master yet")
        self.assertFalse(should_not_lead(deaf, [deaf, lossy], has_heard_agents=True))
        self.assertFalse(should_not_lead(lossy, [lossy], has_heard_agents=True))

    def test_a_master_that_has_just_started_or_returned_does_not_count_as_losing_packets(self) -> None:
        for answered, asked in (([], 0), ([1, 2], 3), (range(90, 101), 100)):
            own = report(link=link(answered, asked))
            self.assertFalse(refuses(own, report()) or should_not_lead(own, [report()], True), answered)
            self.assertFalse(refuses(report(link=0), own), "and it does not count as better")
        self.assertTrue(refuses(report(link=link(range(0, 100, 2), 100)), report(link=link(range(100), 100))))

    def test_an_answer_that_may_only_be_late_is_not_lost(self) -> None:
        self.assertEqual(lost_share(range(11, 21), {3, 11, 13, 16}), 0.3)
        self.assertEqual(lost_share(range(11, 21), set()), 0)

    def test_a_service_at_its_limit_of_connections_keeps_them(self) -> None:
        acceptance = Acceptance(0, return_after=0)
        acceptance.update(100, "a reason", listens=True, answers=False)
        self.assertEqual((acceptance.reason, acceptance.resets), ("a reason", False))

    def test_a_reason_and_its_end_have_to_last(self) -> None:
        acceptance, states = Acceptance(0, return_after=3), ""
        for second, mark in enumerate(".......xx.xxxxxxxxx..x.........."):
            acceptance.update(second, "a reason" if mark == "x" else None, listens=True)
            states += "R" if acceptance.resets else "r" if acceptance.reason else "u" if acceptance.is_used(second) else "a"
        self.assertEqual(states, "aaaaauuuuuuurrrrrRRRRRRRaaaauuuu")


class WithExchanges(unittest.TestCase):
    def setUp(self) -> None:
        self.stack, [self.port] = ExitStack(), free_ports(1)
        self.addCleanup(self.stack.close)

    def keep_running(self, run_round: Callable[[], None]) -> None:
        stop = threading.Event()

        def run() -> None:
            while not stop.is_set():
                run_round()

        thread = threading.Thread(target=run)
        thread.start()
        self.stack.callback(thread.join)
        self.stack.callback(stop.set)

    def master(self, address: str, masters: list[str], own: Report, kind: type[Exchange] = Exchange) -> Exchange:
        exchange = self.stack.enter_context(closing(kind(address, masters, self.port)))
        self.keep_running(lambda: exchange.run_round(own))
        return exchange


class Reports(WithExchanges):
    def test_masters_hear_each_other_and_ignore_other_ports_and_bad_datagrams(self) -> None:
        masters = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
        first = self.master(masters[0], masters, report())
        forged = b'{"answer": 1, "report": {"services": {}, "link": 1, "hears_agents": true}, "pause": 0}'
        bad = [b"\xff", b"[", b"[]", b"7", b'{"question": []}', b'{"answer": 1e999}', b'{"answer": 1, "report": 1}', b"[" * 9999]
        for port, datagrams in ((self.port, bad), (0, [forged])):
            with socket.socket(type=socket.SOCK_DGRAM) as sender:
                sender.bind((masters[2], port))
                for datagram in datagrams:
                    sender.sendto(datagram, (masters[0], self.port))
        second = self.master(masters[1], masters, report(failures=2))
        until("the second master is heard", lambda: report(failures=2) in first.others())
        self.assertEqual((len(first.others()), first.hears_agents()), (1, False))
        until("the first master answers", lambda: report() in second.others())

    def test_only_a_minority_of_masters_counts_as_silent(self) -> None:
        masters = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
        away: set[str] = set()

        class Leaving(Exchange):
            def send(self, message: Message, *addresses: str) -> None:
                super().send(message, *(() if self._address in away else addresses))

        first, *_ = (self.master(address, masters, report(), Leaving) for address in masters)
        until("both others are heard", lambda: len(first.others()) == 2)
        away.add(masters[2])
        until("the third master is silent", lambda: first.silent_masters() == [masters[2]])
        away.add(masters[1])
        until("the first master is alone", lambda: not first.others() and not first.silent_masters())

    def test_a_master_that_asks_but_gets_no_question_only_sends_until_it_stops(self) -> None:
        masters = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
        lost: set[type[Message]] = set()

        class Losing(Exchange):
            def send(self, message: Message, *addresses: str) -> None:
                if not (self._address == masters[2] and type(message) in lost):
                    super().send(message, *addresses)

        first, *_ = (self.master(address, masters, report(), Losing) for address in masters)
        until("both others are heard", lambda: len(first.others()) == 2)
        lost.add(Answer)
        until("the third master only sends", lambda: first.masters_that_only_send() == [masters[2]])
        lost.add(Question)
        until("the third master is only silent", lambda: first.silent_masters() and not first.masters_that_only_send())

    def test_only_the_master_that_loses_packets_counts_a_loss(self) -> None:
        masters = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"]

        class Lossy(Exchange):
            def send(self, message: Message, *addresses: str) -> None:
                if astuple(message)[0] % 20 != 5:
                    super().send(message, *addresses)

        # The fourth master is away.
        lossy = self.master(masters[0], masters, report(), Lossy)
        good, _ = (self.master(address, masters, report()) for address in masters[1:3])
        until("the loss is counted", lambda: lossy.count_loss() == 0.05)
        until("the other masters are heard", lambda: len(good.others()) == 2)
        self.assertEqual(good.count_loss(), 0)

    def test_an_agent_that_loses_packets_is_avoided_while_the_loss_lasts_and_all_other_agents_are_heard(self) -> None:
        masters, losing, away = ["127.0.0.1", "127.0.0.2"], {"127.0.0.8"}, set[str]()

        class Lossy(Relay):
            def send(self, message: Message, *addresses: str) -> None:
                address = self._socket.getsockname()[0]
                if address not in away and not (address in losing and getattr(message, "question", 0) % 5 == 3):
                    super().send(message, *addresses)

        first, _ = (self.master(address, masters, report()) for address in masters)
        for address in ("127.0.0.8", "127.0.0.9"):
            self.keep_running(self.stack.enter_context(closing(Lossy(address, masters, self.port))).run_round)
        until("the loss is counted", lambda: first.lossy_agents() == {"127.0.0.8": 20})
        until("the agent is avoided", lambda: first.avoided_agents() == ["127.0.0.8"])
        away.add("127.0.0.9")
        until("the agent is only named", lambda: first.lossy_agents() and not first.avoided_agents())
        losing.clear()
        until("the loss has ended", lambda: not first.lossy_agents())

    def test_the_loss_of_a_single_master_is_not_blamed_on_its_agent(self) -> None:
        sent: list[object] = []

        class Lossy(Relay):
            def send(self, message: Message, *addresses: str) -> None:
                sent.append(type(message))
                if getattr(message, "question", 0) % 5 != 3:
                    super().send(message, *addresses)

        self.master("127.0.0.1", ["127.0.0.1"], report())
        self.keep_running(self.stack.enter_context(closing(Lossy("127.0.0.9", ["127.0.0.1"], self.port))).run_round)
        until("the agent has finished two rounds", lambda: sent.count(Relayed) > 2)
        self.assertNotIn(Loss, sent)

    def test_an_agent_relays_between_masters_that_do_not_reach_each_other(self) -> None:
        masters = ["127.0.0.1", "127.0.0.2"]

        class CutOff(Exchange):
            def send(self, message: Message, *addresses: str) -> None:
                super().send(message, *(one for one in addresses if one not in masters))

        first = self.master(masters[0], masters, report(), CutOff)
        second = self.master(masters[1], masters, report(link=0.5), CutOff)
        self.keep_running(self.stack.enter_context(closing(Relay("127.0.0.9", masters, self.port))).run_round)
        until("the agent has relayed", lambda: first.others() == [report(link=0.5)] and second.others() == [report()])
        self.assertTrue(first.hears_agents())


# A server that prepares each answer with the statement that it gets.
SERVER = """
import socket, sys, time
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    with server.accept()[0] as connection:
        exec(connection.recv(999))
        connection.send(b"ok")
"""


class Rules(unittest.TestCase):
    """A master's loop on simulated time, with a model of nft that can fail."""

    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.table, self.nft_fails = "", False
        self.refusal = stack.enter_context(mock.patch("mesostack_node.watch.decision.refusal", return_value=None))
        self.warning = stack.enter_context(mock.patch("logging.warning"))
        stack.enter_context(mock.patch("subprocess.run", self.nft))
        stack.enter_context(mock.patch("mesostack_node.watch.master.time", monotonic=itertools.count().__next__))
        stack.enter_context(mock.patch("mesostack_node.watch.hangs.repeat", lambda action, _: action()))
        stack.enter_context(mock.patch.multiple(Master, _start_server=mock.Mock(), _get=mock.Mock(return_value=(200, b""))))
        nobody = ("others", "masters_that_only_send", "silent_masters", "avoided_agents")
        self.exchange = mock.Mock(**{f"{name}.return_value": [] for name in nobody})
        files = (str(self.folder / name) for name in ("login", "refusing", "avoided"))
        settings = MasterSettings({"mesos": 15050}, None, mock.Mock(), *files)
        self.master = Master(Settings("a", ["a"], 0, [], settings), settings, self.exchange)

    def nft(self, command: list[str], input: str, **_: object) -> None:
        if self.nft_fails:
            raise subprocess.CalledProcessError(1, command)
        self.table = input

    def after_rounds(self, reason: str | None, nft_fails: bool = False) -> tuple[bool, bool]:
        """Returns whether nft refuses connections after 30 s, and whether the master tells the others that it serves."""
        self.refusal.return_value, self.nft_fails = reason, nft_fails
        for _ in range(60):
            self.master.run_round()
        return "reject" in self.table, self.exchange.run_round.call_args.args[0].services["mesos"].is_used

    def test_rules_that_nft_has_refused_are_sent_again(self) -> None:
        self.assertEqual(self.after_rounds("a reason", nft_fails=True), (False, False))
        self.assertEqual(self.after_rounds("a reason"), (True, False))
        self.assertEqual(self.after_rounds(None, nft_fails=True), (True, False))
        self.assertEqual(self.after_rounds(None), (False, True))
        self.assertEqual(self.warning.call_count, 2, "one line for each series of failures")

    def test_files_that_could_not_be_written_are_written_later(self) -> None:
        self.exchange.avoided_agents.return_value = ["10.0.0.7"]
        self.folder.rmdir()
        self.after_rounds("a reason")
        self.folder.mkdir()
        self.after_rounds("a reason")
        self.assertEqual([(self.folder / name).read_text() for name in ("refusing", "avoided")], ["mesos", "10.0.0.7"])


class Hangs(unittest.TestCase):
    def is_hung(self, statement: str, limit: int, is_stopped: bool = False) -> bool:
        [port] = free_ports(1)
        with process(sys.executable, "-c", SERVER, port) as server:
            until("the server listens", lambda: socket.create_connection(("127.0.0.1", port)).close() is None)  # type: ignore[func-returns-value]
            if is_stopped:
                server.send_signal(signal.SIGSTOP)
            return hung_processes("127.0.0.1", Check("a.service", port, statement, 1, limit, 100), lambda: {server.pid}) == {
                server.pid
            }

    def test_a_service_that_answers_or_works_does_not_hang(self) -> None:
        self.assertFalse(self.is_hung("pass", limit=100))
        self.assertFalse(self.is_hung("end = time.time() + 2.5\nwhile time.time() < end: pass", limit=1))

    def test_a_service_at_its_limit_of_connections_does_not_hang(self) -> None:
        self.assertFalse(self.is_hung("held = [socket.socket() for _ in range(100)]; time.sleep(999)", limit=3))

    def test_a_service_that_waits_for_ever_or_is_stopped_hangs(self) -> None:
        self.assertTrue(self.is_hung("time.sleep(999)", limit=1))
        self.assertTrue(self.is_hung("pass", limit=100, is_stopped=True))

    def test_a_service_that_does_not_listen_yet_hangs_only_if_it_is_stopped(self) -> None:
        check = Check("a.service", free_ports(1)[0], "", 1, 1, None)
        with process("sleep", 999) as starting:
            self.assertEqual(hung_processes("127.0.0.1", check, lambda: {starting.pid}), set())
            starting.send_signal(signal.SIGSTOP)
            until("it counts as hung", lambda: hung_processes("127.0.0.1", check, lambda: {starting.pid}))

    def test_systemd_is_not_asked_about_a_starting_service_while_no_process_is_stopped(self) -> None:
        find = mock.Mock()
        with mock.patch.object(Path, "iterdir", return_value=[Path(f"/proc/{os.getpid()}")]):
            self.assertEqual(hung_processes("127.0.0.1", Check("a.service", free_ports(1)[0], "", 1, 1, None), find), set())
        find.assert_not_called()


class StartOrder(unittest.TestCase):
    def seconds_waited(self, is_first: bool, quorum_from: float = 0, leader_from: float = 999) -> float:
        """Returns the wait on simulated time. The times say from when ZooKeeper has a quorum, and another Marathon leads."""
        pauses: list[float] = []
        with mock.patch.object(start_order, "time", mock.Mock(sleep=pauses.append, monotonic=lambda: sum(pauses))):
            start_order.wait(lambda: is_first if sum(pauses) >= quorum_from else None, lambda: sum(pauses) >= leader_from)
        return sum(pauses)

    def test_marathon_starts_at_once_if_it_is_the_first_or_another_marathon_leads(self) -> None:
        self.assertEqual(self.seconds_waited(True), 0)
        self.assertEqual(self.seconds_waited(False, leader_from=0), 0)
        self.assertAlmostEqual(self.seconds_waited(True, quorum_from=2), 2, delta=0.3)

    def test_the_others_start_when_the_first_marathon_has_loaded_its_state_or_stays_away(self) -> None:
        self.assertAlmostEqual(self.seconds_waited(False, leader_from=8), 11, delta=0.3)
        self.assertAlmostEqual(self.seconds_waited(False), 20, delta=0.3)

    def test_only_a_marathon_that_answers_by_itself_leads(self) -> None:
        class Ping(Handler):
            status = 200

            def do_GET(self) -> None:
                self.reply(self.status if self.headers["X-Marathon-Via"] == f"1.1 127.0.0.1:{server.port}" else 200, "")

        with Server(Ping) as server:
            self.assertTrue(marathon_leads("127.0.0.1", server.port, 60))
            Ping.status = 502
            self.assertFalse(marathon_leads("127.0.0.1", server.port, 60))
        self.assertFalse(marathon_leads("127.0.0.1", server.port, 60))
