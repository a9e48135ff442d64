"""The settings that mesostack writes."""

from dataclasses import dataclass
from string import ascii_lowercase

_SECONDS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "secs": 1, "mins": 60, "hrs": 3600, "days": 86_400, "weeks": 604_800}


@dataclass(frozen=True)
class Settings:
    # The Mesos agent's flag `work_dir`.
    work_directory: str
    # The Mesos agent's flag `gc_delay`, such as `1weeks`.
    gc_delay: str

    def gc_seconds(self) -> float:
        number = self.gc_delay.rstrip(ascii_lowercase)
        return float(number) * _SECONDS[self.gc_delay.removeprefix(number)]
