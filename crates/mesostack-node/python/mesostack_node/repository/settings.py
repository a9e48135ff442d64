"""The settings that mesostack writes."""

from dataclasses import dataclass

from ..volume_changes.settings import Settings as OfChanges


@dataclass(frozen=True)
class Settings:
    # The ways to the daemons, the agents and the store.
    changes: OfChanges
    cluster: str
    zone: str
    every_seconds: int
    keep_seconds: int
    longest_pause_seconds: int
    # The label of a definition whose volumes are empty until a restore has filled them.
    awaiting_label: str
    # The node in ZooKeeper whose children are the report and the requests, and the node with the time of the last run.
    node: str
    time_node: str
    # The folder of the store that has the operators' copies of the keys, and its password, which is no secret.
    keys_folder: str
    keys_password: str
    # A script that prints the operators' public keys.
    operators_script: str
    # Scripts that print the cluster's secrets, each by the name of its file in a run.
    secrets_scripts: dict[str, str]
    # What a restore needs of mesostack.toml. This program only passes it on.
    facts: dict[str, object]
    zookeeper_folder: str
    packages_folder: str
    # A folder for temporary files, which systemd removes.
    archive_folder: str
    metrics_file: str
