"""Servers on loopback: tasks, a Marathon with given replies, and a master with the follower, HAProxy and NSD."""

import dataclasses
import http.client
import json
import os
import queue
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import definitions
from definitions import Json
from mesostack_node import znodes
from mesostack_node.follower.daemons import Haproxy
from mesostack_node.http_client import get

# Folder with the package.
SOURCE = Path(__file__).resolve().parent.parent
# Seconds after which a wait has failed.
TIMEOUT = 60


def until(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        with suppress(OSError, http.client.HTTPException):
            if holds():
                return
        time.sleep(0.01)
    raise AssertionError(f"waited in vain until {what}")


def free_ports(count: int) -> list[int]:
    """Returns ports that are free at each address. A closed connection of an earlier test keeps its port at its own address."""
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(count)]
        for one in sockets:
            one.bind(("", 0))
        return [one.getsockname()[1] for one in sockets]


@contextmanager
def silent_port() -> Iterator[int]:
    """Yields a port at which the kernel drops each attempt to connect, since the queue of the listener is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server, socket.create_connection(server.getsockname()):
        yield server.getsockname()[1]


@contextmanager
def process(*command: object) -> Iterator["subprocess.Popen[bytes]"]:
    """Runs a program, and kills it with its children afterwards. MESOSTACK_LOG shows its output."""
    environment = os.environ | {"PYTHONPATH": str(SOURCE), "PYTHONDONTWRITEBYTECODE": "1"}
    output = None if os.environ.get("MESOSTACK_LOG") else subprocess.DEVNULL
    child = subprocess.Popen(list(map(str, command)), env=environment, stdout=output, stderr=output, start_new_session=True)
    try:
        yield child
    finally:
        with suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        child.wait()


@contextmanager
def zookeeper_server(folder: Path) -> Iterator[tuple[str, int]]:
    """Runs a ZooKeeper server, and yields its address when it serves."""
    address = "127.0.0.1", free_ports(1)[0]
    lines = [f"dataDir={folder}", f"clientPort={address[1]}", "clientPortAddress=127.0.0.1", "admin.enableServer=false"]
    (folder / "zoo.cfg").write_text("\n".join([*lines, "4lw.commands.whitelist=mntr", "forceSync=no"]))
    jars = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
    java = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", jars, "org.apache.zookeeper.server.ZooKeeperServerMain"]

    def serves() -> bool:
        with znodes.session([address[0]], address[1], b"", 10):
            return True

    with process(*java, folder / "zoo.cfg"):
        until("ZooKeeper serves", serves)
        yield address


def dig(server: str, port: int, name: str, kind: str = "A") -> list[str]:
    command = ["dig", "-r", "+short", "+tries=1", "+time=5", f"@{server}", "-p", str(port), name, kind]
    found = subprocess.run(command, capture_output=True, text=True, check=False)
    return sorted(found.stdout.splitlines()) if found.returncode == 0 else ["no answer"]


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def reply(self, status: int, text: str) -> None:
        self.send_response(status)
        if location := self.headers["Redirect-To"]:
            self.send_header("Location", location)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, format: str, *args: object) -> None:
        """Writes no line for a request."""


class Server(ThreadingHTTPServer):
    def __init__(self, handler: type[Handler], address: str = "127.0.0.1") -> None:
        super().__init__((address, 0), handler)
        self.port = self.server_address[1]
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores clients that go away."""


class Task(Server):
    """Answers with its port. `/slow` waits for `released`, and a WebSocket's connection gets its bytes back.

    The request's header `Redirect-To` becomes the reply's `Location`.
    """

    def __init__(self, address: str = "127.0.0.1") -> None:
        self.has_slow_request, self.released = threading.Event(), threading.Event()
        # If set, the task closes its connections without an answer, as at its end.
        self.is_ending = False
        # The last request. Several headers with one name are joined by commas.
        self.path, self.headers = "", dict[str, str]()
        task = self

        class Requests(Handler):
            def do_GET(self) -> None:
                task.path = self.path
                task.headers = {name.lower(): ", ".join(self.headers.get_all(name, [])) for name in self.headers}
                if self.headers["Upgrade"]:
                    headers = b"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
                    self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\n%s\r\n\r\n" % headers)
                    while data := self.connection.recv(100):
                        self.wfile.write(data)
                if self.path == "/slow":
                    task.has_slow_request.set()
                    task.released.wait(TIMEOUT)
                if task.is_ending or self.headers["Upgrade"]:
                    self.close_connection = True
                else:
                    self.reply(200, str(task.port))

            do_POST = do_GET

        super().__init__(Requests, address)


class Marathon(Server):
    """Answers as Marathon and as the gateway's list of leaders. It is its own leader unless `is_away`."""

    def __init__(self) -> None:
        self.definitions: dict[str, Json] = {}
        self.is_away = False
        self.refusals = 0
        self.mesos_leader = "127.0.0.5:5050"
        self._subscribers: list[queue.Queue[str | None]] = []
        marathon = self

        class Requests(Handler):
            def do_GET(self) -> None:
                path = self.path.split("?")[0]
                if path == "/v2/events" and not marathon.is_away:
                    self.close_connection = True
                    events = queue.Queue[str | None]()
                    marathon._subscribers.append(events)
                    self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\n")
                    while event := events.get():
                        self.wfile.write(f"event: status_update_event\r\ndata: {event}\r\n\r\n".encode())
                else:
                    self.reply(*marathon._page(path))

        super().__init__(Requests)

    def _page(self, path: str) -> tuple[int, str]:
        if path == "/;csv":
            rows = [f"elected-master,UP,{self.mesos_leader}", "elected-master,DOWN,127.0.0.6:5050", "elected-master,UP,"]
            return 200, "\n".join(["# pxname,status,addr", *rows, f"leading-marathon,UP,127.0.0.1:{self.port}"])
        if self.is_away:
            self.refusals += 1
            return 503, '{"message":"Could not determine the current leader"}'
        apps = {key: one for key, one in list(self.definitions.items()) if "spec" not in one}
        pods = {key: one for key, one in list(self.definitions.items()) if "spec" in one}
        pages: Json = {"/v2/apps": {"apps": list(apps.values())}, "/v2/pods/::status": list(pods.values())}
        pages |= {f"/v2/apps{key}": {"app": one} for key, one in apps.items()}
        pages |= {f"/v2/pods{key}::status": one for key, one in pods.items()}
        return (200, json.dumps(pages[path])) if path in pages else (404, '{"message":"does not exist"}')

    def put(self, *definitions: Json) -> None:
        for definition in definitions:
            self.definitions[definition["id"]] = definition
            self.announce(json.dumps({"appId": definition["id"]}))

    def delete(self, workload_id: str) -> None:
        del self.definitions[workload_id]
        self.announce(json.dumps({"plan": {"steps": [{"actions": [{"action": "StopApplication", "app": workload_id}]}]}}))

    def go_away(self) -> None:
        self.is_away = True
        self.announce(None)

    def announce(self, event: str | None) -> None:
        for subscriber in self._subscribers:
            subscriber.put(event)


class Master(ExitStack):
    """The three programs of a master. Like systemd, it starts HAProxy and NSD when their configurations exist."""

    def __init__(self, leaders_port: int, **changes: Any) -> None:
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        http_port, https_port, listed, status_port, dns_port, agent_port, *proxy_ports = free_ports(9)
        values = {"http_port": http_port, "https_port": https_port, "ports": [listed], "status_port": status_port}
        folders = {"state_directory": str(self.folder), "run_directory": str(self.folder)}
        values |= {"agent_port": agent_port, "proxy_ports": proxy_ports, "avoided_file": str(self.folder / "avoided")}
        self.settings = definitions.settings(**(values | folders | changes), dns_port=dns_port, leaders_port=leaders_port)
        (self.folder / "settings.json").write_text(json.dumps(dataclasses.asdict(self.settings)))
        self.programs = self.enter_context(ExitStack())

    def command(self, *arguments: str) -> list[str]:
        return [sys.executable, "-m", "mesostack_node.follower", str(self.folder / "settings.json"), *arguments]

    def start(self) -> None:
        folder = self.folder
        self.follower = self.programs.enter_context(process(*self.command("follow")))
        until("the follower has written its files", (folder / "report.json").exists)
        haproxy = process("haproxy", "-W", "-S", folder / "haproxy-master.sock", "-f", folder / "haproxy.cfg")
        self._haproxy = self.programs.enter_context(haproxy)
        self.programs.enter_context(process("nsd", "-d", "-c", folder / "nsd.conf"))
        until("HAProxy answers", lambda: self.request("nothing.example").status == 404)

    def lose_power(self) -> None:
        self.programs.close()
        (self.folder / "nsd.pid").unlink(missing_ok=True)

    def request(self, host: str, path: str = "/", method: str = "GET", **headers: str) -> "Reply":
        with closing(http.client.HTTPConnection(self.settings.address, self.settings.http_port, timeout=TIMEOUT)) as connection:
            connection.request(method, path, headers={"Host": host, **headers})
            reply = connection.getresponse()
            return Reply(reply.status, reply.read().decode(), reply.headers)

    def answering(self, host: str, path: str = "/") -> set[int]:
        """Returns the ports of the tasks that answer twelve requests, and the status of those that fail."""
        replies = [self.request(host, path) for _ in range(12)]
        return {int(reply.text) if reply.status == 200 else reply.status for reply in replies}

    def await_answers(self, host: str, *ports: int, path: str = "/") -> None:
        until(f"{host}{path} is answered by {ports}", lambda: self.answering(host, path) == set(ports))

    def await_name(self, name: str, kind: str, *answers: str) -> None:
        address, port = self.settings.address, self.settings.dns_port
        until(f"{name} has {answers}", lambda: dig(address, port, name, kind) == sorted(answers))

    def worker(self) -> str:
        """Returns the id of the process of HAProxy that takes new connections."""
        return next(line for line in Haproxy(self.settings).ask("show info").splitlines() if line.startswith("Pid:"))

    def signal_haproxy(self, number: signal.Signals) -> None:
        """Waits for an answer of HAProxy's master process, and signals it. It loses signals just after a start or a reload."""
        until("HAProxy's master process answers", lambda: Haproxy(self.settings).ask("show proc", "haproxy-master.sock"))
        self._haproxy.send_signal(number)

    def state(self) -> Json:
        """Returns what the follower tells the watch."""
        return dict(json.loads(get(f"{self.settings.address}:{self.settings.status_port}", "/state") or ""))

    def report(self) -> dict[str, Json]:
        return {one["id"]: one for one in json.loads((self.folder / "report.json").read_text())["applications"]}


class Router(ExitStack):
    """CloudStack's router: an HAProxy with a rule for each port of a master's ingress, at the address `PUBLIC`."""

    PUBLIC = "127.0.0.100"

    def __init__(self, master: Master, protocol: str) -> None:
        super().__init__()
        settings = master.settings
        ports = [settings.http_port, settings.https_port, *settings.ports]
        text = "defaults\n mode tcp\n timeout connect 5s\n timeout client 50s\n timeout server 50s\n"
        for at, port in enumerate(ports):
            private = f"{settings.proxy_ports[min(at, 2)]} send-proxy" if protocol == "tcp-proxy" else port
            text += f"listen {port}\n bind {self.PUBLIC}:{port}\n"
            text += f" server master {settings.address}:{private} check inter 100ms source {settings.router}\n"
        (master.folder / "router.cfg").write_text(text)
        self.enter_context(process("haproxy", "-f", master.folder / "router.cfg"))
        until("the router answers", lambda: status(self.PUBLIC, settings.http_port, "nothing.example") == 404)


def status(address: str, port: int, host: str = "any.example", client: str = "127.0.0.50") -> int | None:
    """Returns the status of a client's request, or None if the connection is refused or closed."""
    with suppress(ConnectionError), closing(http.client.HTTPConnection(address, port, TIMEOUT, (client, 0))) as connection:
        connection.request("GET", "/", headers={"Host": host})
        return connection.getresponse().status
    return None


@dataclasses.dataclass
class Reply:
    status: int
    text: str
    headers: http.client.HTTPMessage
