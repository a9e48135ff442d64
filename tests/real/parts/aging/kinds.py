"""The kinds of a team's work, their rounds in the test, and their rounds in the load of the forecast."""

import math
from enum import Enum


class Kind(Enum):
    RUNS = "runs"
    JOBS = "jobs"
    DEPLOYMENTS = "deployments"
    ROLLBACKS = "rollbacks"
    CRASHES = "crashes"
    SCALING = "scaling"
    BACKUPS = "backups"
    GROWTH = "growth"
    ELECTIONS = "elections"
    MIXED = "mixed"

    @property
    def restarts_services(self) -> bool:
        return self in (Kind.ELECTIONS, Kind.MIXED)


APPLICATIONS = 50
DAYS_OF_A_YEAR = 365
DAYS_BETWEEN_UPGRADES = 31

# The slower kinds get one round for this number of runs.
_RUNS_FOR_A_ROUND = {
    Kind.DEPLOYMENTS: 2,
    Kind.ROLLBACKS: 2,
    Kind.SCALING: 3,
    Kind.BACKUPS: 3,
    Kind.GROWTH: 6,
    Kind.ELECTIONS: 6,
    Kind.MIXED: 12,
}
# The load has one schedule that is due each minute, and ten that are due each hour. Its 20 daily deployments count once for each
# kind of deployment. The cluster grows by three agents each day, and each upgrade brings an election for each of three masters.
_DAILY_ROUNDS = {
    Kind.RUNS: 24 * 60 + 10 * 24,
    Kind.JOBS: 10,
    Kind.DEPLOYMENTS: 20,
    Kind.ROLLBACKS: 20,
    Kind.SCALING: 20,
    Kind.BACKUPS: 1,
    Kind.GROWTH: 3,
    Kind.ELECTIONS: 3 / DAYS_BETWEEN_UPGRADES,
    Kind.MIXED: 0,
}
# One application crashes each minute during the first week of each year.
_DAILY_CRASHES, _DAYS_WITH_CRASHES = 24 * 60, 7


def rounds_in_test(kind: Kind, runs: int) -> int:
    """Returns N for a kind of work."""
    return math.ceil(runs / _RUNS_FOR_A_ROUND.get(kind, 1))


def rounds_in_load(kind: Kind, days: int) -> float:
    """Returns the rounds of a kind in the first days of the load."""
    if kind is Kind.CRASHES:
        years, rest = divmod(days, DAYS_OF_A_YEAR)
        return _DAILY_CRASHES * (years * _DAYS_WITH_CRASHES + min(rest, _DAYS_WITH_CRASHES))
    return _DAILY_ROUNDS[kind] * days
