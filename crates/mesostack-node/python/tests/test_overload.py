"""The watchdog and the watch on an overloaded machine, on simulated time."""

import socket
import unittest
from contextlib import suppress
from unittest import mock

from mesostack_node import systemd
from mesostack_node.watch import hangs


def last_message_of_endless_round(*, is_overloaded: bool) -> int:
    """Returns the second at which systemd last hears from a program whose first round lasts for an hour."""
    seconds: list[int] = []
    with (
        mock.patch("time.sleep", side_effect=[None] * 3600) as sleep,
        mock.patch("time.monotonic", lambda: sleep.call_count),
        mock.patch("threading.Thread") as thread,
        mock.patch.object(systemd, "is_overloaded", return_value=is_overloaded),
        mock.patch.object(systemd, "notify", lambda _: seconds.append(sleep.call_count)),
        suppress(StopIteration),
    ):
        systemd.Watchdog()
        thread.call_args.kwargs["target"]()
    return seconds[-1]


def seconds_of_busy_service(*, is_overloaded: bool) -> int:
    """Returns the seconds after which a service is killed that computes and never answers."""
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        mock.patch("select.select", return_value=([], [], [])) as select,
        mock.patch.object(hangs, "_states", return_value={"R"}),
        mock.patch.object(systemd, "is_overloaded", return_value=is_overloaded),
    ):
        hangs.hung_processes("127.0.0.1", hangs.Check("unit", server.getsockname()[1], "?", 1, 5, None), set)
    return select.call_count


class Overload(unittest.TestCase):
    def test_a_round_gets_ten_minutes_only_on_an_overloaded_machine(self) -> None:
        self.assertEqual(last_message_of_endless_round(is_overloaded=False), 0)
        self.assertEqual(last_message_of_endless_round(is_overloaded=True), 599)

    def test_a_program_that_has_started_slowly_asks_for_a_longer_limit_under_load(self) -> None:
        for start, is_overloaded, seconds in (20, True, 60), (20, False, 5), (1, True, 5), (900, True, 600):
            with (
                mock.patch.dict("os.environ", WATCHDOG_USEC="5000000"),
                mock.patch("threading.Thread"),
                mock.patch.object(systemd, "process_age", return_value=start),
                mock.patch.object(systemd, "is_overloaded", return_value=is_overloaded),
                mock.patch.object(systemd, "notify") as notify,
            ):
                systemd.Watchdog()
            self.assertIn(f"WATCHDOG_USEC={seconds}000000", notify.call_args.args[0].split())

    def test_a_busy_service_gets_ten_minutes_only_on_an_overloaded_machine(self) -> None:
        self.assertEqual(seconds_of_busy_service(is_overloaded=False), 180)
        self.assertEqual(seconds_of_busy_service(is_overloaded=True), 600)

    def test_a_lasting_load_and_a_sudden_load_count(self) -> None:
        for text, expected in ("1.9 9 9 3/80 7", False), ("2.1 0 0 1/80 7", True), ("0.1 0 0 4/80 7", True):
            with mock.patch("pathlib.Path.read_text", return_value=text), mock.patch("os.cpu_count", return_value=2):
                self.assertEqual(systemd.is_overloaded(), expected, text)
