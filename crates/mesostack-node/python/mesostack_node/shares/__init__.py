"""Keeps a quota in Mesos for the share of each team. It runs on every master, and acts on the one that leads.

So the quotas return by themselves after the loss of Mesos' registry, which no backup has. A team's quota is lifted while
the team has tasks on a deactivated agent, since a move starts new instances before it ends the old ones. The gateway keeps
the team from asking for more meanwhile.
"""
