"""The routes and names of a master: a document for `mesostack apps`, `status` and drains, and metrics."""

import csv
from collections.abc import Collection

from . import zone
from .labels import NOBODY, bypass
from .table import Entry
from .workloads import Json

FILE = "report.json"
_ROUTE_FIELDS = ("locations", "redirects", "port", "is_http", "is_internal", "is_port_internal")
# Columns of HAProxy's statistics, with the names and further labels of their metrics.
_COLUMNS = {
    "act": ("tasks", ""),
    "scur": ("connections", ""),
    "econ": ("connection_errors_total", ""),
    **{f"hrsp_{code}xx": ("responses_total", f',code="{code}xx"') for code in range(1, 6)},
}


def document(entries: list[Entry], drains: Collection[str]) -> Json:
    names = zone.names(entries)
    return {
        "applications": [_application(entry, names.get(entry.workload.id, [None])[0]) for entry in entries],
        "drains": sorted(drains),
        "drained_servers": [
            server
            for entry in entries
            for target in entry.draining
            for route in entry.routes
            if (server := target.server(route.index))
        ],
    }


def _application(entry: Entry, name: str | None) -> Json:
    bypasses = list(filter(None, map(bypass, entry.routes)))
    return {
        "id": entry.workload.id,
        "is_pod": entry.workload.is_pod,
        "version": entry.workload.version,
        "wanted": entry.workload.wanted,
        "healthy": len(entry.serving) + len(entry.draining),
        "tasks": entry.task_ids,
        "name": name and f"{name}.marathon.mesos",
        "routes": [
            {field: getattr(route, field) for field in _ROUTE_FIELDS} for route in entry.routes if route.allowed != NOBODY
        ],
        "bypasses": bypasses,
        "remarks": bypasses + entry.remarks + ([] if name else ["it has no name in DNS: another id gives the same one"]),
    }


def _rows_of_routes(statistics: str | None) -> list[dict[str, str]]:
    return [row for row in csv.DictReader((statistics or "").splitlines()) if ":" in row["# pxname"]]


def _id_and_port(row: dict[str, str]) -> tuple[str, str]:
    name, index = row["# pxname"].split(":")
    return "/" + name.replace("_", "/"), index


def requests(statistics: str | None, master: str) -> list[Json]:
    """Lists the requests and the errors of each route, or for TCP the connections and the failed ones. A reload resets them."""
    return [
        {
            "id": _id_and_port(row)[0],
            "counter": f"{master} {row['# pxname']}",
            "requests": int(row["stot"]),
            "errors": int(row["hrsp_5xx"] or row["econ"]),
        }
        for row in _rows_of_routes(statistics)
    ]


def metrics(statistics: str | None, seconds_behind: float, unreachable_routes: int, is_accepting: bool) -> str:
    """Formats metrics for Prometheus. `statistics` are HAProxy's of its backends, if it answers."""
    lines = [f"up {int(statistics is not None)}", f"seconds_without_marathon {seconds_behind:.0f}"]
    lines += [f"unreachable_routes {unreachable_routes}", f"accepting {int(is_accepting)}"]
    rows = _rows_of_routes(statistics)
    for column, (metric, more) in _COLUMNS.items():
        for row in filter(lambda row: row[column], rows):
            application, index = _id_and_port(row)
            lines.append(f'{metric}{{application="{application}",port="{index}"{more}}} {row[column]}')
    return "".join(f"mesostack_ingress_{line}\n" for line in lines)


def certificate_metrics(document: Json) -> str:
    """Formats the times of each certificate, and the names whose orders fail."""
    lines = [
        f'certificate_{metric}_timestamp_seconds{{file="{one["file"]}",name="{one["name"]}"}} {one[key]}'
        for metric, key in (("end", "ends"), ("warning", "warns_from"))
        for one in document["certificates"]
    ]
    lines += [f'certificate_order_failing{{name="{name}"}} 1' for name in document["failed_orders"]]
    return "".join(f"mesostack_ingress_{line}\n" for line in lines)
