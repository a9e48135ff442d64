"""Shows with small histories that each goal can be met, and can be missed."""

import tempfile
import unittest
from pathlib import Path

import goals
import history
import schedule
from history import CLIENTS, DATABASE, KEPT, MARATHON, MESOS, SINGLE, WEB, Entry, Fault, History, Request, Rows, Status

APPLICATION, SERVICES, RECOVERY, ROWS, STATUS, HELP = range(6)


def run(*more: Entry, kind: str = "cut-nodes", problems: tuple[str, ...] = ()) -> list[Entry]:
    """Returns a history that meets all goals, with further entries. Its fault lasts from 100 to 200."""
    return [
        Fault(1, kind, "master-1", [], "", 100, 200, 250, list(problems)),
        *(Request(client, 101, 102, "200", 1 if client == DATABASE else None) for client in CLIENTS),
        Status(90, 91, True, []),
        Rows(300, [1]),
        *more,
    ]


def failed(client: str, *starts: float) -> list[Request]:
    return [Request(client, start, start + 0.1, "503") for start in starts]


def missed(entries: list[Entry]) -> list[int]:
    return [number for number, goal in enumerate(goals.check(entries)) if not goal.met]


class Goals(unittest.TestCase):
    def test_an_untimed_run_ignores_slow_requests_but_not_a_wrong_status_or_a_problem(self) -> None:
        def met(entries: list[Entry]) -> list[bool]:
            return [goal.met for goal in goals.check_untimed(entries)]

        slow: list[Entry] = [Status(110, 120, True, []), Request(WEB, 111, 116, "TimeoutError"), *failed(WEB, 121, 190)]
        self.assertEqual(met(run(*slow)), [True, True, True])
        self.assertEqual(met(run(*slow, *failed(WEB, 112), problems=("requests still fail",))), [True, False, False])

    def test_failures_just_within_the_goals_meet_them(self) -> None:
        self.assertEqual(missed(run(*failed(WEB, 100, 114.9), *failed(MESOS, 100, 129.9), *failed(SINGLE, 100, 209.9))), [])

    def test_two_failures_that_are_15_s_apart_miss_the_goal_of_the_application(self) -> None:
        self.assertEqual(missed(run(*failed(WEB, 100, 115))), [APPLICATION])
        self.assertEqual(missed(run(*failed(WEB, 100), *failed(KEPT, 115))), [APPLICATION])

    def test_mesos_and_marathon_each_have_30_s(self) -> None:
        for client in (MESOS, MARATHON):
            self.assertEqual(missed(run(*failed(client, 100, 130))), [SERVICES])

    def test_a_request_that_was_open_at_the_start_of_a_fault_belongs_to_the_fault(self) -> None:
        self.assertEqual(missed(run(Request(WEB, 99, 104, "TimeoutError"), *failed(WEB, 114))), [APPLICATION])

    def test_a_failure_of_any_client_10_s_after_the_end_misses_the_recovery(self) -> None:
        for client in CLIENTS:
            self.assertEqual(missed(run(*failed(client, 210))), [RECOVERY])

    def test_an_acknowledged_row_that_any_later_read_lacks_is_lost(self) -> None:
        self.assertEqual(missed(run(Request(DATABASE, 110, 111, "200", 2))), [ROWS])
        self.assertEqual(missed(run(Rows(260, []))), [ROWS])

    def test_a_row_may_be_missing_without_an_acknowledgement_or_before_it(self) -> None:
        self.assertEqual(missed(run(Request(DATABASE, 110, 111, "503", 2), Rows(101.5, []))), [])

    def test_rows_that_were_never_read_count_as_lost(self) -> None:
        self.assertEqual(missed([entry for entry in run() if not isinstance(entry, Rows)]), [ROWS])

    def test_a_healthy_status_is_wrong_if_a_request_fails_while_it_runs(self) -> None:
        for client in (WEB, KEPT, MESOS, MARATHON):
            self.assertEqual(missed(run(Status(110, 111, True, []), *failed(client, 110.5))), [STATUS])

    def test_a_status_is_right_if_it_is_unhealthy_or_the_failure_is_not_within_its_run(self) -> None:
        self.assertEqual(missed(run(Status(110, 111, False, []), *failed(WEB, 110.5))), [])
        self.assertEqual(missed(run(Status(110, 111, True, []), *failed(WEB, 109.95, 110.95), *failed(SINGLE, 110.5))), [])

    def test_only_the_recovery_and_the_rows_count_for_the_router(self) -> None:
        during: list[Entry] = [Status(110, 111, True, []), *failed(WEB, 110.5, 150), *failed(MESOS, 100, 150)]
        self.assertEqual(missed(run(*during, kind="router")), [])
        self.assertEqual(missed(run(*during, *failed(WEB, 210), Rows(260, []), kind="router")), [RECOVERY, ROWS])

    def test_an_upgrade_excuses_only_the_clients_that_it_interrupts_itself(self) -> None:
        self.assertEqual(missed(run(*failed(MARATHON, 100, 240), kind="upgrade-masters")), [])
        self.assertEqual(missed(run(*failed(MARATHON, 100, 240), kind="upgrade-agents")), [SERVICES, RECOVERY])
        self.assertEqual(missed(run(*failed(WEB, 100, 240), kind="upgrade-masters")), [APPLICATION, RECOVERY])

    def test_a_service_that_was_not_restarted_fails_the_run(self) -> None:
        self.assertEqual(missed(run(problems=("java is still stopped",))), [HELP])

    def test_a_client_that_sends_nothing_fails_the_run(self) -> None:
        self.assertEqual(missed([one for one in run() if not (isinstance(one, Request) and one.client == KEPT)]), [HELP])
        self.assertEqual(missed([]), [ROWS, STATUS])

    def test_the_file_of_a_history_has_all_its_entries(self) -> None:
        with tempfile.TemporaryDirectory() as folder, History(Path(folder, "history.jsonl")) as written:
            for entry in run():
                written.add(entry)
            self.assertEqual(history.read(Path(folder, "history.jsonl")), run())


class Schedule(unittest.TestCase):
    def test_the_seed_decides_the_faults(self) -> None:
        kinds = list(schedule.KINDS)
        self.assertEqual(schedule.choose(1, 50, kinds), schedule.choose(1, 50, kinds))
        self.assertNotEqual(schedule.choose(1, 50, kinds), schedule.choose(2, 50, kinds))

    def test_50_faults_have_each_kind_and_three_long_ones(self) -> None:
        for seed in range(20):
            faults = schedule.choose(seed, 50, list(schedule.KINDS))
            self.assertEqual({fault.kind for fault in faults}, set(schedule.KINDS))
            self.assertEqual(sum(fault.seconds == schedule.LONG_SECONDS for fault in faults), 3)
