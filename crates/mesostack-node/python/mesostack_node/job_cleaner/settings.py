"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # Address and port of this master's Marathon, which passes requests on to the leader.
    marathon: str
    # Name of the label that marks a job. Its value is the job's time limit in seconds.
    label: str
