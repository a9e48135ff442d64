"""The limits of a top-level group of applications: one entry of `[teams]` in mesostack.toml."""

from dataclasses import dataclass

# The label of a team's application whose persistent volumes keep another role. Its value is the team's name.
TEAM_LABEL = "MESOSTACK_TEAM"


@dataclass(frozen=True)
class User:
    name: str
    # The id of the user, and of the user's group.
    id: int


@dataclass(frozen=True)
class Team:
    # The name of the group, and of its role in Mesos.
    name: str
    # The first user is that of a definition which names none.
    users: list[User]
    # Host names at the ingress. `*.example.org` stands for all names below example.org.
    hosts: list[str]
    ports: list[int]
    # The largest amounts by Mesos' names: `cpus`, and `mem` and `disk` in MB. A resource without an entry has no limit.
    share: dict[str, float]

    def has_host(self, host: str) -> bool:
        return any(host.endswith(own[1:]) if own.startswith("*.") else host == own for own in self.hosts)

    def user(self, name: object) -> User | None:
        return next((user for user in self.users if user.name == name), None)
