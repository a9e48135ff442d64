"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    port: int
    masters: list[str]
    zookeeper_port: int
    # The port at which masters grant tickets.
    tickets_port: int
