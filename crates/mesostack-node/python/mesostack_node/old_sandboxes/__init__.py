"""Deletes the sandboxes of old jobs from an agent. A timer starts this program each minute.

Mesos keeps each ended sandbox for up to a week, which is 10,000 sandboxes with their downloads for a schedule that is due each
minute. Mesos tolerates that a sandbox and its records are gone when it wants to delete them.

Mesos 1.11 never deletes a sandbox whose time has passed while the agent was stopped. This program deletes those sandboxes too.
"""
