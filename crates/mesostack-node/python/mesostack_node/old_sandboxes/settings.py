"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # The Mesos agent's flag `work_dir`.
    work_directory: str
    # The Mesos agent's flag `gc_delay`. It is unknown if Mesos reads it from a file of the node.
    gc_seconds: float | None
