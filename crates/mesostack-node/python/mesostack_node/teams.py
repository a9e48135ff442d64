"""The limits of a top-level group of applications: one entry of `[teams]` in mesostack.toml."""

from dataclasses import dataclass

# The label of a team's application whose persistent volumes keep another role. Its value is the team's name.
TEAM_LABEL = "MESOSTACK_TEAM"
# The name for all clients that are in no team. No team's name has a space.
OTHERS = "outside of teams"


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
    # The ids of further applications and groups to which the team may connect.
    reaches: list[str] | None = None
    # The ids in the team's group to which clients outside of teams may connect.
    open_to_others: list[str] | None = None

    def has_host(self, host: str) -> bool:
        return any(host.endswith(own[1:]) if own.startswith("*.") else host == own for own in self.hosts)

    def user(self, name: object) -> User | None:
        return next((user for user in self.users if user.name == name), None)


@dataclass(frozen=True)
class Traffic:
    """The labels by which a node knows the sender of a connection from another node."""

    # The label of each team by its name. It is above root's label, and at most the last label.
    labels: dict[str, int]
    root_label: int
    last_label: int
    # False if the nodes only label, and refuse nothing.
    is_separated: bool


def clients(teams: list[Team], application: str, user: str | None) -> set[str]:
    """Returns the names of the teams that may connect to the tasks of an application with this user, and perhaps `OTHERS`."""

    def is_among(ids: list[str] | None) -> bool:
        return any(f"{application}/".startswith(f"{one}/") for one in ids or [])

    names = {team.name for team in teams if team.user(user) or is_among([f"/{team.name}", *(team.reaches or [])])}
    is_open = not any(team.user(user) for team in teams) or any(is_among(team.open_to_others) for team in teams)
    return names | {OTHERS} if is_open else names
