"""The faults that a seed chooses."""

import random
from collections.abc import Sequence
from dataclasses import dataclass

LEADERS = ("zookeeper-leader", "mesos-leader", "marathon-leader")
# A role stands for a node that has it when the fault starts. An agent has the roles of its tasks.
MASTERS = (*LEADERS, *LEADERS, "master")
AGENTS = ("web", "web", "database", "single")
NODES = MASTERS + AGENTS

# Each kind of fault, with its number among 50 faults and the roles of its node.
KINDS: dict[str, tuple[int, Sequence[str]]] = {
    "cut-all": (4, NODES),
    "cut-nodes": (5, NODES),
    "cut-masters": (3, NODES),
    "cut-agents": (2, MASTERS),
    "cut-one": (3, NODES),
    "cut-incoming": (2, NODES),
    "cut-outgoing": (2, NODES),
    "loss": (4, NODES),
    "kill": (5, NODES),
    "hang-one": (4, NODES),
    "hang-all": (3, NODES),
    "freeze": (4, NODES),
    "stop": (2, NODES),
    "destroy": (2, NODES),
    "disk": (2, (*LEADERS, "database", "database")),
    "router": (1, ("master",)),
    # The upgrade takes nodes of one role away, and the fault is on a node of the other role.
    "upgrade-agents": (1, MASTERS),
    "upgrade-masters": (1, AGENTS),
}
# One fault of each of these kinds among 50 lasts longer than the 75 s after which Mesos calls an agent unreachable.
LONG = {"cut-all": AGENTS, "cut-nodes": LEADERS, "freeze": AGENTS}
LONG_SECONDS = 100


@dataclass(frozen=True)
class Planned:
    kind: str
    # A node's name or a role.
    target: str
    seconds: float
    # The seed of the choices that depend on the cluster, such as the service.
    seed: int
    service: str | None = None


def planned(chance: random.Random, kind: str, target: str, service: str | None = None, long: bool = False) -> Planned:
    return Planned(kind, target, LONG_SECONDS if long else chance.randint(20, 25), chance.getrandbits(32), service)


def choose(seed: int, count: int, kinds: Sequence[str]) -> list[Planned]:
    """Returns `count` faults. They are drawn without replacement, so 50 faults of all kinds contain each kind."""
    chance = random.Random(seed)
    faults: list[Planned] = []
    while len(faults) < count:
        drawn = []
        for kind in kinds:
            number, roles = KINDS[kind]
            for index in range(number):
                long = index == 0 and kind in LONG
                drawn.append(planned(chance, kind, chance.choice(LONG[kind] if long else roles), long=long))
        chance.shuffle(drawn)
        faults += drawn
    return faults[:count]


def given(seed: int, texts: Sequence[str]) -> list[Planned]:
    """Returns the faults of texts of the form KIND:NODE or KIND:NODE:SERVICE."""
    chance = random.Random(seed)
    faults = []
    for text in texts:
        kind, *rest = text.split(":")
        if kind not in KINDS or len(rest) not in (1, 2):
            raise ValueError(f"{text} is not KIND:NODE or KIND:NODE:SERVICE; the kinds are {', '.join(KINDS)}")
        faults.append(planned(chance, kind, rest[0], rest[1] if rest[1:] else None))
    return faults
