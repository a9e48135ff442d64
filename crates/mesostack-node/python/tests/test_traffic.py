"""The rules on the traffic of teams, with real network namespaces: two agents, and containers in a bridge."""

import os
import subprocess
import unittest
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from mesostack_node import teams
from mesostack_node.confinement import hardware_address, traffic, traffic_rules
from mesostack_node.confinement.settings import Separation, Settings
from mesostack_node.confinement.traffic_rules import Task
from mesostack_node.teams import OTHERS, Team, Traffic, User
from separations import WITHOUT_LABELS
from servers import process, until

# The Python of nodes, which each user can read.
PYTHON = "/usr/bin/python3"
SHOP, BANK, NOBODY, ROOT, LOGIN = 2001, 2002, 65534, 0, 1000
TEAMS = [
    Team("shop", [User("shop", SHOP)], [], [], {}, ["/bank/api", "/cache"]),
    Team("bank", [User("bank", BANK)], [], [], {}, None, ["/bank/metrics"]),
    *(Team(f"team-{at}", [User(f"user-{at}", 3000 + at)], [], [], {}) for at in range(98)),
]
LABELS = {team.name: 131 + at for at, team in enumerate(TEAMS)}
FIRST, SECOND, MASTER = "10.9.0.1", "10.9.0.2", "10.9.0.11"
SEPARATION = replace(WITHOUT_LABELS, traffic=Traffic(LABELS, 130, 250, True), address=FIRST, network="10.9.0.0/24")
SETTINGS = Settings(TEAMS, "", "", "", [MASTER], 0, "", "", 0, "/", SEPARATION)
# The servers of the second agent. No definition has asked for the ports from 7000 on.
TASKS = [
    Task("/shop/db", "shop", [31001]),
    Task("/bank/db", "bank", [31002]),
    Task("/bank/api", "bank", [31003]),
    Task("/bank/metrics", "bank", [31004]),
    Task("/wiki", "nobody", [31005]),
    Task("/cache", "nobody", [31006]),
    # Containers, at ports that the agent maps.
    Task("/shop/web", "shop", [31007]),
    Task("/bank/web", "bank", [31008]),
]
LISTENERS = {SHOP: [31001, 7001], BANK: [31002, 31003, 31004, 7002], NOBODY: [31005, 31006, 7003], ROOT: [53]}
PORTS = [53, 7001, 7002, 7003, *range(31001, 31009)]
REACHED = {
    SHOP: [53, 7001, 31001, 31003, 31006, 31007],
    BANK: [53, 7002, 31002, 31003, 31004, 31008],
    NOBODY: [53, 7003, 31004, 31005, 31006],
    3097: [53],
    ROOT: PORTS,
}

SERVER = """
import os, select, socket, sys
tcp = [socket.create_server(("", int(port)), family=socket.AF_INET6, dualstack_ipv6=True) for port in sys.argv[1:]]
udp = [socket.socket(type=socket.SOCK_DGRAM) for _ in tcp]
for one, port in zip(udp, sys.argv[1:]):
    one.bind(("", int(port)))
while True:
    for one in select.select(tcp + udp, [], [])[0]:
        if one in udp:
            one.sendto(b"x", one.recvfrom(1)[1])
        else:
            one.accept()[0].send(b"x")
"""
# Prints the ports that answer. A refusal that does not come at once ends the program.
CLIENT = """
import socket, sys
kind, source, host, ttl, *ports = sys.argv[1:]
for port in ports:
    one = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, getattr(socket, kind))
    one.settimeout(10)
    one.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, int(ttl))
    one.bind((source, 0))
    try:
        one.connect((host, int(port)))
        kind == "SOCK_DGRAM" and one.send(b"x")
        one.recv(1) and print(port)
    except (ConnectionRefusedError, PermissionError):
        pass
"""


class Network:
    """A network namespace, which ends with its only process."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self.pid = stack.enter_context(process("unshare", "--net", "sleep", "infinity")).pid
        until("the namespace exists", lambda: not Path(f"/proc/{self.pid}/ns/net").samefile("/proc/self/ns/net"))
        self.run("ip link set lo up")

    def _as(self, user: int) -> list[str]:
        return ["nsenter", f"--target={self.pid}", "--net", f"--setuid={user}", f"--setgid={user}"]

    def output(self, user: int, *command: object, given: str = "") -> str:
        ended = subprocess.run([*self._as(user), *map(str, command)], input=given, capture_output=True, text=True, timeout=120)
        if ended.returncode:
            raise AssertionError(ended.stderr)
        return ended.stdout

    def run(self, script: str) -> None:
        self.output(ROOT, "sh", "-ec", script)

    def serve(self, user: int, ports: list[int]) -> None:
        self._stack.enter_context(process(*self._as(user), PYTHON, "-c", SERVER, *ports))
        until("the server listens", lambda: self.output(ROOT, "ss", "-Hlun", f"sport = :{ports[-1]}"))

    def container(self, number: int, label: int | None) -> "Network":
        inner = Network(self._stack)
        self.run(f"ip link add v{number} master docker0 up type veth peer name eth0 netns {inner.pid}")
        inner.run(f"ip address add 172.17.0.{number}/24 dev eth0; ip link set eth0 up; ip route add default via 172.17.0.1")
        if label:
            labelling = f"from mesostack_node.confinement import hardware_address as h; h.give_to_own_network({label})"
            inner.output(ROOT, "env", "-C", Path(teams.__file__).parents[1], PYTHON, "-Bc", labelling)
        return inner

    def load(self, separation: Separation, tasks: list[Task]) -> None:
        self.output(ROOT, "nft", "-f", "-", given=traffic_rules.text(replace(SETTINGS, separation=separation), tasks, [LOGIN]))

    def reached(self, user: int, host: str, kind: str = "SOCK_STREAM", ports: list[int] = PORTS, **options: object) -> list[int]:
        arguments = [kind, options.get("source", ""), host, options.get("ttl", 64), *ports]
        return list(map(int, self.output(user, PYTHON, "-c", CLIENT, *arguments).split()))


@unittest.skipUnless(os.getuid() == 0, "namespaces and users need root")
class Connections(unittest.TestCase):
    first: Network
    second: Network
    containers: dict[int, Network]

    @classmethod
    def setUpClass(cls) -> None:
        stack = ExitStack()
        cls.addClassCleanup(stack.close)
        cls.first, cls.second = Network(stack), Network(stack)
        cls.first.run(f"ip link add eth0 type veth peer name eth0 netns {cls.second.pid}")
        for agent, address in ((cls.first, FIRST), (cls.second, SECOND)):
            agent.run(f"""ip address add {address}/24 dev eth0; ip link set eth0 up; echo 1 >/proc/sys/net/ipv4/ip_forward
                echo 0 >/proc/sys/net/ipv4/icmp_ratelimit
                ip link add docker0 up type bridge; ip address add 172.17.0.1/24 dev docker0
                nft 'table ip nat {{ chain out {{ type nat hook postrouting priority srcnat
                    ip saddr 172.17.0.0/24 masquerade; }}; }}'""")
        cls.first.run(f"ip address add {MASTER}/24 dev eth0")
        for hook in ("prerouting", "output"):
            mappings = "th dport 31007 dnat to 172.17.0.7:8080; th dport 31008 dnat to 172.17.0.8:8080"
            mappings = mappings.replace("th ", "meta l4proto { tcp, udp } th ")
            cls.second.run(f"nft 'table ip nat {{ chain {hook} {{ type nat hook {hook} priority -100; {mappings}; }}; }}'")
        for user, ports in LISTENERS.items():
            cls.second.serve(user, ports)
        cls.second.container(7, LABELS["shop"]).serve(SHOP, [8080])
        cls.second.container(8, LABELS["bank"]).serve(BANK, [8080])
        cls.containers = {SHOP: cls.first.container(2, LABELS["shop"]), NOBODY: cls.first.container(3, None)}

    def setUp(self) -> None:
        self.first.load(SEPARATION, [])
        self.second.load(replace(SEPARATION, address=SECOND), TASKS)

    def test_each_user_reaches_only_its_own_and_the_listed_ports_on_its_own_agent_and_on_another(self) -> None:
        for user, ports in REACHED.items():
            for agent in (self.first, self.second):
                self.assertEqual(agent.reached(user, SECOND), ports, user)

    def test_loopback_is_no_way_around(self) -> None:
        for host in ("127.0.0.1", "127.0.0.2", "::1"):
            self.assertEqual(self.second.reached(SHOP, host, ports=PORTS[:-2]), REACHED[SHOP][:-1], host)

    def test_a_team_sends_datagrams_only_to_ports_that_a_definition_asks_for(self) -> None:
        for agent in (self.first, self.second):
            self.assertEqual(agent.reached(SHOP, SECOND, "SOCK_DGRAM"), [53, 31001, 31003, 31006, 31007])
            self.assertEqual(agent.reached(NOBODY, SECOND, "SOCK_DGRAM", PORTS[4:]), [31004, 31005, 31006])

    def test_a_socket_sends_datagrams_to_itself(self) -> None:
        own = "import socket; s = socket.socket(type=2); s.bind(('127.0.0.1', 0)); s.sendto(b'x', s.getsockname())"
        own += "; print(s.recv(1))"
        self.assertEqual(self.second.output(SHOP, PYTHON, "-c", own), "b'x'\n")

    def test_a_container_has_the_label_of_its_hardware_address(self) -> None:
        for user, container in self.containers.items():
            self.assertEqual(container.reached(user, SECOND), REACHED[user])
        self.assertEqual(self.containers[SHOP].reached(SHOP, SECOND, "SOCK_DGRAM", [31001, 31002, 31008]), [31001])

    def test_only_root_reaches_a_container_at_its_own_address(self) -> None:
        self.assertEqual(
            [self.second.reached(user, "172.17.0.8", ports=[8080]) for user in (SHOP, NOBODY, ROOT)], [[], [], [8080]]
        )

    def test_a_ttl_of_the_senders_choice_changes_nothing(self) -> None:
        for user in (SHOP, NOBODY):
            for ttl in (LABELS["bank"], LABELS["bank"] + 1, 130, 131):
                for sender in (self.first, self.containers[user]):
                    self.assertEqual(sender.reached(user, SECOND, ttl=ttl), REACHED[user])
                    self.assertEqual(sender.reached(user, SECOND, "SOCK_DGRAM", [31002], ttl=ttl), [])

    def test_a_task_cannot_choose_another_source_address(self) -> None:
        self.assertEqual(self.first.reached(SHOP, SECOND, source=MASTER), [])
        self.assertEqual(self.first.reached(ROOT, SECOND, source=MASTER), PORTS)

    def test_the_port_of_an_ended_task_is_closed_to_its_earlier_clients(self) -> None:
        self.second.load(replace(SEPARATION, address=SECOND), [Task("/bank/db", "bank", [31003, 31007])])
        self.assertEqual(self.first.reached(SHOP, SECOND, ports=[31003, 31007]), [])

    def test_no_team_reaches_a_mapped_port_that_no_task_has(self) -> None:
        self.second.load(replace(SEPARATION, address=SECOND), [])
        for agent in (self.first, self.second):
            self.assertEqual([agent.reached(user, SECOND, ports=[31008]) for user in (SHOP, NOBODY)], [[], [31008]])

    def test_the_operators_login_reaches_each_task_only_on_its_own_agent(self) -> None:
        self.assertEqual([agent.reached(LOGIN, SECOND) for agent in (self.second, self.first)], [PORTS, REACHED[NOBODY]])

    def test_an_executor_without_a_user_of_its_own_checks_only_its_own_pod(self) -> None:
        self.second.load(replace(SEPARATION, address=SECOND), [replace(TASKS[0], executor_user_id=NOBODY), *TASKS[1:]])
        self.assertEqual(self.second.reached(NOBODY, "127.0.0.1", ports=[31001, 31002]), [31001])
        self.assertEqual(self.first.reached(NOBODY, SECOND, ports=[31001]), [])
        self.assertEqual(self.second.reached(BANK, "127.0.0.1", ports=[31001]), [])
        self.second.load(replace(SEPARATION, address=SECOND), [Task("/pod", "nobody", [7002], NOBODY)])
        self.assertEqual(self.second.reached(NOBODY, "127.0.0.1", ports=[7002]), [])

    def test_a_server_for_all_addresses_answers_a_container_of_its_agent_from_the_asked_address(self) -> None:
        container = self.second.container(9, LABELS["shop"])
        for host in (SECOND, "172.17.0.1"):
            self.assertEqual(container.reached(SHOP, host, "SOCK_DGRAM", [31001, 31002, 31006]), [31001, 31006], host)
        ask = "import socket; s = socket.socket(type=2); s.settimeout(10); s.bind(('', 7777)); s.connect(('{}', 31001))"
        for host in (SECOND, "172.17.0.1", SECOND):
            self.assertEqual(
                container.output(SHOP, PYTHON, "-c", ask.format(host) + "; s.send(b'x'); print(s.recv(1))"), "b'x'\n"
            )

    def test_a_refused_datagram_of_a_container_admits_no_answer(self) -> None:
        self.second.load(replace(SEPARATION, address=SECOND), [Task("/bank/db", "bank", [7100])])
        send = "import socket; s = socket.socket(type=2); s.bind(('', {})); s.sendto(b'x', {})"
        self.second.container(10, LABELS["shop"]).output(SHOP, PYTHON, "-c", send.format(7777, (SECOND, 7100)))
        with self.assertRaisesRegex(AssertionError, "PermissionError"):
            self.second.output(BANK, PYTHON, "-c", send.format(7100, ("172.17.0.10", 7777)))

    def test_a_team_that_asks_for_the_port_of_anothers_listener_does_not_reach_it(self) -> None:
        self.second.load(replace(SEPARATION, address=SECOND), [Task("/shop/squatter", "shop", [7002])])
        self.assertEqual(self.first.reached(SHOP, SECOND, ports=[7002]), [])

    def test_a_team_that_the_agent_does_not_know_reaches_no_task(self) -> None:
        self.first.load(replace(SEPARATION, traffic=Traffic(LABELS | {"shop": 250}, 130, 250, True)), [])
        self.assertEqual(self.first.reached(SHOP, SECOND), [53])

    def test_an_agent_that_only_labels_refuses_nothing(self) -> None:
        labelling = replace(SEPARATION, traffic=replace(SEPARATION.traffic, is_separated=False))
        self.first.load(labelling, [])
        self.assertEqual(self.first.reached(SHOP, SECOND), REACHED[SHOP])
        self.second.load(replace(labelling, address=SECOND), TASKS)
        self.assertEqual(self.first.reached(SHOP, SECOND), PORTS)

    def test_each_refusal_is_listed(self) -> None:
        self.first.reached(SHOP, SECOND, ports=[7002, 31002])
        is_listed = f"traffic._refused({SEPARATION.table!r}) >= {{(131, 7002), (131, 31002)}}"
        listing = f"from mesostack_node.confinement import traffic; print({is_listed})"
        self.assertEqual(self.second.output(ROOT, "env", "-C", Path(teams.__file__).parents[1], PYTHON, "-Bc", listing), "True\n")


class Decisions(unittest.TestCase):
    def test_the_clients_of_an_application_follow_from_its_id_and_its_user(self) -> None:
        for application, user, names in [
            ("/bank/api", "bank", {"bank", "shop"}),
            ("/bank/api/v2", "bank", {"bank", "shop"}),
            ("/bank/api-keys", "bank", {"bank"}),
            ("/bank/metrics", "bank", {"bank", OTHERS}),
            ("/bank/from-before", "nobody", {"bank", OTHERS}),
            ("/banking", None, {OTHERS}),
            ("", "shop", {"shop"}),
        ]:
            self.assertEqual(teams.clients(TEAMS, application, user), names, application)

    def test_a_task_of_the_agent_has_its_application_and_its_ports(self) -> None:
        ports = {"name": "ports", "ranges": {"range": [{"begin": 31001, "end": 31002}, {"begin": 31009, "end": 31009}]}}
        listed = {"task_id": {"value": "bank_a.instance-b.instance-0f1e._app.1"}, "user": "bank", "resources": [ports]}
        self.assertEqual(traffic.task_of(listed, {}), Task("/bank/a.instance-b", "bank", [31001, 31002, 31009]))
        self.assertEqual(traffic.task_of({"task_id": {"value": "bank_7"}}, {}), Task("", None, []))
        of_pod = {"task_id": {"value": "bank_pod.instance-0f1e.a.1"}, "executor_id": {"value": "e"}}
        self.assertEqual(traffic.task_of(of_pod, {"e": [ports]}), Task("/bank/pod", None, [31001, 31002, 31009]))

    def test_only_a_teams_container_in_the_bridge_gets_a_hardware_address(self) -> None:
        def address(user: str, network: str) -> str:
            return traffic.hardware_address_of(SETTINGS, {"user": user, "container": {"docker": {"network": network}}})

        self.assertEqual([address("nobody", "BRIDGE"), address("bank", "HOST")], ["", ""])
        self.assertTrue(address("bank", "BRIDGE").startswith(hardware_address.start_of(LABELS["bank"]).hex(":")))

    def test_a_refusal_names_the_team_and_the_application(self) -> None:
        self.assertIn(
            "the team shop at the port 31002 of /bank/db: [clients]", traffic.explanation(SEPARATION, TASKS, 131, 31002)
        )
        self.assertIn("outside of teams at the port 7001, which no application", traffic.explanation(SEPARATION, TASKS, 64, 7001))
        self.assertIn("mesostack audit", traffic.explanation(SEPARATION, TASKS, 131, 22))

    def test_the_rules_grow_no_faster_than_the_tasks_and_the_teams(self) -> None:
        def size(count: int) -> int:
            """Counts the words for this many teams with five tasks each. All teams may connect to one shared service."""
            some = [Team(f"team-{at}", [User(f"user-{at}", 3000 + at)], [], [], {}, ["/cache"]) for at in range(count)]
            labels = {team.name: 131 + at for at, team in enumerate(some)}
            settings = replace(SETTINGS, teams=some, separation=replace(SEPARATION, traffic=Traffic(labels, 130, 250, True)))
            tasks = [Task(f"/team-{at % count}/web", f"user-{at % count}", [31001 + at]) for at in range(5 * count)]
            return len(traffic_rules.text(settings, [Task("/cache", "nobody", [31000]), *tasks], [LOGIN]).split())

        self.assertEqual(size(100) - size(10), 9 * (size(20) - size(10)))
