"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Gateway:
    unit: str
    port: int
    certificate_file: str


@dataclass(frozen=True)
class Renewal:
    # The file with the cluster's authority. A cluster without protection lacks the file.
    secrets_file: str
    # A gateway without TLS has no certificate.
    gateway: Gateway | None
    ingress_certificate_file: str
    # The number of days for which a certificate is valid.
    days: int


@dataclass(frozen=True)
class MarathonHeap:
    unit: str
    port: int
    # Marathon restarts when this percentage of its heap for old objects is in use, after at least this number of deployments.
    percent: int
    deployments: int


@dataclass(frozen=True)
class Changes:
    # The arguments with which journalctl selects the log of changes.
    matches: list[str]
    # The methods and paths of the requests that only check a definition.
    dry_runs: list[list[str]]
    # The characters of a line that are kept.
    max_line: int
    # A file with the journal's last entry that ZooKeeper has.
    cursor_file: str


@dataclass(frozen=True)
class Settings:
    # The addresses of the masters. This master is the first.
    masters: list[str]
    zookeeper_port: int
    zookeeper_login_file: str
    # The file with the options of ZooKeeper's Java.
    zookeeper_environment_file: str
    # The number of versions that stay of the root group, and of each application and pod.
    kept_versions: int
    # A file that exists during a restore.
    restoring_file: str
    # A file that `mesostack status` and Prometheus' node exporter read.
    metrics_file: str
    # A file with the time of the last large deletion. `mesostack status` ignores Marathon's earlier exits.
    large_deletion_file: str
    renewal: Renewal
    marathon_heap: MarathonHeap
    changes: Changes
