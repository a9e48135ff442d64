"""Lets the real Marathon place random definitions on random agents, and prints a line of JSON for each case.

A line has the replies of Mesos and Marathon without the new instances, the agents that these instances have got, and the number
of instances that have got none. The tests of `placement` in mesostack-node compare the forecast with these lines.
"""

from __future__ import annotations

import argparse
import itertools
import json
import sys
import tempfile
from collections.abc import Generator, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from random import Random

import random_cases
from local_cluster import agents, call_master, end_executors, marathon, master, masters, wait_for, without_offers
from random_cases import MARATHON_FLAGS, ROLES, Json

AGENTS = 3
DEFINITIONS_FOR_AGENTS = 12
# Marathon has finished after this number of checks without a launch, a reservation or an open offer. Mesos repeats a declined
# offer after four checks at the latest.
QUIET_CHECKS = 10
# Large fields that say nothing about placement.
OMITTED = {"capabilities", "offered_resources", "offered_resources_full", "frameworks", "allocation_info", "conditions"}


@dataclass
class Definition:
    json: Json

    @property
    def is_pod(self) -> bool:
        return "containers" in self.json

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
        """Returns the agent of each instance that has a task."""
        if self.is_pod:
            return {one["id"]: one["agentId"] for one in self.state().get("instances", []) if one.get("containers")}
        return {one["id"]: one["slaveId"] for one in self.state().get("tasks", [])}

    def replies(self, instances: dict[str, str]) -> Json:
        """Returns Marathon's replies by their paths, as if only these instances existed."""
        state = self.state()
        key = "instances" if self.is_pod else "tasks"
        state[key] = [one for one in state.get(key, []) if one["id"] in instances]
        versions = {one["specReference"] if self.is_pod else f"{self.path}/versions/{one['version']}" for one in state[key]}
        if self.is_pod and versions:
            versions.add(self.path)
        lists = {"/v2/apps": {"apps": [] if self.is_pod else [state]}, "/v2/pods/::status": [state] if self.is_pod else []}
        return {**lists, **{path: marathon(path) for path in versions}}

    def tasks_in_mesos(self) -> int:
        name = self.json["id"].rsplit("/")[-1]
        return sum(name in task["id"] for task in master("/frameworks")["frameworks"][0]["tasks"])


def shortened(value: Json) -> Json:
    if isinstance(value, dict):
        return {key: shortened(one) for key, one in value.items() if key not in OMITTED}
    return [shortened(one) for one in value] if isinstance(value, list) else value


def await_launches(definition: Definition, tasks: int) -> None:
    """Waits until Mesos has this number of tasks, or until Marathon declines all offers."""
    wait_for("Marathon's queue", lambda: queued(definition) >= tasks)
    states: list[Json] = []

    def has_finished() -> bool:
        listed = master("/slaves")["slaves"]
        if not any(agent["offered_resources_full"] for agent in listed):
            states.append([(agent["used_resources"], agent["reserved_resources"]) for agent in listed])
        is_quiet = bool(states) and states.count(states[-1]) >= QUIET_CHECKS
        return is_quiet or definition.tasks_in_mesos() >= tasks

    wait_for(f"the launches of {definition.json}", has_finished)


def queued(definition: Definition) -> int:
    """Counts the instances in the queue. A staging instance stays there."""
    entries = marathon("/v2/queue")["queue"]
    return sum(one["count"] for one in entries if one.get("app", one.get("pod"))["id"] == definition.json["id"])


def deploy(definition: Definition, change: str, old: dict[str, str], new: int) -> Json:
    of_mesos = {path: master(path) for path in ("/slaves", "/roles")}
    marathon(f"{definition.path}?force=true&partialUpdate=false", "PUT", definition.json)
    await_launches(definition, len(old) + new)
    instances = definition.instances()
    if not old.keys() <= instances.keys():
        raise RuntimeError(f"Marathon has ended an instance of {definition.json}")
    launched = [agent for instance, agent in instances.items() if instance not in old]
    replies = shortened({**of_mesos, **definition.replies(old)})
    return {"change": change, "launched": launched, "waiting": new - len(launched), "replies": replies}


def deploy_change(random: Random, definition: Definition) -> Json:
    """Deploys a new version, or more instances. A new version with a volume would use the old instances' reservations."""
    old = definition.instances()
    if not definition.mentions("persistent") and random.random() < 0.6:
        definition.json["labels"]["version"] = "2"
        return deploy(definition, "version", old, len(old))
    # GROUP_BY takes the number of instances from the version of any one instance, so a second new instance has no fixed result.
    more = 1 if definition.mentions("GROUP_BY") else random.randint(1, 3)
    definition.scaling["instances"] += more
    return deploy(definition, "scale", old, more)


def remove(definition: Definition, folder: Path) -> None:
    name = definition.json["id"].rsplit("/")[-1]
    # Otherwise a waiting instance would get the room of a killed instance.
    with without_offers():
        marathon(f"{definition.path}?force=true", "DELETE")
        wait_for(f"the removal of {name}", lambda: name not in json.dumps(marathon("/v2/deployments")))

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
            if not case["waiting"] and own.random() < 0.85:
                case = deploy_change(own, definition)
                yield case
            # Marathon refuses a second application with the same fixed port.
            if case["waiting"] or definition.json.get("requirePorts") or own.random() < 0.4:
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
