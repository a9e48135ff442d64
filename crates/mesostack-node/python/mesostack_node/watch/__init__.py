"""Restarts a node's services that hang, and makes a master that cannot serve refuse connections.

`decision` and `messages` have the pure functions. The other modules act.

A master takes itself out of the load balancing, since CloudStack's router only checks that a port accepts connections.
nftables refuses the connections, and not HAProxy: that also works while HAProxy hangs, and the master can still try its
own ports. A master refuses only if another master is no worse in any respect, so one master always serves.
"""
