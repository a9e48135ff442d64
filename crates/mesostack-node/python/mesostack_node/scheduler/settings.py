"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Labels:
    """The names of labels. `jobs.rs` and `schedules.rs` explain their values."""

    job: str
    schedule: str
    time_limit: str
    runs_in: str
    run_of: str


@dataclass(frozen=True)
class Settings:
    cluster: str
    # The addresses of the masters. This master is the first.
    masters: list[str]
    marathon_port: int
    zookeeper_port: int
    # The port of this master's gateway for Mesos.
    gateway_port: int
    # The port at which an agent takes tickets.
    launches_port: int
    # The path of the requests about schedules.
    path: str
    labels: Labels
    # The fields that a run takes from its schedule, and the script of a run's task.
    fields: list[str]
    script: str
    # The names of the teams. A run in a team's group also takes `disk`, since its task has a limit without that field too.
    teams: list[str]
    # The files with the passwords for ZooKeeper and the gateway. A cluster without protection lacks both files.
    zookeeper_login_file: str
    gateway_login_file: str
    # A file that exists during a restore.
    restoring_file: str
    # A file that has the time of the last restore as its time of modification.
    restored_file: str
    # A file that Prometheus' node exporter reads.
    metrics_file: str
