"""The agents as Mesos lists them, and the requests to their program `volume_folders`."""

import json
import re
import socket
from collections.abc import Callable, Generator
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .. import http_client
from .records import Agent
from .settings import Settings

_MESOS_SECONDS = 10
# An agent sends a line each second while it works.
_SILENT_SECONDS = 20


class AgentError(Exception):
    """An agent is away, or has refused a request."""

    pass


class MissingError(AgentError):
    """A volume is gone, and its data was not taken out."""

    pass


@dataclass(frozen=True)
class Listed:
    agent: Agent
    takes_tasks: bool
    volumes: list[str]


class Agents:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings

    def listed(self) -> dict[str, Listed]:
        """Returns the registered agents by their host names."""
        authorization = ""
        with suppress(FileNotFoundError):
            authorization = http_client.basic_authorization(Path(self._settings.gateway_login_file).read_bytes())
        gateway = f"127.0.0.1:{self._settings.gateway_port}"
        agents = http_client.request(gateway, "/slaves", _MESOS_SECONDS, authorization=authorization).json()["slaves"]
        # An agent with a new machine can be listed twice, and the active entry counts.
        return {one["hostname"]: _listed(one) for one in sorted(agents, key=lambda one: bool(one["active"]))}

    def ask(self, agent: Agent, request: dict[str, Any], on_progress: Callable[[int], None] = lambda _: None) -> Any:
        """An exception of `on_progress` ends the agent's work."""
        with closing(self._lines(agent, request)) as lines:
            while "progress" in (reply := next(lines)):
                on_progress(reply["progress"])
        if "refusal" in reply:
            raise (MissingError if reply["is_missing"] else AgentError)(f"{agent.host}: {reply['refusal']}")
        return reply

    def _lines(self, agent: Agent, request: dict[str, Any]) -> Generator[Any, None, None]:
        own = (self._settings.masters[0], 0)
        try:
            with socket.create_connection((agent.address, self._settings.agents_port), _SILENT_SECONDS, own) as connection:
                connection.sendall(json.dumps(request).encode() + b"\n")
                with connection.makefile("rb") as stream:
                    while True:
                        yield json.loads(stream.readline())
        except ConnectionRefusedError:
            raise AgentError(f"{agent.host} does not run the service volume-folders, which `mesostack apply` sets up") from None
        except (OSError, ValueError):
            raise AgentError(f"{agent.host} does not answer") from None


def _listed(agent: dict[str, Any]) -> Listed:
    disks = [one.get("disk", {}) for reserved in agent.get("reserved_resources_full", {}).values() for one in reserved]
    volumes = [disk["persistence"]["id"] for disk in disks if "persistence" in disk]
    address = re.split("[@:]", agent["pid"])[1]
    return Listed(Agent(agent["hostname"], address), agent["active"] and not agent.get("deactivated"), volumes)
