"""Lets the real Marathon place random definitions on random agents, and prints a line of JSON for each case.

A line has the replies of Mesos and Marathon without the new instances, the agents that these instances have got, and the number
of instances that have got none. The tests of `placement` in mesostack-node compare the forecast with these lines.
"""

from __future__ import annotations

import argparse
import itertools
import json
import re
import sys
import tempfile
from collections.abc import Generator, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from random import Random

import random_cases
from local_cluster import (
    RefusedError,
    agents,
    all_agents,
    call_master,
    end_executors,
    marathon,
    master,
    masters,
    wait_for,
    without_offers,
)
from random_cases import MARATHON_FLAGS, ROLES, Json

AGENTS = 3
DEFINITIONS_FOR_AGENTS = 12
MOST_CHANGES = 5
# Marathon has finished after this number of checks without a launch, a reservation or an open offer. Mesos repeats a declined
# offer after four checks at the latest.
QUIET_CHECKS = 10
UUID = "[0-9a-f]{8}-[0-9a-f-]{27}"
# Large fields that say nothing about placement.
OMITTED = {"capabilities", "offered_resources", "offered_resources_full", "frameworks", "allocation_info", "conditions"}


@dataclass
class Definition:
    json: Json
    is_deleted: bool = False

    @property
    def is_pod(self) -> bool:
        return "containers" in self.json

    @property
    def name(self) -> str:
        return str(self.json["id"].rsplit("/")[-1])

    @property
    def path(self) -> str:
        return f"/v2/{'pods' if self.is_pod else 'apps'}{self.json['id']}"

    @property
    def scaling(self) -> Json:
        return self.json["scaling"] if self.is_pod else self.json

    def mentions(self, word: str) -> bool:
        return word in json.dumps(self.json)

    def state(self) -> Json:
        return marathon(f"{self.path}::status") if self.is_pod else marathon(self.path)["app"]

    def instances(self) -> dict[str, str]:
        """Returns the agent of each instance that has a task, in the order of the launches."""
        if self.is_pod:
            # Marathon omits zeros at the end of these times.
            listed = sorted(self.state().get("instances", []), key=lambda one: one["statusSince"].removesuffix("Z"))
            return {one["id"]: one["agentId"] for one in listed if is_staging(one.get("containers"))}
        listed = sorted(self.state().get("tasks", []), key=lambda one: one.get("stagedAt", ""))
        return {one["id"]: one["slaveId"] for one in listed if is_staging(one)}

    def replies(self, instances: dict[str, str]) -> Json:
        """Returns Marathon's replies by their paths, as if only these instances existed."""
        state = self.state()
        key = "instances" if self.is_pod else "tasks"
        state[key] = [one for one in state.get(key, []) if one["id"] in instances]
        # An application's ended task has no version.
        named = [one for one in state[key] if self.is_pod or "version" in one]
        versions = {one["specReference"] if self.is_pod else f"{self.path}/versions/{one['version']}" for one in named}
        if self.is_pod and versions:
            versions.add(self.path)
        lists = {"/v2/apps": {"apps": [] if self.is_pod else [state]}, "/v2/pods/::status": [state] if self.is_pod else []}
        return {**lists, **{path: marathon(path) for path in versions}}

    def tasks_in_mesos(self) -> int:
        return sum(self.name in task["id"] for task in master("/frameworks")["frameworks"][0]["tasks"])


def is_staging(task: Json) -> bool:
    return "TASK_STAGING" in json.dumps(task)


def shortened(value: Json) -> Json:
    if isinstance(value, dict):
        return {key: shortened(one) for key, one in value.items() if key not in OMITTED}
    return [shortened(one) for one in value] if isinstance(value, list) else value


def await_launches(definition: Definition, tasks: int) -> int:
    """Waits until Mesos has this number of tasks, or until Marathon declines all offers. Counts the expired reservations.

    An instance with a volume counts for constraints only after its launch, so Marathon can reserve an agent on which it then
    refuses the launch. After `task_reservation_timeout`, Marathon destroys that volume, and queues a new instance.
    """
    states: list[Json] = []
    ever_reserved: set[str] = set()

    def reservations(listed: Json) -> set[str]:
        return set(re.findall(rf"{definition.name}\.instance-({UUID})", json.dumps(listed)))

    def has_finished() -> bool:
        listed = master("/slaves")["slaves"]
        launched = definition.tasks_in_mesos()
        ever_reserved.update(reservations(listed))
        if queued(definition) < tasks or len(reservations(listed)) > launched:
            states.clear()
            return False
        if not any(agent["offered_resources_full"] for agent in listed):
            states.append([(agent["used_resources"], agent["reserved_resources"]) for agent in listed])
        is_quiet = bool(states) and states.count(states[-1]) >= QUIET_CHECKS
        return is_quiet or launched >= tasks

    wait_for(f"the launches of {definition.json}", has_finished)
    return len(ever_reserved - reservations(master("/slaves")))


def queued(definition: Definition) -> int:
    """Counts the instances in the queue, unless Marathon delays them after a failed launch. A staging instance stays there."""
    entries = [one for one in marathon("/v2/queue")["queue"] if one.get("app", one.get("pod"))["id"] == definition.json["id"]]
    return sum(one["count"] for one in entries if one.get("delay", {}).get("overdue", True))


def replies_of_mesos() -> Json:
    return {path: master(path) for path in ("/slaves", "/roles")}


def launches(definition: Definition, old: dict[str, str], new: int) -> Json:
    expired = await_launches(definition, len(old) + new)
    instances = definition.instances()
    if not old.keys() <= instances.keys():
        raise RuntimeError(f"Marathon has ended an instance of {definition.json}")
    launched = [agent for instance, agent in instances.items() if instance not in old]
    return {"launched": launched, "waiting": new - len(launched), "expired_reservations": expired}


def deploy(definition: Definition, change: str, old: dict[str, str], new: int) -> Json:
    of_mesos = replies_of_mesos()
    marathon(f"{definition.path}?force=true&partialUpdate=false", "PUT", definition.json)
    result = launches(definition, old, new)
    return {"change": change, **result, "replies": shortened({**of_mesos, **definition.replies(old)})}


def kill(definition: Definition, instance: str, folder: Path) -> None:
    if definition.is_pod:
        # Marathon kills the instance, and then answers 500, since its reply has no name for the state before any report of Mesos.
        with suppress(RefusedError):
            marathon(f"{definition.path}::instances/{instance}", "DELETE")
    else:
        marathon(f"{definition.path}/tasks/{instance}", "DELETE")
    wait_for(f"the end of {instance}", lambda: instance not in definition.instances())
    await_free_resources(re.findall(UUID, instance)[0], folder)


def replace(definition: Definition, instance: str, folder: Path) -> Json:
    """Kills an instance. The replies are from after its end, as scaling reads them."""
    old = definition.instances()
    with without_offers(all_agents()):
        kill(definition, instance, folder)
        replies = shortened({**replies_of_mesos(), **definition.replies(old)})
    del old[instance]
    return {"change": "replace", **launches(definition, old, 1), "replies": replies}


def move(definition: Definition, instance: str, folder: Path) -> Json:
    """Kills an instance on a deactivated agent. The replies are from before its end, as the moves of tasks read them."""
    old = definition.instances()
    replies = shortened({**replies_of_mesos(), **definition.replies(old)})
    own_agent = {old.pop(instance)}
    with without_offers(own_agent):
        with without_offers(all_agents() - own_agent):
            kill(definition, instance, folder)
        result = launches(definition, old, 1)
        if result["waiting"]:
            # Otherwise the instance would return to its agent during the removal.
            with without_offers(all_agents() - own_agent):
                delete(definition)
    return {"change": "move", "moved": instance, **result, "replies": replies}


def make_change(random: Random, definition: Definition, folder: Path) -> Json:
    """Makes a random change. Instances with volumes are only added, since all other changes reuse their reservations."""
    old = definition.instances()
    changes = ["scale"] * (3 if definition.mentions("GROUP_BY") else 1)
    change = random.choice(changes if definition.mentions("persistent") else [*changes, "version", "replace", "move"])
    if change == "version":
        definition.json["labels"]["version"] = "2"
        return deploy(definition, change, old, len(old))
    if change == "scale":
        more = random.randint(1, 3)
        definition.scaling["instances"] += more
        return deploy(definition, change, old, more)
    return (move if change == "move" else replace)(definition, random.choice(list(old)), folder)


def delete(definition: Definition) -> None:
    if not definition.is_deleted:
        marathon(f"{definition.path}?force=true", "DELETE")
        wait_for(f"the removal of {definition.name}", lambda: definition.name not in json.dumps(marathon("/v2/deployments")))
        definition.is_deleted = True


def remove(definition: Definition, folder: Path) -> None:
    # Otherwise a waiting instance would get the room of a killed instance.
    with without_offers(all_agents()):
        delete(definition)
    await_free_resources(definition.name, folder)


def await_free_resources(name: str, folder: Path) -> None:
    def is_gone() -> bool:
        end_executors(folder, name)
        framework = master("/frameworks")["frameworks"][0]
        return name not in json.dumps([framework["tasks"], framework["executors"], master("/slaves")])

    wait_for(f"the resources of {name}", is_gone)


def cases_on_agents(random: Random, folder: Path, names: Iterator[str], has_gpus: bool) -> Iterator[Json]:
    """Yields the cases of one set of agents. Some definitions stay, and take room from the later definitions."""
    with agents(folder, [random_cases.agent(random, number + 1, folder) for number in range(AGENTS)]):
        for agent in sorted(master("/slaves")["slaves"], key=lambda agent: str(agent["hostname"])):
            if random.random() < 0.25:
                resources = random_cases.reservation(random, list(agent["reserved_resources"]))
                call_master("reserve_resources", {"agent_id": {"value": agent["id"]}, "resources": resources})
        kept = []
        for name in itertools.islice(names, DEFINITIONS_FOR_AGENTS):
            # Marathon's choices of agents do not change the later definitions of a seed.
            own = Random(random.random())
            call_master("update_quota", {"force": True, "quota_configs": [random_cases.quota(own, role) for role in ROLES]})
            definition = Definition(random_cases.definition(own, name, has_gpus))
            case = deploy(definition, "new", {}, definition.scaling["instances"])
            yield case
            for _ in range(MOST_CHANGES):
                # The deployment of a new version never ends.
                if case["waiting"] or case["change"] == "version" or own.random() < 0.1:
                    break
                case = make_change(own, definition, folder)
                yield case
            # Marathon refuses a second application with the same fixed port.
            if case["waiting"] or definition.json.get("requirePorts") or own.random() < 0.6:
                remove(definition, folder)
            else:
                kept.append(definition)
        for definition in kept:
            remove(definition, folder)


def cases_with_flags(random: Random, folder: Path, flags: dict[str, str]) -> Generator[Json, None, None]:
    names = (f"case{number:05}" for number in itertools.count())
    with masters(folder, flags):
        for number in itertools.count():
            yield from cases_on_agents(random, folder / str(number), names, "enable_features" in flags)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=Random().randrange(10**6))
    parser.add_argument("--cases", type=int, default=500)
    arguments = parser.parse_args()
    folder = Path(tempfile.mkdtemp())
    print(f"seed {arguments.seed}; the logs are in {folder}", file=sys.stderr)
    for index, flags in enumerate(MARATHON_FLAGS):
        count = len(range(index, arguments.cases, len(MARATHON_FLAGS)))
        with closing(cases_with_flags(Random(f"{arguments.seed} {index}"), folder / str(index), flags)) as cases:
            for case in itertools.islice(cases, count):
                print(json.dumps({"flags": flags, **case}, separators=(",", ":")), flush=True)


if __name__ == "__main__":
    main()
