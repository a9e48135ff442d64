"""Settings of a node in a shared network, which mesostack writes as JSON."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Settings:
    # Address of the node in `network.range`.
    address: str
    # Family and name of nftables' table, and the file with its rules.
    table: str
    rules_file: str
    # File that gets the table as `nft` lists it after each change. `mesostack audit` reads that file.
    loaded_file: str
    # Folder with the lists of peers.
    peers_folder: str
    # Folder below which cloud-init keeps the machine's user-data.
    instances_folder: str
    # The table accepts SSH if a packet has this mark.
    admission_mark: int
    # The length of the period in which a token for SSH stays the same.
    token_seconds: int
