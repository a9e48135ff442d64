"""The filter between tasks and Mesos. The part `mesos_ports` of the tests with real programs tries it with the firewall."""

import asyncio
import io
import json
import os
import pwd
import random
import socket
import subprocess
import sys
import tempfile
import unittest
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing, redirect_stdout, suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from mesostack_node.mesos_filter import executors, requests, rules, senders, server
from mesostack_node.mesos_filter.executors import Claim
from mesostack_node.mesos_filter.rules import Peer
from mesostack_node.mesos_filter.senders import Container, Sender, User
from mesostack_node.mesos_filter.settings import Settings
from servers import TIMEOUT

ADDRESS = "10.0.0.20"
OWN = f"executor(1)@{ADDRESS}:63001"
TO_AGENT, TO_MASTER = "/slave(1)/mesos.internal.", "/master/mesos.internal."
# All messages that the agent and the master of Mesos 1.11 take from each other.
OF_MASTERS = """SlaveRegistered SlaveReregistered RunTask RunTaskGroup KillTask ShutdownExecutor ShutdownFramework
FrameworkToExecutor UpdateFramework CheckpointResources ApplyOperation ReconcileOperations StatusUpdateAcknowledgement
AcknowledgeOperationStatus Shutdown DrainSlave PingSlave"""
OF_AGENTS = """RegisterSlave ReregisterSlave UnregisterSlave StatusUpdate ExecutorToFramework UpdateOperationStatus
ExitedExecutor UpdateSlave"""


def field(number: int, content: bytes) -> bytes:
    return bytes([number << 3 | 2, len(content)]) + content


def id_field(number: int, value: str) -> bytes:
    return field(number, field(1, value.encode()))


def update(executor: str = "own", task: str = "own", framework: str = "f") -> bytes:
    return id_field(1, framework) + id_field(2, executor) + field(4, id_field(1, task) + b"\x10\x03") + b"\x29" + bytes(8)


def status_message(content: bytes, pid: str = OWN) -> bytes:
    return field(1, content) + field(2, pid.encode())


def peer(*, is_to_agent: bool = True, sender: Sender | None = None) -> Peer:
    """Returns a sender that has the port 63001, and the executor and the task `own`."""
    return Peer(
        sender or User(2001),
        is_to_agent,
        ADDRESS,
        has_port=lambda _, port: port == 63001,
        is_true=lambda claim: claim.framework == "f" and {claim.executor, *claim.tasks} == {"own"},
    )


def passes(of: Peer, path: str, body: bytes = b"", header: str = f"Libprocess-From: {OWN}", method: str = "POST") -> bool:
    try:
        head = requests.parse_head(f"{method} {path} HTTP/1.1\r\n{header}\r\n\r\n".encode())
        if rules.reads_body(head, of):
            rules.check_body(head, body, of)
    except ValueError:
        return False
    return True


def with_pause(time: str) -> dict[str, Any]:
    return {"environment": {"variables": [{"name": "MESOS_SUBSCRIPTION_BACKOFF_MAX", "value": time}]}}


class ToAgent(unittest.TestCase):
    def test_an_executor_sends_its_four_messages(self) -> None:
        bodies = {
            "RegisterExecutor": id_field(1, "f") + id_field(2, "own"),
            "ReregisterExecutor": id_field(1, "own") + id_field(2, "f") + field(3, b"task") + 2 * field(4, update()),
            "StatusUpdate": status_message(update()),
            "ExecutorToFramework": id_field(1, "agent") + id_field(2, "f") + id_field(3, "own") + field(4, b"\xff"),
        }
        for name, body in bodies.items():
            path = f"{TO_AGENT}{name}Message"
            self.assertTrue(passes(peer(), path, body), name)
            self.assertTrue(passes(peer(), path, body, f"User-Agent: libprocess/{OWN}"), name)
            self.assertFalse(passes(peer(), path, body.replace(b"own", b"his")), name)
            self.assertFalse(passes(peer(), path, body, f"Libprocess-From: {OWN}\r\nContent-Encoding: gzip"), name)

    def test_no_message_of_a_master_passes(self) -> None:
        for name in OF_MASTERS.split():
            self.assertFalse(passes(peer(), f"{TO_AGENT}{name}Message"), name)
            self.assertFalse(passes(peer(), f"{TO_AGENT}{name}Message", header=f"user-agent:  libprocess/{OWN}"), name)
        self.assertFalse(passes(peer(), "/api/v1"))

    def test_an_update_names_only_the_senders_task_and_process(self) -> None:
        for body in (
            status_message(update(task="his")),
            status_message(update(), pid=f"executor(1)@{ADDRESS}:63002"),
            field(1, update()),
            # Mesos merges a second value into the first.
            status_message(update() + field(4, id_field(1, "his"))),
            field(1, update(task="his")) + status_message(update()),
            # Mesos reads the lower 32 bits of this key as the field 4.
            status_message(update() + b"\xa2\x80\x80\x80\x10\x07" + id_field(1, "his")),
        ):
            self.assertFalse(passes(peer(), f"{TO_AGENT}StatusUpdateMessage", body), body)
        for other in (update(task="his"), update(framework="g")):
            body = id_field(1, "own") + id_field(2, "f") + field(4, update()) + field(4, other)
            self.assertFalse(passes(peer(), f"{TO_AGENT}ReregisterExecutorMessage", body), body)

    def test_the_origin_is_a_port_of_the_user_or_the_address_of_the_container(self) -> None:
        def registers(origin: str, sender: Sender | None = None) -> bool:
            body = id_field(1, "f") + id_field(2, "own")
            return passes(peer(sender=sender), f"{TO_AGENT}RegisterExecutorMessage", body, f"Libprocess-From: {origin}")

        for origin in (f"e@{ADDRESS}:63002", "e@10.0.0.21:63001", "e@mesos-agent-1:63001", f"e@{ADDRESS}:063001", "", f"{OWN} x"):
            self.assertFalse(registers(origin), origin)
        self.assertTrue(registers("e@192.168.254.2:1", Container("192.168.254.2")))
        self.assertFalse(registers("e@192.168.254.3:1", Container("192.168.254.2")))
        self.assertFalse(registers(OWN, Container("192.168.254.2")))

    def test_a_call_of_the_http_api_names_only_the_senders_tasks(self) -> None:
        def calls(body: bytes, kind: str) -> bool:
            return passes(peer(), "/slave(1)/api/v1/executor", body, f"Content-Type: application/{kind}")

        ids, in_json = id_field(1, "own") + id_field(2, "f"), {"executor_id": {"value": "own"}, "framework_id": {"value": "f"}}
        for task, is_own in (("own", True), ("his", False)):
            status, status_in_json = field(1, id_field(1, task)), {"status": {"task_id": {"value": task}}}
            self.assertEqual(calls(ids + field(5, status), "x-protobuf"), is_own)
            self.assertEqual(calls(ids + field(4, field(2, status)), "x-protobuf"), is_own)
            for call in ({"update": status_in_json}, {"subscribe": {"unacknowledged_updates": [status_in_json]}}):
                self.assertEqual(calls(json.dumps(in_json | call).encode(), "json"), is_own)
        for text in ("[]", "{}", "[" * 100_000, '{"executor_id": {"value": "his"}, ' + json.dumps(in_json)[1:]):
            self.assertFalse(calls(text.encode(), "json"), text[:80])

    def test_requests_with_a_login_pass_and_resource_providers_do_not(self) -> None:
        self.assertTrue(passes(peer(), "/monitor/statistics", header="Host: a", method="GET"))
        self.assertTrue(passes(peer(), "/api/v1", header="Host: a"))
        for path in ("/api/v1/resource_provider", "/api/v1/%65xecutor", "//api/v1/executor", "/api/v1/executor/"):
            self.assertFalse(passes(peer(), path, header="Host: a"), path)

    def test_a_changed_message_is_judged_or_refused_without_another_error(self) -> None:
        generator, body = random.Random(1), status_message(update())
        results = set()
        for _ in range(3000):
            changed = bytearray(body[: generator.randint(len(body) - 2, len(body))])
            changed[generator.randrange(len(changed))] = generator.randrange(256)
            results.add(passes(peer(), f"{TO_AGENT}StatusUpdateMessage", bytes(changed)))
        self.assertEqual(results, {True, False})


class ToMaster(unittest.TestCase):
    def test_a_scheduler_logs_in_and_calls_in_its_own_name(self) -> None:
        of_task = peer(is_to_agent=False)
        for path in (
            "/master/mesos.scheduler.Call",
            "/crammd5-authenticator-session(7)/mesos.internal.AuthenticationStepMessage",
        ):
            self.assertTrue(passes(of_task, path))
            for origin in ("scheduler@10.0.0.11:9090", f"slave(1)@{ADDRESS}:5051", "scheduler@127.0.0.1:63001"):
                self.assertFalse(passes(of_task, path, header=f"Libprocess-From: {origin}"), origin)
        self.assertTrue(passes(of_task, f"{TO_MASTER}AuthenticateMessage", field(1, OWN.encode())))
        self.assertFalse(passes(of_task, f"{TO_MASTER}AuthenticateMessage", field(1, b"scheduler@10.0.0.11:9090")))
        self.assertTrue(passes(of_task, "/api/v1/scheduler", header="Host: a"))

    def test_no_message_of_an_agent_or_of_another_master_passes(self) -> None:
        others = ["/log-replica(1)/mesos.internal.log.WriteRequest", "/slave-observer(1)/mesos.internal.PongSlaveMessage"]
        for path in [*(f"{TO_MASTER}{name}Message" for name in OF_AGENTS.split()), *others]:
            self.assertFalse(passes(peer(is_to_agent=False), path), path)


class Owners(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.work = Path(folder.name)
        self.settings = Settings(511, ADDRESS, 5051, folder.name, [f"{folder.name}/cni"], "daemon")
        (self.work / "meta/slaves/S1").mkdir(parents=True)
        (self.work / "meta/slaves/latest").symlink_to(self.work / "meta/slaves/S1")

    def add_recorded(self, executor: str, info: bytes = b"") -> None:
        """Adds an executor of Marathon, and a task with the same name."""
        self.add_run("slaves", "marathon", executor)
        run = self.add_run("meta/slaves", "marathon", executor)
        (run / "tasks" / executor).mkdir(parents=True)
        info = id_field(1, executor) + info
        (run.parents[1] / "executor.info").write_bytes(len(info).to_bytes(4, "little") + info)

    def add_run(self, root: str, framework: str, executor: str) -> Path:
        run = self.work / root / "S1/frameworks" / framework / "executors" / executor / "runs" / f"of-{executor}"
        run.mkdir(parents=True)
        (run.parent / "latest").symlink_to(run)
        return run

    def test_an_executor_has_the_owner_of_its_sandbox_and_its_recorded_tasks(self) -> None:
        is_true = partial(executors.is_true, sender=User(os.getuid()), settings=self.settings)
        for executor in ("own", "his"):
            self.add_recorded(executor)
        self.assertTrue(is_true(Claim("marathon", "own", ["own"])))
        self.assertFalse(is_true(Claim("marathon", "own", []), sender=User(os.getuid() + 7)))
        for task in ("his", "..", ".", "", "../../../../his/runs/latest/tasks/his", "a\0", "a" * 5000):
            self.assertFalse(is_true(Claim("marathon", "own", [task])), task[:80])
        self.assertFalse(is_true(Claim("marathon", "none", [])))
        self.add_run("slaves", "spark", "0")
        self.assertTrue(is_true(Claim("spark", "0", ["7"])))

    def test_a_pod_is_reported_only_by_calls_which_need_its_token(self) -> None:
        self.add_recorded("pod", info=b"\x78\x01")
        self.add_recorded("custom", info=b"\x78\x02")
        is_true = partial(executors.is_true, sender=User(os.getuid()), settings=self.settings)
        self.assertFalse(is_true(Claim("marathon", "pod", ["pod"])))
        self.assertTrue(is_true(Claim("marathon", "custom", ["custom"])))
        call = Claim("marathon", "pod", ["pod"], is_call=True)
        self.assertTrue(is_true(call))
        of_pods = User(pwd.getpwnam("daemon").pw_uid)
        self.assertTrue(is_true(call, sender=of_pods))
        self.assertFalse(is_true(Claim("marathon", "custom", ["custom"]), sender=of_pods))

    def launched(self, launch: Any) -> Any:
        """Returns the description of a launch that Mesos' helper gets."""
        helper, settings, variable = self.work / "helper", self.work / "settings.json", "MESOS_CONTAINERIZER_LAUNCH_INFO"
        if not helper.is_symlink():
            helper.symlink_to("/usr/bin/printenv")
        settings.write_text(json.dumps(asdict(self.settings)))
        command = [sys.executable, "-B", "-m", "mesostack_node.mesos_filter", str(settings), str(helper), variable]
        variables = {variable: json.dumps(launch)}
        return json.loads(subprocess.check_output(command, env=variables, cwd=Path(__file__).parents[1], timeout=TIMEOUT))

    def test_only_the_executor_of_a_pod_gets_the_user_for_pods(self) -> None:
        sandbox = self.add_run("slaves", "marathon", "pod")
        command = {"shell": False, "value": str(self.work / "mesos-default-executor")}
        launch = {"command": command, "user": "nobody", "working_directory": str(sandbox), **with_pause("15secs")}
        of_pods = {"user": "daemon", "supplementary_groups": [sandbox.stat().st_gid]}
        self.assertEqual(self.launched(launch), launch | with_pause("2secs") | of_pods)
        self.assertEqual(self.launched(launch | {"user": "root"}), launch | with_pause("2secs") | {"user": "root"})
        self.assertEqual(sandbox.stat().st_mode & 0o777, 0o770)
        for change in (
            {"rootfs": "/image"},
            {"working_directory": f"{sandbox}/containers/of-task"},
            {"command": command | {"shell": True}},
            {"command": command | {"value": "/tmp/mesos-default-executor"}},
        ):
            self.assertEqual(self.launched(launch | change), launch | change)

    def test_a_container_has_the_executor_at_its_address(self) -> None:
        self.add_run("slaves", "spark", "0")
        result = self.work / "cni/of-0/mesos-bridge/eth0/network.info"
        result.parent.mkdir(parents=True)
        result.write_text('{"cniVersion": "0.2.0", "ip4": {"ip": "192.168.254.2/24"}}')
        for address, is_own in (("192.168.254.2", True), ("192.168.254.20", False)):
            self.assertEqual(executors.is_true(Claim("spark", "0", []), Container(address), self.settings), is_own)

    def test_a_port_has_the_user_that_listens_at_that_address(self) -> None:
        with socket.create_server(("127.0.0.2", 0)) as listener:
            port = listener.getsockname()[1]
            self.assertEqual(senders.listeners("127.0.0.2", port), {User(os.getuid())})
            self.assertEqual(senders.listeners("127.0.0.3", port), set())

    def test_the_last_message_of_an_ended_executor_passes_only_on_its_own_connection(self) -> None:
        def has_port_for(user: int) -> Callable[[str, int], bool]:
            return server.peer_of(User(user), (ADDRESS, 5051), self.settings).has_port

        has_port = has_port_for(os.getuid())
        with socket.create_server(("127.0.0.1", 0)) as listener:
            origin = listener.getsockname()
            self.assertTrue(has_port(*origin))
            self.assertFalse(has_port_for(os.getuid() + 1)(*origin))
        self.assertTrue(has_port(*origin))
        self.assertFalse(has_port_for(os.getuid())(*origin))


class Connections(unittest.IsolatedAsyncioTestCase):
    @asynccontextmanager
    async def connected(
        self,
    ) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter, asyncio.StreamReader, asyncio.StreamWriter]]:
        """Yields the two streams of a task, and those of Mesos."""
        accepted: asyncio.Queue[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = asyncio.Queue()
        mesos = await asyncio.start_server(lambda *streams: accepted.put_nowait(streams), "127.0.0.1", 0)
        of_task, of_filter = socket.socketpair()
        reader, writer = await asyncio.open_connection(sock=of_task)
        requests_in, replies_out = await asyncio.open_connection(sock=of_filter)
        relay = asyncio.create_task(server.relay(requests_in, replies_out, mesos.sockets[0].getsockname(), peer()))
        relay.add_done_callback(lambda _: replies_out.close())
        received, answers = await asyncio.wait_for(accepted.get(), TIMEOUT)
        with closing(mesos), closing(writer), closing(answers), redirect_stdout(io.StringIO()):
            yield reader, writer, received, answers
        with suppress(ConnectionError):
            await asyncio.wait_for(relay, TIMEOUT)

    async def received_for(self, sent: bytes) -> bytes:
        async with self.connected() as (_, writer, received, _):
            writer.write(sent)
            writer.write_eof()
            return await asyncio.wait_for(received.read(), TIMEOUT)

    async def test_mesos_gets_a_message_whole_and_nothing_after_a_refused_one(self) -> None:
        body = id_field(1, "f") + id_field(2, "own")
        start = f"POST {TO_AGENT}RegisterExecutorMessage HTTP/1.1\r\nlibprocess-from: {OWN}\r\n".encode()
        own = start + b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n" % (len(body), body)
        wanted = start + b"content-length: %d\r\n\r\n%b" % (len(body), body)
        self.assertEqual(await self.received_for(2 * own + own.replace(b"own", b"his") + own), 2 * wanted)

    async def test_no_request_hides_in_another(self) -> None:
        hidden = f"POST {TO_AGENT}ShutdownMessage HTTP/1.1\r\nLibprocess-From: {OWN}\r\n\r\n"
        for headers in (
            f"Content-Length: {len(hidden)}\r\nTransfer-Encoding: chunked",
            f"Content-Length: +{len(hidden)}",
            f"Content-Length : {len(hidden)}",
            f"A: b\nContent-Length: {len(hidden)}",
            f"A: b\r\n Libprocess-From: {OWN}",
            "Transfer-Encoding: gzip, chunked",
            f"A: {'b' * 100_000}",
        ):
            self.assertEqual(
                await self.received_for(f"POST /api/v1 HTTP/1.1\r\n{headers}\r\n\r\n{hidden}".encode()), b"", headers[:80]
            )
        upgrade = f"POST /api/v1 HTTP/1.1\r\nUpgrade: h2c\r\nContent-Length: 0\r\nContent-Length: {len(hidden)}\r\n\r\n{hidden}"
        wanted = f"POST /api/v1 HTTP/1.1\r\ncontent-length: {len(hidden)}\r\n\r\n{hidden}"
        self.assertEqual(await self.received_for(upgrade.encode()), wanted.encode())

    async def test_a_request_and_its_reply_stream_until_mesos_closes(self) -> None:
        async with self.connected() as (reader, writer, received, answers):
            first = b"POST /api/v1 HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n2\r\nab\r\n"
            writer.write(first)
            self.assertEqual(await asyncio.wait_for(received.readexactly(len(first)), TIMEOUT), first)
            answers.write(b"reply")
            self.assertEqual(await asyncio.wait_for(reader.readexactly(5), TIMEOUT), b"reply")
            answers.close()
            self.assertEqual(await asyncio.wait_for(reader.read(), TIMEOUT), b"")

    async def test_the_sender_reads_why_a_request_was_refused(self) -> None:
        async with self.connected() as (reader, writer, _, _):
            writer.write(f"POST {TO_AGENT}ShutdownMessage HTTP/1.1\r\nLibprocess-From: {OWN}\r\n\r\n".encode())
            reply = await asyncio.wait_for(reader.read(), TIMEOUT)
        self.assertRegex(reply.decode(), r"(?s)^HTTP/1.1 403 .* of the user 2001: no executor or scheduler sends this message")
