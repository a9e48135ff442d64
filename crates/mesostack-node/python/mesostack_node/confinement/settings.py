"""The settings that mesostack writes."""

from dataclasses import dataclass

from ..teams import Team, Traffic, User


@dataclass(frozen=True)
class Separation:
    """The facts that the rules on the traffic of teams need."""

    traffic: Traffic
    # The family and the name of the table in nftables.
    table: str
    # The address of this agent, and the range of all nodes.
    address: str
    network: str
    bridges: list[str]
    tunnel_ports: list[int]
    # The ports of Mesos' masters and agents.
    mesos_ports: list[int]
    # The ports of the agent's own services that each task may use.
    open_ports: list[int]
    # The operators' login and the user of the pods' executors. Their tunnels and health checks reach each task of this agent.
    login: str
    pod_user_id: int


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
    # The file that exists when the agent has got the secrets that teams have set.
    secrets_called_file: str
    separation: Separation

    def user(self, name: object) -> User | None:
        return next(filter(None, (team.user(name) for team in self.teams)), None)

    def label_of(self, user: object) -> int | None:
        """Returns the label of a user's team."""
        labels = self.separation.traffic.labels
        return next((labels.get(team.name) for team in self.teams if team.user(user)), None)
