"""The settings that mesostack writes."""

from dataclasses import dataclass

from ..teams import Team


@dataclass(frozen=True)
class Settings:
    teams: list[Team]
    # `HOST:PORT` of this node's Mesos master, and of its gateway, which finds the leader.
    master: str
    gateway: str
    # File with the name and the password for both.
    login_file: str
