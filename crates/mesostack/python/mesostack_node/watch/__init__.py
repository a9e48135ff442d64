"""Restarts a node's services that hang, and makes a master that cannot serve refuse connections.

`decision` and `messages` have the pure functions. The other modules act.
"""
