"""Settings of the elections, which mesostack writes as JSON."""

from dataclasses import dataclass

from ..daemons import Daemons


@dataclass(frozen=True)
class Settings:
    # Address of this master.
    address: str
    masters: list[str]
    daemons: Daemons
    # File with ZooKeeper's URL, which has the login.
    login_file: str
