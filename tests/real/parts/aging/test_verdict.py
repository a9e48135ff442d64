"""Shows with small measurements that each kind of growth fails, and that a bound counts only if it was seen at work."""

import tempfile
import unittest
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from . import forecast, lists, measurement, report
from .bounds import EXPIRED_TICKET
from .kinds import Kind
from .measurement import Instances, Measurement, Process, Tree
from .places import folder_of
from .probes import files
from .quantities import Unit
from .verdict import Verdict, judge

N = 10
MARATHON = "master-1 marathon.service java"
EXECUTORS = "agent-1:/var/lib/mesos/agent/slaves/S0/frameworks/0000/executors"
MB = 1 << 20


def series(after: Callable[[int], Measurement], kind: Kind = Kind.RUNS) -> list[Measurement]:
    """Returns the measurements before the work, and after N and 2N rounds."""
    return [after(0), *(replace(after(rounds), kind=kind, rounds=rounds) for rounds in (N, 2 * N))]


def paths(tree: Tree, after: Callable[[int], dict[str, int]], kind: Kind = Kind.RUNS) -> list[Measurement]:
    return series(lambda rounds: Measurement(trees={tree: after(rounds)}), kind)


def process(memory: int = 10 * MB, open_files: int = 5, pid: int = 7) -> Measurement:
    return Measurement(processes=[Process(MARATHON, pid, memory, open_files)])


def heap(objects: int, size: int, pid: int = 7) -> Measurement:
    return replace(process(pid=pid), heaps={MARATHON: {"Queue": Instances(objects, size), "Other": Instances(1, 30 * MB)}})


def versions(first: int, end: int) -> dict[str, int]:
    return {f"/marathon/state/group/2/root/2027-01-01T00:00:00.{number:03}Z": 100 for number in range(first, end)}


def tickets(count: int, name: str = "a" * 32) -> dict[str, int]:
    return {f"/mesostack-jobs/{1_800_000_000 + number}-{name}": 16 for number in range(count)}


def failures(measurements: list[Measurement]) -> set[tuple[Unit, Verdict]]:
    return {(row.quantity.unit, row.verdict) for row in judge(measurements).rows if not row.passes}


def first_day(measurements: list[Measurement]) -> int | None:
    return forecast.outlooks(judge(measurements).rows)[0].day


class Growth(unittest.TestCase):
    def test_unchanged_measurements_pass(self) -> None:
        self.assertTrue(judge(paths(Tree.FILES, lambda _: {"agent-1:/etc/hosts": 10})).passes)

    def test_no_work_fails(self) -> None:
        self.assertFalse(judge([Measurement()]).passes)

    def test_unknown_entries_that_grow_fail_in_each_tree(self) -> None:
        units = {Tree.ZNODES: Unit.ZNODES, Tree.FILES: Unit.FILES, Tree.LISTS: Unit.MEMBERS, Tree.CLOUD: Unit.RESOURCES}
        for tree, unit in units.items():
            measurements = paths(tree, lambda rounds: {f"/unknown/{number}": 0 for number in range(rounds)})
            self.assertEqual(failures(measurements), {(unit, Verdict.GROWS)})
            self.assertFalse(judge(measurements).passes)

    def test_a_file_that_gets_longer_fails(self) -> None:
        measurements = paths(Tree.FILES, lambda rounds: {"agent-1:/var/log/new.log": 50 * rounds})
        self.assertEqual(failures(measurements), {(Unit.FILE_BYTES, Verdict.GROWS)})

    def test_steady_growth_is_no_noise(self) -> None:
        self.assertEqual(failures(paths(Tree.ZNODES, lambda rounds: {"/a": rounds})), {(Unit.ZNODE_BYTES, Verdict.GROWS)})
        growths = [replace(process(open_files=rounds), kind=Kind.GROWTH, rounds=rounds) for rounds in (2, 4)]
        self.assertEqual(failures([process(open_files=0), *growths, process(open_files=4)]), {(Unit.OPEN_FILES, Verdict.GROWS)})

    def test_a_bound_on_the_number_of_files_does_not_excuse_a_longer_file(self) -> None:
        measurements = paths(Tree.FILES, lambda rounds: {"client:/mesostack/mesos/1.jsonl": 50 * rounds})
        self.assertIn((Unit.FILE_BYTES, Verdict.GROWS), failures(measurements))

    def test_growth_that_ends_in_the_first_half_is_flat(self) -> None:
        self.assertTrue(
            judge(paths(Tree.ZNODES, lambda rounds: {f"/cache/{number}": 9 for number in range(min(rounds, N))})).passes
        )

    def test_new_names_and_buckets_are_no_growth(self) -> None:
        def stored(rounds: int) -> dict[str, int]:
            buckets = {f"/marathon/state/instance/{number:x}": 0 for number in range(rounds // 2)}
            return buckets | {f"/marathon/state/instance/{rounds // 2:x}/web.instance-{rounds}": 500}

        self.assertTrue(judge(paths(Tree.ZNODES, stored)).passes)

    def test_open_files_and_memory_fail_beyond_their_noise(self) -> None:
        self.assertEqual(failures(series(lambda rounds: process(open_files=rounds))), {(Unit.OPEN_FILES, Verdict.GROWS)})
        self.assertEqual(failures(series(lambda rounds: process(memory=rounds * MB))), {(Unit.MEMORY, Verdict.GROWS)})
        self.assertEqual(failures(series(lambda rounds: process(memory=rounds * 1000, open_files=rounds // N))), set())

    def test_open_files_that_the_same_process_closes_later_are_no_leak(self) -> None:
        work = series(lambda rounds: process(open_files=rounds))
        self.assertTrue(judge([*work, process(open_files=N)]).passes)
        self.assertFalse(judge([*work, process(open_files=2 * N)]).passes)
        self.assertFalse(judge([*work, process(open_files=N, pid=8)]).passes)

    def test_only_an_election_may_restart_a_service(self) -> None:
        self.assertEqual(failures(series(lambda rounds: process(pid=rounds))), {(Unit.PROCESSES, Verdict.RESTARTED)})
        self.assertEqual(failures(series(lambda rounds: process(pid=rounds), Kind.ELECTIONS)), set())


class Bounds(unittest.TestCase):
    def test_versions_that_stay_fail(self) -> None:
        measurements = paths(Tree.ZNODES, lambda rounds: versions(0, 2 * rounds))
        self.assertEqual(failures(measurements), {(Unit.ZNODES, Verdict.GROWS), (Unit.ZNODE_BYTES, Verdict.GROWS)})

    def test_versions_may_swing_below_their_bound(self) -> None:
        self.assertTrue(judge(paths(Tree.ZNODES, lambda rounds: versions(rounds, rounds + 4 + rounds // N))).passes)

    def test_a_flat_quantity_above_its_bound_fails(self) -> None:
        self.assertFalse(judge(paths(Tree.ZNODES, lambda rounds: versions(rounds, rounds + 7))).passes)

    def test_a_bound_that_has_deleted_nothing_excuses_no_growth(self) -> None:
        measurements = paths(Tree.ZNODES, lambda rounds: versions(0, rounds // N))
        self.assertEqual(failures(measurements), {(Unit.ZNODES, Verdict.UNPROVEN), (Unit.ZNODE_BYTES, Verdict.UNPROVEN)})

    def test_a_bound_of_time_counts_when_old_entries_go(self) -> None:
        work = paths(Tree.ZNODES, tickets)
        before = Measurement(trees={Tree.ZNODES: tickets(2 * N) | tickets(3, EXPIRED_TICKET)})
        self.assertFalse(judge(work).passes)
        self.assertFalse(judge([*work, before, before]).passes)
        self.assertTrue(judge([*work, before, Measurement(trees={Tree.ZNODES: tickets(2 * N)})]).passes)

    def test_a_low_gc_delay_does_not_excuse_the_sandboxes_of_runs(self) -> None:
        def passes(name: str) -> bool:
            work = paths(Tree.FILES, lambda rounds: {f"{EXECUTORS}/{name.format(number)}": 0 for number in range(rounds)})
            return judge([*work, replace(work[-1], kind=None), Measurement()]).passes

        self.assertTrue(passes("web.instance-{}"))
        self.assertFalse(passes("report-run-{:08x}.instance-1"))

    def test_the_sandboxes_of_many_ended_applications_exceed_their_bound(self) -> None:
        work = paths(Tree.FILES, lambda rounds: {f"{EXECUTORS}/new{number}.instance-1": 0 for number in range(rounds)})
        self.assertFalse(judge([*work, replace(work[2], kind=None), replace(work[1], kind=None)]).passes)


class Forecast(unittest.TestCase):
    def test_two_versions_a_run_fill_the_list_in_45_days(self) -> None:
        measurements = paths(Tree.ZNODES, lambda rounds: versions(0, 2 * rounds))
        found = forecast.outlooks(judge(measurements).rows)
        self.assertFalse(forecast.meets_goal(found))
        self.assertIn("after 45 days: children in one list", report.first_limit(found))

    def test_a_slow_leak_meets_the_goal_but_not_the_verdict(self) -> None:
        judgement = judge(paths(Tree.ZNODES, lambda rounds: versions(0, rounds), Kind.BACKUPS))
        self.assertTrue(forecast.meets_goal(forecast.outlooks(judgement.rows)))
        self.assertFalse(judgement.passes)

    def test_a_heap_has_to_last_from_one_upgrade_to_the_next(self) -> None:
        def leaking(size: int) -> list[Measurement]:
            return series(lambda rounds: heap(rounds, size * rounds))

        self.assertEqual(failures(leaking(1000)), {(Unit.HEAP, Verdict.UNPROVEN)})
        restart = heap(0, 0, pid=8)
        self.assertTrue(judge([*leaking(1000), restart]).passes)
        self.assertIsNone(first_day([*leaking(1000), restart]))
        self.assertEqual(forecast.outlooks(judge([*leaking(1000), restart]).rows)[0].day_without_upgrades, 119)
        self.assertEqual(first_day([*leaking(10_000), restart]), 12)

    def test_the_limit_of_a_heap_counts_when_it_has_restarted_marathon(self) -> None:
        def meets_goal(pid: int, size: int = 10_000) -> bool:
            last = replace(heap(0, 0, pid), follows_heap_limit=True)
            return forecast.meets_goal(forecast.outlooks(judge([*series(lambda n: heap(n, size * n)), last]).rows))

        self.assertTrue(meets_goal(pid=8))
        self.assertFalse(meets_goal(pid=7))
        self.assertFalse(meets_goal(pid=8, size=200_000))

    def test_a_heap_is_flat_after_its_warm_up_unless_one_object_grows(self) -> None:
        self.assertTrue(judge(series(lambda rounds: heap(100 * min(rounds, N) + rounds // N, 1000 * rounds))).passes)
        self.assertFalse(judge(series(lambda rounds: heap(1, 2000 * rounds))).passes)

    def test_each_table_is_printed(self) -> None:
        judgement = judge(series(lambda rounds: heap(rounds, 1000 * rounds)))
        self.assertIn(f"| {MARATHON} | bytes of heap | runs | 10 |", report.slopes(judgement))
        self.assertIn("| Queue | 1.0 | 1,000 |", report.classes(judgement))
        self.assertIn("not seen at work", report.bounds(judgement))
        self.assertIn("after 119 days", report.outlooks(forecast.outlooks(judgement.rows)))
        self.assertIn("205 to 205 kB", report.blind_spot(judgement))


class Reading(unittest.TestCase):
    def test_a_folder_has_no_ids_and_keeps_its_node(self) -> None:
        path = "agent-1:/run/0b1f6c1e-51c2-4a4e-9d3c-7f00aa11bb22-S3/a-run-1f0c93ab/2027-01-05T03:15:00.120Z/file"
        self.assertEqual(folder_of(path), "agent-1:/run/*-S*/a-run-*/*/")

    def test_all_members_of_lists_are_found(self) -> None:
        state = {"frameworks": [{"id": "f", "tasks": [{"id": {"value": "t"}}, "x"]}]}
        self.assertEqual(list(lists.members(state, "")), ["/frameworks/f", "/frameworks/f/tasks/t", "/frameworks/f/tasks/1"])

    def test_measurements_are_read_as_they_were_written(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            written = [replace(one, trees={Tree.FILES: {"a:/b": 1}}) for one in series(lambda rounds: heap(rounds, rounds))]
            for one in written:
                measurement.append(Path(folder), one)
            self.assertEqual(measurement.read_all(Path(folder)), written)
            self.assertEqual(files.walk(folder), {str(path): path.stat().st_size for path in Path(folder).iterdir()})
