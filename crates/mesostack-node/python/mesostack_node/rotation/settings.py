"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # The Mesos agent's flag `work_dir`.
    work_directory: str
    # The size in bytes from which a file is rotated.
    limit: int
