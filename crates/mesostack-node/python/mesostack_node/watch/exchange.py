"""The exchange of reports between masters, over UDP. Agents relay the reports, for masters that cannot reach each other.

Only datagrams from the same port count, and only root can send from that port. A datagram that cannot be read counts as a sign
of life, since its sender can have a later release.
"""

import itertools
import json
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from . import messages
from .decision import HARMFUL_LOSS, QUESTIONS, Report, link, lost_share
from .messages import Answer, Loss, Message, Question, Relayed

# Seconds between a master's questions.
_INTERVAL = 0.2
# Seconds for which a report counts, and for which an agent counts as heard.
_REPORT_SECONDS, _AGENT_SECONDS = 2, 4
# Number of agents that relay in a second, in a large cluster.
_RELAYS = 20
# A count of lost packets has this many batches of questions, each of this size. A batch waits this many seconds for its answers.
_BATCHES, _BATCH, _BATCH_SECONDS = 10, 10, 0.1
# Number of an agent's questions to each master in a round. A gap in the answers leads to a count.
_SAMPLE = 5
# Number of rounds after a harmful loss in which an agent counts again, whatever the sample shows.
_RECOUNTS = 3


class _Socket:
    def __init__(self, address: str, port: int) -> None:
        self._port, self._socket = port, socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind((address, port))
        # The questions of a count of lost packets have negative numbers. Each master's answers are kept without the sign.
        self._probes = itertools.count(1)
        self._probed: dict[str, list[int]] = {}

    def send(self, message: Message, *addresses: str) -> None:
        datagram = json.dumps(messages.document(message)).encode()
        for address in addresses:
            with suppress(OSError):
                self._socket.sendto(datagram, socket.MSG_DONTWAIT, (address, self._port))

    def receive(self, seconds: float) -> Iterator[tuple[str, Message | None]]:
        """Yields the messages of this time, each with its sender. None stands for a datagram that cannot be read."""
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            self._socket.settimeout(left)
            with suppress(OSError):
                data, (sender, port) = self._socket.recvfrom(65535)
                if port == self._port:
                    yield sender, messages.parse(data)

    def _probe(self, masters: Iterable[str], number: int) -> list[int]:
        """Sends this number of questions to each master, and returns the questions' numbers."""
        batch = list(itertools.islice(self._probes, number))
        for one in batch:
            self.send(Question(-one), *masters)
        return batch

    def _count_loss(self, masters: Iterable[str], wait: Callable[[float], object]) -> float:
        """Returns the share of questions that even the best master does not answer. Answers have to arrive during `wait`."""
        asked: list[int] = []
        probed = self._probed = {master: [] for master in masters}
        for _ in range(_BATCHES):
            batch = self._probe(probed, _BATCH)
            asked += batch
            deadline = time.monotonic() + _BATCH_SECONDS
            while time.monotonic() < deadline and not all(batch[-1] in answers for answers in probed.values()):
                wait(0.002)
            # A master that is away or busy gets no more questions, which would overflow its buffer.
            probed = {master: answers for master, answers in probed.items() if max(answers, default=0) >= batch[0]}
        return min((lost_share(asked, set(answers)) for answers in probed.values()), default=0)

    def close(self) -> None:
        self._socket.close()


class Exchange(_Socket):
    """A master's side."""

    def __init__(self, address: str, masters: list[str], port: int) -> None:
        super().__init__(address, port)
        self._address, self._number = address, 0
        # Numbers of the last questions that each other master has answered.
        self._answered: dict[str, set[int]] = {master: set() for master in masters if master != address}
        self._answered_at: dict[str, float] = {}
        self._asked_at = dict.fromkeys(self._answered, 0.0)
        self._reports: dict[str, tuple[float, Report]] = {}
        self._agents: dict[str, float] = {}
        self.agent_heard_at: float | None = None
        # The last harmful count of each agent: its time, and the percentage of lost questions.
        self._losses: dict[str, tuple[float, int]] = {}
        self._counting = threading.Lock()

    def run_round(self, own: Report) -> None:
        """Asks the other masters once, and answers all questions for a moment."""
        self._number += 1
        self.send(Question(self._number), *self._answered)
        if self._number % 300 == 0:
            self._agents = {agent: at for agent, at in self._agents.items() if time.monotonic() - at < 120}
        report, pause = messages.document(own), len(self._agents) / _RELAYS
        for sender, message in self.receive(_INTERVAL):
            now, is_master = time.monotonic(), sender in self._answered
            match message:
                case Question(number):
                    self.send(Answer(number, report, pause), sender)
                    if is_master:
                        self._asked_at[sender] = now
                case Answer(number) if number < 0:
                    self._probed.get(sender, []).append(-number)
                case Answer(number, theirs) if is_master:
                    self._answered[sender].add(number)
                    self._answered_at[sender] = now
                    self._note(sender, theirs)
                case Loss(percent):
                    self._losses = self._losses | {sender: (now, min(percent, 100))}
                case Relayed(reports) if self._address in reports:
                    self._agents[sender] = self.agent_heard_at = now
                    for master in self._answered.keys() & reports.keys():
                        # A task that runs as root could send a false report, so a master's own answer counts for more.
                        if now - self._answered_at.get(master, -1) >= 1:
                            self._note(master, reports[master])
                case None if is_master:
                    self._answered_at[sender] = now
                case None:
                    self._agents[sender] = self.agent_heard_at = now
        for numbers in self._answered.values():
            numbers.intersection_update(range(self._number - QUESTIONS + 1, self._number + 1))

    def _note(self, master: str, document: object) -> None:
        if report := messages.read(Report, document):
            self._reports[master] = time.monotonic(), report

    def others(self) -> list[Report]:
        return [report for at, report in self._reports.values() if time.monotonic() - at < _REPORT_SECONDS]

    def link(self) -> float:
        return max((link(numbers, self._number) for numbers in self._answered.values()), default=0)

    def count_loss(self) -> float:
        """Returns the share of questions that get no answer now, even from the best of the other masters.

        The questions of `run_round` are too few to show a small loss soon. Another thread has to run the rounds meanwhile.
        """
        with self._counting:
            return self._count_loss(self._answered, time.sleep)

    def lossy_agents(self) -> dict[str, int]:
        """Returns the percentages of the agents that lose packets, by address. A single good count does not end a loss."""
        since = time.monotonic() - self._agent_seconds()
        return {agent: percent for agent, (at, percent) in self._losses.items() if at > since}

    def avoided_agents(self) -> list[str]:
        """Lists the agents that the ingress should avoid. While another agent is silent, its tasks may be the worse choice."""
        lossy, since = self.lossy_agents(), time.monotonic() - self._agent_seconds()
        return [] if any(at < since for agent, at in self._agents.items() if agent not in lossy) else sorted(lossy)

    def _agent_seconds(self) -> float:
        """Returns the time in which each agent has at least two rounds."""
        return _AGENT_SECONDS + 2 * len(self._agents) / _RELAYS

    def silent_masters(self) -> list[str]:
        """Lists the masters that have stopped answering, if they are a minority."""
        silent = [master for master, at in self._answered_at.items() if time.monotonic() - at > _REPORT_SECONDS]
        return silent if 2 * len(silent) <= len(self._answered) else []

    def masters_that_only_send(self) -> list[str]:
        """Lists the silent masters whose own questions still arrive. So they run, but receive nothing from this master."""
        return [master for master in self.silent_masters() if time.monotonic() - self._asked_at[master] < _REPORT_SECONDS / 2]

    def hears_agents(self) -> bool:
        return self.agent_heard_at is not None and time.monotonic() - self.agent_heard_at < _AGENT_SECONDS


class Relay(_Socket):
    """An agent's side."""

    def __init__(self, address: str, masters: list[str], port: int) -> None:
        super().__init__(address, port)
        self._masters, self._next_at, self._counts_left = masters, 0.0, 0

    def run_round(self) -> None:
        """Relays the masters' reports, unless they have asked for a longer pause. Takes little more than a second at most."""
        if (left := self._next_at - time.monotonic()) > 0:
            time.sleep(min(left, 1))
            return
        self._probed = {master: [] for master in self._masters}
        asked = self._probe(self._masters, _SAMPLE)
        reports, pause = self._receive_answers(_INTERVAL)
        self.send(Relayed(reports), *reports)
        self._next_at = time.monotonic() + min(max(0.8, pause), 60)
        with_gap = sum(lost_share(asked, self._probed[master]) > 0 for master in reports)
        # With a single master, the agent cannot tell which of the two nodes loses the packets.
        if len(self._masters) > 1 and (self._counts_left or 2 * with_gap > len(reports)):
            percent = round(100 * self._count_loss(self._masters, self._receive_answers))
            self._counts_left = _RECOUNTS if percent >= HARMFUL_LOSS else max(self._counts_left - 1, 0)
            if percent >= HARMFUL_LOSS:
                # This message can be lost too.
                self.send(Loss(percent), *self._masters * 3)

    def _receive_answers(self, seconds: float) -> tuple[dict[str, object], float]:
        """Returns the masters' reports of this time, and the longest pause for which the masters ask."""
        reports, pause = dict[str, object](), 0.0
        for sender, message in self.receive(seconds):
            if sender in self._probed and isinstance(message, Answer):
                self._probed[sender].append(-message.answer)
                reports[sender], pause = message.report, max(pause, message.pause)
            elif sender in self._probed:
                # A master finds its own address among the reports, and so learns that this agent hears it.
                reports.setdefault(sender, None)
        return reports, pause
