"""HAProxy's configuration, and the commands that change its servers while it runs.

Each backend has more servers than tasks. The unused ones are disabled, and a new task takes one of them. So only a change of
routes needs a reload, which leaves a process behind for as long as its connections last.
"""

import re
from dataclasses import dataclass

from .labels import Route
from .settings import Settings
from .table import Entry

# Largest number of instances that get servers before their tasks run.
_MAX_RESERVED = 16

# A task is checked after failed connections, and otherwise only every five minutes: Marathon has the health checks.
# Without `timeout check`, a check of a task that cannot be reached would wait for those five minutes too.
# A request goes to another task if its connection fails. One that can be repeated also does if it gets no answer at all.
# If there is no other task, each retry waits a second.
# Most requests have a host name in lower case and without a port. Their rule takes half of the instructions of the general one.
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
    retries 4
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
    use_backend %[base,map_beg({map})] unless {{ req.fhdr(host) -m reg [^a-z0-9.-] }}
    use_backend invalid-host if {{ req.hdr(host) -m sub / }}
    use_backend %[req.hdr(host),field(1,:),lower,concat(,txn.path),map_beg({map})] if {{ path,set-var(txn.path) -m found }}
    default_backend no-route

backend invalid-host
    http-request return status 400

backend no-route
    http-request return status 404 content-type text/plain string "No application has this host name and path.\\n"
"""

_HTTP = """\
    option forwardfor
    retry-on conn-failure empty-response
    http-request disable-l7-retry unless { method GET HEAD OPTIONS }
    http-request set-header X-Forwarded-Port %[dst_port]
    http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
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
    binds = f"    bind {settings.address}:{settings.http_port}\n"
    if settings.certificates:
        binds += f"    bind {settings.address}:{settings.https_port} ssl crt {settings.certificates} alpn http/1.1\n"
    parts = [_HEAD.format(socket=settings.run("haproxy.sock"), binds=binds, map=settings.state("routes.map"))]
    by_port = {backend.route.port: backend.route for backend in all_backends}
    # Unused ports listen too, so that no label decides whether HAProxy can start.
    for port in settings.ports:
        route = by_port.get(port)
        parts.append(f"\nfrontend port-{port}\n    bind {settings.address}:{port}\n")
        parts.append("    option idle-close-on-response\n" if route and route.is_http else "    mode tcp\n")
        parts.append(f"    default_backend {route.name}\n" if route else "    tcp-request connection reject\n")
    # Nothing listens here: the follower has this port, at the master's own address.
    closed = f"127.0.0.254:{settings.status_port}"
    for backend in all_backends:
        route = backend.route
        parts.append(f"\nbackend {route.name}\n    balance {route.algorithm}\n")
        options = [(_HTTP, route.is_http), ("    mode tcp\n", not route.is_http), (_REDIRECT, route.redirects)]
        options += [(_HSTS, route.uses_hsts), (_STICKY, route.is_sticky)]
        parts += [text for text, is_on in options if is_on]
        parts += [f"    server s{at} {server or closed + ' disabled'}\n" for at, server in enumerate(backend.servers)]
        # Without a task, a request is retried for four seconds, in which the next task can become healthy.
        parts.append(f"    server wait {closed} backup no-check observe none\n")
    return "".join(parts)


def agents_of_routes(text: str) -> list[frozenset[str]]:
    """Reads a configuration. Returns the addresses of the tasks of each route that has some."""
    found = (re.findall(r"^    server s\d+ ([\d.]+):\d+$", backend, re.MULTILINE) for backend in text.split("\nbackend "))
    return [frozenset(addresses) for addresses in found if addresses]


def routes_map(all_backends: list[Backend]) -> str:
    """Lists each location with its backend. A location comes before those that it begins with."""
    lines = [(location, backend.route.name) for backend in all_backends for location in backend.route.locations]
    return "".join(f"{location} {name}\n" for location, name in sorted(lines, reverse=True))
