"""The parts of HAProxy's configuration that keep an internal route for its clients.

HAProxy cannot read a packet's label, so the firewall leads each label to its own port. `dst_port` is still the port that the
client has chosen. HAProxy numbers the ports of a frontend from 1, so these ports come first, and `so_id` tells the label.
"""

from collections.abc import Iterator

from ..teams import OTHERS
from .labels import Route
from .settings import Labelled, Settings

_REFUSAL = (
    'http-request return status 403 content-type text/plain string "This internal route is closed to your team. '
    '[clients] in mesostack.toml says who may connect.\\n"'
)


def of_hosts(settings: Settings, with_tls: str | None) -> str:
    """Returns the first lines of the frontend for host names. `with_tls` has the options of its ports for HTTPS."""
    if not settings.labelled:
        return ""
    http, https, _ = settings.labelled.first_ports
    return _listeners(settings.address, settings.labelled, {http: ""} | ({https: with_tls} if with_tls else {}))


def frontend_of_ports(settings: Settings, by_port: dict[int, Route]) -> str:
    if not settings.labelled:
        return ""
    listeners = _listeners(settings.address, settings.labelled, {settings.labelled.first_ports[2]: ""})
    choices = "".join(f"    use_backend {route.name} if {{ dst_port {port} }}\n" for port, route in by_port.items())
    return f"\nfrontend labelled-ports\n    mode tcp\n{listeners}{choices}"


def of_backend(route: Route, settings: Settings) -> Iterator[str]:
    """Yields the rules that refuse the other clients. Root on any node, and each user of a master, pass them."""
    if route.clients is None or not settings.labelled:
        return
    traffic = settings.labelled.traffic
    labels = [traffic.root_label, *(traffic.labels[name] for name in route.clients - {OTHERS})]
    yield from (f"acl client var(sess.label) -m int {label}" for label in sorted(labels))
    yield from (f"acl client src {master}" for master in settings.masters)
    condition = "!client"
    if OTHERS in route.clients:
        condition += " { var(sess.label) -m found }"
    if not route.is_internal:
        condition += " !{ fe_name -m str hosts }"
    yield f"{_REFUSAL if route.is_http else 'tcp-request content reject'} if {condition}"


def _listeners(address: str, labelled: Labelled, options_by_first_port: dict[int, str]) -> str:
    root = labelled.traffic.root_label
    count = labelled.traffic.last_label - root + 1
    binds = "".join(
        f"    bind {address}:{first}-{first + count - 1}{options}\n" for first, options in options_by_first_port.items()
    )
    is_labelled = f"{{ so_id le {count * len(options_by_first_port)} }}"
    return f"{binds}    tcp-request session set-var(sess.label) so_id,sub(1),mod({count}),add({root}) if {is_labelled}\n"
