"""Gives an application with persistent volumes a definition that Marathon refuses as an update, and keeps its data and its id.

Marathon reserves an instance's resources together with its volumes, and destroys the volumes with the definition. So a change
removes the definition and creates it again, and the data waits outside of any volume meanwhile:

```text
copying ─▶ stopping ─▶ reserving ─▶ filling ─▶ starting ─▶ keeping ─▶ cleaning ─▶ ended
              ▲            │           │           │
              └────────────┴───────────┴───────────┘ after a failure, with the earlier definition
```

Marathon would start a task on a new volume at once. So a placeholder reserves the volumes: the same definition, with a user that
no agent has. Its failed launch also ends the time limit after which Marathon destroys a volume that no task has used.

The program runs on every master, and the one whose Marathon leads does the work. Each step is in a record in ZooKeeper before it
begins, and can be repeated. So a change ends without the command that has asked for it, and after a change of the leader.

A change can also create a restored application. `creation` then begins it at `reserving`, and `filling` fetches the data from the
repository. For a restore from snapshots, the volumes stay empty, and the definition has no instances.

`definitions` and `records` are pure. `marathon`, `agents` and `store` make the requests. `change` has the steps,
`reservation` those of the placeholder, and `work` their writes and waits. `keeper` starts the steps, and `server` answers
the gateway.
"""
