"""The decisions whether a master refuses connections, and whether it gives up its leaderships."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

# Shares of answered questions below which a master's link is bad, and from which it is good.
_BAD_LINK, _GOOD_LINK = 0.8, 0.95
# Percentage of lost questions from which requests to an agent can fail. report.rs has the same limit for masters.
HARMFUL_LOSS = 3
# Number of questions by which a link is judged, and the number of answers in a row which show that it has returned.
QUESTIONS, _RETURN_QUESTIONS = 25, 9
# Seconds for which another master has to do better before new connections are refused, and before open ones are reset.
# Reports are up to two seconds old, so two masters never refuse because of each other.
_REFUSE_AFTER, _RESET_AFTER = 3, 8
# Seconds after which the router uses a master that accepts connections again.
_ROUTER_DELAY = 5


@dataclass(frozen=True)
class Service:
    """The state of the ingress, or of one port of the gateway."""

    # Number of routes or leaders that the service cannot reach.
    failures: int = 0
    # False for routes that do not follow Marathon.
    is_current: bool = True
    # True if the router sends connections to the service.
    is_used: bool = False
    # True if the service reaches a task, whatever else fails.
    reaches_some: bool = False


@dataclass(frozen=True)
class Report:
    """The data that masters tell each other. A service that does not listen is omitted."""

    services: dict[str, Service] = field(default_factory=dict)
    # Share of questions that the best of the other masters has answered.
    link: float = 0
    hears_agents: bool = False


def refusal(name: str, own: Report, others: Collection[Report], masters: int) -> str | None:
    """Returns the reason why the router should use other masters for a service, if there is one."""
    if (mine := own.services.get(name)) is None:
        return None
    if mine.failures and not mine.reaches_some and not own.hears_agents and 2 * (len(others) + 1) <= masters:
        return "it reaches no agent and too few masters"
    for other in others:
        theirs = other.services.get(name)
        if not theirs or not theirs.is_used or _loses_packets(other, own):
            continue
        if theirs.failures > mine.failures or theirs.is_current < mine.is_current:
            continue
        if theirs.failures < mine.failures:
            return "requests fail here that another master can serve"
        if theirs.is_current > mine.is_current:
            return "its routes do not follow Marathon"
        if _loses_packets(own, other):
            return "it loses packets"
    return None


def should_not_lead(own: Report, others: Collection[Report], has_heard_agents: bool) -> bool:
    """Returns true if another master is connected better. ZooKeeper's election does not consider agents and lost packets."""
    is_without_agents = has_heard_agents and not own.hears_agents
    return any(
        other.link >= _GOOD_LINK and (own.link < _BAD_LINK or (is_without_agents and other.hears_agents)) for other in others
    )


def link(answered: Collection[int], asked: int) -> float:
    """Judges a link by the numbers of its answered questions. A link that is new or has just returned is not good or bad."""
    share = sum(number > asked - QUESTIONS for number in answered) / QUESTIONS
    has_returned = all(asked - back in answered for back in range(1, _RETURN_QUESTIONS + 1))
    return max(share, _BAD_LINK) if asked <= QUESTIONS or has_returned else share


def lost_share(asked: Sequence[int], answered: Collection[int]) -> float:
    """Returns the share of questions that lack their answer although a later question has its answer. Others may only be late."""
    last = max(answered, default=0)
    return sum(number < last and number not in answered for number in asked) / len(asked)


def _loses_packets(one: Report, other: Report) -> bool:
    return one.link < _BAD_LINK and other.link >= _GOOD_LINK


class Acceptance:
    """Whether a service accepts connections. A reason has to last before it has an effect, and so has its end."""

    def __init__(self, now: float, return_after: float) -> None:
        # The reason for which new connections are refused.
        self.reason: str | None = None
        self.resets = False
        self._return_after = return_after
        self._without_reason_at = self._with_reason_at = self._unused_at = now

    def update(self, now: float, reason: str | None, listens: bool, answers: bool = True) -> None:
        """Takes the present reason. A service that does not answer keeps its connections, since it may only be at their limit."""
        if reason:
            self._with_reason_at = now
            if now - self._without_reason_at >= _REFUSE_AFTER:
                self.reason, self.resets = reason, self.resets or (answers and now - self._without_reason_at >= _RESET_AFTER)
        else:
            self._without_reason_at = now
            if now - self._with_reason_at >= self._return_after:
                self.reason, self.resets = None, False
        if self.reason or not listens:
            self._unused_at = now

    def is_used(self, now: float) -> bool:
        return not self.reason and now - self._unused_at >= _ROUTER_DELAY
