"""The daemons that the program asks."""

from dataclasses import dataclass

from .. import http_client, zookeeper
from .agents import Agents
from .marathon import Marathon
from .settings import Settings
from .store import Store

# Errors of a daemon that is away, or whose answer is not the usual JSON.
ERRORS = (*http_client.ERRORS, *zookeeper.ERRORS)


@dataclass(frozen=True)
class Cluster:
    settings: Settings
    store: Store
    agents: Agents
    # The leading Marathon, for answers to clients.
    marathon: Marathon
    # This master's Marathon, which refuses each request unless it leads. So only one master can change a definition.
    own_marathon: Marathon

    @staticmethod
    def of(settings: Settings) -> "Cluster":
        servers = [f"{master}:{settings.marathon_port}" for master in settings.masters]
        return Cluster(settings, Store(settings), Agents(settings), Marathon(servers), Marathon(servers[:1], forwards=False))
