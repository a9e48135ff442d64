"""The settings that mesostack writes. Sockets have the names of HAProxy's configuration, such as `abns@name`."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # The socket at which this program listens.
    socket: str
    # HAProxy's sockets for judged requests, by the names of its frontends: `mesos` and `marathon`.
    judged: dict[str, str]
    # A JSON object with the group of each login. It is read for each request.
    groups_file: str
    # The path of the ingress' routes at Marathon's port.
    routes_path: str
