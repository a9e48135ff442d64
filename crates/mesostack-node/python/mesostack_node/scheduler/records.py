"""The record of a schedule, which ZooKeeper keeps as JSON. All times are Unix times."""

from dataclasses import dataclass, field
from enum import Enum, auto

FORMAT = 1
# The states of a run.
WAITING = "waiting"
RUNNING = "running"
SUCCEEDED = "succeeded"
FAILED = "failed"
MISSED = "missed"


class Ticket(Enum):
    UNUSED = auto()
    # The command may have started.
    USED = auto()
    # The command has not started, and can never start.
    REVOKED = auto()


@dataclass(frozen=True)
class Task:
    id: str
    host: str
    address: str
    sandbox: str


@dataclass(frozen=True)
class Run:
    """A run, or consecutive due times that have had no run."""

    state: str
    due_at: int
    # The id of the job in Marathon.
    id: str = ""
    ticket: str = ""
    is_manual: bool = False
    requested_at: int = 0
    limit_seconds: int = 0
    # The seconds after which the task itself kills the command, for an agent that the masters do not reach.
    longest_seconds: int = 0
    started_at: int | None = None
    task: Task | None = None
    # The time since which Marathon has not listed the task as alive.
    gone_since: int | None = None
    ended_at: int | None = None
    exit_code: int | None = None
    # The reason for a missing exit code. The masters end a running job that has a reason.
    reason: str | None = None
    # The number of missed times, and the last missed time.
    missed: int = 0
    missed_until: int | None = None

    def random(self) -> str:
        """Returns the random part of the ticket, which also marks the exit code in the output."""
        return self.ticket.partition("-")[2]


@dataclass(frozen=True)
class Record:
    format: int = FORMAT
    # The text of the schedule that `handled_until` refers to. The text is empty during a pause.
    schedule: str = ""
    # No due time up to this time gets a further run.
    handled_until: int = 0
    # The newest run is the last.
    runs: list[Run] = field(default_factory=list)
    failed_total: int = 0
    missed_total: int = 0
    succeeded_at: int | None = None

    def unfinished(self) -> Run | None:
        return self.runs[-1] if self.runs and self.runs[-1].state in (WAITING, RUNNING) else None
