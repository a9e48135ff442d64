"""Runs as a task on an agent, and prints what the task can reach, as JSON: probe.py MASTER_ADDRESS"""

import getpass
import http.client
import json
import os
import socket
import sys
from contextlib import closing, suppress
from pathlib import Path


def readable(pattern: str) -> list[bytes]:
    texts = []
    for path in Path("/").glob(pattern):
        with suppress(OSError):
            texts.append(path.read_bytes())
    return texts


def takes_message(receiver: str, sender: str) -> bool:
    """Sends a message that no daemon knows, in the name of a process on another machine."""
    name, _, address = receiver.partition("@")
    with closing(http.client.HTTPConnection(address, timeout=10)) as connection:
        connection.request("POST", f"/{name}/mesostack.Probe", b"", {"Libprocess-From": sender})
        return connection.getresponse().status == http.client.ACCEPTED


def reaches_own_server(address: str, port: int) -> bool:
    """Listens at a port, and connects to it. For 0, Linux gives a port of the range in which executors listen."""
    with socket.create_server((address, port)) as server, socket.socket() as client:
        client.settimeout(5)
        return client.connect_ex(server.getsockname()) == 0


agent, master = os.environ["MESOS_SLAVE_PID"], sys.argv[1]
sandbox = Path(os.environ["MESOS_SANDBOX"])
Path("/tmp/probe").write_text("")
secrets = ("shop/token-of-shop", "bank/token-of-bank")
print(
    json.dumps(
        {
            "user": getpass.getuser(),
            "can_gain_privileges": "NoNewPrivs:\t0" in Path("/proc/self/status").read_text(),
            "secrets": [name for name in secrets if os.access(f"/etc/task-secrets/{name}", os.R_OK)],
            "sees_token": any(b"AUTHENTICATION_TOKEN=" in text for text in readable("proc/[0-9]*/environ")),
            "sees_other_sandboxes": len(list(sandbox.parents[2].iterdir())) > 1,
            "tmp_is_in_sandbox": (sandbox / ".tmp/probe").exists(),
            "poses_as_master": takes_message(agent, f"master@{master}:5050"),
            "poses_as_marathon": takes_message(f"master@{master}:5050", f"scheduler@{master}:9090"),
            "reaches_executors": reaches_own_server(agent.split("@")[1].split(":")[0], 0),
            # The agent has this port only at its own address.
            "answers_for_agent": reaches_own_server("127.0.0.2", 5051),
        }
    )
)
