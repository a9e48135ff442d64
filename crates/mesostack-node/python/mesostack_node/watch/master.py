"""A master's loop: tries its own gateway and ingress, compares them with the other masters', and acts on the decisions."""

import http.client
import json
import logging
import re
import socketserver
import subprocess
import threading
import time
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from .. import http_client, typed_json
from ..daemons import marathon_leads
from ..ingress_state import IngressState
from . import decision, hangs
from .decision import Acceptance, Report, Service
from .exchange import Exchange
from .settings import Ingress, MasterSettings, Settings

# Seconds that HAProxy needs to use tasks again that it could not reach.
_INGRESS_RETURN_SECONDS = 3
# Seconds for which a leader has to be connected worse than another master, and seconds between two restarts for that.
_LEAD_SECONDS, _LEAD_PAUSE_SECONDS = 3, 120
# Failures of an ingress whose routes are not known.
_ALL = 1_000_000
# Largest number of agents in a report for `mesostack status`.
_MAX_NAMED_AGENTS = 100


class Master:
    def __init__(self, node: Settings, settings: MasterSettings, exchange: Exchange) -> None:
        self._node, self._settings, self._exchange = node, settings, exchange
        # Seconds in which this program has run. A pause of the whole machine does not count, so that it makes no reason last.
        self._now = now = 0.0
        self._ports: dict[str, list[int]] = {name: [port] for name, port in settings.gateway.items()}
        self._acceptances = {name: Acceptance(now, 0) for name in self._ports}
        if ingress := settings.ingress:
            self._ports["ingress"], self._acceptances["ingress"] = ingress.ports, Acceptance(now, _INGRESS_RETURN_SECONDS)
        self._services: dict[str, Service | None] = dict.fromkeys(self._ports)
        self._own = Report()
        # Services that have not answered their last request, and the reasons of those for which nftables refuses connections.
        self._silent = dict.fromkeys(self._ports, False)
        self._refusing: dict[str, str] = {}
        # The rules that nftables has. None after a failed change, which the next round repeats.
        self._rules: str | None = ""
        self._may_lead_at = now
        self._avoided: list[str] = []
        for name in self._ports:
            hangs.repeat(partial(self._try, name), 1)
        hangs.repeat(self._give_up_leading, 0.5)
        self._start_server()

    def run_round(self) -> None:
        exchange, now, start = self._exchange, self._now, time.monotonic()
        services = {name: one for name, one in self._services.items() if one}
        used = {name for name, one in self._acceptances.items() if one.is_used(now) and name not in self._refusing}
        services = {name: replace(one, is_used=name in used) for name, one in services.items()}
        self._own = Report(services, exchange.link(), exchange.hears_agents())
        exchange.run_round(self._own)
        others, now = exchange.others(), now + min(time.monotonic() - start, 0.5)
        for name, acceptance in self._acceptances.items():
            before = acceptance.reason
            reason = decision.refusal(name, self._own, others, len(self._node.masters))
            acceptance.update(now, reason, name in services, not self._silent[name])
            if bool(before) != bool(acceptance.reason):
                logging.info("%s: %s", name, f"refuses connections, since {acceptance.reason}" if not before else "accepts again")
        self._write_rules()
        self._write_avoided_agents()
        if not decision.should_not_lead(self._own, others, exchange.agent_heard_at is not None):
            self._may_lead_at = now
        self._now = now

    def _write_rules(self) -> None:
        """Tells nftables what to refuse. The master itself still reaches its ports, and so notices when they work again."""
        rules = "".join(
            f"iif != lo tcp dport {port} {'' if acceptance.resets else 'tcp flags & (syn | ack) == syn'} reject with tcp reset\n"
            for name, acceptance in self._acceptances.items()
            if acceptance.reason
            for port in self._ports[name]
        )
        # Such a master's votes would still arrive. It could win ZooKeeper's election, although no server can connect to it.
        if senders := ",".join(self._exchange.masters_that_only_send()):
            rules += f"ip saddr {{{senders}}} meta l4proto tcp drop\n"
        # Mesos would spend its whole session waiting for a ZooKeeper server that is away, if the others are electing a leader.
        if silent := ",".join(self._exchange.silent_masters()):
            rules += "}\nchain output {\ntype filter hook output priority filter\n"
            port = self._settings.daemons.zookeeper.port
            rules += f"ip daddr {{{silent}}} tcp dport {port} tcp flags == syn reject with tcp reset\n"
        if rules == self._rules:
            return
        table = "table inet mesostack-watch"
        text = f"{table}\ndelete {table}\n{table} {{\nchain input {{\ntype filter hook input priority filter\n{rules}}}\n}}\n"
        try:
            subprocess.run(["nft", "-f", "-"], input=text, text=True, check=True, stderr=subprocess.PIPE)
            self._refusing = {name: one.reason for name, one in self._acceptances.items() if one.reason}
            Path(self._settings.refusing_file).write_text(" ".join(self._refusing))
            self._rules = rules
        except (OSError, subprocess.CalledProcessError) as error:
            if self._rules is not None:
                advice = "An image without nft needs `image build` and `upgrade`"
                logging.warning(
                    "the change of the rules failed, and is repeated: %s. %s", getattr(error, "stderr", error), advice
                )
            self._rules = None

    def _write_avoided_agents(self) -> None:
        """Tells the follower of the ingress which agents lose packets."""
        if (avoided := self._exchange.avoided_agents()) != self._avoided:
            with suppress(OSError):
                Path(self._settings.avoided_file).write_text(" ".join(avoided))
                self._avoided = avoided
                logging.info("agents that the ingress avoids, since they lose packets: %s", ", ".join(avoided) or "none")

    def _get(self, port: int, path: str, seconds: float = 2, **headers: str) -> tuple[int, bytes] | None:
        """Requests a page of this master. Returns status 0 without an answer, and None if nothing listens."""
        try:
            with closing(http.client.HTTPConnection(self._node.address, port, timeout=seconds)) as connection:
                connection.request("GET", path, headers=headers)
                reply = connection.getresponse()
                return reply.status, reply.read()
        except ConnectionRefusedError:
            return None
        except (OSError, http.client.HTTPException):
            return 0, b""

    def _login(self) -> dict[str, str]:
        try:
            return {"Authorization": http_client.basic_authorization(Path(self._settings.login_file).read_bytes())}
        except OSError:
            return {}

    def _try(self, name: str) -> None:
        if name == "ingress" and self._settings.ingress:
            self._services[name] = self._try_ingress(self._settings.ingress)
            return
        reply = self._get(self._ports[name][0], "/health" if name == "mesos" else "/ping", 2, **self._login())
        self._silent[name] = reply == (0, b"")
        # While the passwords change, the gateway can refuse the login for a moment.
        self._services[name] = reply and Service(int(reply[0] not in (200, 401)))

    def _try_ingress(self, ingress: Ingress) -> Service | None:
        # HAProxy itself refuses this host name.
        if not (reply := self._get(ingress.ports[0], "/", Host="/")):
            return None
        self._silent["ingress"] = not reply[0]
        state = reply[0] and self._get(ingress.follower_port, "/state", 4)
        if not state or state[0] != 200:
            return Service(_ALL if not reply[0] else self._last_failures(), False)
        found = typed_json.read(IngressState, json.loads(state[1]))
        return Service(found.unreachable_routes, found.is_current, reaches_some=found.routes > found.unreachable_routes)

    def _last_failures(self) -> int:
        last = self._services["ingress"]
        return last.failures % _ALL if last else 0

    def _give_up_leading(self) -> None:
        """Restarts Mesos and Marathon if they lead on a master that should not lead. Both then wait behind the other masters."""
        if self._now - self._may_lead_at < _LEAD_SECONDS:
            return
        mesos, marathon = self._settings.daemons.mesos, self._settings.daemons.marathon
        metrics = self._get(mesos.port, "/metrics/snapshot?timeout=1secs", 2, **self._login())
        leading = {
            mesos.unit: metrics and re.search(rb'master\\?/elected"\s*:\s*1', metrics[1]),
            marathon.unit: marathon_leads(self._node.address, marathon.port, 2),
        }
        if units := [unit for unit, leads in leading.items() if leads]:
            logging.warning("restarting %s, since another master is connected better", " and ".join(units))
            hangs.output("systemctl", "try-restart", "--no-block", *units)
            time.sleep(_LEAD_PAUSE_SECONDS)

    def _start_server(self) -> None:
        """Tells each client on loopback what `mesostack status` needs. The ingress and the link are tried anew for each."""
        master = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                document: dict[str, object] = {"lost_percent": round(100 * master._exchange.count_loss())}
                if master._settings.ingress:
                    ingress = master._try_ingress(master._settings.ingress)
                    failures = ingress.failures if ingress else _ALL
                    document["ingress"] = {"answers": failures < _ALL, "unreachable_routes": failures % _ALL}
                document["refusing"] = master._refusing
                document["lossy_agents"] = dict(sorted(master._exchange.lossy_agents().items())[:_MAX_NAMED_AGENTS])
                with suppress(OSError):
                    self.request.sendall(json.dumps(document).encode())

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True

        server = Server(("127.0.0.1", self._node.port), Handler)
        threading.Thread(target=server.serve_forever, args=(3600,), daemon=True).start()
