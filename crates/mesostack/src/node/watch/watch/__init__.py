"""Restarts a node's services that hang, and makes a master that cannot serve refuse connections.

`decision` has the pure functions. The other modules act. The package needs Python 3.10 and its standard library.
"""
