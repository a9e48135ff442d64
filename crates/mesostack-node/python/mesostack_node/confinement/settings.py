"""The settings that mesostack writes."""

from dataclasses import dataclass

from ..teams import Team, User


@dataclass(frozen=True)
class Settings:
    teams: list[Team]
    work_directory: str
    # Folder with the programs of Mesos' package.
    packaged: str
    # The program that starts Mesos' own `mesos-containerizer`.
    containerizer: str
    # The gateways on these masters may read output, at this port.
    masters: list[str]
    port: int
    # `HOST:PORT` of the Mesos agent, and the file with the name and the password for it.
    agent: str
    login_file: str
    # The disk of a task that names none.
    default_disk_mb: int

    def user(self, name: object) -> User | None:
        return next(filter(None, (team.user(name) for team in self.teams)), None)
