"""The decisions of the group filter. tests/real/parts/group_limit.py sends each route to the real Marathon."""

import random
import unittest
from typing import Any

from mesostack_node.group_filter import marathon, mesos, variables
from mesostack_node.group_filter.groups import Group, RefusedError, ReplyFilter, Request, resolve

UUID = "d44be01f-fa86-11f1-98a3-75729e1f4489"
OWN_TASK, OTHER_TASK = (f"{name}_web.instance-{UUID}._app.1" for name in ("shop", "bank"))
SANDBOXES = "/var/lib/mesos/agent/slaves/S1/frameworks/F1/executors"


def judged(request: str, body: Any = None, group: str = "/shop", **query: str) -> ReplyFilter | None:
    method, path = request.split()
    pages = {"/v2/info": {"frameworkId": "F1"}, "/v2/deployments": [{"id": UUID, "affectedApps": ["/shop/web", "/shop/a/b"]}]}
    limit, sent = Group(resolve(group)), Request(method, path, list(query.items()), body)
    if path.startswith(("/agent", "/slaves", "/state")):
        return mesos.judge(limit, sent, pages.__getitem__)
    return marathon.judge(limit, sent, "/routes", pages.__getitem__)


def is_allowed(request: str, body: Any = None, group: str = "/shop", **query: str) -> bool:
    try:
        judged(request, body, group, **query)
    except RefusedError:
        return False
    return True


def shown(request: str, reply: Any, group: str = "/shop") -> Any:
    keep = judged(request, None, group)
    assert keep is not None
    return keep(reply)


class Paths(unittest.TestCase):
    def test_only_ids_below_the_group_are_allowed(self) -> None:
        for route in (
            "GET /v2/apps{}",
            "DELETE /v2/pods{}",
            "POST /v2/apps{}/restart",
            "GET /v2/pods{}::status",
            "DELETE /v2/queue{}/delay",
            "POST /mesostack/schedules{}",
        ):
            inside = [
                name for name in ("/shop/web", "/shop/a/b.c", "/shop", "/shopping/web", "/web") if is_allowed(route.format(name))
            ]
            self.assertEqual(inside, ["/shop/web", "/shop/a/b.c"], route)

    def test_a_login_sees_and_checks_only_its_own_schedules(self) -> None:
        both = [{"id": "/shop/dump"}, {"id": "/bank/dump"}]
        self.assertEqual(shown("GET /mesostack/schedules", {"cluster": "a", "schedules": both})["schedules"], both[:1])
        self.assertTrue(is_allowed("POST /mesostack/schedules", both[:1]))
        self.assertFalse(is_allowed("POST /mesostack/schedules", both))
        self.assertFalse(is_allowed("GET /mesostack/schedules/shop/dump"))

    def test_a_login_sees_and_changes_only_its_own_volumes(self) -> None:
        both = [{"id": "/shop/db"}, {"id": "/bank/db"}]
        self.assertEqual(shown("GET /mesostack/volumes", {"changes": both}), {"changes": both[:1]})
        for method in ("GET", "POST", "DELETE"):
            self.assertTrue(is_allowed(f"{method} /mesostack/volumes/shop/db"))
            self.assertFalse(is_allowed(f"{method} /mesostack/volumes/bank/db"))

    def test_a_word_of_a_route_is_no_name_of_an_application(self) -> None:
        for request in (
            "DELETE /v2/apps/shop/tasks",
            "DELETE /v2/apps/shop/tasks/a",
            "GET /v2/apps/shop/versions",
            "GET /v2/pods/shop/::status",
        ):
            self.assertFalse(is_allowed(request), request)
        self.assertFalse(is_allowed("GET /v2/groups/apps", group="/apps"))
        self.assertTrue(is_allowed("GET /v2/groups/apps/apps", group="/apps"))

    def test_no_allowed_path_has_anything_that_a_server_would_rewrite(self) -> None:
        chance, allowed = random.Random(1), 0
        parts = [
            "/",
            "/",
            "/shop",
            "/web",
            "/bank",
            "/..",
            "/.",
            ".",
            "%2e",
            "%2f",
            ";",
            "\\",
            "::status",
            "/tasks",
            "/versions",
            "*",
            "é",
        ]
        for _ in range(20_000):
            path = chance.choice(["/v2/apps/shop", "/v2/pods/shop", "/v2/groups/shop"]) + "".join(
                chance.choices(parts, k=chance.randint(1, 4))
            )
            if is_allowed(f"{chance.choice(['GET', 'DELETE'])} {path}"):
                allowed += 1
                self.assertRegex(path, r"^/v2/[a-z]+/shop(/[a-z][a-z.:]*)+$")
        self.assertGreater(allowed, 100)

    def test_a_login_for_all_groups_cannot_change_marathon_itself(self) -> None:
        self.assertTrue(is_allowed("PUT /v2/apps/web", {}, "/"))
        for request in ("DELETE /v2/leader", "POST /logging", "GET /v2/events", "DELETE /v2/groups", "GET /state"):
            self.assertFalse(is_allowed(request, None, "/"), request)

    def test_a_deployment_is_cancelled_only_if_it_changes_no_other_group(self) -> None:
        self.assertEqual([is_allowed(f"DELETE /v2/deployments/{UUID}", group=one) for one in ("/shop", "/shop/a")], [True, False])
        self.assertFalse(is_allowed(f"DELETE /v2/deployments/{UUID.replace('d', 'a')}"))


class Bodies(unittest.TestCase):
    def test_each_id_of_a_body_counts(self) -> None:
        for name, wanted in (
            ("/shop/web", True),
            ("/bank/web", False),
            ("/shop/../bank/web", False),
            ("//shop/web", False),
            (None, False),
        ):
            one = {"id": name}
            requests: list[tuple[str, Any]] = [
                ("POST /v2/apps", one),
                ("POST /v2/pods", one),
                ("PUT /v2/apps/shop/web", one),
                ("PATCH /v2/apps", [{"id": "shop/a"}, one]),
                ("PUT /v2/groups/shop", one),
                ("POST /v2/groups", {"id": "shop", "apps": [{"id": "a"}, one]}),
                ("PUT /v2/groups/shop", {"groups": [{"id": "a", "groups": [one]}]}),
            ]
            for request, body in requests:
                self.assertEqual(is_allowed(request, body), wanted, f"{request} {body}")

    def test_a_body_of_another_shape_is_refused(self) -> None:
        bodies: list[Any] = [
            None,
            7,
            "shop/web",
            [[]],
            {"ids": "shop_web.a"},
            {"id": "/shop", "apps": {"id": "a"}},
            {"scaleBy": 0},
        ]
        for request in ("POST /v2/apps", "PUT /v2/apps", "PUT /v2/groups", "POST /v2/tasks/delete"):
            self.assertEqual([body for body in bodies if is_allowed(request, body)], [], request)

    def test_only_the_tasks_of_the_group_are_killed(self) -> None:
        for task, wanted in (
            (OWN_TASK, True),
            (OTHER_TASK, False),
            (f"shop_{UUID}", False),
            (f"shop.instance-{UUID}._app.1", False),
        ):
            self.assertEqual(is_allowed("POST /v2/tasks/delete", {"ids": [OWN_TASK, task]}), wanted, task)
            self.assertEqual(is_allowed("DELETE /v2/pods/shop/p::instances", [task]), wanted, task)


class Replies(unittest.TestCase):
    def test_a_read_only_login_gets_the_names_of_variables_without_their_values(self) -> None:
        def reply(value: str) -> Any:
            docker = {"parameters": [{"key": "env", "value": f"A={value}"}, {"key": "user", "value": "1"}]}
            app = {"id": "/a", "env": {"A": value}, "labels": {"env": "prod"}, "container": {"docker": docker}}
            pod = {"environment": {"A": value}, "containers": [{"environment": {"B": value}}]}
            return {"groups": [{"apps": [app], "pods": [pod]}]}

        self.assertEqual(variables.hidden(reply("pass=word")), reply("(hidden)"))
        of_mesos = {"executors": [{"command": {"environment": {"variables": [{"name": "A", "value": "password"}]}}}]}
        self.assertNotIn("password", str(variables.hidden(of_mesos)))

    def test_lists_have_only_the_group(self) -> None:
        both = [{"id": "/shop/web"}, {"id": "/bank/web"}, {"id": "/shop"}]
        self.assertEqual(shown("GET /v2/apps", {"apps": both}), {"apps": both[:1]})
        self.assertEqual(shown("GET /v2/pods/::status", both), both[:1])
        self.assertEqual(shown("GET /v2/queue", {"queue": [{"pod": both[0]}, {"app": both[1]}]}), {"queue": [{"pod": both[0]}]})
        self.assertEqual(shown("GET /routes", {"applications": both, "drains": [OTHER_TASK]}), {"applications": both[:1]})

    def test_the_groups_above_the_own_group_are_empty(self) -> None:
        own = {"id": "/a/b", "apps": [{"id": "/a/b/web"}]}
        tree = {"id": "/", "apps": [1], "groups": [{"id": "/a", "pods": [1], "groups": [{"id": "/a/c"}, own]}, {"id": "/ab"}]}
        empty: dict[str, Any] = {"apps": [], "pods": []}
        self.assertEqual(
            shown("GET /v2/groups", tree, "/a/b"), {"id": "/", **empty, "groups": [{"id": "/a", **empty, "groups": [own]}]}
        )

    def test_an_agent_shows_only_the_executors_of_the_group(self) -> None:
        own = [{"id": OWN_TASK}, {"id": f"instance-shop_pod.{UUID}"}]
        executors = [*own, {"id": OTHER_TASK}, {"id": f"instance-{OWN_TASK}"}]
        state = {
            "flags": {"isolation": "a", "docker_config": "b"},
            "frameworks": [{"id": name, "executors": executors} for name in ("F1", "F2")],
        }
        reduced = shown("GET /agent/10.0.0.1/state", state)
        self.assertEqual(reduced["flags"], {"isolation": "a"})
        self.assertEqual(reduced["frameworks"], [{"id": "F1", "executors": own, "completed_executors": []}])

    def test_an_agent_shows_no_variables_of_a_task_that_waits(self) -> None:
        executor = {"id": OWN_TASK, "queued_tasks": [{"id": OWN_TASK, "command": {"environment": {"variables": ["secret"]}}}]}
        state = shown("GET /agent/172.16.0.100/state", {"frameworks": [{"id": "F1", "executors": [executor]}]})
        self.assertEqual(state["frameworks"][0]["executors"][0]["queued_tasks"], [{"id": OWN_TASK}])

    def test_an_agent_shows_only_the_usage_of_the_group(self) -> None:
        usage = [{"framework_id": name, "executor_id": task} for name in ("F1", "F2") for task in (OWN_TASK, OTHER_TASK)]
        self.assertEqual(shown("GET /agent/10.0.0.1/monitor/statistics", usage), usage[:1])

    def test_an_agent_says_whether_it_has_a_user_and_grants_no_ticket(self) -> None:
        pages = ("users/shop", "users/..", "users/../state", "once/1-0")
        self.assertEqual([is_allowed(f"GET /agent/10.0.0.1/{page}") for page in pages], [True, False, False, False])

    def test_only_the_output_of_the_groups_tasks_is_read(self) -> None:
        for path, wanted in (
            (f"{SANDBOXES}/{OWN_TASK}/runs/r/stdout", True),
            (f"{SANDBOXES}/instance-shop_pod.{UUID}/runs/r/tasks/shop_pod.instance-{UUID}.a.1/stderr", True),
            (f"{SANDBOXES}/{OWN_TASK}/runs/r/stdout.1", True),
            (f"{SANDBOXES}/{OWN_TASK}/runs/r/stdout.offsets", True),
            (f"{SANDBOXES}/{OWN_TASK}/runs/r/index.html", False),
            (f"{SANDBOXES}/{OWN_TASK}/runs/r/tasks/../stdout", False),
            (f"{SANDBOXES}/{OTHER_TASK}/runs/r/stdout", False),
            (f"{SANDBOXES}/{OTHER_TASK}/runs/r{SANDBOXES}/{OWN_TASK}/runs/r/stdout", False),
            (f"{SANDBOXES.replace('F1', 'F2')}/{OWN_TASK}/runs/r/stdout", False),
            (f"/frameworks/F1/executors/{OWN_TASK}/runs/latest/stderr", True),
            (f"/frameworks/F1/executors/{OTHER_TASK}/runs/latest/stderr", False),
            ("/slave/log", False),
        ):
            self.assertEqual(is_allowed("GET /agent/10.0.0.1/files/read", path=path, offset="0"), wanted, path)
