"""Saves the cluster in the repository: each volume, the definitions, ZooKeeper's data, the secrets and the kept packages.

A timer starts the program on every master, and the one whose Marathon leads does the work. docs/formats.md describes the
repository. Each cluster writes only to its own folder, whose name and key follow from the masters' password for ZooKeeper.
A restored cluster and `rotate --all` make a new password, and so begin a new folder. No node can decrypt the cluster's own data
in a run, since it is encrypted to the operators' keys too.

| module | part |
| --- | --- |
| `report`, `record` | the state of the copies with the decision whether a run is due, and its nodes in ZooKeeper |
| `instances` | the instances with volumes, and the limits of their pauses |
| `thinning` | the choice of the snapshots that stay |
| `folder` | the cluster's folder, and its key for the operators |
| `cluster_files` | the cluster's own data |
| `run`, `upkeep` | a run; and once a day the thinning and the check |
| `requests` | the commands that mesostack runs on a master |

The program uses the requests and the records of `volume_changes`.
"""
