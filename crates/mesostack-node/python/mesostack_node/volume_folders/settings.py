"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    address: str
    masters: list[str]
    # The port of this program on all agents. It is below 1024, so that no task can take it.
    port: int
    work_directory: str
    # The user of tasks whose id each agent chooses itself, if there is one.
    user_without_id: str | None
    # The file with the processes that a backup has paused. It is in memory, so that no full disk can delay a pause.
    paused_file: str
