"""The cluster of mesostack.toml in the current folder: its commands, its zone and its public address."""

import base64
import hmac
import http.client
import json
import ssl
import subprocess
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

SCRIPTS = Path(__file__).resolve().parent / "scripts"
# Time limit of a request, in seconds.
TIMEOUT = 5


class Failure(Exception):
    """A step of the test that did not work."""


def wait_for(what: str, seconds: float, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"not within {seconds:.0f} s: {what}")
        time.sleep(0.5)


@dataclass(frozen=True)
class Endpoint:
    url: str
    headers: dict[str, str]
    tls: ssl.SSLContext | None = None

    def connection(self) -> http.client.HTTPConnection:
        url = urlsplit(self.url)
        if url.scheme == "https":
            return http.client.HTTPSConnection(url.netloc, timeout=TIMEOUT, context=self.tls)
        return http.client.HTTPConnection(url.netloc, timeout=TIMEOUT)

    def send(self, connection: http.client.HTTPConnection, method: str, path: str, body: str | None = None) -> tuple[int, bytes]:
        connection.request(method, path, body and body.encode(), self.headers)
        reply = connection.getresponse()
        return reply.status, reply.read()

    def ask(self, method: str, path: str, body: object = None) -> Any:
        """Sends a request on a new connection, and returns the JSON of a successful answer."""
        place = f"{method} {self.url.rstrip('/')}{path.partition('?')[0]}"
        try:
            with closing(self.connection()) as connection:
                status, answer = self.send(connection, method, path, None if body is None else json.dumps(body))
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"{place} failed: {error}") from error
        if status >= 300:
            raise Failure(f"{place} got {status}: {answer[:300].decode(errors='replace')}")
        return json.loads(answer)


class Cluster:
    def __init__(self, program: str, zone: str) -> None:
        self.program, self.zone = program, zone
        self._keys = json.loads(self.run("zone", "credentials", "--name", zone, "--json"))
        self._read()

    def refresh(self) -> None:
        """Reads the nodes, their machines and the login again, since they change when a node is replaced."""
        for _ in range(3):
            # The login is on the masters, which can be slow to answer after a fault.
            with suppress(Failure):
                return self._read()
        return self._read()

    def _read(self) -> None:
        output, login = json.loads(self.run("output", "--json")), json.loads(self.run("credentials", "--json"))
        self.address: str = output["public_ip"]
        self.masters: list[str] = [node["name"] for node in output["masters"]]
        self.agents: list[str] = [node["name"] for node in output["agents"]]
        nodes = output["masters"] + output["agents"]
        self.node_of_host: dict[str, str] = {node[key]: node["name"] for node in nodes for key in ("host_name", "address")}
        running = self.cloud("listVirtualMachines", state="Running")["virtualmachine"]
        by_address = {machine["nic"][0]["ipaddress"]: machine for machine in running}
        found = {node["name"]: by_address[node["address"]] for node in nodes if node["address"] in by_address}
        self.machines: dict[str, str] = {node: machine["id"] for node, machine in found.items()}
        self.network: str = next(iter(found.values()))["nic"][0]["networkid"]
        password = base64.b64encode(f"{login['user']}:{login['password']}".encode()).decode()
        headers = {"Authorization": f"Basic {password}", "Content-Type": "application/json"}
        tls = ssl.create_default_context(cadata=login["certificate"])
        self.mesos = Endpoint(output["mesos_url"], headers, tls)
        self.marathon = Endpoint(output["marathon_url"], headers, tls)

    def routed(self, application: str) -> Endpoint:
        return Endpoint(f"http://{self.address}", {"Host": f"{application}.faults.example"})

    def routed_with_tls(self, application: str) -> Endpoint:
        return Endpoint(f"https://{self.address}", self.routed(application).headers, self.mesos.tls)

    def run(self, *arguments: str, seconds: float = 120, codes: tuple[int, ...] = (0,)) -> str:
        """Runs mesostack, which has to end with one of the exit `codes`. Returns the standard output."""
        command = f"mesostack {' '.join(arguments).splitlines()[0]}"
        try:
            ended = subprocess.run(
                [self.program, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds
            )
        except subprocess.TimeoutExpired as error:
            raise Failure(f"`{command}` did not end within {seconds:.0f} s") from error
        if ended.returncode not in codes:
            raise Failure(f"`{command}` ended with {ended.returncode}: {ended.stdout[-1000:]}{ended.stderr[-2000:]}")
        return ended.stdout

    def on_machine(self, command: str, node: str, *arguments: str, seconds: float = 120) -> str:
        """Runs a command of `mesostack zone` for the machine of a node."""
        return self.run("zone", command, "--name", self.zone, self.machines[node], *arguments, seconds=seconds)

    def script(self, node: str, name: str, *arguments: str) -> str:
        """Runs a file of the folder `scripts` as root on a node. This needs no network."""
        return self.on_machine("exec", node, "--", "sh", "-euc", (SCRIPTS / name).read_text(), name, *arguments, seconds=300)

    def cloud(self, command: str, **parameters: str) -> Any:
        """Calls the zone's API, and waits for the job if the call starts one."""
        parameters |= {"command": command, "apikey": self._keys["api_key"], "response": "json"}
        query = urlencode(sorted(parameters.items()), quote_via=quote)
        signature = base64.b64encode(hmac.digest(self._keys["secret_key"].encode(), query.lower().encode(), "sha1"))
        url = self._keys["api_url"]
        (reply,) = Endpoint(url, {}).ask("GET", f"{urlsplit(url).path}?{query}&signature={quote(signature, safe='')}").values()
        if "jobid" in reply and "jobstatus" not in reply:
            wait_for(f"the job of {command} succeeds", 300, lambda: self._has_succeeded(reply["jobid"]))
        return reply

    def _has_succeeded(self, job: str) -> bool:
        reply = self.cloud("queryAsyncJobResult", jobid=job)
        if reply["jobstatus"] == 2:
            raise Failure(f"a job of the zone failed: {reply['jobresult']}")
        return bool(reply["jobstatus"])
