"""The settings that mesostack writes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # URL of the authority's directory, and the address for its mail.
    directory: str
    mail: str
    masters: list[str]
    zookeeper_port: int
    # File with ZooKeeper's URL, which has the login.
    login_file: str
    # File that exists during a restore, which counts ZooKeeper's nodes.
    restore_file: str
    # The follower's report of the routes.
    report_file: str
    # Folder with the certificates of mesostack.toml and of the cluster's authority. Their names get no other certificate.
    other_certificates: str
    # Folder for the results, which the follower reads.
    state_directory: str
