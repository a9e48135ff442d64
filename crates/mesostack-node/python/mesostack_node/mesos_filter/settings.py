"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    port: int
    # The address and the port of the Mesos agent. Each other target is a master.
    address: str
    agent_port: int
    work_directory: str
    # The folders in which the agent can record the addresses of containers.
    network_folders: list[str]
    # The user of the executors of pods.
    pod_user: str
