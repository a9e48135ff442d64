"""The programs that mesostack runs on nodes. They need Python 3.10 and its standard library.

The programs are in Python, since cloud-init brings Python to every image, and mesostack itself may be built for another
system. The package is compiled into mesostack, and its tests are in `../tests`.

| program | runs | purpose |
| --- | --- | --- |
| `watch` | on every node | restarts services that hang, and makes a master that cannot serve refuse connections |
| `elections` | on masters, before and after Mesos and Marathon | shortens their elections |
| `follower` | on masters with an ingress | makes routes and names of Marathon's applications |
| `encryption` | on every node of an encrypted cluster | configures WireGuard |
| `group_filter` | on masters with named logins | limits the requests and replies of a login for deployments to its group |
| `rotation` | on agents | rotates `stdout` and `stderr` of tasks |
| `secret_files` | on agents, with each set-up | gives users the files of their secrets |
| `team_secrets` | on every node of a cluster that has had teams | keeps the secrets that teams set with their logins |
| `launches` | on agents | gets the ticket that lets a job run only once, and tells the gateway the agent's users |
| `mesos_filter` | on the agents of a protected cluster | refuses the messages that a task sends to Mesos in another's name |
| `confinement` | on agents with teams, and at each launch | confines the teams' tasks, and keeps their connections apart |
| `shares` | on masters with teams | keeps a quota in Mesos for each team |
| `shared_network` | on every node in a shared network | keeps the node's firewall and address in place |
| `scheduler` | on masters, each minute and for requests | runs the schedules, grants tickets, and removes forgotten jobs |
| `upkeep` | on masters, each minute | deletes Marathon's old versions and expired tickets, and renews certificates |
| `volume_changes` | on masters whose Marathon has a role | gives an application new volumes with the same data |
| `volume_folders` | on agents, for each request of a master | takes data out of volumes, copies and saves it, and fills volumes |
| `repository` | on masters with a repository, each minute | saves the cluster outside of its zone |
| `old_sandboxes` | on agents, each minute | deletes the sandboxes of old jobs |
| `own_znodes` | on a master, as `mesostack-znode` | gives a user's program a znode and a login |
| `acme` | on masters whose ingress has an ACME authority | orders certificates with lego, and shares them through ZooKeeper |
| `enter_task` | on an agent, sent with each `apps exec` | runs a command in a task's container |

The programs share the remaining modules. No program imports another one, except that `repository` has modules of
`volume_changes`. `files/programs/mod.rs` in the Rust crate lists the modules. It gives each program but `enter_task` a folder
on the node, with the program's own modules, the shared modules that the program imports, and its settings. A program restarts
only when one of these files or its unit changes.

Settings are a struct in Rust and a dataclass in Python, and `programs/tests.rs` checks that both agree. Messages
between nodes have a version: see docs/formats.md.

Nodes get the modules without docstrings and lines of comments, for two reasons. A change to these lines restarts
nothing. And user-data has room for 19 kB of compressed files, which a master's files would exceed with these lines.
"""
