"""The sessions of a team's login: the gateway's judgement, and the agents' server with real processes and users."""

import json
import os
import shutil
import signal
import socket
import struct
import tempfile
import unittest
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import asdict
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from mesostack_node.confinement import output, ports
from mesostack_node.confinement.frames import Connection, Kind
from mesostack_node.confinement.settings import Settings
from mesostack_node.group_filter import team_tasks
from mesostack_node.group_filter.groups import RefusedError, Request
from mesostack_node.teams import Team, User
from separations import WITHOUT_LABELS
from servers import SOURCE, TIMEOUT, free_ports, process, until
from test_teams import LIMITS, MONITOR, SHOP, WEB, Marathon

UUID = "d44be01f-fa86-11f1-98a3-75729e1f4489"
TEAMS = [Team("shop", [User("shop", 2001)], [], [], {}), Team("bank", [User("bank", 2002)], [], [], {})]
# The Python of nodes, which other users can read.
PYTHON = "/usr/bin/python3"
SERVER = """
import json, pathlib, sys
from mesostack_node import typed_json
from mesostack_node.confinement import server, settings
file = pathlib.Path(sys.argv[1])
server.create(typed_json.read(settings.Settings, json.loads(file.read_text())), file, "127.0.0.1").serve_forever()
"""
OF_ROOT = Team("root", [User("root", 0)], [], [], {})
# A network whose firewall maps the port 80 to the port 81, as an agent maps the ports of containers.
OWN_NETWORK = f"""
ip link set lo up
nft 'table ip t {{ chain c {{ type nat hook output priority -100; tcp dport 80 redirect to 81; }}; }}'
exec {PYTHON} -c 'import socket, time; both = [socket.create_server(("", port)) for port in (80, 81)]; time.sleep(600)'
"""
UPPER_CASE = """
import socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while client := server.accept()[0]:
    client.sendall(client.makefile("rb").read().upper())
    client.close()
"""


def has_ended(folder: Path) -> bool:
    return not folder.exists() or ") Z" in (folder / "stat").read_text()


def task_id(application: str) -> str:
    return f"{application}.instance-{UUID}._app.1"


class Gateway(unittest.TestCase):
    def sent(self, *query: tuple[str, str], line: str = "POST exec") -> Request:
        method, page = line.split()
        request = Request(method, f"/agent/10.0.0.1/{page}", list(query), {"team": "bank", "command": ["sh"]})
        present = [
            definition | {"id": f"/shop/{name}", "tasks": [{"id": task_id(f"shop_{name}"), "version": version}]}
            for name, definition, version in (("web", WEB, "own"), ("web.root", MONITOR, "own"), ("taken", WEB, "privileged"))
        ]
        server = Marathon(*present, versions={"own": WEB, "privileged": MONITOR})
        return team_tasks.judge(SHOP, LIMITS, request, server.read)[0]

    def test_a_login_enters_only_the_tasks_whose_definitions_it_may_change(self) -> None:
        self.assertEqual(self.sent(("task", task_id("shop_web"))).body, {"team": "shop", "command": ["sh"]})
        others = map(task_id, ("bank_web", "shop_gone", "shop_web.root", "shop_taken"))
        for task in (*others, task_id("shop_web").replace("d44", "e44"), "shop_web.", f"shop_web.{UUID}"):
            self.assertRaises(RefusedError, self.sent, ("task", task))

    def test_a_request_has_each_of_its_parameters_once(self) -> None:
        own, other = ("task", task_id("shop_web")), ("task", task_id("bank_web"))
        self.sent(own, ("port", "80"), line="POST open")
        for query, line in (([other, own], "POST exec"), ([own], "POST open"), ([own], "GET exec"), ([], "GET sandboxes")):
            self.assertRaises(RefusedError, self.sent, *query, line=line)

    def test_a_login_sees_only_the_sandboxes_of_its_group(self) -> None:
        request = Request("GET", "/agent/10.0.0.1/sandboxes", [("of", "bank_web")])
        _, keep = team_tasks.judge(SHOP, LIMITS, request, Marathon().read)
        assert keep
        self.assertEqual(keep([{"id": task_id("bank_web")}, {"id": task_id("shop_web")}]), [{"id": task_id("shop_web")}])


class Sandboxes(unittest.TestCase):
    def test_the_output_of_an_earlier_machine_is_listed_and_read(self) -> None:
        with tempfile.TemporaryDirectory() as name:
            work, of_pod = Path(name), f"shop_db.instance-{UUID}.main.1"
            folders = [f"{task_id('shop_db')}/runs/{UUID}", f"instance-shop_db.{UUID}/runs/{UUID}/tasks/{of_pod}"]
            for age, folder in enumerate([*folders, f"{task_id('shop_web')}/runs/{UUID}"]):
                path = work / "slaves/earlier/frameworks/F/executors" / folder
                path.mkdir(parents=True)
                for stream in ("stdout", "stderr"):
                    (path / stream).write_text(f"of {age}")
                    os.utime(path / stream, (100 - age, 100 - age))
            found = output.sandboxes(work, "shop_db")
            self.assertEqual([one["id"] for one in found], [of_pod, task_id("shop_db")])
            self.assertIn(b"of 1", output.answer(work, {"path": f"{found[0]['directory']}/stdout", "offset": "0"})[1])
            self.assertEqual(output.sandboxes(work, "*"), [])


@unittest.skipUnless(os.getuid() == 0, "other users need root")
class Agent(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.port, self.own_port, self.other_port = free_ports(3)
        folder = self.stack.enter_context(tempfile.TemporaryDirectory())
        file = Path(folder, "settings.json")
        file.write_text(
            json.dumps(asdict(Settings(TEAMS, folder, "", "", ["127.0.0.1"], self.port, "", "", 1024, "/", WITHOUT_LABELS)))
        )
        self.server = self.stack.enter_context(process("env", "-C", SOURCE, PYTHON, "-c", SERVER, file))
        self.task = self.start(TEAMS[0], PYTHON, "-c", UPPER_CASE, self.own_port)
        until("the server and the task answer", lambda: self.ticket(f"/open?task={self.task}&port={self.own_port}"))

    def start(self, team: Team, *command: object, options: tuple[str, ...] = ("--no-new-privs",)) -> str:
        task, user = f"{os.urandom(8).hex()}.1", team.users[0].id
        as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *options]
        child = self.stack.enter_context(
            process("env", "-iC/", f"MESOS_TASK_ID={task}", "PATH=/usr/bin:/bin", *as_user, *command)
        )
        until("the task runs", lambda: Path(f"/proc/{child.pid}/comm").read_text().strip() not in ("env", "setpriv"))
        return task

    def ticket(self, path: str, **fields: Any) -> str | None:
        with closing(HTTPConnection("127.0.0.1", self.port, TIMEOUT)) as connection:
            connection.request("POST", path, json.dumps({"team": "shop"} | fields), {"X-Mesostack-Login": "ci"})
            reply = connection.getresponse()
            return str(json.loads(reply.read())) if reply.status == 200 else None

    @contextmanager
    def session(self, ticket: str | None, login: str = "ci") -> Iterator[Connection | None]:
        with socket.create_connection(("127.0.0.1", self.port), TIMEOUT) as client, client.makefile("rb") as received:
            client.sendall(f"GET /sessions/{ticket} HTTP/1.1\r\nX-Mesostack-Login: {login}\r\n\r\n".encode())
            status, *_ = iter(received.readline, b"\r\n")
            yield Connection(client, received) if b" 101 " in status else None

    def exchange(self, ticket: str | None, *frames: tuple[Kind, bytes], login: str = "ci") -> dict[int, bytes]:
        """Returns the joined contents of each kind of frame."""
        received: dict[int, bytes] = {}
        with self.session(ticket, login) as connection:
            for frame in frames if connection else ():
                assert connection
                connection.send(*frame)
            for kind, content in connection or ():
                received[kind] = received.get(kind, b"") + content
                if kind == Kind.EXIT:
                    break
        return received

    def for_script(self, script: str, **fields: Any) -> str | None:
        return self.ticket(f"/exec?task={self.task}", command=["sh", "-c", script], **fields)

    def test_a_command_has_the_tasks_user_and_variables_and_its_own_streams(self) -> None:
        ticket = self.for_script("id -u; grep NoNewPrivs /proc/self/status; echo $MESOS_TASK_ID $SESSION; cat >&2; exit 7")
        self.assertEqual(self.exchange(ticket, login="other"), {})
        received = self.exchange(ticket, (Kind.INPUT, b"\xff\0"), (Kind.INPUT, b""))
        printed = f"2001\nNoNewPrivs:\t1\n{self.task}\n".encode()
        self.assertEqual(received, {Kind.OUTPUT: printed, Kind.ERRORS: b"\xff\0", Kind.EXIT: b"\x07"})
        self.assertEqual(self.exchange(ticket), {})

    def test_a_terminal_has_its_size_and_passes_an_interruption_on(self) -> None:
        size = (Kind.SIZE, struct.pack(">2H", 33, 111))
        received = self.exchange(self.for_script("stty size </dev/tty; echo $TERM", terminal="vt100"), size)
        self.assertEqual(received, {Kind.OUTPUT: b"33 111\r\nvt100\r\n", Kind.EXIT: b"\0"})
        with self.session(self.for_script("echo runs; exec sleep 600", terminal="vt100")) as connection:
            assert connection
            connection.send(*size)
            next(iter(connection))
            connection.send(Kind.INPUT, b"\x03")
            self.assertEqual(next(content for kind, content in connection if kind == Kind.EXIT), bytes([130]))

    def test_a_command_ends_with_its_connection_and_with_the_server(self) -> None:
        for ends_server in (False, True):
            with self.session(self.for_script("trap '' HUP TERM; sleep 600 & echo $!; wait")) as connection:
                assert connection
                child = Path("/proc", next(iter(connection))[1].decode().strip())
                if ends_server:
                    self.server.kill()
            until("the command has ended", partial(has_ended, child))

    def test_a_daemon_keeps_no_session_open(self) -> None:
        script = "setsid sh -c 'echo $$ >&2; while echo; do sleep 0.1; done; sleep 600' <&0 & sleep 1"
        received = self.exchange(self.for_script(script), *2 * [(Kind.INPUT, bytes(1 << 16))])
        os.killpg(int(received[Kind.ERRORS].split()[0]), signal.SIGKILL)
        self.assertEqual(received[Kind.EXIT], b"\0")

    @unittest.skipUnless(shutil.which("nft") and shutil.which("ip"), "a mapped port needs nft and ip")
    def test_a_listener_at_a_mapped_port_leads_nowhere(self) -> None:
        network = self.stack.enter_context(process("unshare", "--net", "sh", "-ec", OWN_NETWORK))
        folder = Path("/proc", str(network.pid))
        until("both programs listen", lambda: ports.addresses(OF_ROOT, folder, 80) and ports.addresses(OF_ROOT, folder, 81))
        self.assertIsNone(ports.connect(OF_ROOT, folder, 80))
        with ports.connect(OF_ROOT, folder, 81) or self.fail("the other program takes connections"):
            pass

    def test_only_a_confined_process_of_the_team_is_entered(self) -> None:
        privileged, of_bank = self.start(TEAMS[0], "sleep", 600, options=()), self.start(TEAMS[1], "sleep", 600)
        self.assertIsNotNone(self.ticket(f"/exec?task={of_bank}", command=["true"], team="bank"))
        for task in (privileged, of_bank, self.task[1:], self.task[:-1]):
            self.assertIsNone(self.ticket(f"/exec?task={task}", command=["true"]), task)
        fields: Any
        for fields in ({"command": []}, {"command": "true"}, {"command": ["a\0"]}, {"command": ["true"], "container": "--help"}):
            self.assertIsNone(self.ticket(f"/exec?task={self.task}", **fields), fields)

    def test_a_ticket_leads_again_and_again_to_a_port_of_the_team_and_to_no_other(self) -> None:
        ticket = self.ticket(f"/open?task={self.task}&port={self.own_port}")
        for _ in range(2):
            received = self.exchange(ticket, (Kind.INPUT, b"ping"), (Kind.INPUT, b""))
            self.assertEqual(received, {Kind.OUTPUT: b"PING", Kind.EXIT: b"\0"})
        of_bank = self.start(TEAMS[1], PYTHON, "-c", UPPER_CASE, self.other_port)
        until("bank listens", lambda: self.ticket(f"/open?task={of_bank}&port={self.other_port}", team="bank"))
        for port in (self.other_port, self.port, 0, "x"):
            self.assertIsNone(self.ticket(f"/open?task={self.task}&port={port}"), port)
