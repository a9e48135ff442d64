"""The watchdog and the watch on an overloaded machine, on simulated time."""

import socket
import unittest
from unittest import mock

from mesostack_node import systemd
from mesostack_node.watch import hangs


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
    def test_a_round_gets_more_time_only_on_an_overloaded_machine(self) -> None:
        for usual, is_overloaded, seconds in (5, False, 5), (5, True, 100), (90, True, 600):
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as server:
                server.bind("")
                server.settimeout(5)
                with (
                    mock.patch.object(systemd, "_ADDRESS", server.getsockname()),
                    mock.patch.object(systemd, "is_overloaded", return_value=is_overloaded),
                ):
                    systemd.notify(usual)
                self.assertEqual(server.recv(100).decode().split(), ["READY=1", "WATCHDOG=1", f"WATCHDOG_USEC={seconds}000000"])

    def test_a_busy_service_gets_ten_minutes_only_on_an_overloaded_machine(self) -> None:
        self.assertEqual(seconds_of_busy_service(is_overloaded=False), 180)
        self.assertEqual(seconds_of_busy_service(is_overloaded=True), 600)

    def test_a_machine_is_overloaded_if_the_last_minute_has_exceeded_its_processors(self) -> None:
        for loads, expected in ((1.9, 9, 9), False), ((2.1, 0, 0), True):
            with mock.patch("os.getloadavg", return_value=loads), mock.patch("os.cpu_count", return_value=2):
                self.assertEqual(systemd.is_overloaded(), expected, loads)
