"""Keeps a quota in Mesos for the share of each team. It runs on every master, and acts on the one that leads.

So the quotas return by themselves after the loss of Mesos' registry, which no backup has. The quotas are lifted while
an agent is deactivated, since a move starts new instances before it ends the old ones. Meanwhile the gateway still
limits the teams' instances, and nothing limits the runs of their schedules.
"""
