"""The record of a host name, and the decisions when to order its certificate."""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from typing import Any

from .. import certificates
from ..certificates import Certificate

MAX_NAMES = 100
# The pause after a failed order grows threefold. Let's Encrypt allows five failures of a name in an hour.
_FIRST_PAUSE_SECONDS, _HOUR, _DAY = 120, 3600, 86_400
# After these orders, each pause is a day. Let's Encrypt blocks a name after 1,152 failures in a row.
_ORDERS_OF_FIRST_DAY = 27


@dataclass(frozen=True)
class Record:
    # The certificate with its chain and its key.
    pem: str | None = None
    # Number of orders since the last one that has succeeded.
    attempts: int = 0
    # Unix time before which no master orders.
    next_attempt: float = 0
    failure: str | None = None

    def is_due(self, now: float) -> bool:
        """Returns true after the pause, without a certificate or in the last third of its life."""
        found = certificates.parse(self.pem) if self.pem else None
        return now >= self.next_attempt and (found is None or now >= found.ends - (found.ends - found.begins) / 3)

    def can_be_deleted(self, now: float) -> bool:
        """Judges the record of a name without a route. A master that knows of a route has renewed the certificate long before."""
        found = certificates.parse(self.pem) if self.pem else None
        return now >= self.next_attempt and (found is None or now >= found.warns_from())

    def claimed(self, now: float) -> "Record":
        """Returns the record during an order. It has the pause already, in case the ordering master is lost."""
        pause = min(_FIRST_PAUSE_SECONDS * 3**self.attempts, _HOUR) if self.attempts < _ORDERS_OF_FIRST_DAY else _DAY
        return replace(self, attempts=self.attempts + 1, next_attempt=now + pause)


def ordered(pem: str, now: float) -> Record:
    """Returns the record after a success. The pause limits the orders if a new certificate looks old to a wrong clock."""
    return Record(pem, next_attempt=now + _FIRST_PAUSE_SECONDS)


def served(stored: dict[str, str], own: dict[str, str], now: float) -> dict[str, str]:
    """Chooses between ZooKeeper's certificates and a master's files. After a restore or with a new account, ZooKeeper can lack
    a valid certificate that the master still has.
    """

    def valid(pems: dict[str, str]) -> dict[str, str]:
        return {name: pem for name, pem in pems.items() if (found := certificates.parse(pem)) and now < found.ends}

    return stored | valid(own) | valid(stored)


def wanted_names(report: Any, others: Iterable[Certificate], known: Collection[str]) -> list[str]:
    """Lists the public host names of the routes that no other certificate covers. The known names come first."""
    routes = (route for application in report["applications"] for route in application["routes"] if not route["is_internal"])
    hosts = {location.partition("/")[0] for route in routes for location in route["locations"]}
    hosts = {host for host in hosts if re.fullmatch(r"([a-z0-9][a-z0-9-]*\.)+[a-z][a-z0-9-]*", host)}
    for certificate in others:
        hosts = {host for host in hosts if not certificate.covers(host)}
    return sorted(hosts, key=lambda host: (host not in known, host))
