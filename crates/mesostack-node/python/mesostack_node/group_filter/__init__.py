"""The group filter: the part of a master's gateway that keeps a login for deployments inside its group of applications.

HAProxy checks the password, and passes each request of such a login to this program. HAProxy cannot judge these requests
itself, because Marathon takes ids from bodies of up to a megabyte, and lists the definitions of all groups. This program sends
only what it has parsed, so Marathon cannot read a request in another way.

`groups`, `marathon` and `mesos` decide whether a request stays in the group. If the group is a team's, `team_requests` then
rewrites the request, with the decisions of `changes` about its definitions. `team_tasks` lets a team into its tasks.
`server` sends an allowed request back to HAProxy,
at a socket for judged requests.
"""
