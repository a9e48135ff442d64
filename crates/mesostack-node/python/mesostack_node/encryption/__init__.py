"""The service that sends a node's traffic to the other nodes through WireGuard.

mesostack gives the masters a list of peers. Each node fetches the newest list, and makes its devices, routes and rules match it.
"""
