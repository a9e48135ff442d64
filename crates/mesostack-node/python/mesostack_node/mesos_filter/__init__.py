"""Stands between an agent's tasks and the ports of Mesos, since Mesos believes the sender and the ids that a message names.

The firewall redirects each connection of a user other than root, or of a container in a bridge network, to this program.
The program passes only the messages that an executor or a scheduler has to send, and only in the sender's own name.

| module | part |
| --- | --- |
| `requests` | reads a request, and writes it in one form, so that Mesos finds no other request in it |
| `protobuf` | reads the ids in a message |
| `rules` | decides which request may pass |
| `senders` | asks the kernel who has made a connection, and who has a port |
| `executors` | asks the agent's files who has an executor and a task |
| `server` | accepts connections, and copies the replies |
| `pods` | starts the executors of pods as a user that no task has |

An executor that loses its connection waits for the agent to restart, and ends its task if that takes 15 minutes.
So each connection stays open as long as Mesos keeps it open, and each start of this program restarts the agent.
"""
