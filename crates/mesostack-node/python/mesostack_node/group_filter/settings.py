"""The settings that mesostack writes. Sockets have the names of HAProxy's configuration, such as `abns@name`."""

from dataclasses import dataclass

from ..teams import Team


@dataclass(frozen=True)
class Limits:
    """A team, with the facts of the cluster that its definitions are judged by."""

    team: Team
    # The ports at the ingress that are public or another team's, and that the team does not have.
    foreign_ports: list[int]
    # The role that Marathon gives a definition without one.
    default_role: str
    # True if the nodes keep the team's connections from the tasks of others.
    is_separated: bool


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
    # The path at Marathon's port at which this program completes the definitions of teams.
    teams_path: str
    # The path at Marathon's port for the secrets of a team, and the socket of the service that keeps them.
    secrets_path: str
    secrets_socket: str
    limits: list[Limits]
