"""The program `team_secrets`, as three masters and an agent on loopback. A small server takes the place of the gateway."""

import json
import os
import pwd
import socket
import sys
import tempfile
import unittest
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict
from pathlib import Path
from typing import Any
from unittest import mock

from mesostack_node import unix_requests
from mesostack_node.group_filter import team_secrets
from mesostack_node.group_filter.groups import Group, RefusedError, Request
from mesostack_node.team_secrets import store
from mesostack_node.team_secrets.settings import Agent, Master, Settings
from mesostack_node.team_secrets.store import Entry, Store
from mesostack_node.teams import Team, User
from servers import TIMEOUT, Handler, Server, free_ports, process, until

MASTERS, AGENT, STRANGER = ["127.0.0.11", "127.0.0.12", "127.0.0.13"], "127.0.0.21", "127.0.0.22"
USER = pwd.getpwuid(os.getuid()).pw_name


def encoded(text: str) -> str:
    return b64encode(text.encode()).decode()


class Gateway(Handler):
    def do_GET(self) -> None:
        self.reply(200, json.dumps({"slaves": [{"pid": f"slave(1)@{AGENT}:5051", "hostname": "mesos-agent-1"}]}))


class Cluster(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.root = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.gateway, self.port = self.stack.enter_context(Server(Gateway)), free_ports(1)[0]
        of_operators = {"changes": 1, "by_name": {"earlier": [{"users": [USER, "bank"], "base64": encoded("operator")}]}}
        (self.root / "secrets.json").write_text(json.dumps({"of_tasks": of_operators}))
        self.running: dict[str, ExitStack] = {}
        for address in [*MASTERS, AGENT]:
            self.start(address)

    def start(self, address: str) -> None:
        own, file = self.root / address, str(self.root / "secrets.json")
        own.mkdir(exist_ok=True)
        master = Master(file, f"{own}/socket", USER, f"127.0.0.1:{self.gateway.port}", file, 20, 100, 1000)
        agent = Agent(f"{own}/files", f"{own}/called", [])
        roles = (master, None) if address in MASTERS else (None, agent)
        (own / "settings.json").write_text(json.dumps(asdict(Settings(address, MASTERS, self.port, f"{own}/store", *roles))))
        (own / "socket").unlink(missing_ok=True)
        self.running[address] = self.stack.enter_context(ExitStack())
        self.running[address].enter_context(process(sys.executable, "-m", "mesostack_node.team_secrets", own / "settings.json"))
        until("the program listens", lambda: socket.create_connection((address, self.port)).close() is None)  # type: ignore[func-returns-value]
        until("the master takes requests", lambda: address not in MASTERS or (own / "socket").exists())

    def ask(self, changes: dict[str, str | None] | None = None, master: int = 0) -> Any:
        values = changes and {f"{USER}/{name}": value and encoded(value) for name, value in changes.items()}
        return unix_requests.ask(str(self.root / MASTERS[master] / "socket"), {"users": [USER], "changes": values}, TIMEOUT)

    def file(self, name: str, address: str = AGENT) -> str | None:
        path = self.root / address / "files" / USER / name
        return path.read_text() if path.exists() else None

    def test_a_change_has_reached_the_agent_when_it_is_answered(self) -> None:
        self.assertEqual(self.ask({"a": "first"}), {"changed": True, "silent_agents": []})
        self.assertEqual(self.file("a"), "first")
        self.assertEqual((self.root / AGENT / "files" / USER / "a").stat().st_mode & 0o777, 0o400)
        self.assertEqual((self.root / AGENT / "store").stat().st_mode & 0o777, 0o700)
        self.assertFalse(self.ask({"a": "first"}, master=1)["changed"])
        self.assertTrue(self.ask({"a": None}, master=2)["changed"])
        self.assertIsNone(self.file("a"))

    def test_a_team_lists_and_removes_also_the_secrets_of_operators(self) -> None:
        self.ask({"a": "first"})
        self.assertEqual(self.ask(master=1)["sizes"], {f"{USER}/earlier": 8, f"{USER}/a": 5})
        self.ask({"earlier": None})
        self.assertEqual(self.ask(master=2)["sizes"], {f"{USER}/a": 5})

    def test_changes_at_three_masters_at_once_lose_none(self) -> None:
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(lambda at: self.ask({f"n{at}": str(at), "same": str(at)}, at % 3), range(12)))
        self.assertEqual([self.file(f"n{at}") for at in range(12)], list(map(str, range(12))))
        self.assertEqual(len({(self.root / node / "store" / USER / "same").read_text() for node in [*MASTERS, AGENT]}), 1)

    def test_an_absent_agent_gets_changes_and_removals_and_brings_no_secret_back(self) -> None:
        self.ask({"a": "first", "b": "first"})
        self.running[AGENT].close()
        self.assertEqual(self.ask({"a": "second", "b": None})["silent_agents"], ["mesos-agent-1"])
        self.start(AGENT)
        until("the agent has the changes", lambda: (self.file("a"), self.file("b")) == ("second", None))
        self.assertNotIn(f"{USER}/b", self.ask()["sizes"])

    def test_a_minority_of_masters_changes_nothing(self) -> None:
        self.running[MASTERS[2]].close()
        self.assertTrue(self.ask({"a": "first"})["changed"])
        self.running[MASTERS[1]].close()
        self.assertIn("nothing was changed, since no majority", self.ask({"a": "second"})["failure"])
        self.assertEqual(self.file("a"), "first")

    def test_new_masters_get_the_secrets_from_an_agent(self) -> None:
        self.ask({"a": "first"})
        for address in MASTERS:
            self.running[address].close()
            (self.root / address).rename(self.root / f"lost-{address}")
        for address in MASTERS:
            self.start(address)
        until("the masters have the secret", lambda: f"{USER}/a" in self.ask()["sizes"])

    def test_only_an_agent_that_mesos_has_admitted_is_called_and_only_masters_are_answered(self) -> None:
        self.start(STRANGER)
        self.ask({"a": "first"})
        (self.root / AGENT / "called").unlink()
        until("the agent is called again", (self.root / AGENT / "called").exists)
        self.assertEqual([self.file("a", STRANGER), (self.root / STRANGER / "called").exists()], [None, False])
        with socket.create_connection((MASTERS[0], self.port), TIMEOUT, (AGENT, 0)) as connection:
            self.assertEqual(connection.recv(1), b"")

    def test_a_change_beyond_the_teams_users_or_limits_is_refused_whole(self) -> None:
        many = {f"{USER}/n{at}": encoded("x") for at in range(20)}
        for changes, words in [
            ({"bank/a": encoded("x")}, "no user of the team"),
            ({f"{USER}/../bank/a": encoded("x")}, "no name of a secret"),
            ({f"{USER}/.new": encoded("x")}, "no name of a secret"),
            ({f"{USER}/{'a' * 31}": encoded("x")}, "no name of a secret"),
            ({f"{USER}/a": ""}, "1 to 100 bytes"),
            ({f"{USER}/a": encoded("x" * 101)}, "1 to 100 bytes"),
            ({f"{USER}/a": "not Base64"}, "Base64"),
            (many, "at most 20 secrets"),
            (dict.fromkeys(list(many)[:10], encoded("x" * 100)), "1000 bytes in all"),
        ]:
            request = {"users": [USER], "changes": {f"{USER}/good": encoded("x")} | changes}
            self.assertIn(words, unix_requests.ask(str(self.root / MASTERS[0] / "socket"), request, TIMEOUT)["refusal"])
        self.assertEqual(list(self.ask()["sizes"]), [f"{USER}/earlier"])

    def test_a_team_above_its_limits_can_still_replace_a_value(self) -> None:
        by_name = {f"n{at}": [{"users": [USER], "base64": encoded("first")}] for at in range(30)}
        (self.root / "secrets.json").write_text(json.dumps({"of_tasks": {"changes": 2, "by_name": by_name}}))
        self.assertTrue(self.ask({"n0": "other"})["changed"])
        self.assertIn("refusal", self.ask({"further": "x"}))

    def test_the_filter_passes_only_known_requests(self) -> None:
        settings = mock.Mock(secrets_path="/s", secrets_socket=str(self.root / MASTERS[0] / "socket"))
        team, of_user = Team("shop", [User(USER, 0)], [], [], {}), [("user", USER)]
        team_secrets.answer(settings, Group(("shop",)), team, Request("POST", "/s/set/a", of_user, {"base64": encoded("first")}))
        removal = Request("POST", "/s/remove/a", of_user, None)
        self.assertRaises(RefusedError, team_secrets.answer, settings, Group(("shop", "preview")), team, removal)
        self.assertEqual(self.file("a"), "first")
        for request in [
            Request("POST", "/s/set/a", [], {"base64": "eA=="}),
            Request("POST", "/s/set/a", of_user, {"base64": None}),
            Request("POST", "/s/set/a", [("user", "bank")], {"base64": "eA=="}),
            Request("GET", "/s/remove/a", of_user, None),
            Request("POST", "/s/remove/../a", of_user, None),
        ]:
            self.assertRaises(RefusedError, team_secrets.answer, settings, Group(("shop",)), team, request)
        self.assertEqual(self.file("a"), "first")


class Entries(unittest.TestCase):
    def test_a_stamp_is_above_that_of_a_master_whose_clock_is_ahead(self) -> None:
        ahead = "0" + "9" * 19 + "ffffffff"
        self.assertGreater(store.stamp_after(ahead), ahead)

    def test_only_the_newest_removals_stay(self) -> None:
        with tempfile.TemporaryDirectory() as folder, mock.patch.object(store, "_MAX_REMOVALS", 3):
            entries = {f"shop/n{at}": Entry(f"{at}", None) for at in range(1, 9)} | {"shop/a": Entry("0", "eA==")}
            Store(Path(folder), None).merge(entries | {"bank/a": Entry("0", None), "shop/b": Entry("0", None, True)})
            self.assertEqual(
                sorted(Store(Path(folder), None).stamps()), ["bank/a", "shop/a", "shop/b", "shop/n6", "shop/n7", "shop/n8"]
            )
