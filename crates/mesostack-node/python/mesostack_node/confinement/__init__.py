"""Keeps the tasks of teams from the rights of root and from the data of others, on an agent.

Mesos works as root in a sandbox that the task's user owns: it opens `stdout` there, and mounts volumes. It follows each link
that it finds. So no process of a team may reach a sandbox before its task starts, except for that sandbox's own downloads.

| module | part |
| --- | --- |
| `view` | the files that a team's process sees |
| `launch` | runs in place of `mesos-containerizer`, and starts a team's commands and pods with that view |
| `fetch` | runs in place of `mesos-fetcher`, and checks what a team's downloads have left |
| `output` | reads a task's output for the gateway, without following a link out of the sandbox |
| `sessions`, `processes`, `ports`, `frames` | run a login's command in a task, or connect a login to a task's port |
| `server` | answers the gateways |
| `traffic`, `traffic_rules`, `hardware_address` | keep the connections of each team among its own tasks |
| `agent`, `networks` | list the agent's tasks, and work in the network of another process |
| `disk` | ends a team's task that uses more disk than it may, where Mesos does not |

A container of the type DOCKER sees only its own sandbox. The gateway gives it the team's user.
"""
