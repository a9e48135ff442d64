"""The follower's page `/state`, which the watch of the same master reads."""

from dataclasses import dataclass


@dataclass(frozen=True)
class IngressState:
    routes: int
    # Number of routes of which this master reaches no agent.
    unreachable_routes: int
    # True if the routes follow Marathon.
    is_current: bool
