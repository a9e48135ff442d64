"""The follower's decisions, without other programs."""

import random
import re
import tempfile
import unittest
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path
from unittest import mock

from definitions import CREATED, LATER, Json, application, failing, labels, pod, settings, task
from mesostack_node.follower import check, haproxy_config, report, table, workloads, zone
from mesostack_node.follower.agents import Agents
from mesostack_node.follower.table import Entry, Memory

ADDRESSES = {"127.0.0.1": "10.0.0.7"}
WEB = labels(VHOST="web.example")


def build(
    *definitions: Json, memory: Memory | None = None, drained: Collection[str] = (), opened: Collection[str] = ()
) -> tuple[list[Entry], Memory]:
    read = [workloads.of_pod(one) if "spec" in one else workloads.of_application(one) for one in definitions]
    return table.build(read, settings(), memory or Memory(), ADDRESSES, drained, opened)


def entry(definition: Json, memory: Memory | None = None, drained: Collection[str] = ()) -> Entry:
    return build(definition, memory=memory, drained=drained)[0][0]


def ports(one: Entry) -> list[int]:
    return [int(server.split(":")[1]) for server in one.servers(one.routes[0])]


class Tasks(unittest.TestCase):
    def test_the_report_has_the_version_of_a_scaled_application(self) -> None:
        scaled = application("/web", WEB, [], version=LATER, versionInfo={"lastConfigChangeAt": CREATED})
        self.assertEqual(report.document([entry(scaled)], ())["applications"][0]["version"], LATER)

    def test_the_report_names_the_tasks_that_serve_or_drain(self) -> None:
        tasks = [task(1), task(2), failing(3), task(4, host="agent-without-address")]
        entries, _ = build(application("/web", WEB, tasks), drained=[tasks[1]["id"]])
        self.assertEqual(report.document(entries, ())["applications"][0]["tasks"], [tasks[0]["id"], tasks[1]["id"]])

    def test_only_running_tasks_with_their_own_passed_checks_serve(self) -> None:
        inherited = task(4, healthCheckResults=[{"alive": True, "lastSuccess": CREATED}])
        others = [task(5, state="TASK_KILLING"), task(6, state="TASK_UNREACHABLE"), task(7, state="TASK_STAGING")]
        tasks = [task(1), failing(2), task(3, healthCheckResults=[]), inherited, *others]
        self.assertEqual(ports(entry(application("/web", WEB, tasks))), [1])

    def test_routed_tasks_without_checks_serve_from_their_first_accepted_connection(self) -> None:
        tasks = [task(1, healthCheckResults=[]), task(2, healthCheckResults=[])]
        unchecked = application("/web", WEB, tasks, healthChecks=[])
        waiting = entry(unchecked)
        self.assertEqual((ports(waiting), list(waiting.unopened)), ([], ["task-1", "task-2"]))
        self.assertIn("no connection", waiting.remarks[0])
        later = entry(unchecked, build(unchecked, opened={"task-2"})[1])
        self.assertEqual((ports(later), list(later.unopened), later.remarks), ([2], ["task-1"], []))
        self.assertEqual(len(entry(application("/without-route", {}, tasks, healthChecks=[])).serving), 2)
        unchecked_pod = pod("/web", WEB, {1: "STABLE"})
        del unchecked_pod["spec"]["containers"][1]["healthCheck"]
        self.assertEqual(list(entry(unchecked_pod).unopened), ["instance-1"])

    def test_an_unreachable_task_keeps_its_route_if_there_is_no_other_and_its_port_is_free(self) -> None:
        _, memory = build(application("/web", WEB, [task(1)]))
        away = application("/web", WEB, [task(1, state="TASK_UNREACHABLE")])
        _, memory = build(away, memory=memory)
        self.assertEqual((ports(entry(away, memory)), entry(away, memory).serving), ([1], []))
        self.assertEqual(ports(entry(away)), [], "the task was never healthy")
        self.assertEqual(ports(entry(application("/web", WEB, [*away["tasks"], task(2)]), memory)), [2])
        entries, _ = build(away, application("/x", {}, [task(1, id="other")]), memory=memory)
        self.assertEqual(ports(entries[0]), [])

    def test_agents_that_lose_packets_get_no_requests_unless_they_have_most_tasks(self) -> None:
        web = entry(application("/web", WEB, [task(1)]))
        serving = [table.Target(f"10.0.0.{number}", (number,)) for number in (1, 2, 3, 4)]
        for avoided, expected in [(1, [2, 3, 4]), (2, [3, 4]), (3, [1, 2, 3, 4]), (4, [1, 2, 3, 4])]:
            addresses = [target.address for target in serving[:avoided]]
            self.assertEqual(ports(replace(web, serving=serving, avoided=addresses)), expected)

    def test_tasks_stay_healthy_while_a_new_leader_has_no_results(self) -> None:
        _, memory = build(application("/web", WEB, [task(1), task(2)]))
        tasks = [task(1, healthCheckResults=[{"alive": False}]), failing(2), task(3, healthCheckResults=[])]
        self.assertEqual(ports(entry(application("/web", WEB, tasks), memory)), [1])

    def test_new_tasks_of_a_deployment_serve_when_they_are_ready(self) -> None:
        tasks = [task(1), task(2, version=LATER), task(3, version=LATER), task(4, version=LATER)]
        results = [{"taskId": "task-2", "ready": True}, {"taskId": "task-3", "ready": False}]
        app = application("/web", WEB, tasks, LATER, readinessChecks=[{}], deployments=[{}], readinessCheckResults=results)
        self.assertEqual(ports(entry(app)), [1, 2])

    def test_stable_instances_of_a_pod_serve(self) -> None:
        self.assertEqual(ports(entry(pod("/web", WEB, {1: "STABLE", 2: "DEGRADED", 3: "STAGING"}))), [1])

    def test_a_port_inside_a_container_does_not_shift_the_others(self) -> None:
        container = {"portMappings": [{"containerPort": 9}, {"containerPort": 80, "hostPort": 0, "servicePort": 10000}]}
        found = entry(application("/web", WEB, [task(31000)], container=container))
        self.assertEqual((found.routes[0].index, found.routes[0].port, ports(found)), (1, 10000, [31000]))
        self.assertEqual(found.remarks, ["port 0 has no route: it is no TCP port of the agent"])

    def test_no_route_leads_to_a_port_of_the_cluster_or_to_an_unknown_host(self) -> None:
        found = entry(application("/web", WEB, [task(5051), task(1, host="elsewhere"), task(2)]))
        self.assertEqual(ports(found), [2])
        self.assertIn("'elsewhere' has no address", found.remarks[0])

    def test_a_drain_never_takes_the_last_tasks(self) -> None:
        app = application("/web", WEB, [task(1), task(2), failing(3)])
        self.assertEqual(ports(entry(app, drained={"task-1"})), [2])
        self.assertEqual(ports(entry(app, drained={"task-1", "task-2"})), [1, 2])


class Labels(unittest.TestCase):
    def routed(self, its_labels: dict[str, str]) -> tuple[bool, str]:
        found = entry(application("/web", its_labels, [task(1)]))
        return bool(found.routes), "; ".join(found.remarks)

    def test_a_route_needs_one_of_the_groups(self) -> None:
        self.assertEqual(self.routed({}), (False, ""))
        self.assertEqual(self.routed(WEB | {"HAPROXY_GROUP": "other,external"}), (True, ""))
        self.assertEqual(self.routed(WEB | {"HAPROXY_0_ENABLED": "false"}), (False, ""))
        is_routed, remarks = self.routed(WEB | {"HAPROXY_0_GROUP": "other"})
        self.assertFalse(is_routed)
        self.assertIn("ingress.groups (external)", remarks)

    def test_an_unsupported_label_is_named_and_the_route_stays(self) -> None:
        expected = (True, 'the label "HAPROXY_0_BACKEND_HEAD" is not supported')
        self.assertEqual(self.routed(WEB | {"HAPROXY_0_BACKEND_HEAD": "backend {backend}"}), expected)

    def test_an_application_has_a_limited_number_of_routes(self) -> None:
        hosts = {f"HAPROXY_{index}_VHOST": f"h{index}.example" for index in range(40)}
        ports = [{"port": 20000 + index, "protocol": "tcp"} for index in range(40)]
        many = entry(application("/many", labels() | hosts, [], portDefinitions=ports))
        self.assertEqual((len(many.routes), len(many.remarks)), (32, 1))

    def test_only_listed_ports_are_served(self) -> None:
        self.assertEqual(self.routed(labels(PORT="10000")), (True, ""))
        self.assertFalse(self.routed(labels(PORT="5050"))[0])

    def test_any_label_gives_known_lines_and_printable_remarks(self) -> None:
        pieces = [*"\n\r\t\"'\\#$ {}%[],;/:*\0\x1b\x7f\u2028\u212a٣", "a", "b.example", "/api", "10000", "http", "true", "-m"]
        names = ["VHOST", "PATH", "PORT", "MODE", "BALANCE", "STICKY", "X\n", "BACKEND_NETWORK_ALLOWED_ACL"]
        chance, lines = random.Random(1), set[str]()
        for _ in range(3000):
            changed = {chance.choice(names): "".join(chance.choices(pieces, k=chance.randint(0, 3))) for _ in range(2)}
            found = entry(application("/web", WEB | labels(**changed), [task(1)]))
            backends = haproxy_config.backends([found])
            self.assertRegex(haproxy_config.routes_map(backends), r"\A([a-z0-9._-]+/[\w/.%:-]* web:0\n)*\Z")
            self.assertRegex("".join(found.remarks), r"\A[ -~]*\Z")
            lines.update(haproxy_config.configuration(backends, settings()).splitlines())
        plain = [WEB, WEB | labels(PATH="/api", AUTH="x"), WEB | labels(STICKY="true", PORT="10000"), labels(PORT="10000")]
        made = (haproxy_config.backends([entry(application("/web", one, [task(1)]))]) for one in plain)
        self.assertEqual(lines, {line for one in made for line in haproxy_config.configuration(one, settings()).splitlines()})


class Conflicts(unittest.TestCase):
    def owners(self, entries: list[Entry]) -> list[str]:
        return [one.workload.id for one in entries if one.routes]

    def test_the_first_to_ask_keeps_a_location_over_its_own_changes(self) -> None:
        newcomer = application("/a", WEB, [task(2)], LATER)
        entries, memory = build(newcomer, application("/web", WEB, [task(1)]))
        self.assertEqual(self.owners(entries), ["/web"])
        self.assertEqual(entries[0].remarks, ["web.example/ stays with /web, which asked for it first"])
        changed = application("/web", WEB, [task(1)], "2027-01-01T00:00:00.1Z")
        self.assertEqual(self.owners(build(newcomer, changed, memory=memory)[0]), ["/web"])
        self.assertEqual(self.owners(build(newcomer, memory=memory)[0]), ["/a"])

    def test_an_application_without_healthy_tasks_leaves_its_location_to_a_successor(self) -> None:
        green = application("/green", WEB, [task(2)], LATER)
        entries, memory = build(application("/blue", WEB, []), green)
        self.assertEqual((self.owners(entries), entries[0].remarks), (["/green"], []))
        entries, _ = build(application("/blue", WEB, [failing(1)]), green, memory=memory)
        self.assertEqual(entries[0].remarks, ["web.example/ stays with /green, which has healthy tasks"])
        # The first application returns only when its task accepts connections.
        unchecked = application("/blue", WEB, [task(1, healthCheckResults=[])], healthChecks=[])
        entries, memory = build(unchecked, green, memory=memory)
        self.assertEqual((self.owners(entries), list(entries[0].unopened)), (["/green"], ["task-1"]))
        self.assertEqual(self.owners(build(unchecked, green, memory=memory, opened={"task-1"})[0]), ["/blue"])

    def test_masters_that_have_seen_different_things_agree_after_a_merge(self) -> None:
        newcomer, changed = application("/a", WEB, [], LATER), application("/web", WEB, [], "2027-01-01T00:00:00.1Z")
        early, late = build(application("/web", WEB, []))[1], build(newcomer, changed)[1]
        for memory in (early.merged(late), late.merged(early)):
            self.assertEqual(self.owners(build(newcomer, changed, memory=memory)[0]), ["/web"])

    def test_a_listed_port_has_one_owner(self) -> None:
        entries, _ = build(*(application(name, labels(PORT="10000"), []) for name in ("/b", "/a")))
        self.assertEqual(self.owners(entries), ["/a"])

    def test_a_label_wins_over_a_service_port(self) -> None:
        assigned = application("/web", WEB, [task(1)], portDefinitions=[{"port": 10000}])
        for tasks in ([task(2)], [failing(2)]):
            (named, web), _ = build(assigned, application("/db", labels(PORT="10000"), tasks, LATER))
            self.assertEqual([one.routes[0].port for one in (named, web)], [10000, None])
            self.assertEqual((named.remarks, web.remarks), ([], ["port 10000 stays with /db, which names it in a label"]))
        (_, web), _ = build(assigned, application("/db", labels(PORT="10000"), []))
        self.assertEqual(web.routes[0].port, 10000, "an application that is scaled to 0 leaves its port to a successor")


class Bypasses(unittest.TestCase):
    def reported(self, its_labels: dict[str, str], *others: Json, service_port: int = 10000) -> str:
        web = application("/a", its_labels, [task(1)], portDefinitions=[{"port": service_port}])
        found = report.document(build(web, *others)[0], ())["applications"][0]
        self.assertLessEqual(set(found["bypasses"]), set(found["remarks"]))
        return "".join(found["bypasses"])

    def test_a_public_port_that_bypasses_a_path_or_a_redirect_is_reported(self) -> None:
        self.assertRegex(self.reported(WEB | labels(PATH="/api")), "^port 10000 .* without HAPROXY_0_PATH: .*service port")
        self.assertRegex(
            self.reported(WEB | labels(PATH="/api", REDIRECT_TO_HTTPS="true", PORT="10000"), service_port=10007),
            "without HAPROXY_0_PATH and HAPROXY_0_REDIRECT_TO_HTTPS: .*remove HAPROXY_0_PORT",
        )
        self.assertIn("REDIRECT_TO_HTTPS", self.reported(WEB | labels(REDIRECT_TO_HTTPS="true", GROUP="internal,external")))

    def test_other_ports_are_not_reported(self) -> None:
        limited = WEB | labels(PATH="/api", REDIRECT_TO_HTTPS="true")
        self.assertEqual(self.reported(WEB), "")
        self.assertEqual(self.reported(WEB | labels(PATH="/ /api")), "", "the host name has all paths too")
        self.assertEqual(self.reported(limited, service_port=10007), "", "not in ingress.ports")
        self.assertEqual(self.reported(limited | labels(GROUP="internal,external"), service_port=10007), "", "internal")
        self.assertEqual(self.reported(limited, application("/db", labels(PORT="10000"), [task(2)])), "", "another has it")

    def test_a_definition_is_warned_of_a_port_that_marathon_can_assign(self) -> None:
        def remarks(listed: list[int], **fields: object) -> str:
            definition = {"id": "/web", "labels": WEB | labels(PATH="/api")} | fields
            return "".join(check.remarks(definition, settings(ports=listed)))

        self.assertRegex(remarks([8000, 10005]), "^if Marathon assigns the service port 10005, port 10005 .*HAPROXY_0_PATH")
        self.assertRegex(remarks([8000, 10005], ports=[8000]), "^port 8000 [^;]*$")
        self.assertEqual(remarks([8000]) + remarks([10000], ports=[10500]) + remarks([10000], labels=WEB), "")


class Servers(unittest.TestCase):
    def test_commands_give_any_tasks_and_never_touch_one_that_stays(self) -> None:
        chance = random.Random(1)
        running = haproxy_config.backends([entry(application("/web", WEB, [], instances=4))])
        addresses, enabled = dict[int, str](), set[int]()
        for _ in range(200):
            wanted = entry(application("/web", WEB, [task(port) for port in chance.sample(range(1, 10), chance.randint(0, 6))]))
            servers = wanted.servers(wanted.routes[0])
            change = haproxy_config.changed(running, [wanted])
            assert change
            running, commands = change
            staying = {at for at in enabled if addresses[at] in servers}
            for command in commands:
                match = re.fullmatch(r"set server web:0/s(\d) (?:state (\w+)|addr (\S+) port (\d+))", command)
                assert match
                at = int(match[1])
                self.assertNotIn(at, staying)
                if match[3]:
                    addresses[at] = f"{match[3]}:{match[4]}"
                else:
                    (enabled.add if match[2] == "ready" else enabled.discard)(at)
            self.assertEqual(sorted(addresses[at] for at in enabled), servers)
        self.assertIsNone(haproxy_config.changed(running, [entry(application("/web", WEB, list(map(task, range(1, 8)))))]))


class Addresses(unittest.TestCase):
    def test_an_agent_is_looked_up_again_when_the_hosts_file_changes(self) -> None:
        with tempfile.NamedTemporaryFile() as hosts, mock.patch("socket.gethostbyname") as resolver:
            agents = Agents("10.0.0.0/24", {}, Path(hosts.name))
            web = [workloads.of_application(application("/web", WEB, [task(1, host="agent")]))]
            # The last address is outside of the network.
            for answer, text, known in [("0.7", "", "0.7"), ("0.8", "", "0.7"), ("0.8", "a", "0.8"), ("1.9", "b", "0.8")]:
                resolver.return_value = f"10.0.{answer}"
                Path(hosts.name).write_text(text)
                agents.look_up(web)
                self.assertEqual(agents.addresses, {"agent": f"10.0.{known}"})


class Names(unittest.TestCase):
    def test_a_new_application_does_not_take_the_name_of_a_running_one(self) -> None:
        _, memory = build(application("/web-shop", {}, []))
        changed = application("/web-shop", {}, [], "2027-01-01T00:00:00.1Z")
        entries, _ = build(application("/shop/web", {}, [], LATER), changed, memory=memory)
        self.assertEqual(zone.names(entries), {"/web-shop": ["web-shop"], "/shop/web": ["web.shop"]})

    def test_names_are_those_of_mesos_dns_and_have_one_owner(self) -> None:
        ids = ["/shop/web", "/web-shop", "/v1.api", "/marathon-lb", "/" + "a" * 62 + "-bc"]
        entries, _ = build(*(application(one, {}, []) for one in ids))
        expected = {"/shop/web": ["web-shop", "web.shop"], "/v1.api": ["v1-api", "v1.api"], ids[-1]: ["a" * 62 + "b", "a" * 62]}
        self.assertEqual(zone.names(entries), expected)
