"""Routes that a workload asks for with marathon-lb's labels.

Labels are untrusted. Every value in a `Route` has matched a pattern of this module, or is one of its constants.
"""

import json
import re
from dataclasses import dataclass

from .settings import Settings
from .workloads import Port, Workload

_LABEL = re.compile(r"HAPROXY_(0|[1-9][0-9]{0,3})_([A-Z_]+)")
_HOST = re.compile(r"(?=.{1,253}$)[a-z0-9_][a-z0-9_-]*(\.[a-z0-9_][a-z0-9_-]*)*")
_PATH = re.compile(r"/[A-Za-z0-9/._~%@:+=-]{0,255}")
_NUMBER = re.compile(r"[0-9]{1,5}")
_ALGORITHMS = ("roundrobin", "leastconn", "source")
_SUPPORTED = ("GROUP", "ENABLED", "VHOST", "PATH", "PORT", "MODE", "STICKY", "REDIRECT_TO_HTTPS", "USE_HSTS", "BALANCE")
# Parts of the names of labels that keep clients out. A route without their effect would be open to everybody.
_RESTRICTIONS = ("AUTH", "ALLOWED_ACL", "BIND_ADDR", "BIND_OPTIONS")
# Largest number of pairs of a host name and a path for one port.
_MAX_LOCATIONS = 100
# Largest number of routes of one workload. Each takes memory in HAProxy, also without tasks.
_MAX_ROUTES = 32
_MAX_REMARKS = 20


@dataclass(frozen=True, slots=True)
class Route:
    """The host names and the public port that lead to one port of a workload."""

    # Name of HAProxy's backend.
    name: str
    # Index of the port in the definition.
    index: int
    # Host names, each followed by the beginning of a path: `shop.example.org/api`.
    locations: tuple[str, ...]
    # One of the listed ports.
    port: int | None
    is_http: bool
    algorithm: str
    is_sticky: bool
    redirects: bool
    uses_hsts: bool


class _RefusedError(Exception):
    """The reason why a port gets no route."""


def routes(workload: Workload, settings: Settings) -> tuple[list[Route], list[str]]:
    """Returns the routes of a workload, and remarks about its labels."""
    by_port: dict[int, dict[str, str]] = {}
    unsupported = []
    for key, value in sorted(workload.labels.items()):
        match = _LABEL.fullmatch(key)
        if match and int(match[1]) < len(workload.ports):
            by_port.setdefault(int(match[1]), {})[match[2]] = value
        if match and match[2] in _SUPPORTED and int(match[1]) >= len(workload.ports):
            unsupported.append(f"{key} names a port that the definition does not have")
        elif key != "HAPROXY_GROUP" and not (match and match[2] in _SUPPORTED):
            unsupported.append(f"the label {_shown(key)} is not supported")
    found: list[Route] = []
    remarks: list[str] = []
    is_in_group = False
    for index, port in enumerate(workload.ports):
        labels = by_port.get(index, {})
        groups = labels.get("GROUP", workload.labels.get("HAPROXY_GROUP", ""))
        if not any(group.strip() in settings.groups for group in groups.split(",")):
            continue
        is_in_group = True
        if not _is_true(labels.get("ENABLED", "true")):
            continue
        if len(found) == _MAX_ROUTES:
            remarks.insert(0, f"port {index} and the later ones have no route: the limit is {_MAX_ROUTES} routes")
            break
        try:
            route, about_route = _route(workload.id, index, port, labels, settings)
        except _RefusedError as reason:
            remarks.append(f"port {index} has no route: {reason}")
        else:
            found.append(route)
            remarks += about_route
    if workload.labels and not is_in_group:
        groups = ", ".join(settings.groups)
        return [], [f"it has no route: it has no port whose HAPROXY_GROUP is one of ingress.groups ({groups})"]
    return found, (remarks + unsupported)[:_MAX_REMARKS]


def _route(workload_id: str, index: int, port: Port, labels: dict[str, str], settings: Settings) -> tuple[Route, list[str]]:
    prefix, remarks = f"HAPROXY_{index}_", []
    for name in labels:
        if any(part in name for part in _RESTRICTIONS):
            raise _RefusedError(f"without {prefix}{name[:60]}, it would be open to everybody")
    if not port.is_on_host or "tcp" not in port.protocols:
        raise _RefusedError("it is no TCP port of the agent")
    locations = _locations(prefix, labels)
    mode = labels.get("MODE", "http" if locations else "tcp").lower()
    if mode not in ("http", "tcp"):
        raise _RefusedError(f"{prefix}MODE is {_shown(mode)}, not http or tcp")
    if mode == "tcp" and locations:
        remarks.append(f"{prefix}VHOST has no effect in the mode tcp")
        locations = ()
    if "PORT" in labels and not _NUMBER.fullmatch(labels["PORT"]):
        raise _RefusedError(f"{prefix}PORT is {_shown(labels['PORT'])}, which is no port")
    asked = int(labels["PORT"]) if "PORT" in labels else port.service_port
    # With this label, clients of the port would expect TLS.
    listed = asked if asked in settings.ports and "SSL_CERT" not in labels else None
    if listed is None and not locations:
        raise _RefusedError(f"it needs {prefix}VHOST, or a {prefix}PORT that is in ingress.ports")
    if "PORT" in labels and asked not in settings.ports:
        remarks.append(f"{prefix}PORT is {asked}, which is not in ingress.ports")
    algorithm = labels.get("BALANCE", _ALGORITHMS[0])
    if algorithm not in _ALGORITHMS:
        remarks.append(f"{prefix}BALANCE is {_shown(algorithm)}, not one of {', '.join(_ALGORITHMS)}")
        algorithm = _ALGORITHMS[0]
    redirects = bool(locations) and _is_true(labels.get("REDIRECT_TO_HTTPS", ""))
    if redirects and not settings.certificates:
        remarks.append(f"{prefix}REDIRECT_TO_HTTPS leads nowhere: the ingress has no certificate")
    route = Route(
        name=f"{workload_id[1:].replace('/', '_')}:{index}",
        index=index,
        locations=locations,
        port=listed,
        is_http=mode == "http",
        algorithm=algorithm,
        is_sticky=mode == "http" and _is_true(labels.get("STICKY", "")),
        redirects=redirects,
        uses_hsts=mode == "http" and _is_true(labels.get("USE_HSTS", "")),
    )
    return route, remarks


def _locations(prefix: str, labels: dict[str, str]) -> tuple[str, ...]:
    if "VHOST" not in labels:
        return ()
    hosts = [host.strip(" ").lower() for host in labels["VHOST"].split(",")]
    # `-i` is HAProxy's flag for paths in any case.
    paths = [path for path in labels.get("PATH", "").split(" ") if path not in ("", "-i")] or ["/"]
    if len(hosts) * len(paths) > _MAX_LOCATIONS:
        raise _RefusedError(f"it has more than {_MAX_LOCATIONS} pairs of a host name and a path")
    for host in hosts:
        if not _HOST.fullmatch(host):
            raise _RefusedError(f"{prefix}VHOST has {_shown(host)}, which is no host name")
    for path in paths:
        if not _PATH.fullmatch(path):
            raise _RefusedError(f"{prefix}PATH has {_shown(path)}, which is no path")
    return tuple(dict.fromkeys(host + path for host in hosts for path in paths))


def _is_true(value: str) -> bool:
    return value.lower() in ("true", "t", "yes", "y")


def _shown(text: str) -> str:
    """Quotes the beginning of a text in printable ASCII."""
    return json.dumps(text[:60]).replace("\x7f", "\\u007f")
