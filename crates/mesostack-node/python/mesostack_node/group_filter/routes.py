"""The host names and the ports that a team's definition asks the ingress for. `follower/labels.py` reads the same labels."""

import re
from collections.abc import Iterator

from .fields import Json, LimitError
from .settings import Limits

# The ingress gives these ports to no application, so a label with one of them leaves only the routes by host name.
_PORTS_OF_HOST_NAMES = ("80", "443")


def check(limits: Limits, definition: Json, present: Json | None) -> None:
    """Raises `LimitError` for a host name or a port that the team does not have."""
    team = limits.team
    for key, value in definition.get("labels", {}).items():
        found = re.fullmatch(r"HAPROXY_[0-9]+_(VHOST|PORT)", key)
        if found and found[1] == "VHOST":
            for host in re.findall(r"[^, ]+", value):
                # The ingress would convert other characters, so that the name could become another one.
                plain = re.fullmatch(r"([A-Za-z0-9_.-]+?)\.?(:[0-9]+)?", host)
                if not plain or not team.has_host(plain[1].lower()):
                    reason = f"has {host!a:.80}, which is no host name of the team {team.name}"
                    raise LimitError(f"/labels/{key}", reason, _advice(team.hosts, f"teams.{team.name}.hosts"))
        elif found and value.strip() not in [*map(str, team.ports), *_PORTS_OF_HOST_NAMES]:
            reason = f"is {value!a:.20}, which is no port of the team {team.name}"
            advice = _advice(list(map(str, team.ports)), f"teams.{team.name}.ports")
            raise LimitError(f"/labels/{key}", reason, f"{advice}. A route with a host name needs no such label")
    # Marathon can have assigned such a port. The ingress gives it no route.
    assigned = [port for _, port in service_ports(present or {})]
    for path, port in service_ports(definition):
        if port in limits.foreign_ports and port not in assigned:
            raise LimitError(path, f"is {port}, a port at the ingress that the team {team.name} does not have", "Write 0")


def service_ports(app: Json) -> Iterator[tuple[str, float]]:
    """Lists the service ports, each with its JSON pointer."""
    container = app.get("container", {})
    for path, parent in (("/container", container), ("/container/docker", container.get("docker", {}))):
        for at, mapping in enumerate(parent.get("portMappings", [])):
            yield f"{path}/portMappings/{at}/servicePort", mapping.get("servicePort", 0)
    for at, port in enumerate(app.get("portDefinitions", [])):
        yield f"/portDefinitions/{at}/port", port.get("port", 0)
    for at, port in enumerate(app.get("ports", [])):
        yield f"/ports/{at}", port


def _advice(own: list[str], key: str) -> str:
    return f"Use {', '.join(own[:10])}, or ask an operator to extend `{key}`" if own else f"Ask an operator to set `{key}`"
