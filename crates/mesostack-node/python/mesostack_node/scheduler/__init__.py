"""Starts the runs of schedules, records their results, and removes the jobs that their clients have left behind.

A schedule is an application without instances, so backups and the limits of logins cover it. Each run is a job with a ticket, as
`mesostack apps run` makes it. A timer starts this program each minute on every master, and no master leads: ZooKeeper has a
record of each schedule, and refuses a write to a record that another master has changed. systemd also starts the program for
each request about schedules that the gateway gets, and for each request of an agent for a ticket.
So only the masters read schedules, and a plan shows the masters' own times.

`cron`, `schedules`, `runs`, `report` and `left_behind` are pure. `store` and `daemons` make the requests for `rounds`,
`server` and `ticket_server`.
"""
