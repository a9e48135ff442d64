"""Routes that a workload asks for with marathon-lb's labels.

Labels are untrusted. Every value in a `Route` is a constant, a parsed network, or has matched a pattern of this module.
"""

import json
import re
from contextlib import suppress
from dataclasses import dataclass, replace
from ipaddress import IPv4Network
from unicodedata import category, normalize

from .. import teams
from . import restrictions
from .settings import Settings
from .workloads import Port, Workload

# Marathon's range of service ports. Routes of internal groups listen there.
SERVICE_PORTS = range(10000, 20001)
_PORTS_OF_HOST_NAMES = (80, 443)

_LABEL = re.compile(r"HAPROXY_(0|[1-9][0-9]{0,3})_([A-Z_]+)")
# Any spelling of a label, in upper case. A label without a number counts for all ports.
_ANY_LABEL = re.compile(r"HAPROXY_+(?:([0-9]{1,9})_+|\W*[0N]\W*_)?(.*)", re.DOTALL)
_HOST = re.compile(r"(?=.{1,253}$)[a-z0-9_][a-z0-9_-]*(\.[a-z0-9_][a-z0-9_-]*)*")
# Characters that browsers remove from a host name.
_INVISIBLE = re.compile(r"[\xad\u034f\u180b-\u180f\ufe00-\ufe0f]")
_PATH = re.compile(r"/[A-Za-z0-9/._~%@:+=-]{0,255}")
# A path or a URL in a label that rewrites or redirects.
_TARGET = re.compile(r"(https?://[A-Za-z0-9.:-]{1,253}|/)[A-Za-z0-9/._~%@:+=?&-]{0,255}")
_NUMBER = re.compile(r"[0-9]{1,5}")
_ALGORITHMS = ("roundrobin", "leastconn", "source")
_ALLOWED = "BACKEND_NETWORK_ALLOWED_ACL"
_REWRITES = ("HTTP_BACKEND_PROXYPASS_PATH", "HTTP_BACKEND_REVPROXY_PATH", "HTTP_BACKEND_REDIR")
_SUPPORTED = {"GROUP", "ENABLED", "VHOST", "PATH", "PORT", "MODE", "STICKY", "REDIRECT_TO_HTTPS", "USE_HSTS", "BALANCE"}
_SUPPORTED |= {_ALLOWED, *_REWRITES}
_NEEDS_ADDRESSES = "needs `ingress.client_addresses = true` in mesostack.toml"
_MAX_NETWORKS = 500
# The admitted networks of a route that only keeps its paths from other routes.
NOBODY = ("0.0.0.0/32",)
# Largest number of pairs of a host name and a path for one port.
_MAX_LOCATIONS = 100
# Largest number of routes of one workload. Each takes memory in HAProxy, also without tasks.
_MAX_ROUTES = 32
_MAX_REMARKS = 20


@dataclass(frozen=True, slots=True)
class Route:
    """The host names and the port that lead to one port of a workload."""

    # Name of HAProxy's backend.
    name: str
    # Index of the port in the definition.
    index: int
    # Host names, each followed by the beginning of a path: `shop.example.org/api`.
    locations: tuple[str, ...]
    # True if the paths match in any case. They are in lower case then.
    ignores_case: bool
    port: int | None
    # True if a label names the port. Otherwise it is the service port, which Marathon has usually assigned.
    has_port_label: bool
    # True if the host names, and true if the port, are served inside the cluster only.
    is_internal: bool
    is_port_internal: bool
    # Networks of the admitted clients. Empty if all clients are admitted.
    allowed: tuple[str, ...]
    is_http: bool
    algorithm: str
    is_sticky: bool
    redirects: bool
    uses_hsts: bool
    # Beginning of paths that requests lose, beginning that the tasks' redirects get, and the redirect for `/`. Each can be empty.
    removed_prefix: str
    added_prefix: str
    root_redirect: str
    # The names of the teams that may use the route where it is internal, and perhaps `OTHERS`. None if all clients may.
    clients: frozenset[str] | None = None


class _RefusedError(Exception):
    """The reason why a port gets no route."""

    pass


def routes(workload: Workload, settings: Settings) -> tuple[list[Route], list[str]]:
    """Returns the routes of a workload, and remarks about its labels."""
    by_port: dict[int, dict[str, str]] = {}
    # Remarks about ignored labels by their keys, and the keys that close a route or its port by their index.
    unsupported: dict[str, str] = {}
    closing: dict[int | None, str] = {}
    without_port: dict[int | None, str] = {}
    for key, value in sorted(workload.labels.items()):
        if (match := _LABEL.fullmatch(key)) and match[2] in _SUPPORTED:
            by_port.setdefault(int(match[1]), {})[match[2]] = value
            if int(match[1]) >= len(workload.ports):
                unsupported[key] = f"{key} names a port that the definition does not have"
        elif key != "HAPROXY_GROUP" and (match := _ANY_LABEL.match(key.strip().upper())):
            unsupported[key] = f"the label {_shown(key)} is not supported"
            for keys, holds in ((closing, restrictions.can_restrict), (without_port, restrictions.takes_port_away)):
                if holds(match[2], value):
                    keys[int(match[1]) if match[1] else None] = key
    found: list[Route] = []
    remarks: list[str] = []
    is_in_group = False
    for index, port in enumerate(workload.ports):
        labels = by_port.get(index, {})
        groups = {group.strip() for group in labels.get("GROUP", workload.labels.get("HAPROXY_GROUP", "")).split(",")}
        if groups.isdisjoint(settings.groups + settings.internal_groups):
            continue
        is_in_group = True
        if not _is_true(labels.get("ENABLED", "true")):
            continue
        if len(found) == _MAX_ROUTES:
            remarks.insert(0, f"port {index} and the later ones have no route: the limit is {_MAX_ROUTES} routes")
            break
        try:
            if key := closing.get(index, closing.get(None, "")):
                unsupported.pop(key, None)
                raise _RefusedError(_open_without(key))
            portless = without_port.get(index, without_port.get(None))
            route, about_route = _route(workload.id, index, port, labels, groups, portless, settings)
        except _RefusedError as reason:
            remarks.append(f"port {index} has no route: {reason}")
            found += _closed_paths(workload.id, index, port, labels, groups, settings)
        else:
            found.append(_with_clients(route, workload, settings))
            remarks += about_route
    if workload.labels and not is_in_group:
        public, internal = ", ".join(settings.groups), ", ".join(settings.internal_groups)
        keys_of_file = f"ingress.groups ({public}) or ingress.internal_groups ({internal})"
        return [], [f"it has no route: it has no port whose HAPROXY_GROUP is one of {keys_of_file}"]
    return found, (remarks + list(unsupported.values()))[:_MAX_REMARKS]


def bypass(route: Route) -> str | None:
    """Returns a remark if the route's public port serves requests that its host names would refuse or redirect."""
    prefix = f"HAPROXY_{route.index}_"
    has_path = bool(route.locations) and all(location.partition("/")[2] for location in route.locations)
    bypassed = [prefix + name for name, holds in (("PATH", has_path), ("REDIRECT_TO_HTTPS", route.redirects)) if holds]
    if not route.port or route.is_port_internal or not bypassed:
        return None
    cure = f"remove {prefix}PORT" if route.has_port_label else "give the application a service port that is not in ingress.ports"
    return f"port {route.port} serves all paths in plain HTTP, without {' and '.join(bypassed)}: to close that port, {cure}"


def _with_clients(route: Route, workload: Workload, settings: Settings) -> Route:
    labelled = settings.labelled
    if labelled and labelled.traffic.is_separated and (route.is_internal or route.is_port_internal):
        return replace(route, clients=frozenset(teams.clients(labelled.teams, workload.id, workload.user)))
    return route


def _closed_paths(
    workload_id: str, index: int, port: Port, labels: dict[str, str], groups: set[str], settings: Settings
) -> list[Route]:
    """Returns a route that refuses the paths of a port without a route, which another route could serve to everybody."""
    with suppress(_RefusedError):
        where: dict[str, str] = {name: labels[name] for name in ("VHOST", "PATH") if name in labels}
        route, _ = _route(workload_id, index, port, where, groups, "PATH", settings)
        if paths := tuple(location for location in route.locations if location.partition("/")[2]):
            return [replace(route, locations=paths, allowed=NOBODY)]
    return []


def _open_without(key: str) -> str:
    return f"the ingress ignores {_shown(key)}, which can keep clients out; remove the label if the port may be open to everybody"


def _route(
    workload_id: str, index: int, port: Port, labels: dict[str, str], groups: set[str], portless: str | None, settings: Settings
) -> tuple[Route, list[str]]:
    """Makes the route of a port. `portless` is the key of a label that leaves it only its host names."""
    prefix, remarks = f"HAPROXY_{index}_", []
    if not port.is_on_host or "tcp" not in port.protocols:
        raise _RefusedError("it is no TCP port of the agent")
    allowed = _allowed(prefix, labels.get(_ALLOWED, ""), settings)
    locations, ignores_case = _locations(prefix, labels)
    mode = labels.get("MODE", "http" if locations else "tcp").lower()
    if mode not in ("http", "tcp"):
        raise _RefusedError(f"{prefix}MODE is {_shown(mode)}, not http or tcp")
    is_internal = groups.isdisjoint(settings.groups)
    if mode == "tcp" and locations:
        remarks.append(f"{prefix}VHOST has no effect in the mode tcp")
        locations = ()
    elif is_internal and locations and not settings.client_addresses:
        remarks.append(f"{prefix}VHOST of an internal group {_NEEDS_ADDRESSES}")
        locations = ()
    if "PORT" in labels and not _NUMBER.fullmatch(labels["PORT"].strip()):
        raise _RefusedError(f"{prefix}PORT is {_shown(labels['PORT'])}, which is no port")
    asked = int(labels["PORT"]) if "PORT" in labels else port.service_port
    is_port_internal = not groups.isdisjoint(settings.internal_groups) and (is_internal or asked not in settings.ports)
    problem = f"{_shown(portless)} turns its port off" if portless else _port_problem(prefix, asked, is_port_internal, settings)
    # The gateway judges a team's labels, but Marathon assigns the service ports.
    if not problem and "PORT" not in labels and asked in (settings.foreign_ports or {}).get(_top_group(workload_id), []):
        problem = f"its service port {asked} is not one of its team's ports: choose a port with {prefix}PORT"
    if problem and not locations:
        raise _RefusedError("; ".join([*remarks, problem]) if remarks else f"it has no {prefix}VHOST, and {problem}")
    # The route's host names are served at these ports.
    if problem and "PORT" in labels and not portless and asked not in _PORTS_OF_HOST_NAMES:
        remarks.append(problem)
    algorithm = labels.get("BALANCE", _ALGORITHMS[0]).strip()
    if restrictions.can_restrict("BALANCE", algorithm):
        raise _RefusedError(_open_without(f"{prefix}BALANCE"))
    if algorithm not in _ALGORITHMS:
        remarks.append(f"{prefix}BALANCE is {_shown(algorithm)}, not one of {', '.join(_ALGORITHMS)}")
        algorithm = _ALGORITHMS[0]
    redirects = bool(locations) and _is_true(labels.get("REDIRECT_TO_HTTPS", ""))
    if redirects and not settings.certificates:
        remarks.append(f"{prefix}REDIRECT_TO_HTTPS leads nowhere: the ingress has no certificate")
    removed, added, root = (_target(prefix + name, labels.get(name, "")) if mode == "http" else "" for name in _REWRITES)
    route = Route(
        name=f"{workload_id[1:].replace('/', '_')}:{index}",
        index=index,
        locations=locations,
        ignores_case=ignores_case,
        port=None if problem else asked,
        has_port_label="PORT" in labels,
        is_internal=is_internal,
        is_port_internal=is_port_internal,
        allowed=allowed,
        is_http=mode == "http",
        algorithm=algorithm,
        is_sticky=mode == "http" and _is_true(labels.get("STICKY", "")),
        redirects=redirects,
        uses_hsts=mode == "http" and _is_true(labels.get("USE_HSTS", "")),
        removed_prefix=removed.rstrip("/"),
        added_prefix=added.rstrip("/"),
        root_redirect=root,
    )
    return route, remarks


def _top_group(workload_id: str) -> str:
    """Returns the name of a workload's top-level group, which is empty directly under `/`."""
    return workload_id.rpartition("/")[0][1:].partition("/")[0]


def _port_problem(prefix: str, port: int | None, is_internal: bool, settings: Settings) -> str | None:
    if port in _PORTS_OF_HOST_NAMES:
        return f"the port {port} serves only host names"
    if not is_internal:
        return None if port in settings.ports else f"{prefix}PORT or the service port has to be in ingress.ports"
    if port in settings.ports:
        return None if settings.client_addresses else f"an internal route at {port} of ingress.ports {_NEEDS_ADDRESSES}"
    if port in settings.masters_ports:
        return f"the masters use the port {port} themselves: choose another with {prefix}PORT"
    return None if port and port in SERVICE_PORTS else f"{prefix}PORT or the service port has to be from 10000 to 20000"


def _allowed(prefix: str, text: str, settings: Settings) -> tuple[str, ...]:
    if not text:
        return ()
    # No client has an IPv6 address. Python takes a mask that begins with 0 for its inverse, and HAProxy does not.
    entries = [entry for entry in text.replace(",", " ").split() if not re.fullmatch(r"[0-9A-Fa-f]*:[0-9A-Fa-f:/]+", entry)]
    try:
        networks = () if "/0." in text else tuple(str(IPv4Network(entry, strict=False)) for entry in entries)
    except ValueError:
        networks = ()
    if not 0 < len(networks) <= _MAX_NETWORKS:
        raise _RefusedError(f"{prefix}{_ALLOWED} has to be a list of up to {_MAX_NETWORKS} IPv4 addresses and ranges")
    if not settings.client_addresses:
        raise _RefusedError(f"{prefix}{_ALLOWED} {_NEEDS_ADDRESSES}")
    return networks


def _locations(prefix: str, labels: dict[str, str]) -> tuple[tuple[str, ...], bool]:
    """Returns the locations, and true if their paths match in any case."""
    hosts = re.findall(r"[^, ]+", labels.get("VHOST", ""))
    # HAProxy's flags stand before the paths.
    paths = re.findall(r"[^ \t]+", labels.get("PATH") or "/")
    ignores_case = False
    while paths[1:] and (paths[0] in ("-i", "--") or paths[:2] == ["-m", "beg"]):
        ignores_case, paths = ignores_case or paths[0] == "-i", paths[1 + (paths[0] == "-m") :]
    if len(hosts) * len(paths) > _MAX_LOCATIONS:
        raise _RefusedError(f"it has more than {_MAX_LOCATIONS} pairs of a host name and a path")
    hosts = [_host(prefix, host) for host in hosts]
    if hosts:
        for path in paths or [""]:
            if not _PATH.fullmatch(path):
                raise _RefusedError(f"{prefix}PATH has {_shown(path)}, which is no path")
    return tuple(dict.fromkeys(host + (path.lower() if ignores_case else path) for host in hosts for path in paths)), ignores_case


def _host(prefix: str, text: str) -> str:
    """Returns a host name as a browser sends it, without a port and without a final dot."""
    # Python's codec `idna` would turn straße into strasse, which is another name for browsers.
    name = "".join(one if one in "ßς" else normalize("NFKC", one).casefold() for one in _INVISIBLE.sub("", text[:1000]))
    name = re.sub(r"\.?(:[1-9][0-9]*)?\Z", "", normalize("NFC", name).replace("。", "."))
    if len(name) < 254 and all(one.isascii() or category(one)[0] in "LMN" for one in name):
        name = ".".join(one if one.isascii() else "xn--" + one.encode("punycode").decode() for one in name.split("."))
    if len(text) > 1000 or not _HOST.fullmatch(name):
        raise _RefusedError(f"{prefix}VHOST has {_shown(text)}, which is no host name")
    return name


def _target(key: str, text: str) -> str:
    # marathon-lb keeps the path of a task's redirect only if the label ends with a reference to that path.
    text = text.removesuffix("\\3")
    if text and not (_PATH if "PROXYPASS" in key else _TARGET).fullmatch(text):
        raise _RefusedError(f"{key} is {_shown(text)}, which is no path")
    return text


def _is_true(value: str) -> bool:
    return value.lower() in ("true", "t", "yes", "y")


def _shown(text: str) -> str:
    """Quotes the beginning of a text in printable ASCII."""
    return json.dumps(text[:70]).replace("\x7f", "\\u007f")
