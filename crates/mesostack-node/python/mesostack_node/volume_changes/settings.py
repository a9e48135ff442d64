"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # The addresses of the masters. This master is the first.
    masters: list[str]
    marathon_port: int
    zookeeper_port: int
    # The port of this master's gateway for Mesos, and that of the agents' program `volume_folders`.
    gateway_port: int
    agents_port: int
    # The socket to which the gateway passes requests, the group that may use it, and the path of the requests.
    socket: str
    socket_group: str
    path: str
    # The node in ZooKeeper whose children are the records.
    records_node: str
    # The label of a placeholder, and the label that lets Marathon create a volume on a root disk.
    placeholder_label: str
    root_disk_label: dict[str, str]
    # The settings of Marathon that a client needs for its forecast. This program only passes them on.
    placement: dict[str, object]
    # The files with the passwords for ZooKeeper and the gateway. A cluster without protection lacks both files.
    zookeeper_login_file: str
    gateway_login_file: str
    # A file that exists during a restore of ZooKeeper's data.
    restoring_file: str
    # A file that has the time of the last restore as its time of modification.
    restored_file: str
    # The file with the address and the login of the repository's store, if the cluster has a repository.
    store_file: str
