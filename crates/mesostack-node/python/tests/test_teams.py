"""The gateway's decisions for a team's login, and the teams' quotas. The part `teams` of make test-real has the real programs."""

import json
import random
import unittest
from copy import deepcopy
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

from mesostack_node.group_filter import marathon, mesos, review, stored, team_requests
from mesostack_node.group_filter.fields import LimitError
from mesostack_node.group_filter.groups import Group, RefusedError, Request
from mesostack_node.group_filter.settings import Limits
from mesostack_node.shares import quotas
from mesostack_node.teams import Team, User

EXAMPLES = json.loads(Path(__file__).with_name("team-examples.json").read_text())
USERS = [User("shop", 2001), User("shop-db", 2002)]
TEAM = Team("shop", USERS, ["shop.example", "*.shop.example"], [5432], {"cpus": 2, "mem": 1024, "disk": 1000})
LIMITS = Limits(TEAM, [5433], "marathon", True)
SHOP = Group(("shop",))
OWN_PARAMETERS = [
    {"key": "user", "value": "2001:2001"},
    {"key": "security-opt", "value": "no-new-privileges"},
    {"key": "cap-drop", "value": "ALL"},
]
RUNNING = {"id": "shop_web.instance-1._app.1", "state": "TASK_RUNNING"}
VOLUME = {"containerPath": "data", "mode": "RW", "persistent": {"size": 100}}


def app(name: str, **fields: Any) -> dict[str, Any]:
    return {"id": f"/shop/{name}", "cmd": "serve", "cpus": 0.5, "mem": 64, "instances": 1, **fields}


WEB = app("web", user="shop", role="shop")
MONITOR = app("monitor", role="shop", container={"type": "DOCKER", "docker": {"image": "m", "privileged": True}})
POD = {**EXAMPLES["bases"]["pod"], "id": "/shop/pod", "user": "root", "role": "marathon", "labels": {}}


class Marathon:
    """The pages that the filter reads, with these definitions in /shop."""

    def __init__(self, *definitions: Any, versions: Any = None) -> None:
        apps = [
            one | {"version": "2027-01-01T00:00:00.000Z", "tasksRunning": 1} for one in definitions if "containers" not in one
        ]
        pods = [{"id": one["id"], "spec": one} for one in definitions if "containers" in one]
        self._group = {"id": "/shop", "apps": apps, "groups": [{"id": "/shop/inner", "pods": pods}]}
        self._versions = versions or {}

    def read(self, path: str) -> Any:
        return deepcopy(self._group if path.startswith("/v2/groups/shop?") else self._versions.get(path.rpartition("/")[2]))

    def gets(self, line: str, body: Any = None) -> Request:
        """Returns the request that Marathon gets for a request of the team."""
        method, _, rest = line.partition(" ")
        path, _, query = rest.partition("?")
        request = Request(method, path, parse_qsl(query), deepcopy(body))
        marathon.judge(SHOP, request, "/routes", self.read)
        return team_requests.rewritten(LIMITS, request, self.read)

    def refused_field(self, line: str, body: Any) -> str | None:
        try:
            self.gets(line, body)
        except LimitError as error:
            return error.field
        return None

    def completes(self, kind: str, *definitions: Any, is_operator: bool = False) -> Any:
        entries = [{"kind": kind, "definition": deepcopy(one)} for one in definitions]
        return team_requests.completed([LIMITS], entries, is_operator, self.read)


class Definitions(unittest.TestCase):
    def test_each_example_is_refused_by_each_request_that_can_carry_it(self) -> None:
        present = Marathon(EXAMPLES["bases"]["application"] | {"user": "shop", "role": "shop"})
        for example in EXAMPLES["refused"]:
            kind, fields = example["kind"], example["fields"]
            base = EXAMPLES["bases"][kind]
            whole = base | fields
            requests = {
                "application": [
                    (Marathon(), "POST /v2/apps", whole),
                    (Marathon(), "PUT /v2/apps/shop/row", whole),
                    (Marathon(), "PUT /v2/apps?partialUpdate=false", [app("fine"), whole]),
                    (Marathon(), "PUT /v2/groups/shop", {"groups": [{"id": "a", "apps": [whole | {"id": "b"}]}]}),
                    (present, "PUT /v2/apps/shop/row", fields | {"cmd": "other"}),
                    (present, "PATCH /v2/apps", [fields | {"id": "shop/row", "cmd": "other"}]),
                ],
                "pod": [(Marathon(), "POST /v2/pods", whole), (Marathon(), "PUT /v2/pods/shop/row", whole)],
                "group": [(Marathon(), "POST /v2/groups", whole), (Marathon(), "PUT /v2/groups/shop", whole)],
            }[kind]
            for server, line, body in requests:
                # A present application exceeds the share with its number of instances.
                wanted = "/instances" if server is present and "instances" in fields else example["field"]
                self.assertEqual(server.refused_field(line, body), wanted, f"{line} {fields}")
            self.assertEqual(Marathon().completes(kind, whole)["refused"]["field"], example["field"])
            self.assertIn("completed", Marathon().completes(kind, base))

    def test_a_container_can_have_the_group_0_and_no_other_group_or_user(self) -> None:
        def with_user(value: str) -> Any:
            return app("db", container={"docker": {"image": "db", "parameters": [{"key": "user", "value": value}]}})

        for given, wanted in ((":0", "2001:0"), ("2002:0", "2002:0"), ("2002", "2002:2002")):
            sent = Marathon().gets("POST /v2/apps", with_user(given)).body
            self.assertIn({"key": "user", "value": wanted}, sent["container"]["docker"]["parameters"])
            self.assertEqual(Marathon(sent).gets("PUT /v2/apps/shop/db?partialUpdate=false", sent).body, sent)
        for given in ("0:0", "0", "2001:1", "2001:root", "2001:00", "2003:0", ":", ""):
            self.assertEqual(Marathon().refused_field("POST /v2/apps", with_user(given)), "/container/docker/parameters/0")

    def test_an_ordinary_container_gets_the_user_the_role_and_the_secrets(self) -> None:
        mount = {"containerPath": "/var/lib/db", "hostPath": "data", "mode": "RW"}
        given = app(
            "db",
            env={"LD_PRELOAD": "/lib/jemalloc.so", "PATH": "/bin", "spring.profile": "a"},
            healthChecks=[{"protocol": "COMMAND", "command": {"value": "true"}}],
            labels={"HAPROXY_0_VHOST": "Shop.example.,a.b.shop.example:443", "HAPROXY_0_PORT": "5432"},
            networks=[{"mode": "container/bridge"}],
            container={"docker": {"image": "registry.example:5000/db:1@sha256:ab"}, "volumes": [VOLUME, mount]},
        )
        sent = Marathon().gets("POST /v2/apps", given).body
        secrets = {"containerPath": "/etc/task-secrets/shop", "hostPath": "/etc/task-secrets/shop", "mode": "RO"}
        docker = given["container"]["docker"] | {"parameters": [*OWN_PARAMETERS, {"key": "cap-add", "value": "NET_BIND_SERVICE"}]}
        added = {"user": "shop", "role": "shop", "container": {"docker": docker, "volumes": [VOLUME, mount, secrets]}}
        self.assertEqual(sent, given | added)
        # So the next deployment is no change, with the file and with what Marathon shows.
        self.assertEqual(Marathon(sent).completes("application", given, sent)["completed"]["definitions"], [sent, sent])

    def test_a_container_in_the_hosts_network_gets_no_capability(self) -> None:
        container = {"docker": {"image": "web", "parameters": [{"key": "cap-add", "value": "NET_BIND_SERVICE"}]}}
        for networks in ([], [{"mode": "host"}], [{"mode": "host"}, {"mode": "container/bridge"}]):
            refused = Marathon().refused_field("POST /v2/apps", app("web", container=container, networks=networks))
            self.assertEqual(refused, "/container/docker/parameters/0")
            sent = Marathon().gets("POST /v2/apps", app("web", container={"docker": {"image": "web"}}, networks=networks)).body
            self.assertEqual(sent["container"]["docker"]["parameters"], OWN_PARAMETERS)

    def test_the_port_of_host_names_is_no_port_that_a_team_needs(self) -> None:
        for port in ("80", "443"):
            labels = {"HAPROXY_0_VHOST": "shop.example", "HAPROXY_0_PORT": port}
            self.assertEqual(Marathon().gets("POST /v2/apps", app("web", labels=labels)).body["labels"], labels)

    def test_the_field_user_decides_over_an_earlier_parameter(self) -> None:
        container = {"docker": {"image": "db", "parameters": OWN_PARAMETERS}}
        sent = Marathon().gets("POST /v2/apps", app("db", user="shop-db", container=container)).body
        self.assertEqual(sent["container"]["docker"]["parameters"], [{"key": "user", "value": "2002:2002"}, *OWN_PARAMETERS[1:]])

    def test_what_would_stop_marathon_for_all_teams_is_refused(self) -> None:
        pod = EXAMPLES["bases"]["pod"]
        without_network = pod | {"containers": [pod["containers"][0] | {"endpoints": [{"name": "a", "hostPort": 0}]}]}
        for line, body, field in (
            ("POST /v2/apps", app("a", constraints=[["hostname", "group_by"]]), "/constraints/0"),
            ("POST /v2/apps", app("a", constraints=[["hostname", "GROUP_BY", "3"]]), None),
            ("POST /v2/apps", app("a", check={"exec": {"command": {"argv": ["true"]}}}), "/check/exec/command/argv"),
            ("POST /v2/pods", without_network, "/containers/0/endpoints/0"),
            ("POST /v2/pods", without_network | {"networks": [{"mode": "host"}]}, None),
        ):
            self.assertEqual(Marathon().refused_field(line, body), field, body)

    def test_a_value_of_any_shape_is_refused_or_gets_the_teams_user(self) -> None:
        chance, accepted = random.Random(1), 0
        values: list[Any] = [None, True, 0, -1, 1.5, "", "root", [], [None], [[]], [{}], {}, {"a": None}, {"a": {}}]

        def damaged(value: Any) -> Any:
            if not isinstance(value, dict | list) or not value or chance.random() < 0.15:
                return chance.choice(values)
            copy = deepcopy(value)
            key = chance.choice([key for key in copy if key != "id"] if isinstance(copy, dict) else range(len(copy)))
            copy[key] = damaged(copy[key])
            return copy

        for _ in range(5000):
            example = chance.choice([one for one in EXAMPLES["refused"] if one["kind"] != "group"])
            body = damaged(EXAMPLES["bases"][example["kind"]] | example["fields"])
            try:
                sent = Marathon().gets("POST /v2/pods" if example["kind"] == "pod" else "POST /v2/apps", body).body
            except RefusedError:
                continue
            accepted += 1
            self.assertEqual((sent["user"], sent["role"]), ("shop", "shop"), body)
        self.assertGreater(accepted, 50)


class Updates(unittest.TestCase):
    def test_marathon_gets_no_fields_that_it_refuses_together(self) -> None:
        server = Marathon(WEB | {"networks": [{"mode": "host"}]})
        self.assertEqual(server.gets("PUT /v2/groups/shop", {"scaleBy": 2}).body, {"scaleBy": 2})
        older = {"container": {"docker": {"image": "web", "network": "BRIDGE"}}}
        self.assertNotIn("networks", server.gets("PUT /v2/apps/shop/web", older).body)

    def test_marathon_gets_the_whole_result_of_a_partial_update(self) -> None:
        earlier = app("web", role="marathon", acceptedResourceRoles=["*", "marathon"], fetch=[{"uri": "http://a/b"}])
        sent = Marathon(earlier).gets("PATCH /v2/apps/shop/web?force=true", {"cmd": "new", "uris": ["http://a/c"], "user": None})
        wanted = WEB | {"cmd": "new", "uris": ["http://a/c"], "acceptedResourceRoles": ["*", "shop"]}
        self.assertEqual(sent, Request("PUT", "/v2/apps/shop/web", [("force", "true"), ("partialUpdate", "false")], wanted))

    def test_a_patch_creates_nothing(self) -> None:
        with self.assertRaises(team_requests.UnknownIdError):
            Marathon().gets("PATCH /v2/apps/shop/web", {"cmd": "new"})

    def test_an_earlier_version_is_judged_like_a_new_one(self) -> None:
        server = Marathon(WEB, versions={"1": app("web", role="marathon"), "2": app("web", user="root")})
        self.assertEqual(server.gets("PUT /v2/apps/shop/web", {"version": "1"}).body, WEB)
        self.assertEqual(server.refused_field("PUT /v2/apps/shop/web", {"version": "2"}), "/user")
        self.assertEqual(server.refused_field("PUT /v2/apps/shop/web", {"version": "1/../../../bank"}), "/version")
        self.assertEqual(server.refused_field("PUT /v2/groups/shop", {"version": "2"}), "/version")

    def test_a_deployment_ends_only_without_a_return(self) -> None:
        def cancelled(query: str) -> Request:
            return team_requests.rewritten(LIMITS, Request("DELETE", "/v2/deployments/1", parse_qsl(query)), Marathon().read)

        self.assertEqual(cancelled("force=true").method, "DELETE")
        for query in ("", "force=false&force=true", "force=1"):
            self.assertRaises(RefusedError, cancelled, query)

    def test_an_operators_application_is_only_scaled_and_restarted(self) -> None:
        server = Marathon(MONITOR, POD)
        scaled = server.gets("PUT /v2/apps/shop/monitor", {"instances": 2, "cmd": "serve"})
        self.assertEqual(scaled, Request("PATCH", "/v2/apps/shop/monitor", [], {"id": "/shop/monitor", "instances": 2}))
        self.assertEqual(server.gets("POST /v2/apps/shop/monitor/restart").path, "/v2/apps/shop/monitor/restart")
        restarted = POD | {"labels": {"MESOSTACK_RESTARTED_AT": "now"}, "scaling": {"kind": "fixed", "instances": 2}}
        self.assertEqual(server.gets("PUT /v2/pods/shop/pod", restarted).body, restarted)
        # The team's file of the whole group can list it.
        in_file = {key: value for key, value in MONITOR.items() if key != "role"}
        self.assertEqual(server.gets("PUT /v2/groups/shop", {"apps": [in_file]}).body["apps"], [MONITOR])
        for line, body in (
            ("PATCH /v2/apps/shop/monitor", {"cmd": "other"}),
            ("PATCH /v2/apps/shop/monitor", {"env": {"A": "b"}}),
            ("PATCH /v2/apps/shop/monitor", {"labels": {"MESOSTACK_SCHEDULE": "@daily"}}),
            ("PUT /v2/apps/shop/monitor?partialUpdate=false", app("monitor")),
            ("PUT /v2/groups/shop", {"apps": [MONITOR | {"cmd": "other"}]}),
            ("PUT /v2/pods/shop/pod", POD | {"environment": {"A": "b"}}),
        ):
            self.assertIsNotNone(server.refused_field(line, body), body)

    def test_persistent_volumes_keep_their_role_and_their_owner(self) -> None:
        database = app("db", role="marathon", container={"type": "MESOS", "volumes": [VOLUME]})
        own = Marathon(database | {"user": "shop-db"})
        sent = own.gets("PATCH /v2/apps/shop/db", {"cmd": "new", "labels": {}}).body
        self.assertEqual((sent["role"], sent["labels"]), ("marathon", {"MESOSTACK_TEAM": "shop"}))
        self.assertEqual(own.refused_field("PATCH /v2/apps/shop/db", {"instances": 5}), "/instances")
        self.assertEqual(Marathon(database).refused_field("PATCH /v2/apps/shop/db", {"cmd": "new"}), "/user")

    def test_a_change_of_volumes_is_judged_like_an_update(self) -> None:
        database = app("db", user="shop", role="shop", container={"type": "MESOS", "volumes": [VOLUME]})
        cluster = Marathon(database, MONITOR)

        def sent(id: str, definition: Any) -> Any:
            body = {"version": "1", "moves": {}, "definition": definition, "other": "field"}
            return cluster.gets(f"POST /mesostack/volumes{id}", body).body

        larger = sent("/shop/db", app("other", mem=512, container=database["container"]))
        self.assertEqual(larger.keys(), {"version", "moves", "definition"})
        self.assertEqual(
            [larger["definition"][name] for name in ("id", "user", "role", "mem")], ["/shop/db", "shop", "shop", 512]
        )
        refused = [
            ("/shop/db", database | {"mem": 2048}),
            ("/shop/db", database | {"user": "root"}),
            ("/shop/db", None),
            ("/shop/monitor", MONITOR),
            ("/bank/db", database),
        ]
        for id, definition in refused:
            with self.assertRaises(RefusedError, msg=(id, definition)):
                sent(id, definition)

    def test_a_route_of_earlier_limits_is_scaled_and_not_deployed_again(self) -> None:
        routed = WEB | {"labels": {"HAPROXY_0_VHOST": "old.example"}}
        server = Marathon(routed)
        self.assertIsNone(server.refused_field("PUT /v2/apps/shop/web?partialUpdate=false", routed | {"instances": 2}))
        self.assertIsNone(server.refused_field("PATCH /v2/apps/shop/web", {"labels": {}}))
        self.assertEqual(server.refused_field("PATCH /v2/apps/shop/web", {"cmd": "new"}), "/labels/HAPROXY_0_VHOST")

    def test_an_operator_gets_the_defaults_and_no_refusal(self) -> None:
        privileged = {key: value for key, value in MONITOR.items() if key != "role"}
        outside = {"id": "/other/web"}
        group = {"id": "/", "groups": [{"id": "/shop", "apps": [app("web", instances=9), privileged]}], "apps": [outside]}
        completed = Marathon().completes("group", group, is_operator=True)["completed"]["definitions"][0]
        self.assertEqual((completed["groups"][0]["apps"], completed["apps"]), ([WEB | {"instances": 9}, MONITOR], [outside]))

    def test_an_operators_container_is_confined_or_named_with_the_reason(self) -> None:
        plain = app("db", container={"docker": {"image": "db"}})
        database = app("db", role="marathon", container={"docker": {"image": "db"}, "volumes": [VOLUME]})
        for present, given, field in (
            ([], plain | {"labels": {"HAPROXY_0_VHOST": "bank.example"}}, None),
            ([plain | {"user": "root"}], plain, None),
            ([database], database | {"user": "shop"}, None),
            ([database], database, "`user`"),
            ([database | {"user": "shop"}], database | {"user": "shop"}, "`user`"),
            ([], plain | {"storeUrls": []}, "`storeUrls`"),
        ):
            answer = Marathon(*present).completes("application", given, is_operator=True)["completed"]
            parameters = answer["definitions"][0]["container"]["docker"].get("parameters")
            self.assertEqual(parameters, None if field else OWN_PARAMETERS, given)
            self.assertEqual([reason.split()[0] for reason in answer["privileged"].values()], [field] if field else [])


class Shares(unittest.TestCase):
    def test_a_team_grows_up_to_its_share_and_can_always_shrink(self) -> None:
        full, above = Marathon(WEB | {"instances": 4}), Marathon(WEB | {"instances": 6})
        for server, line, body, field in (
            (Marathon(WEB), "PATCH /v2/apps/shop/web", {"instances": 4}, None),
            (full, "PATCH /v2/apps/shop/web", {"instances": 5}, "/instances"),
            (full, "PATCH /v2/apps/shop/web", {"cpus": 0.6}, "/cpus"),
            (full, "PUT /v2/groups/shop", {"scaleBy": 1.1}, "/instances"),
            (full, "POST /v2/apps", app("job"), "/cpus"),
            (full, "POST /v2/apps", app("schedule", instances=0), None),
            (full, "PUT /v2/groups/shop", {"apps": [app("next", instances=4)]}, None),
            (above, "PATCH /v2/apps/shop/web", {"instances": 5}, None),
            (above, "PATCH /v2/apps/shop/web", {"cmd": "new"}, None),
            (full, "PUT /v2/apps", [app("a", instances=-9), app("b")], "/instances"),
        ):
            self.assertEqual(server.refused_field(line, body), field, f"{line} {body}")

    def test_the_definitions_of_one_command_count_in_their_order(self) -> None:
        full, smaller = Marathon(WEB | {"instances": 4}), WEB | {"instances": 3}
        self.assertIn("completed", full.completes("application", smaller, app("new")))
        self.assertEqual(full.completes("application", app("new"), smaller)["refused"]["id"], "/shop/new")

    def test_new_tasks_that_would_wait_for_ever_are_refused_with_a_strategy_that_has_room(self) -> None:
        for running, cpus, new, capacity in (
            (1, 1.5, {}, "0"),
            (4, 0.5, {}, "0.75"),
            (3, 0.5, {"cpus": 0.6}, "0.66"),
            (2, 1, {"cpus": 0.1}, "0.5"),
        ):
            present = WEB | {"instances": running, "cpus": cpus}
            server, wanted = Marathon(present | {"tasks": running * [RUNNING]}), present | {"cmd": "other"} | new
            advice = f'Write {{"minimumHealthCapacity": {capacity}, "maximumOverCapacity": 0}} there'
            self.assertRaisesRegex(LimitError, advice, server.gets, "PUT /v2/apps/shop/web", wanted)
            entries = [{"kind": "application", "definition": wanted, "replaces_tasks": True}]
            self.assertIn(advice, team_requests.completed([LIMITS], entries, False, server.read)["lacks_room"]["advice"])
            self.assertEqual(
                server.refused_field("POST /v2/apps/shop/web/restart", None), None if running == 3 else "/upgradeStrategy"
            )
            strategy = {"upgradeStrategy": {"minimumHealthCapacity": float(capacity)}}
            self.assertIsNone(server.refused_field("PUT /v2/apps/shop/web", wanted | strategy))
            self.assertIsNone(server.refused_field("PUT /v2/apps/shop/web", present))
            # Tasks that fail take no room from their correction.
            self.assertIsNone(Marathon(present).refused_field("PUT /v2/apps/shop/web", wanted))

    def test_no_change_is_refused_whose_new_tasks_would_start(self) -> None:
        large = WEB | {"cpus": 1.5, "tasks": [RUNNING]}
        failing = large | {"healthChecks": [{}], "tasks": [RUNNING | {"healthCheckResults": [{"alive": False}]}]}
        for present in (failing, large | {"role": "marathon"}):
            self.assertIsNone(Marathon(present).refused_field("POST /v2/apps/shop/web/restart", None))
        older = WEB | {"cpus": 1.5, "ports": [0], "uris": ["https://files.example/a"]}
        self.assertIsNone(Marathon(large).refused_field("PUT /v2/groups/shop", {"apps": [older, app("new")]}))
        server = Marathon(large | {"cpus": 1}, app("old", user="shop", role="shop", cpus=1))
        change = {"kind": "application", "definition": WEB | {"cpus": 1}, "replaces_tasks": True}
        removal = {"kind": "application", "definition": {"id": "/shop/old"}, "is_removed": True}
        answers = [team_requests.completed([LIMITS], entries, False, server.read) for entries in ([change], [removal, change])]
        self.assertEqual([list(answer) for answer in answers], [["lacks_room"], ["completed"]])

    def test_a_stopped_instance_with_a_volume_keeps_its_part_of_the_share(self) -> None:
        database = app("db", user="shop", role="shop", cpus=1.5, container={"type": "MESOS", "volumes": [VOLUME]})
        server = Marathon(database | {"instances": 0, "tasks": [RUNNING | {"state": "TASK_KILLED"}]})
        self.assertRaisesRegex(LimitError, "stopped instances of /shop/db", server.gets, "POST /v2/apps", app("web", cpus=1))
        self.assertIsNone(server.refused_field("PATCH /v2/apps/shop/db", {"instances": 1}))
        self.assertIsNone(Marathon(database | {"instances": 0}).refused_field("POST /v2/apps", app("web", cpus=1)))

    def test_only_the_quotas_of_teams_change(self) -> None:
        def config(role: str, limits: dict[str, float]) -> Any:
            return quotas.call({role: limits})["update_quota"]["quota_configs"][0]

        wanted = quotas.updates([TEAM], [], is_lifted=False)
        self.assertEqual(wanted, {"shop": {"mesostack_team": 1, "cpus": 2, "mem": 1024, "disk": 1000}})
        present = [config("shop", wanted["shop"]), config("spark", {"cpus": 4})]
        self.assertEqual(quotas.updates([TEAM], present, is_lifted=False), {})
        self.assertEqual(quotas.updates([TEAM], present, is_lifted=True), {"shop": {"mesostack_team": 1}})
        self.assertEqual(quotas.updates([], present, is_lifted=False), {"shop": {}})

    def test_only_a_deactivated_agent_lifts_a_quota(self) -> None:
        self.assertTrue(quotas.is_moving([{"active": True}, {"deactivated": True, "used_resources_full": []}]))
        self.assertFalse(quotas.is_moving([{"active": False, "deactivated": False}, {"active": True}]))

    def test_a_team_sees_its_own_quota_and_reads_output_beside_mesos(self) -> None:
        _, keep = mesos.judge_for_team(SHOP, Request("GET", "/roles"), Marathon().read)
        assert keep is not None
        self.assertEqual(keep({"roles": [{"name": "bank"}, {"name": "shop"}]}), {"roles": [{"name": "shop"}]})
        query = [("path", "/frameworks/F/executors/shop_web.instance-1/runs/latest/stdout")]
        sent, _ = mesos.judge_for_team(SHOP, Request("GET", "/agent/10.0.0.1/files/read", query), lambda _: {"frameworkId": "F"})
        self.assertEqual(sent, Request("GET", "/agent/10.0.0.1/output", query))


class Review(unittest.TestCase):
    def test_an_earlier_container_of_the_teams_user_is_named_until_it_has_no_privileges(self) -> None:
        for parameters, kinds in ((OWN_PARAMETERS[:1], ["not_confined"]), (OWN_PARAMETERS, [])):
            earlier = WEB | {"container": {"docker": {"image": "web", "parameters": parameters}}}
            found = review.findings(LIMITS, stored.read(TEAM, Marathon(earlier).read))
            self.assertEqual([one["kind"] for one in found], kinds)

    def test_each_application_that_does_not_fit_is_named(self) -> None:
        labels = {"HAPROXY_0_VHOST": "old.example"}
        old = app("old", role="marathon", instances=3, labels=labels, portDefinitions=[{"port": 5433}])
        database = app("db", role="marathon", user="shop-db", container={"type": "MESOS", "volumes": [VOLUME]})
        found = review.findings(LIMITS, stored.read(TEAM, Marathon(WEB, MONITOR, old, database).read))
        self.assertEqual(
            [(one["kind"], one.get("id", one.get("amount"))) for one in found],
            [
                ("volumes_not_counted", "/shop/db"),
                ("locked", "/shop/monitor"),
                *((kind, "/shop/old") for kind in ("not_confined", "foreign_route", "not_counted", "loses_port")),
                ("above_share", "3 processors"),
            ],
        )
