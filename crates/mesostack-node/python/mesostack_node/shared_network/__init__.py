"""The service that keeps the firewall and the address of a node in a shared network in place.

The node's address exists only inside of WireGuard. The list of peers has the address of each node's machine. This program copies
these addresses into the firewall, which admits WireGuard's packets from those machines and sends WireGuard's packets to them.
"""
