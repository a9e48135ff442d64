"""HAProxy's configuration, and the commands that change its servers while it runs.

Each backend has more servers than tasks. The unused ones are disabled, and a new task takes one of them. So only a change of
routes needs a reload, which leaves a process behind for as long as its connections last.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from . import team_rules, tls
from .labels import Route
from .settings import Settings
from .table import Entry

# Largest number of instances that get servers before their tasks run.
_MAX_RESERVED = 16
# The range of the number of retries. A lower `instances` ends many tasks at once, so a request may try each server.
_MIN_RETRIES = 4
_MAX_RETRIES = 20

# A task is checked after failed connections, and otherwise only every five minutes: Marathon has the health checks.
# Without `timeout check`, a check of a task that cannot be reached would wait for those five minutes too.
# A request goes to another task if its connection fails. One that can be repeated also does if it gets no answer at all.
# If there is no other task, each retry waits a second.
# Most requests have a host name in lower case, without a final dot and without a port.
# Their rule takes half of the instructions of the general one.
_HEAD = """\
# Written by mesostack
global
    maxconn 8192
    no strict-limits
    stats socket {socket} mode 600 level admin expose-fd listeners
    hard-stop-after 1h
    mworker-max-reloads 50
    ssl-default-bind-options ssl-min-ver TLSv1.2

defaults
    mode http
    option redispatch 1
    option clitcpka
    option srvtcpka
    timeout connect 2s
    timeout check 2s
    timeout client 1m
    timeout server 5m
    timeout tunnel 1h
    timeout http-request 15s
    timeout http-keep-alive 10s
    default-server check inter 5m fastinter 1s downinter 1s rise 1 fall 2 observe layer4 error-limit 2 on-error sudden-death

frontend hosts
{binds}\
    option idle-close-on-response
{rules}\
    use_backend %[base,map_beg({map})] unless {{ req.fhdr(host) -m reg [^a-z0-9.-]|[.]$ }}
    use_backend invalid-host if {{ req.hdr(host) -m sub / }}
    use_backend %[req.hdr(host),field(1,:),rtrim(.),lower,concat(,txn.path),map_beg({map})] \
if {{ path,set-var(txn.path) -m found }}
    default_backend no-route

backend invalid-host
    http-request return status 400

backend no-route
    {no_route}
"""
_NO_ROUTE = 'http-request return status 404 content-type text/plain string "No application has this host name and path.\\n"'
_LOCATION = """\
    http-request set-var(txn.path) path
    http-request set-var(txn.location) req.hdr(host),field(1,:),rtrim(.),lower,concat(,txn.path) \
unless { req.hdr(host) -m sub / }
"""

# A proxy in front of the port 80 can say that its client has used HTTPS.
_HTTP = """\
    option forwardfor
    retry-on conn-failure empty-response
    http-request disable-l7-retry unless { method GET HEAD OPTIONS }
    http-request set-header X-Forwarded-Port %[dst_port]
    http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)] if { ssl_fc } || !{ req.hdr(x-forwarded-proto) -m found }
"""
_REDIRECT = "    http-request redirect scheme https code 301 if !{ ssl_fc } { fe_name -m str hosts }\n"
_HSTS = "    http-response set-header Strict-Transport-Security max-age=15768000 if { ssl_fc }\n"
# The cookie follows from a task's address, so it is the same on all masters.
_STICKY = "    cookie mesosphere_server_id insert indirect nocache dynamic\n    dynamic-cookie-key mesostack\n"


@dataclass(frozen=True, slots=True)
class Backend:
    route: Route
    # Address and port of each server's task. A disabled server has none.
    servers: tuple[str | None, ...]


def backends(entries: list[Entry]) -> list[Backend]:
    """Makes backends with room for a deployment, in which Marathon stops an old task when a new one is healthy."""
    made = []
    for entry in entries:
        tasks = max(len(entry.workload.tasks), min(entry.workload.wanted, _MAX_RESERVED))
        size = tasks + max(2, tasks // 4)
        for route in entry.routes:
            servers = entry.servers(route)
            made.append(Backend(route, (*servers, *[None] * (size - len(servers)))))
    return made


def changed(running: list[Backend], entries: list[Entry]) -> tuple[list[Backend], list[str]] | None:
    """Returns the backends with the tasks of a table, and the commands for that. Returns None if it takes a reload."""
    wanted = [(route, entry.servers(route)) for entry in entries for route in entry.routes]
    if [route for route, _ in wanted] != [backend.route for backend in running]:
        return None
    result, commands = [], []
    for backend, (route, servers) in zip(running, wanted, strict=True):
        if len(servers) > len(backend.servers):
            return None
        kept, present = set(servers), set(backend.servers)
        places = [server if server in kept else None for server in backend.servers]
        # Servers that were disabled before come first, so that new tasks get requests before old ones lose them.
        free = sorted((at for at, server in enumerate(places) if not server), key=lambda at: bool(backend.servers[at]))
        for server, at in zip((server for server in servers if server not in present), free, strict=False):
            places[at] = server
            name, (address, port) = f"{route.name}/s{at}", server.split(":")
            if backend.servers[at]:
                commands.append(f"set server {name} state maint")
            commands += [f"set server {name} addr {address} port {port}", f"set server {name} state ready"]
        gone = (at for at, server in enumerate(places) if backend.servers[at] and not server)
        commands += [f"set server {route.name}/s{at} state maint" for at in gone]
        result.append(Backend(route, tuple(places)))
    return result, commands


def configuration(all_backends: list[Backend], settings: Settings) -> str:
    routes, bind = [backend.route for backend in all_backends], f"    bind {settings.address}"
    http_proxy, https_proxy, ports_proxy = (f"{port} accept-proxy" for port in settings.proxy_ports)
    folders = "".join(f" crt {folder}" for folder in tls.folders(settings))
    with_tls = f" ssl{folders} alpn http/1.1" if folders else None
    binds = [team_rules.of_hosts(settings, with_tls), *(f"{bind}:{port}\n" for port in (settings.http_port, http_proxy))]
    if with_tls:
        binds += [f"{bind}:{port}{with_tls}\n" for port in (settings.https_port, https_proxy)]
    rules = tls.challenge_rule(settings) + _any_case_rules(routes)
    paths = {"socket": settings.run("haproxy.sock"), "map": settings.state("routes.map")}
    parts = [_HEAD.format(binds="".join(binds), rules=rules, no_route=_NO_ROUTE, **paths)]
    by_port = {route.port: route for route in routes if route.port}
    # The PROXY header has the port of the public address.
    parts.append(f"\nfrontend ports\n{bind}:{ports_proxy}\n    mode tcp\n")
    parts += [
        f"    use_backend {one.name} if {{ dst_port {port} }}\n" for port, one in by_port.items() if not one.is_port_internal
    ]
    parts.append(team_rules.frontend_of_ports(settings, by_port))
    # Unused listed ports listen too, so that no label decides whether HAProxy can start.
    for port in sorted({*settings.ports, *by_port}):
        route = by_port.get(port)
        parts.append(f"\nfrontend port-{port}\n{bind}:{port}\n")
        parts.append("    option idle-close-on-response\n" if route and route.is_http else "    mode tcp\n")
        if route and route.is_port_internal:
            parts.append(f"    tcp-request connection reject if {{ src {settings.router} }}\n")
        parts.append(f"    default_backend {route.name}\n" if route else "    tcp-request connection reject\n")
    # Nothing listens here: the follower has this port, at the master's own address.
    closed = f"127.0.0.254:{settings.status_port}"
    for backend in all_backends:
        route = backend.route
        parts.append(f"\nbackend {route.name}\n    balance {route.algorithm}\n")
        parts.append(f"    retries {min(max(len(backend.servers) - 1, _MIN_RETRIES), _MAX_RETRIES)}\n")
        options = [(_HTTP, route.is_http), ("    mode tcp\n", not route.is_http), (_REDIRECT, route.redirects)]
        options += [(_HSTS, route.uses_hsts), (_STICKY, route.is_sticky)]
        parts += [f"    {rule}\n" for rule in _restrictions(route, settings)]
        parts += [text for text, is_on in options if is_on]
        parts += [f"    {rule}\n" for rule in _rewrites(route)]
        parts += [f"    server s{at} {server or closed + ' disabled'}\n" for at, server in enumerate(backend.servers)]
        # Without a task, a request is retried for at least four seconds, in which the next task can become healthy.
        parts.append(f"    server wait {closed} backup no-check observe none\n")
    return "".join(parts)


def _any_case_rules(routes: list[Route]) -> str:
    """Returns rules for the locations that match in any case, which a map cannot have, and for those that begin with one."""
    any_case = tuple(location for route in routes if route.ignores_case for location in route.locations)
    found = [(location, route) for route in routes for location in route.locations if location.lower().startswith(any_case)]
    rules = [
        f"    use_backend {route.name} if {{ var(txn.location) -m beg {'-i ' * route.ignores_case}{location} }}\n"
        for location, route in sorted(found, key=lambda pair: (-len(pair[0]), pair[1].ignores_case))
    ]
    return _LOCATION + "".join(rules) if rules else ""


def _restrictions(route: Route, settings: Settings) -> Iterator[str]:
    """Yields the rules that keep clients out. A connection from the router's address is from an unknown client outside."""
    from_router = f"{{ src {settings.router} }}"
    if route.is_internal and route.is_http:
        yield f"{_NO_ROUTE} if {{ fc_rcvd_proxy }} || {from_router}"
    yield from team_rules.of_backend(route, settings)
    if route.allowed:
        yield from (f"acl allowed src {network}" for network in route.allowed)
        yield f"{'http-request deny' if route.is_http else 'tcp-request content reject'} if !allowed || {from_router}"


def _rewrites(route: Route) -> Iterator[str]:
    """Yields the rules that change paths. A percent sign would begin a variable in their results."""
    if prefix := route.removed_prefix:
        yield f"http-request set-path /%[path,bytes({len(prefix)}),ltrim(/)] if {{ path_beg -i {prefix} }}"
    if target := route.root_redirect.replace("%", "%%"):
        yield f"http-request redirect code 301 location {target} if {{ path / }} {{ fe_name -m str hosts }}"
    if prefix := route.added_prefix:
        for host in sorted({location.split("/")[0].replace(".", "[.]") for location in route.locations}):
            yield f"http-response replace-header Location '(?i)^https?://{host}[.]?(:[0-9]*)?(/([^/].*)?)$' '\\2'"
        has_prefix = f"{{ res.fhdr(location) -m beg {prefix}/ }}"
        yield f"http-response replace-header Location '^(/([^/].*)?)$' '{prefix.replace('%', '%%')}\\1' unless {has_prefix}"


def agents_of_routes(text: str) -> list[frozenset[str]]:
    """Reads a configuration. Returns the addresses of the tasks of each route that has some."""
    found = (re.findall(r"^    server s\d+ ([\d.]+):\d+$", backend, re.MULTILINE) for backend in text.split("\nbackend "))
    return [frozenset(addresses) for addresses in found if addresses]


def routes_map(all_backends: list[Backend]) -> str:
    """Lists each location with its backend. A location comes before those that it begins with."""
    lines = [(location, backend.route.name) for backend in all_backends for location in backend.route.locations]
    return "".join(f"{location} {name}\n" for location, name in sorted(lines, reverse=True))
