"""Applies seeded faults to the cluster of mesostack.toml in the current folder, while clients send requests and write rows.

The cluster has to be in a devcloud zone of this host, with 3 masters, 3 agents, [ingress] and protection. The exit status is 1
if a goal is missed. docs/contributing/real-programs.md describes the faults and the goals.
"""

import argparse
import dataclasses
import random
import signal
import sys
import time
from pathlib import Path

import applications
import goals
import history
import schedule
from clients import Clients
from cluster import Cluster, Failure
from history import DATABASE, Fault, History, Rows
from injection import Injection, settle


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--program", default="mesostack", help="the mesostack program")
    add("--zone", default="devcloud", help="the name of the cluster's zone")
    add("--seed", type=int, default=random.randrange(10**6), help="the seed; a random one by default")
    add("--count", type=int, default=50, help="the number of faults")
    add("--kinds", type=lambda text: text.split(","), default=list(schedule.KINDS), help=f"some of {', '.join(schedule.KINDS)}")
    add("--fault", action="append", metavar="KIND:NODE[:SERVICE]", help="only this fault; NODE can be a role; can be repeated")
    add("--seconds", type=float, help="the time of each fault; a fault lasts longer while requests fail")
    add("--no-volume", action="store_true", help="keep the rows in the task's sandbox, since the stand-ins have no volumes")
    add("--untimed", action="store_true", help="for a busy host: requests have to succeed again while a fault lasts, at any time")
    add("--history", type=Path, default=Path("history.jsonl"), help="the file of the history")
    add("--list", action="store_true", help="only print the faults of the seed")
    add("--check", action="store_true", help="only check the history of an earlier run")
    options = parser.parse_args()
    if unknown := set(options.kinds) - set(schedule.KINDS):
        parser.error(f"there is no kind {', '.join(unknown)}")
    try:
        options.faults = schedule.given(options.seed, options.fault or [])
    except ValueError as error:
        parser.error(str(error))
    options.faults = options.faults or schedule.choose(options.seed, options.count, options.kinds)
    if options.seconds is not None:
        options.faults = [dataclasses.replace(fault, seconds=options.seconds) for fault in options.faults]
    return options


def apply_faults(cluster: Cluster, recorded: History, options: argparse.Namespace) -> None:
    def record(fault: Fault) -> None:
        recorded.add(fault)
        print(goals.line(options.seed, fault, recorded.entries()), flush=True)

    def read_rows() -> None:
        recorded.add(Rows(time.time(), cluster.routed(DATABASE).ask("GET", "/rows")))

    clients = Clients(cluster, recorded)
    try:
        roles = settle(cluster, clients, time.time())
        for number, planned in enumerate(options.faults, 1):
            injection = Injection(cluster, clients, planned, roles, options.untimed)
            injection.run(number, record)
            roles = injection.roles
            read_rows()
    finally:
        clients.stop()
        read_rows()


def run(options: argparse.Namespace, recorded: History) -> bool:
    """Returns whether the run has reached its end."""
    cluster = Cluster(options.program, options.zone)
    print(f"seed {options.seed}: {len(options.faults)} faults; the history is in {options.history.resolve()}", flush=True)
    applications.remove(cluster, applications.NAMES)
    try:
        try:
            for name in applications.NAMES:
                applications.start(cluster, name, volume=not options.no_volume)
            applications.await_tasks(cluster)
            apply_faults(cluster, recorded, options)
        finally:
            applications.remove(cluster, applications.NAMES)
    except (Failure, KeyboardInterrupt) as error:
        cause: BaseException | None = error
        while cause:
            if isinstance(cause, Failure | KeyboardInterrupt):
                print(f"the run has not reached its end: {str(cause) or 'it was interrupted'}", flush=True)
            cause = cause.__context__
        return False
    return True


def main() -> int:
    options = arguments()
    if options.list:
        for number, planned in enumerate(options.faults, 1):
            print(f"fault {number}: {planned.kind}:{planned.target} for {planned.seconds:.0f} s")
        return 0
    # SIGTERM also ends the present fault, and removes the applications.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if options.check:
        entries, complete = history.read(options.history), True
        print(*(goals.line(None, fault, entries) for fault in entries if isinstance(fault, Fault)), sep="\n")
    else:
        with History(options.history) as recorded:
            complete = run(options, recorded)
        entries = recorded.entries()
    for status in goals.wrong_statuses(entries):
        print(f"the status that began at {status.start:.1f} in the history said healthy while requests failed")
    results = goals.check_untimed(entries) if options.untimed else goals.check(entries)
    print(f"\n{goals.table(results)}")
    return 0 if complete and all(goal.met for goal in results) else 1


if __name__ == "__main__":
    sys.exit(main())
