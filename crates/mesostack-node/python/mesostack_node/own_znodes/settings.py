"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    masters: list[str]
    zookeeper_port: int
    zookeeper_login_file: str
