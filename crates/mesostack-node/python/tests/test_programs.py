"""The follower with the real HAProxy, NSD and dnsmasq on loopback."""

import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

from definitions import LATER, application, failing, labels, pod, task
from mesostack_node import http_client
from mesostack_node.follower.marathon import Events
from servers import SOURCE, TIMEOUT, Marathon, Master, Task, dig, free_ports, process, silent_port, until

HOST = "web.example"
WEB = labels(VHOST=HOST)


class WithServers(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = ExitStack()
        self.addCleanup(self.stack.close)
        self.marathon = self.stack.enter_context(Marathon())
        self.addCleanup(self.marathon.go_away)
        self.tasks = [self.stack.enter_context(Task()) for _ in range(3)]
        self.a, self.b, self.c = (one.port for one in self.tasks)

    def master(self, **changes: Any) -> Master:
        return self.stack.enter_context(Master(self.marathon.port, **changes))

    def serve(self, *ports: int, its_labels: dict[str, str] = WEB, **changes: Any) -> Master:
        """Starts a master, and an application with these tasks."""
        self.marathon.put(application("/web", its_labels, list(map(task, ports))))
        master = self.master(**changes)
        master.start()
        master.await_answers(HOST, *ports)
        return master


class Subscription(WithServers):
    def test_a_deployed_definition_is_read_again_when_marathon_has_stored_it(self) -> None:
        has_event = threading.Event()
        events = Events(f"127.0.0.1:{self.marathon.port}", has_event)
        self.addCleanup(events.close)

        def changed_by(event_type: str, **fields: Any) -> set[str]:
            has_event.clear()
            self.marathon.announce(json.dumps({"eventType": event_type, **fields}))
            self.assertTrue(has_event.wait(TIMEOUT))
            return events.take_changed()

        plan = {"steps": [{"actions": [{"action": "RestartApplication", "app": "/idle"}]}]}
        self.assertEqual(changed_by("deployment_info", plan=plan), {"/idle"})
        self.assertEqual(changed_by("status_update_event", appId="/other"), {"/other"})
        self.assertEqual(changed_by("group_change_success", groupId="/"), {"/idle"})
        self.assertEqual(changed_by("group_change_success", groupId="/"), set())


class Programs(WithServers):
    def slow_request(self, master: Master) -> Any:
        """Sends a request that the first task holds."""
        pool = self.stack.enter_context(ThreadPoolExecutor())
        self.stack.callback(self.tasks[0].released.set)
        reply = pool.submit(master.request, HOST, "/slow")
        self.assertTrue(self.tasks[0].has_slow_request.wait(TIMEOUT))
        return reply

    def test_host_names_paths_and_ports_lead_to_their_applications_and_pods(self) -> None:
        master = self.serve(self.a, its_labels=labels(VHOST=f"Other.example,{HOST}"))
        [port] = master.settings.ports
        self.marathon.put(pod("/api", labels(VHOST=HOST, PATH="/api /v2/"), {self.b: "STABLE"}))
        self.marathon.put(application("/shop/db", labels(PORT=str(port)), [task(self.c)]))
        master.await_answers(HOST, self.b, path="/api/orders?all")
        self.assertEqual([master.answering(HOST, path) for path in ("/v2/x", "/v2", "/ap")], [{self.b}, {self.a}, {self.a}])
        hosts = ["OTHER.example:80", f"{HOST}.org", "web", f"{HOST}/api"]
        self.assertEqual([master.answering(host) for host in hosts], [{self.a}, {404}, {404}, {400}])
        self.assertEqual(master.answering(f"{HOST.upper()}:80", "/api/orders"), {self.b})
        until("the port answers", lambda: http_client.get(f"127.0.0.1:{port}", "/") == str(self.c))
        self.marathon.delete("/api")
        master.await_answers(HOST, self.a, path="/api")

    def test_a_path_in_any_case_wins_only_if_it_is_the_longest(self) -> None:
        master = self.serve(self.a)
        self.marathon.put(application("/old", labels(VHOST=HOST, PATH="/orders/old"), [task(self.c)]))
        self.marathon.put(application("/orders", labels(VHOST=HOST, PATH="-i /Orders"), [task(self.b)]))
        master.await_answers(HOST, self.b, path="/orders")
        master.await_answers(HOST, self.c, path="/orders/old/1")
        found = [master.answering(HOST, path) for path in ("/ORDERS/1", "/orders/OLD", "/Order")]
        self.assertEqual(found, [{self.b}, {self.b}, {self.a}])
        self.assertEqual([master.answering(host, "/orders") for host in ("WEB.example:80", f"{HOST}/orders")], [{self.b}, {400}])

    def test_a_prefix_is_removed_from_requests_and_added_to_redirects(self) -> None:
        master = self.serve(
            self.a, its_labels=WEB | labels(HTTP_BACKEND_PROXYPASS_PATH="/orders/", HTTP_BACKEND_REVPROXY_PATH="/orders")
        )
        for sent, seen in [("/orders/list?a=/b", "/list?a=/b"), ("/Orders", "/"), ("/orders?a", "/?a"), ("/other", "/other")]:
            master.request(HOST, sent)
            self.assertEqual(self.tasks[0].path, seen)
        unchanged = ["https://web.example.org/a", "//other.example/a", "/orders/a", "a"]
        changed = {"/a?b,c": "/orders/a?b,c", "/": "/orders/", f"http://{HOST}:80/a": "/orders/a"}
        for sent, seen in (changed | dict(zip(unchanged, unchanged, strict=True))).items():
            self.assertEqual(master.request(HOST, "/", "GET", **{"Redirect-To": sent}).headers["Location"], seen)

    def test_the_root_is_redirected_and_a_proxy_in_front_keeps_its_protocol(self) -> None:
        master = self.serve(self.a)
        self.assertEqual(self.tasks[0].headers["x-forwarded-proto"], "http")
        master.request(HOST, "/", "GET", **{"X-Forwarded-Proto": "https"})
        self.assertEqual(self.tasks[0].headers["x-forwarded-proto"], "https")
        self.marathon.put(application("/web", WEB | labels(HTTP_BACKEND_REDIR="/a%20b"), [task(self.a)]))
        master.await_answers(HOST, 301)
        self.assertEqual((master.request(HOST).headers["Location"], master.answering(HOST, "/a")), ("/a%20b", {self.a}))

    def test_the_path_of_a_closed_route_is_not_served_by_another_route(self) -> None:
        master = self.serve(self.a)
        self.marathon.put(application("/admin", labels(VHOST=HOST, PATH="/admin", AUTH="realm:user:secret"), [task(self.b)]))
        master.await_answers(HOST, 403, path="/admin/users")
        self.assertEqual(master.answering(HOST), {self.a})
        until("the report has no route", lambda: master.report().get("/admin", {}).get("routes") == [])

    def test_requests_follow_the_healthy_tasks_without_a_reload(self) -> None:
        master = self.serve(self.a, self.b)
        self.marathon.put(application("/other", labels(VHOST="other.example"), [task(self.c)]))
        master.await_answers("other.example", self.c)
        until("the change is complete", lambda: "/other" in master.report())
        worker = master.worker()
        self.marathon.put(application("/web", WEB, [task(self.a), failing(self.b), task(self.c)]))
        master.await_answers(HOST, self.a, self.c)
        self.marathon.put(application("/web", WEB, [task(self.a, state="TASK_KILLING"), failing(self.b)]))
        until("the report follows", lambda: master.report()["/web"]["healthy"] == 0)
        self.marathon.put(application("/without-route", {}, [task(self.c)]))
        until("a change that needs no command arrives", lambda: "/without-route" in master.report())
        self.assertEqual(master.worker(), worker)
        metrics = http_client.get(f"127.0.0.1:{master.settings.status_port}", "/metrics") or ""
        self.assertIn('mesostack_ingress_tasks{application="/web",port="0"} 0\n', metrics)
        self.assertIn('mesostack_ingress_tasks{application="/other",port="0"} 1\n', metrics)

    def test_no_request_fails_when_most_tasks_end_before_marathon_says_so(self) -> None:
        with ExitStack() as ending:
            master = self.serve(self.a, *(ending.enter_context(Task()).port for _ in range(7)))
        self.assertEqual(master.answering(HOST), {self.a})

    def test_an_agent_gets_no_requests_while_the_watch_names_it(self) -> None:
        master, other = self.serve(self.a), self.stack.enter_context(Task("127.0.0.2")).port
        self.marathon.put(application("/web", WEB, [task(self.a), task(other, host="127.0.0.2")]))
        master.await_answers(HOST, self.a, other)
        (master.folder / "avoided").write_text("127.0.0.2")
        master.await_answers(HOST, self.a)
        (master.folder / "avoided").unlink()
        master.await_answers(HOST, self.a, other)

    def test_a_request_waits_for_a_task_before_it_fails(self) -> None:
        self.marathon.put(application("/web", WEB, []))
        master = self.master()
        master.start()
        start = time.monotonic()
        self.assertEqual(master.request(HOST, method="POST").status, 503)
        self.assertGreater(time.monotonic() - start, 2)

    def test_a_task_that_ends_before_marathon_says_so_fails_no_get_and_gets_no_post_repeated(self) -> None:
        master = self.serve(self.a, self.b, self.c)
        self.tasks[1].is_ending = True
        self.assertEqual({master.request(HOST, method="POST").status for _ in range(6)}, {200, 502})
        self.tasks[0].is_ending = True
        self.tasks[0].__exit__()
        self.assertEqual(master.answering(HOST), {self.c})

    def test_a_task_without_a_check_takes_over_only_when_its_port_accepts_connections(self) -> None:
        master = self.serve(self.a)
        starting = self.stack.enter_context(socket.socket())
        starting.bind(("127.0.0.1", 0))
        tasks = [task(port, healthCheckResults=[]) for port in (self.a, starting.getsockname()[1])]
        self.marathon.put(application("/web", WEB, tasks, healthChecks=[]))
        until("the follower knows the task", lambda: master.report()["/web"]["wanted"] == 2)
        self.assertEqual(master.report()["/web"]["healthy"], 1)
        starting.listen()
        until("the task serves", lambda: master.report()["/web"]["healthy"] == 2)

    def test_a_route_is_unreachable_while_none_of_its_agents_answers(self) -> None:
        with silent_port() as port:
            master = self.serve(self.a, agent_port=port)
            self.marathon.put(application("/without-tasks", labels(VHOST="other.example"), []))
            until("the route counts", lambda: master.state() == {"routes": 1, "unreachable_routes": 1, "is_current": True})
            self.marathon.go_away()
            master.lose_power()
            master.start()
            until(
                "it counts after a reboot", lambda: master.state() == {"routes": 1, "unreachable_routes": 1, "is_current": False}
            )
        until("a refusal counts as an answer", lambda: master.state()["unreachable_routes"] == 0)

    def test_a_websocket_outlasts_a_change_of_tasks_and_a_reload(self) -> None:
        master = self.serve(self.a)
        connection = self.stack.enter_context(socket.create_connection(("127.0.0.1", master.settings.http_port), TIMEOUT))
        headers = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
        connection.sendall(f"GET / HTTP/1.1\r\nHost: {HOST}\r\n{headers}\r\n".encode())
        self.assertIn(b" 101 ", connection.recv(1000))
        self.marathon.put(application("/web", WEB, [task(self.b)]))
        master.await_answers(HOST, self.b)
        self.marathon.put(application("/web", labels(VHOST="new.example"), [task(self.b)]))
        master.await_answers("new.example", self.b)
        connection.sendall(b"\x81\x02hi")
        self.assertEqual(connection.recv(100), b"\x81\x02hi")

    def test_a_drain_ends_after_the_last_request_of_its_task_and_expires(self) -> None:
        master = self.serve(self.a)
        reply = self.slow_request(master)
        # The second label takes a reload, so the request belongs to an old process.
        self.marathon.put(application("/web", labels(VHOST=HOST, BALANCE="leastconn"), [task(self.a), task(self.b)]))
        master.await_answers(HOST, self.a, self.b)
        with process(*master.command("drain", "2", f"task-{self.a}")) as drain:
            master.await_answers(HOST, self.b)
            self.assertEqual(drain.wait(), 1)
        with process(*master.command("drain", str(TIMEOUT), f"task-{self.a}")) as drain:
            self.tasks[0].released.set()
            self.assertEqual((reply.result().text, drain.wait()), (str(self.a), 0))
        for path in (master.folder / "drains").iterdir():
            os.utime(path, (0, 0))
        master.await_answers(HOST, self.a, self.b)

    def test_the_next_instance_of_a_drained_pod_serves(self) -> None:
        self.marathon.put(pod("/web", WEB, {self.a: "STABLE", self.b: "STABLE"}))
        master = self.master()
        master.start()
        with process(*master.command("drain", str(TIMEOUT), f"instance-{self.a}")) as drain:
            self.assertEqual((drain.wait(), master.answering(HOST)), (0, {self.b}))
        self.marathon.put(pod("/web", WEB, {self.b: "STABLE"}))
        until("the instance has ended", lambda: master.report()["/web"]["healthy"] == 1)
        self.marathon.put(pod("/web", WEB, {self.a: "STABLE", self.b: "STABLE"}))
        master.await_answers(HOST, self.a, self.b)

    def test_a_stopping_haproxy_refuses_new_connections_and_finishes_its_requests(self) -> None:
        master = self.serve(self.a)
        # The follower reloads an HAProxy that has just started. That reload has ended when the follower reports
        # the following application, which needs no reload of its own.
        self.marathon.put(application("/without-route", {}, [task(self.c)]))
        until("the follower has reloaded HAProxy", lambda: "/without-route" in master.report())
        reply = self.slow_request(master)
        master.signal_haproxy(signal.SIGUSR1)

        def is_refused() -> bool:
            with socket.socket() as connection:
                return connection.connect_ex(("127.0.0.1", master.settings.http_port)) != 0

        until("HAProxy has stopped listening", is_refused)
        self.tasks[0].released.set()
        self.assertEqual(reply.result().text, str(self.a))

    def test_routes_and_names_stay_without_marathon_and_over_a_reboot(self) -> None:
        master = self.serve(self.a)
        self.marathon.put(application("/web", WEB, [task(self.b)]))
        record = f"0 0 {self.b} 127-0-0-1.agent.mesos."
        master.await_name("_web._tcp.marathon.mesos", "SRV", record)
        until("the memory is saved", lambda: f"task-{self.b}" in (master.folder / "memory.json").read_text())
        self.marathon.go_away()
        master.lose_power()
        refusals = self.marathon.refusals
        master.start()
        until("the follower has asked twice", lambda: self.marathon.refusals > refusals + 1)
        self.assertEqual(master.answering(HOST), {self.b})
        master.await_name("_web._tcp.marathon.mesos", "SRV", record)
        # A new leader has no results of health checks at first.
        self.marathon.put(application("/web", WEB, [task(self.b, healthCheckResults=[]), task(self.c)]))
        self.marathon.is_away = False
        master.await_answers(HOST, self.b, self.c)

    def test_a_new_master_decides_like_the_others(self) -> None:
        first = self.serve(self.a)
        self.marathon.put(application("/a", WEB, [task(self.b)], LATER))
        self.marathon.put(application("/web", WEB, [task(self.a, healthCheckResults=[])], "2027-01-01T00:00:00.1Z"))
        second = self.master(address="127.0.0.2", masters=["127.0.0.1", "127.0.0.2"], status_port=first.settings.status_port)
        second.start()
        self.assertEqual((first.answering(HOST), second.answering(HOST)), ({self.a}, {self.a}))

    def test_bad_labels_and_definitions_leave_the_other_routes_alone(self) -> None:
        master = self.serve(self.a)
        texts = ["x\n    bind :9", 'x" if TRUE', "x'", "${HOME}", "x #", "%[env(HOME)]", "x\\", f"{HOST} web:0"]
        for number, text in enumerate(texts):
            for name in ("VHOST", "PATH", "BALANCE", "BACKEND_HEAD"):
                its_labels = labels(VHOST=f"{number}.{name}.example") | labels(**{name: text})
                self.marathon.put(application(f"/{name[1:4].lower()}{number}", its_labels, [task(self.b)]))
        self.marathon.put({"id": "/unreadable", "tasks": 1}, application("/z", labels(VHOST="z.example"), [task(self.c)]))
        master.await_answers("z.example", self.c)
        self.assertEqual(master.answering(HOST), {self.a})
        until("the report is complete", lambda: len(master.report()) == 2 + 4 * len(texts))
        self.assertEqual([key for key, one in master.report().items() if not one["remarks"]], ["/web", "/z"])

    def test_a_cookie_leads_to_the_same_task_on_every_master(self) -> None:
        sticky = labels(VHOST=HOST, STICKY="true")
        self.marathon.put(application("/web", sticky, [task(self.a)], instances=3))
        first = self.master()
        first.start()
        self.marathon.put(application("/web", sticky, list(map(task, (self.a, self.b, self.c))), instances=3))
        first.await_answers(HOST, self.a, self.b, self.c)
        second = self.master()
        second.start()
        for reply in [first.request(HOST) for _ in range(3)]:
            cookie = reply.headers["Set-Cookie"].split(";")[0]
            self.assertEqual({one.request(HOST, Cookie=cookie).text for one in (first, second) * 3}, {reply.text})

    def test_each_host_name_gets_its_certificate_and_plain_requests_are_redirected(self) -> None:
        folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        for host in ("default.example", HOST):
            command = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={host} -keyout -"
            (folder / host).write_bytes(subprocess.run(command.split(), capture_output=True, check=True).stdout)
        self.marathon.put(application("/web", labels(VHOST=HOST, REDIRECT_TO_HTTPS="true", USE_HSTS="true"), [task(self.a)]))
        master = self.master(certificates=str(folder))
        master.start()
        reply = master.request(HOST, "/a?b")
        self.assertEqual((reply.status, reply.headers["Location"]), (301, f"https://{HOST}/a?b"))
        plain = socket.create_connection(("127.0.0.1", master.settings.https_port), TIMEOUT)
        with closing(http.client.HTTPConnection(HOST)) as connection:
            connection.sock = ssl.create_default_context(cafile=folder / HOST).wrap_socket(plain, server_hostname=HOST)
            connection.request("GET", "/", headers={"X-Forwarded-Proto": "forged"})
            secure = connection.getresponse()
            self.assertEqual((secure.read(), secure.headers["Strict-Transport-Security"]), (b"%d" % self.a, "max-age=15768000"))
        self.assertEqual(self.tasks[0].headers["x-forwarded-proto"], "https")

    def test_replaced_certificates_are_served_without_a_restart_of_the_follower(self) -> None:
        folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))

        def install_certificate() -> str:
            """Replaces the folder of certificates as a set-up does, and returns the new certificate."""
            command = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={HOST} -keyout -"
            text = subprocess.run(command.split(), capture_output=True, check=True, text=True).stdout
            (folder / "delivered").mkdir()
            (folder / "delivered/000.pem").write_text(text)
            shutil.rmtree(folder / "served", ignore_errors=True)
            (folder / "delivered").rename(folder / "served")
            return text

        first, master = install_certificate(), self.master(certificates=str(folder / "served"))
        master.start()
        address = "127.0.0.1", master.settings.https_port
        self.assertIn(ssl.get_server_certificate(address), first)
        # The follower reloads an HAProxy that has just started, which would also read new certificates.
        self.marathon.put(application("/web", WEB, [task(self.a)]))
        until("the follower has reloaded HAProxy", lambda: "/web" in master.report())
        second = install_certificate()
        until("the new certificate is served", lambda: ssl.get_server_certificate(address) in second)

    def test_names_follow_tasks_and_leaders_and_other_names_resolve_without_masters(self) -> None:
        tasks = [task(31000, host="127.0.0.8"), task(31001, host="127.0.0.9"), failing(31002)]
        # No name of the last application fits into DNS with its dots.
        self.marathon.put(*(application(one, {}, tasks) for one in ("/shop/web", "/" + "a" * 63, f"/{'b' * 60}" * 5)))
        master = self.master()
        master.start()
        router, node, dead_master = free_ports(3)
        resolver = SOURCE.parent / "src/services/ingress/resolver.conf"
        dnsmasq = ["dnsmasq", "-k", "-C", resolver, "--no-resolv", "--listen-address=127.0.0.1"]
        self.stack.enter_context(process(*dnsmasq, f"--port={router}", "--host-record=example.org,192.0.2.1"))
        servers = [f"--server=/mesos/127.0.0.1#{port}" for port in (dead_master, master.settings.dns_port)]
        self.stack.enter_context(process(*dnsmasq, f"--port={node}", f"--server=127.0.0.1#{router}", *servers))

        def resolves(name: str, kind: str, *answers: str) -> None:
            until(f"{name} has {answers}", lambda: dig("127.0.0.1", node, name, kind) == list(answers))

        master.await_name("leader.mesos", "A", "127.0.0.5")
        for name in ("web-shop.marathon", "web.shop.marathon", "web.shop.marathon.slave", "a" * 63 + ".marathon"):
            resolves(f"{name}.mesos", "A", "127.0.0.8", "127.0.0.9")
        for name in ("master0", "marathon-lb.marathon", "marathon-lb-internal.marathon"):
            resolves(f"{name}.mesos", "A", "127.0.0.1")
        resolves("_leader._udp.mesos", "SRV", "0 0 5050 leader.mesos.")
        for name in (
            "_web.shop._tcp.marathon",
            "_web-shop._tcp.marathon",
            "_web-shop._tcp.marathon.slave",
            "_http._web-shop._tcp.marathon",
        ):
            resolves(f"{name}.mesos", "SRV", "0 0 31000 127-0-0-8.agent.mesos.", "0 0 31001 127-0-0-9.agent.mesos.")
        resolves("127-0-0-9.agent.mesos", "A", "127.0.0.9")
        self.marathon.mesos_leader = "127.0.0.4:5050"
        self.marathon.delete("/shop/web")
        resolves("leader.mesos", "A", "127.0.0.4")
        resolves("web-shop.marathon.mesos", "A")
        master.lose_power()
        resolves("example.org", "A", "192.0.2.1")
