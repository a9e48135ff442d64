"""Takes data out of an agent's persistent volumes, copies it to other agents or to the repository, and fills new volumes.

systemd starts the program for each connection. A master sends the requests, and another agent sends copies.

| module | part |
| --- | --- |
| `folders` | the folders in the work directory, and the renames between them |
| `copies` | a pass of a copy between two agents |
| `sender`, `receiver` | the files of one pass, in the messages of `frames` |
| `clones` | the changed parts of a large file, on XFS and Btrfs |
| `saving` | the way to the repository and back |
| `moment`, `pause` | a copy of one moment, and the pause of the tasks that it needs |
| `requests` | the answers to a master and to another agent |

The copy is no work for rsync, for three reasons. Existing images lack rsync, and a volume has to leave such an agent before the
agent can get a new image. The last pass of rsync would read each changed file on both agents. And the sender runs as root
in a folder that a task changes meanwhile, so it opens each name relative to an open folder, and follows no link.
"""
