"""Compares the plans of `mesostack apps` with what a real Marathon does, for known and for random definitions.

docs/contributing/real-programs.md lists the properties.
Marathon has to have the role `marathon`, and to answer HTTP on 127.0.0.1.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from random import Random

import files
from marathon import Marathon, Stored, sorted_sets, without_state
from shapes import Json

EDITS_OF_A_FILE = 20
# Refusals that depend on other definitions. mesostack predicts them without Marathon, so they are recorded.
CONFLICTS = re.compile("cyclic|the same id|child of group|Persistent volumes can not|Services with persistent|cannot be updated")
# The refusals with which mesostack protects Marathon, although Marathon accepts the definition.
OWN_REFUSALS = re.compile("would be removed again|could not list any application|nor a containerPort")
# Marathon 1.11 refuses a group's definition with this text once an inner group exists.
INNER_GROUP_EXISTS = "/groups(0)/enforceRole"


def with_defaults_of_apps(part: Json) -> Json:
    """Names the values that `apps` would add to an application or a pod, so that Marathon gets the same definition from both."""
    container = part.get("container") or {}
    volumes = [*(container.get("volumes") or []), *(part.get("volumes") or [])]
    if "id" in part and any(one.get("persistent") for one in volumes):
        for one in part.get("containers") or []:
            one["lifecycle"] = {"killGracePeriodSeconds": 30} | (one.get("lifecycle") or {})
        if "containers" not in part and part.get("taskKillGracePeriodSeconds") is None:
            part["taskKillGracePeriodSeconds"] = 30
    if part.get("user") and (docker := container.get("docker")):
        docker["parameters"] = [*(docker.get("parameters") or []), {"key": "user", "value": "0"}]
    return part


class Violation(Exception):
    """A property does not hold."""


def require(condition: object, text: str) -> None:
    if not condition:
        raise Violation(text)


def ids(plan: Json, is_listed: Callable[[Json], bool]) -> list[str]:
    return sorted(change["id"] for change in plan["changes"] if is_listed(change))


def with_port_indices(definition: Json) -> Json:
    """Returns the definition as Marathon completes it with any change: a health check without a port gets the first port."""
    checks = [one if "port" in one or "command" in one else {"portIndex": 0, **one} for one in definition.get("healthChecks", [])]
    checks = list({json.dumps(one, sort_keys=True): one for one in checks}.values())
    return sorted_sets({**definition, "healthChecks": checks})


class Test:
    """The cases of one group at the top level."""

    def __init__(self, marathon: Marathon, program: str, top: str, counts: Counter[str], record: list[Json]) -> None:
        self.marathon, self.program, self.top, self.counts, self.record = marathon, program, top, counts, record

    def stored(self) -> Stored:
        return self.marathon.stored(self.top)

    def own(self, file: Json) -> Json:
        return json.loads(json.dumps(file).replace("TOP", self.top), object_hook=with_defaults_of_apps)

    def run(self, *command: str, answer: Callable[[Json], bool] = lambda _: True) -> tuple[Json, Json]:
        """Returns the plan or its refusal, and the result. `answer` gets the plan, and decides whether it is sent."""
        with subprocess.Popen(
            [self.program, str(self.marathon.port), *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        ) as child:
            assert child.stdout
            plan = json.loads(child.stdout.readline())
            rest = child.communicate("yes\n" if "changes" in plan and answer(plan) else "", timeout=120)[0]
        return plan, json.loads(rest) if rest else plan

    def run_deploy(self, file: Json, answer: Callable[[Json], bool]) -> tuple[Json, Json]:
        with tempfile.NamedTemporaryFile("w") as written:
            json.dump(file, written)
            written.flush()
            return self.run("deploy", written.name, answer=answer)

    def deploy(self, file: Json) -> bool:
        """Checks the plan of a file, and deploys the file. Returns false if it is refused."""
        file, before = self.own(file), self.stored()

        def has_changed_nothing(_: Json) -> bool:
            require(self.stored() == before, "planning has changed a definition")
            return True

        plan, result = self.run_deploy(file, has_changed_nothing)
        pair = {"settings": self.marathon.settings, "root": before.root, "file": file}
        pair |= {"apps": [without_state(one) for one in before.apps], "pods": [without_state(one) for one in before.pods]}
        if "error" in plan:
            self.counts["deploy: refused"] += 1
            has_changed_nothing(plan)
            if not OWN_REFUSALS.search(plan["error"]):
                refusal = self.marathon.put(file)
                require(refusal, f"Marathon accepts what the plan refuses: {plan['error']}")
                self.record += [{**pair, "refused": refusal}] if CONFLICTS.search(refusal or "") else []
            return False
        require(result.get("sent"), f"Marathon refuses what the plan accepts: {result}")
        sent = self.stored()
        refusal = self.marathon.put(file)
        require(not refusal or INNER_GROUP_EXISTS in refusal, f"Marathon refuses the file itself: {refusal}")
        after = self.stored()
        require(not sent.changed_in(after), f"the file itself changes {sent.changed_in(after)} after {plan}")
        changed, restarted = before.changed_in(after), before.restarted_in(after)
        self.counts["deploy: " + ("restart" if restarted else "change without a restart" if changed else "no changes")] += 1
        require(ids(plan, lambda one: one["action"] != "none") == changed, f"Marathon has changed {changed} after {plan}")
        require(ids(plan, lambda one: one["restarts_tasks"]) == restarted, f"Marathon has restarted {restarted} after {plan}")
        self.record.append({**pair, "changed": changed, "restarted": restarted})
        if not refusal:
            again, _ = self.run_deploy(file, lambda _: False)
            require("changes" in again and not ids(again, lambda one: one["action"] != "none"), f"the same file again: {again}")
        for name in set(changed) & set(after.run_specs()):
            self.print_and_deploy(name)
        return True

    def print_and_deploy(self, name: str) -> None:
        """Checks that the printed YAML has no changes, both by its plan and when Marathon gets it."""
        printed, before = self.run("print", name)[0], self.stored()
        if printed["differences"]:
            self.counts["print: with a warning"] += 1
            return
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as written:
            written.write(printed["text"])
            written.flush()
            plan, _ = self.run("deploy", written.name, answer=lambda _: False)
        require("changes" in plan and not ids(plan, lambda one: one["action"] != "none"), f"{printed['text']} gives {plan}")
        refusal = self.marathon.put(printed["definition"])
        require(not refusal and not before.changed_in(self.stored()), f"{printed['text']} is a change for Marathon: {refusal}")
        self.counts["print: no changes"] += 1

    def change(self, command: list[str], wanted: Callable[[Json], Json], restarts: bool | None) -> bool:
        """Checks that a command gives the id in `command[1]` the wanted definition. Returns false if it is refused."""
        name, before = command[1], self.stored()
        plan, result = self.run(*command)
        after = self.stored()
        if "error" in plan:
            self.counts[f"{command[0]}: refused"] += 1
            require(after == before, f"{command} is refused, and has changed a definition")
            reasons = "only have one instance|no earlier|acceptedResourceRoles|cycle|nor a containerPort"
            require(re.search(reasons, plan["error"]), f"{command}: {plan}")
            return False
        self.counts[command[0]] += 1
        require("error" not in result, f"{command}: Marathon refuses what the plan accepts: {result}")
        require(set(before.changed_in(after)) <= {name}, f"{command} has changed {before.changed_in(after)}")
        got, expected = after.run_specs()[name], wanted(before.run_specs()[name])
        got.get("labels", {}).pop("MESOSTACK_RESTARTED_AT", None)
        expected.get("labels", {}).pop("MESOSTACK_RESTARTED_AT", None)
        got, expected = {"labels": {}, **got}, {"labels": {}, **expected}
        has_restarted = name in before.restarted_in(after)
        if got != expected and with_port_indices(expected) == got:
            self.counts[f"{command[0]}: Marathon has added a portIndex"] += 1
        else:
            require(got == expected, f"{command} has made\n{json.dumps(got)}\ninstead of\n{json.dumps(expected)}")
            require(restarts in (None, has_restarted), f"{command}: restarted is {has_restarted}")
        require(
            "changes" not in plan or plan["changes"][0]["restarts_tasks"] == has_restarted,
            f"{command}: {has_restarted} after {plan}",
        )
        return True

    def everyday_commands(self, name: str, random: Random) -> None:
        """Rolls an application or a pod back, scales, moves and restarts it, and changes its role."""

        def with_instances(number: int) -> Callable[[Json], Json]:
            return lambda one: {
                **one,
                **({"scaling": {"kind": "fixed", "instances": number}} if "containers" in one else {"instances": number}),
            }

        is_pod = "containers" in self.stored().run_specs()[name]
        base = f"/v2/pods{name}::versions" if is_pod else f"/v2/apps{name}/versions"
        listed = self.marathon.get(base)
        names = sorted(listed if is_pod else listed["versions"], reverse=True)
        versions = [sorted_sets(without_state(self.marathon.get(f"{base}/{version}"))) for version in names]
        self.change(["rollback", name], lambda _: next(one for one in versions if one != versions[0]), None)
        # A move only adds to running instances, so it lacks the check for a pod whose first instance stops all launches.
        scaling, _ = self.run("scale", name, "1", answer=lambda _: False)
        for command in random.sample(["scale", "move"], 2):
            if command == "move" and OWN_REFUSALS.search(scaling.get("error", "")):
                continue
            if self.change([command, name, "1"], with_instances(1), False):
                self.change([command, name, "0"], with_instances(0), False)
        self.change(["restart", name], lambda one: one, True)
        if not is_pod and name.count("/") > 1:
            self.change(["role", name, self.top], lambda one: {**one, "role": self.top}, None)

    def deployment_during_the_question(self, command: str) -> None:
        """Checks that the removal of a group, or its definition, keeps what is deployed between the plan and the answer."""
        self.marathon.put(self.own(files.app("/TOP/old")))
        late = self.own(files.app("/TOP/late", container=files.VOLUME))

        def deploy_late(plan: Json) -> bool:
            require(f"/{self.top}/old" in ids(plan, lambda one: one["action"] == "remove"), f"no removal in {plan}")
            return self.marathon.put(late) is None

        if command == "remove":
            _, result = self.run("remove", f"/{self.top}", answer=deploy_late)
        else:
            _, result = self.run_deploy(self.own(files.group()), deploy_late)
        self.counts["deployment during the question"] += 1
        require(
            "since the question" in result.get("error", "") and len(self.stored().apps) == 2, f"{command} has ended with {result}"
        )


def check_pair(test: Test, pair: tuple[Json, Json], random: Random, tried: list[Json]) -> None:
    for file in pair:
        tried.append(file)
        require(test.deploy(file) or file is pair[1], "the first file of a pair is refused")
    test.everyday_commands(next(iter(test.stored().run_specs())), random)


def check_edits(test: Test, random: Random, tried: list[Json]) -> None:
    """Edits a random file again and again. Only the edits that Marathon accepts are kept."""
    accepted = None
    for _ in range(EDITS_OF_A_FILE):
        file = files.random_file(random) if accepted is None else files.edited(accepted, random)
        while random.random() < 0.25:
            file = files.edited(file, random)
        tried.append(file)
        if test.deploy(file):
            accepted = file
    if names := list(test.stored().run_specs()):
        test.everyday_commands(random.choice(names), random)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--port", type=int, required=True, help="Marathon's port on 127.0.0.1; MARATHON_LOGIN can have USER:PASSWORD"
    )
    parser.add_argument("--program", default=str(Path(__file__).parents[4] / "target/debug/examples/plan_apps"))
    parser.add_argument("--seed", type=int, default=Random().randrange(10**6), help="seed of the first random file")
    parser.add_argument("--files", type=int, default=25, help=f"number of random files, each with {EDITS_OF_A_FILE} edits")
    parser.add_argument("--only-random", action="store_true", help="omit the known pairs")
    parser.add_argument("--record", type=Path, help="write the pairs that `make test` replays to this file")
    options = parser.parse_args()
    marathon, counts, record = Marathon(options.port), Counter[str](), list[Json]()
    known = [] if options.only_random else [*enumerate(files.known_pairs()), (0, "remove"), (1, "deploy")]
    # Marathon keeps the versions of a removed application, so each run has its own ids.
    run = f"{Random().randrange(16**4):04x}"
    print(f"seed {options.seed}", flush=True)
    for number, case in [*known, *((options.seed + at, None) for at in range(options.files))]:
        top = f"{'random' if case is None else case if isinstance(case, str) else 'pair'}{number}x{run}"
        test, tried = Test(marathon, options.program, top, counts, record), list[Json]()
        try:
            if isinstance(case, str):
                test.deployment_during_the_question(case)
            elif isinstance(case, tuple):
                check_pair(test, case, Random(number), tried)
            else:
                check_edits(test, Random(number), tried)
        except Violation as violation:
            counts["VIOLATIONS"] += 1
            again = f"; --only-random --files 1 --seed {number} repeats it" if case is None else ""
            print(f"\n{top}{again}\n  {violation}\n  last file: {json.dumps(tried[-1:])}", flush=True)
        finally:
            marathon.remove(top)
    print("\n".join(f"{count:6} {name}" for name, count in sorted(counts.items())))
    if options.record:
        options.record.write_text("".join(json.dumps(pair, separators=(",", ":")) + "\n" for pair in record))
    return 1 if counts["VIOLATIONS"] else 0


if __name__ == "__main__":
    sys.exit(main())
