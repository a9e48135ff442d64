"""The goals for a fault of one node, and the pure functions that check a history against them."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from history import CLIENTS, DATABASE, KEPT, MARATHON, MESOS, SINGLE, WEB, Entry, Fault, Request, Rows, Status

APPLICATION_SECONDS = 15
SERVICES_SECONDS = 30
RECOVERY_SECONDS = 10

# The clients whose requests show whether the gateways and the ingress work.
THROUGH_MASTERS = (WEB, KEPT, MESOS, MARATHON)
# An upgrade itself interrupts these clients, minutes before or after the fault: it moves single tasks, or causes elections.
INTERRUPTED_BY_UPGRADE = {"upgrade-agents": (SINGLE, DATABASE), "upgrade-masters": (MESOS, MARATHON)}
# The router is no node. Only the recovery and the rows count for its restart.
ROUTER = "router"


@dataclass(frozen=True)
class Measured:
    """The values of one fault. Times are in seconds."""

    fault: Fault
    application: float
    services: float
    recovery: float
    failed: Counter[str]
    problems: list[str]


@dataclass(frozen=True)
class Goal:
    name: str
    goal: str
    worst: str
    met: bool


def failing_time(failed: Sequence[Request], clients: Sequence[str]) -> float:
    """Returns the time from the start of the first to the start of the last failed request of these clients."""
    starts = [request.start for request in failed if request.client in clients]
    return max(starts) - min(starts) if starts else 0.0


def measure(fault: Fault, history: Sequence[Entry]) -> Measured:
    during = [one for one in history if isinstance(one, Request) and one.end >= fault.start and one.start < fault.settled]
    failed = [one for one in during if one.failed]
    judged = [one for one in failed if one.client not in INTERRUPTED_BY_UPGRADE.get(fault.kind, ())]
    timed = [] if fault.kind == ROUTER else judged
    silent = sorted(set(CLIENTS) - {one.client for one in during})
    return Measured(
        fault,
        application=failing_time(timed, (WEB, KEPT)),
        services=max(failing_time(timed, (MESOS,)), failing_time(timed, (MARATHON,))),
        recovery=max([0.0, *(one.start - fault.end for one in judged)]),
        failed=Counter(one.client for one in failed),
        problems=fault.problems + [f"the client {client} sent no request" for client in silent],
    )


def lost_rows(history: Sequence[Entry]) -> set[int]:
    """Returns the acknowledged rows that a later read lacks. If there is no later read, nothing shows that a row exists."""
    written = {one.row: one.end for one in history if isinstance(one, Request) and one.row is not None and not one.failed}
    reads = [one for one in history if isinstance(one, Rows)]
    last_read = max((read.start for read in reads), default=0.0)
    lost = {row for row, acknowledged in written.items() if acknowledged > last_read}
    for read in reads:
        lost |= {row for row, acknowledged in written.items() if acknowledged <= read.start} - set(read.rows)
    return lost


def wrong_statuses(history: Sequence[Entry]) -> list[Status]:
    """Returns the runs of `status` that said healthy, although a request began and failed while they ran."""
    failed = [one for one in history if isinstance(one, Request) and one.failed and one.client in THROUGH_MASTERS]
    restarts = [one for one in history if isinstance(one, Fault) and one.kind == ROUTER]
    failed = [one for one in failed if not any(one.end >= fault.start and one.start < fault.settled for fault in restarts)]
    healthy = [one for one in history if isinstance(one, Status) and one.healthy]
    return [status for status in healthy if any(status.start <= one.start and one.end <= status.end for one in failed)]


def check(history: Sequence[Entry]) -> list[Goal]:
    faults = [measure(one, history) for one in history if isinstance(one, Fault)]
    written = sum(isinstance(one, Request) and one.row is not None and not one.failed for one in history)
    statuses = sum(isinstance(one, Status) for one in history)
    lost, wrong = len(lost_rows(history)), len(wrong_statuses(history))
    troubled = sum(bool(one.problems) for one in faults)

    def timed(name: str, limit: int, values: list[float]) -> Goal:
        worst = max(values, default=0.0)
        where = f" (fault {faults[values.index(worst)].fault.number})" if worst else ""
        return Goal(name, f"under {limit} s", f"{worst:.1f} s{where}", worst < limit)

    return [
        timed(
            "time in which requests fail, for an application with tasks on two agents",
            APPLICATION_SECONDS,
            [one.application for one in faults],
        ),
        timed("the same for Mesos and Marathon at the public address", SERVICES_SECONDS, [one.services for one in faults]),
        timed("from the end of a fault until no request fails", RECOVERY_SECONDS, [one.recovery for one in faults]),
        Goal("acknowledged rows that are lost", "0", f"{lost} of {written}", written > 0 and lost == 0),
        Goal(
            "moments at which `status` says healthy while a master's gateway or ingress fails requests",
            "0",
            f"{wrong} of {statuses}",
            statuses > 0 and wrong == 0,
        ),
        Goal("faults after which a service or the cluster needed help", "0", f"{troubled} of {len(faults)}", troubled == 0),
    ]


def check_untimed(history: Sequence[Entry]) -> list[Goal]:
    """Checks the goals that do not depend on the host's speed. `status` is judged while faults last, and by error replies."""
    faults = [one for one in history if isinstance(one, Fault)]

    def counts(entry: Entry) -> bool:
        if isinstance(entry, Status):
            return any(fault.start <= entry.start and entry.end <= fault.end for fault in faults) or not entry.healthy
        return not isinstance(entry, Request) or entry.outcome.isdigit()

    return [*check(list(filter(counts, history)))[3:5], check(history)[5]]


def line(seed: int | None, fault: Fault, history: Sequence[Entry]) -> str:
    """Returns one line with the values of a fault. A value that misses its goal has an exclamation mark."""
    measured = measure(fault, history)
    wrong = [status for status in wrong_statuses(history) if status.end >= fault.start and status.start < fault.settled]
    roles = f"({', '.join(fault.roles)})" if fault.roles else ""
    times = [
        ("application", measured.application, APPLICATION_SECONDS),
        ("Mesos/Marathon", measured.services, SERVICES_SECONDS),
        ("recovery", measured.recovery, RECOVERY_SECONDS),
    ]
    parts = [
        " ".join(filter(None, [fault.kind, fault.detail, "on", fault.node, roles])),
        f"lasted {fault.end - fault.start:.0f} s, in order after {fault.settled - fault.end:.0f} s",
        ", ".join(f"{name} {value:.1f} s{'!' * (value >= limit)}" for name, value, limit in times),
        "failed: " + (", ".join(f"{client} {count}" for client, count in sorted(measured.failed.items())) or "none"),
        *(f"status from {one.start - fault.start:.1f} to {one.end - fault.start:.1f} s said healthy!" for one in wrong),
        *(f"{problem}!" for problem in measured.problems),
    ]
    return f"{'' if seed is None else f'seed {seed} '}fault {fault.number}: {'; '.join(parts)}"


def table(goals: Sequence[Goal]) -> str:
    rows = [f"| {goal.name} | {goal.goal} | {goal.worst} | {'met' if goal.met else 'MISSED'} |" for goal in goals]
    return "\n".join(["| for a fault of any one node | goal | worst | result |", "| --- | --- | --- | --- |", *rows])
