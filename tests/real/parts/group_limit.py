"""Sends each route of Marathon through the gateway, with a login for the group /shop: group_limit.py CURL_FILE

The variables of `mesostack apps` hold that login, and CURL_FILE has the cluster's own login.
/shop/web, /shop/pod and /bank/web have to run, and nothing outside of /shop may change.
"""

import base64
import http.client
import json
import os
import re
import ssl
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import quote

LOGIN = {name: os.environ[f"MESOSTACK_{name.upper()}"] for name in ("address", "user", "password", "certificate")}
LIMITED = f"{LOGIN['user']}:{LOGIN['password']}"
FULL = re.findall(r'user = "(.*)"', Path(sys.argv[1]).read_text())[0]
MESOS, MARATHON = 5050, 8080
Request = tuple[str, str, Any]


def send(login: str, request: Request, port: int = MARATHON, more: dict[str, str] | None = None) -> tuple[int, str]:
    method, path, body = request
    context = ssl.create_default_context(cadata=LOGIN["certificate"])
    headers = {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}", "Content-Type": "application/json"}
    host = LOGIN["address"].removeprefix("https://")
    with closing(http.client.HTTPSConnection(host, port, timeout=60, context=context)) as connection:
        connection.request(method, path, json.dumps(body) if isinstance(body, dict | list) else body, headers | (more or {}))
        reply = connection.getresponse()
        return reply.status, reply.read().decode()


def read(path: str, port: int = MARATHON) -> Any:
    return json.loads(send(FULL, ("GET", path, None), port)[1])


def app(name: str, **more: object) -> dict[str, object]:
    return {"id": name, "cmd": "sleep 600", "cpus": 0.01, "mem": 16, "instances": 0, **more}


def pod(name: str) -> dict[str, object]:
    container = {"name": "a", "resources": {"cpus": 0.01, "mem": 16}, "exec": {"command": {"shell": "sleep 600"}}}
    return {"id": name, "scaling": {"kind": "fixed", "instances": 0}, "containers": [container]}


def with_id(name: str, task: str, version: str) -> Iterator[Request]:
    """Yields each route whose path has the id of an application, a pod or a group."""
    for end in ("", "/tasks", "/versions", f"/versions/{version}"):
        yield "GET", f"/v2/apps{name}{end}", None
    yield from ((method, f"/v2/apps{name}", {"instances": 0}) for method in ("PUT", "PATCH"))
    yield "POST", f"/v2/apps{name}/restart", None
    yield from (("DELETE", f"/v2/apps{name}{end}", None) for end in ("", "/tasks", f"/tasks/{task}", "/restart"))
    yield from (("GET", f"/v2/pods{name}{end}", None) for end in ("", "::status", "::versions", f"::versions/{version}"))
    yield "PUT", f"/v2/pods{name}", pod(name)
    yield from (("DELETE", f"/v2/pods{name}{end}", None) for end in ("", f"::instances/{task}"))
    yield "DELETE", f"/v2/pods{name}::instances", [task]
    yield "DELETE", f"/v2/queue{name}/delay", None
    yield from (("GET", f"/v2/groups{name}{end}", None) for end in ("", "/apps", "/versions", f"/versions/{version}"))
    yield from ((method, f"/v2/groups{name}", {"apps": []}) for method in ("POST", "PUT", "PATCH", "DELETE"))


def in_body(name: str) -> Iterator[Request]:
    """Yields each route whose body has an id. The path is inside the group, or has no id."""
    yield "POST", "/v2/apps", app(name)
    yield "POST", "/v2/pods", pod(name)
    yield "PUT", "/v2/pods/shop/pod", pod(name)
    for method in ("PUT", "PATCH"):
        yield method, "/v2/apps/shop/web", app(name)
        yield method, "/v2/apps?force=true", [app("/shop/web"), app(name)]
    for method, path in ((method, path) for method in ("POST", "PUT") for path in ("/v2/groups", "/v2/groups/shop")):
        yield method, path, {"id": name, "apps": []}
        yield method, path, {"id": "/shop", "apps": [app(name)]}
        yield method, path, {"id": "/shop", "groups": [{"id": "a", "groups": [{"id": name}]}]}


def refused(task: str, version: str, deployment: str) -> Iterator[Request]:
    disguised = ["/shop/../bank/web", "/shop/./../bank/web", "//bank/web", "/shop//../bank/web", "/shop/web/../../bank/web"]
    encoded = ["/shop/%2e%2e/bank/web", "/shop%2f..%2fbank/web", "/shop/%252e%252e/bank/web", "/shop/..;/bank/web", "/shop;a/web"]
    for name in ("/bank/web", "/bank", "/shopping/web", "/shop\\..\\bank/web", "/shop/\\u002e", *disguised, *encoded):
        yield from with_id(name, task, version)
        yield from in_body(name)
    # An application can have the id of a group without applications.
    yield from (request for request in with_id("/shop", task, version) if not request[1].startswith("/v2/groups"))
    yield "POST", "/v2/apps", '{"id": "/shop/a", "id": "/bank/a", "cmd": "true"}'
    yield "POST", "/v2/apps", '{"\\u0069d": "/bank/a", "cmd": "true"}'
    yield "POST", "/v2/apps", '{"id": "/shop/a", "cmd": "true"} {"id": "/bank/a"}'
    yield "POST", "/v2/apps", iter([json.dumps(app("/bank/a")).encode()])
    yield "PUT", "/v2/groups", {"scaleBy": 0}
    yield "PUT", "/v2/groups", {"id": "/", "version": version}
    yield "POST", "/v2/tasks/delete", {"ids": [task]}
    yield "DELETE", f"/v2/apps/shop/web/tasks/{task}", None
    yield "DELETE", f"/v2/deployments/{deployment}", None
    yield "PUT", "/v2/apps/shop/web?unknown=1", {"instances": 0}
    yield from (("DELETE", path, None) for path in ("/v2/groups", "/v2/groups/", "/v2/leader"))
    pages = "/ /ui/ /config /logging /metrics /v2/events /v2/plugins /v2/apps/* /v2/apps/ /v2/groups/apps /v2/groups/versions"
    yield from (("GET", path, None) for path in pages.split())
    yield "POST", "/logging", {"level": "debug", "logger": "ROOT"}


def allowed(task: str, version: str) -> Iterator[Request]:
    yield from (request for request in with_id("/shop/web", task, version) if request[0] == "GET" and "/apps/" in request[1])
    yield from (("GET", f"/v2/pods/shop/pod{end}", None) for end in ("", "::status", "::versions"))
    yield from (("GET", f"/v2/groups/shop{end}", None) for end in ("", "/apps", "/versions"))
    yield "POST", "/v2/apps", app("shop/a")
    yield from ((method, "/v2/apps/shop/a?force=true", {"mem": 17}) for method in ("PUT", "PATCH"))
    yield from ((method, "/v2/apps?force=true", [app("/shop/a")]) for method in ("PUT", "PATCH"))
    yield "POST", "/v2/apps/shop/a/restart?force=true", None
    yield "DELETE", "/v2/apps/shop/a/tasks", None
    yield "DELETE", "/v2/apps/shop/a?force=true", None
    yield "POST", "/v2/pods", pod("/shop/b")
    yield "PUT", "/v2/pods/shop/b?force=true", pod("/shop/b")
    yield "DELETE", "/v2/pods/shop/b?force=true", None
    yield "POST", "/v2/groups", {"id": "/shop/c", "apps": [app("d")]}
    yield "PUT", "/v2/groups/shop/c?force=true", {"scaleBy": 1}
    yield "DELETE", "/v2/groups/shop/c?force=true", None
    yield "POST", "/v2/tasks/delete", {"ids": [task]}


def requests_to_mesos() -> Iterator[tuple[Request, int]]:
    for path in ("/state", "/tasks", "/metrics/snapshot", "/files/read?path=/master/log", "/slaves/../state"):
        yield ("GET", path, None), 403
    yield ("POST", "/api/v1", {"type": "GET_STATE"}), 403
    for agent in read("/slaves", MESOS)["slaves"]:
        base = f"/agent/{re.split('[@:]', agent['pid'])[1]}"
        yield ("GET", f"{base}/state", None), 200
        yield from ((("GET", f"{base}/{page}", None), 403) for page in ("containers", "files/read?path=/slave/log"))
        for executor in (one for framework in read(f"{base}/state", MESOS)["frameworks"] for one in framework["executors"]):
            own = 200 if "shop_" in executor["id"] else 403
            for page, name, status in (("read", "stdout", own), ("read", "../latest/stdout", 403), ("download", "stdout", 403)):
                yield (
                    ("GET", f"{base}/files/{page}?offset=0&path={quote(executor['directory'] + '/' + name, safe='')}", None),
                    status,
                )


def others() -> Any:
    """Returns everything that Marathon has outside of /shop."""
    run_specs = read("/v2/apps?embed=apps.tasks")["apps"] + read("/v2/pods")
    kept = [(one["id"], one["version"], sorted(task["id"] for task in one.get("tasks", []))) for one in run_specs]
    return sorted(one for one in kept if not one[0].startswith("/shop/")), sorted(
        one["id"] for one in read("/v2/groups")["groups"]
    )


def main() -> None:
    # These deployments never end, since no agent is so large.
    stuck = send(FULL, ("POST", "/v2/apps", app("/bank/large", instances=1, cpus=999)))[1]
    own = send(LIMITED, ("POST", "/v2/apps", app("/shop/large", instances=1, cpus=999)))[1]
    before, bank, shop = others(), read("/v2/apps/bank/web")["app"], read("/v2/apps/shop/web")["app"]
    wrong, counts = [], {"refused": 0, "allowed": 0}

    def expect(request: Request, statuses: range, port: int = MARATHON, more: dict[str, str] | None = None) -> None:
        status, text = send(LIMITED, request, port, more)
        counts["refused" if 403 in statuses else "allowed"] += 1
        # A refusal can repeat the request.
        if status not in statuses or (status != 403 and "bank" in text):
            wrong.append(f"{request}: {status} {text[:200]}")

    for request in refused(bank["tasks"][0]["id"], bank["version"], json.loads(stuck)["deployments"][0]["id"]):
        expect(request, range(403, 404))
    expect(("GET", "/v2/apps/bank/web", None), range(403, 404), more={"X-Mesostack-Login": "mesos", "X-Mesostack-Frontend": "a"})
    for request, status in requests_to_mesos():
        expect(request, range(status, status + 1), MESOS)
    lists = "/ping /v2/info /v2/leader /v2/apps /v2/apps?id=bank /v2/pods /v2/pods/::status /v2/tasks /v2/queue"
    lists += " /v2/deployments /v2/groups"
    for path in [*lists.split(), "/v2/groups?embed=group.groups&embed=group.apps.tasks&embed=group.apps", "/mesostack/routes"]:
        expect(("GET", path, None), range(200, 201))
    expect(("DELETE", "/v2/queue/shop/large/delay", None), range(200, 300))
    expect(("DELETE", f"/v2/deployments/{json.loads(own)['deployments'][0]['id']}", None), range(200, 300))
    for request in allowed(shop["tasks"][0]["id"], shop["version"]):
        expect(request, range(200, 300))
    time.sleep(2)
    if others() != before:
        wrong.append(f"something outside of /shop has changed: {before} became {others()}")
    send(FULL, ("DELETE", "/v2/apps/bank/large?force=true", None))
    print(
        *wrong, f"{counts['refused']} requests had to be refused and {counts['allowed']} allowed; {len(wrong)} were not", sep="\n"
    )
    sys.exit(bool(wrong))


main()
