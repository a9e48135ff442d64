"""A web server on each agent, for two questions before the launch of a task.

`/users/NAME` tells a gateway the ids of a user and of its group, or `false`.
`/once/TICKET` succeeds once in the whole cluster. The task of
`mesostack apps run` lets Mesos fetch that page, so each further task that Marathon launches fails before its command.
"""
