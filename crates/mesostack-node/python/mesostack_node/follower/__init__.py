"""Follows Marathon on a master, and keeps HAProxy's routes and the zone `mesos` up to date.

Pure functions decide: `workloads`, `labels`, `restrictions`, `table`, `haproxy_config`, `zone`, `report` and `check`.
The other modules act.
"""
