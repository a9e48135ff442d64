"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Master:
    # The masters' file with the operators' secrets.
    secrets_file: str
    # The socket for requests, and the user of the group filter, who may use it beside root.
    socket: str
    filter_user: str
    # `HOST:PORT` of the gateway for Mesos, and the file with the name and the password for it.
    gateway: str
    login_file: str
    # The limits of each team.
    max_count: int
    max_size: int
    max_total_size: int


@dataclass(frozen=True)
class Agent:
    # Folder with the file USER/NAME for each secret.
    folder: str
    # File that exists if a master has called since the boot.
    called_file: str
    # The users of tasks. A change of this list restarts the program, so that a new user gets its files.
    users: list[str]


@dataclass(frozen=True)
class Settings:
    address: str
    masters: list[str]
    # The port of TCP for exchanges, and of UDP for digests. It is below 1024, so that no task can take it.
    port: int
    store_folder: str
    # Each node has the settings of its role.
    master: Master | None
    agent: Agent | None
