"""The steps of the part `aging`. They run in the folder of the cluster's mesostack.toml, and add to its folder `measurements`."""

import argparse
import sys
from dataclasses import replace
from pathlib import Path

from cluster import Cluster, Failure

from . import forecast, lowering, measurement, report, survey, verdict
from .kinds import Kind, rounds_in_test
from .work import Work

_MEASUREMENTS = Path("measurements")


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="aging", description=__doc__)
    parser.add_argument("--program", default="mesostack", help="the mesostack program")
    parser.add_argument("--zone", default="devcloud", help="the name of the cluster's zone")
    parser.add_argument("--watcher", type=int, default=0, help="the process of `heal --watch`")
    steps = parser.add_subparsers(dest="step", required=True)
    steps.add_parser("prepare", help="deploy the applications, and measure").add_argument("download", help="the URL for runs")
    repeat = steps.add_parser("repeat", help="do a kind of work, and measure after N and 2N rounds")
    repeat.add_argument("kind", type=Kind)
    repeat.add_argument("runs", type=int, help="N of the fastest kinds")
    steps.add_parser("before-lowering", help="let the limit of Marathon's heap act, add old entries, and measure")
    steps.add_parser("after-lowering", help="let the bounds act, and measure")
    steps.add_parser("verdict", help="print the slopes and the bounds; fails if a quantity grows without a bound")
    steps.add_parser("forecast", help="print when the load reaches each limit; fails for ten years or less")
    return parser.parse_args()


def act(options: argparse.Namespace) -> None:
    cluster = Cluster(options.program, options.zone)
    work = Work(cluster)

    def settle_and_measure(kind: Kind | None = None, rounds: int = 0) -> None:
        work.settle()
        survey.run_upkeep(cluster)
        measurement.append(_MEASUREMENTS, survey.measure(cluster, options.watcher, kind, rounds))

    match options.step:
        case "prepare":
            work.prepare(options.download)
            work.round(Kind.JOBS)
            settle_and_measure()
        case "repeat":
            half = rounds_in_test(options.kind, options.runs)
            for done in range(1, 2 * half + 1):
                work.round(options.kind)
                if done % half == 0:
                    settle_and_measure(options.kind, done)
                    print(f"measured after round {done}", flush=True)
        case "before-lowering":
            work.round(Kind.JOBS)
            settle_and_measure()
            lowering.let_heap_limit_act(cluster)
            lowering.add_old_entries(cluster)
            measurement.append(_MEASUREMENTS, replace(survey.measure(cluster, options.watcher), follows_heap_limit=True))
        case "after-lowering":
            lowering.let_bounds_act(cluster)
            # In 0.1.6, the next job deletes the expired tickets.
            work.round(Kind.JOBS)
            settle_and_measure()


def judge(step: str) -> bool:
    judgement = verdict.judge(measurement.read_all(_MEASUREMENTS))
    if step == "verdict":
        print(report.slopes(judgement), report.bounds(judgement), report.classes(judgement), sep="\n\n")
        return judgement.passes
    outlooks = forecast.outlooks(judgement.rows)
    print(report.outlooks(outlooks), report.blind_spot(judgement), report.first_limit(outlooks), sep="\n\n")
    return forecast.meets_goal(outlooks)


def main() -> int:
    options = arguments()
    if options.step in ("verdict", "forecast"):
        return 0 if judge(options.step) else 1
    try:
        act(options)
    except Failure as failure:
        print(failure, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
