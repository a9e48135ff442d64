"""A gateway with Marathon and one agent behind it. The task's script, the rotation and the group filter's judgement are real."""

import importlib
import json
import os
import random
import shutil
import signal
import subprocess
import threading
from contextlib import ExitStack, suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any
from urllib.parse import parse_qsl

LIMIT = 1 << 20
EXECUTOR_LINE = b"I1230 12:00:00.000000   454 exec.cpp:164] Version: 1.11.0\n"
_EMPTY_PAGES: dict[str, Any] = {
    "/v2/info": {"frameworkId": "F1"},
    "/v2/groups": {"id": "/"},
    "/v2/queue": {"queue": []},
    "/v2/pods": [],
    "/v2/pods/::status": [],
    "/v2/deployments": [],
}


class MockCluster(ExitStack):
    def __init__(self, folder: Path, package: str) -> None:
        """Starts the servers. `package` is the name under which the programs of the nodes can be imported."""
        super().__init__()
        self.folder, self.package, self.sandbox = folder, package, folder
        self.application: Any = None
        self.task_id = ""
        self.task: subprocess.Popen[bytes] | None = None
        # Commands that the task's shell runs before the script.
        self.preparation = ""
        # False while the agent and Marathon do not show the task.
        self.is_on_agent, self.is_in_marathon, self.has_application = True, True, True
        self.agent_answers = True
        # Each request for a file whose number is a multiple of this number fails.
        self.failing_reads = 0
        self.reads, self.state_requests = 0, 0
        # A test holds this lock to keep all requests and rotations waiting.
        self.lock = threading.RLock()
        self.address = f"127.91.{random.randrange(256)}.{random.randrange(1, 255)}"
        self.callback(self.end_task, signal.SIGKILL)
        for port in (5050, 8080):
            self._serve(port)

    def module(self, name: str) -> Any:
        return importlib.import_module(f"{self.package}.{name}")

    def launch(self, application: Any) -> None:
        self.application = {"instances": 1, **application}
        self.task_id = application["id"][1:].replace("/", "_") + ".instance-d44be01f-fa86-11f1-98a3-75729e1f4489._app.1"
        self.sandbox = self.folder / f"slaves/S0/frameworks/F1/executors/{self.task_id}/runs/r1"
        self.sandbox.mkdir(parents=True)
        self.append("stderr", EXECUTOR_LINE)
        with (self.sandbox / "stdout").open("ab") as out, (self.sandbox / "stderr").open("ab") as error:
            command = ["sh", "-c", f"{self.preparation}\n{application['cmd']}"]
            variables = {"PATH": os.environ["PATH"], "MESOS_SANDBOX": str(self.sandbox)}
            self.task = subprocess.Popen(
                command, cwd=self.sandbox, env=variables, stdout=out, stderr=error, start_new_session=True
            )

    def append(self, name: str, data: bytes) -> None:
        with (self.sandbox / name).open("ab") as file:
            file.write(data)

    def end_task(self, number: int) -> None:
        if self.task and self.task.returncode is None:
            # Docker sends the first signal only to the first process.
            os.kill(self.task.pid, number)
            self.task.wait(120)
        if self.task:
            with suppress(ProcessLookupError):
                os.killpg(self.task.pid, signal.SIGKILL)

    def lose_sandbox(self) -> None:
        self.end_task(signal.SIGKILL)
        shutil.rmtree(self.sandbox)

    def used_bytes(self) -> int:
        return int(subprocess.run(["du", "-sk", self.sandbox], capture_output=True).stdout.split()[0]) * 1024

    def rotate(self) -> None:
        """Does an agent's regular work: the rotation, and Mesos' check of the disk quota."""
        with self.lock:
            for path in self.module("rotation.sandboxes").Sandboxes(self.folder).outputs():
                self.module("rotation.output").rotate(path, LIMIT)
            if self.application.get("disk") and self.sandbox.exists() and self.used_bytes() > self.application["disk"] << 20:
                self.end_task(signal.SIGKILL)

    def _serve(self, port: int) -> None:
        cluster = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "null")
                path, _, query = self.path.partition("?")
                with cluster.lock:
                    status, reply = cluster._mesos(path, query) if port == 5050 else cluster._marathon(self.command, path, body)
                # Mesos copies a file's bytes into the JSON text, and escapes only control characters, quotes and backslashes.
                text = json.dumps(reply, ensure_ascii=False).encode("latin-1", "replace")
                with suppress(ConnectionError):
                    self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text))

            do_PUT = do_DELETE = do_GET

        class Server(ThreadingTCPServer):
            allow_reuse_address, daemon_threads, request_queue_size = True, True, 64

        server = self.enter_context(Server((self.address, port), Handler))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.callback(server.shutdown)

    def _state(self) -> str:
        return "TASK_RUNNING" if self.task and self.task.poll() is None else "TASK_FAILED"

    def _marathon(self, method: str, path: str, body: Any) -> tuple[int, Any]:
        if method == "PUT" and path == "/v2/apps":
            return 422, {"message": "Object is not valid"}
        if method == "PUT":
            self.launch(body)
        if method == "DELETE":
            self.end_task(signal.SIGTERM)
            self.has_application = False
        if method != "GET" or path in _EMPTY_PAGES:
            return 200, _EMPTY_PAGES.get(path, {})
        tasks = [{"id": self.task_id, "state": "TASK_RUNNING", "slaveId": "S0"}] if self.is_in_marathon else []
        applications = [{**self.application, "tasks": tasks}] if self.application and self.has_application else []
        if path == "/v2/apps":
            return 200, {"apps": applications}
        return (200, {"app": applications[0]}) if applications and path.startswith("/v2/apps/") else (404, {})

    def _mesos(self, path: str, query: str) -> tuple[int, Any]:
        groups = self.module("group_filter.groups")
        try:
            request = groups.Request("GET", path, parse_qsl(query))
            self.module("group_filter.mesos").judge(groups.Group(("shop",)), request, _EMPTY_PAGES.get)
        except groups.RefusedError:
            return 403, {}
        if path == "/slaves":
            return 200, {"slaves": [{"id": "S0", "hostname": "agent-1", "pid": f"slave(1)@{self.address}:5051", "active": True}]}
        self.state_requests += path.endswith("/state")
        if not self.agent_answers:
            return 503, {}
        if path.endswith("/state"):
            executor = {
                "id": self.task_id,
                "directory": str(self.sandbox),
                "tasks": [{"id": self.task_id, "state": self._state()}],
            }
            return 200, {"frameworks": [{"executors": [executor] if self.is_on_agent else []}]}
        return self._read(dict(request.query))

    def _read(self, query: dict[str, str]) -> tuple[int, Any]:
        self.reads += 1
        if self.failing_reads and self.reads % self.failing_reads == 0:
            return 503, {}
        with suppress(FileNotFoundError, NotADirectoryError), Path(query["path"]).open("rb") as file:
            if (offset := int(query["offset"])) < 0:
                return 200, {"data": "", "offset": file.seek(0, os.SEEK_END)}
            return 200, {
                "data": os.pread(file.fileno(), min(int(query["length"]), 65536), offset).decode("latin-1"),
                "offset": offset,
            }
        return 404, {}
