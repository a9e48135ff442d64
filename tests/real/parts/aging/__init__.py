"""Repeats a team's work on a cluster, and judges whether anything grows without a bound. ../aging.sh creates the cluster.

`work`, `survey` and `lowering` act on the cluster, `probes` has the programs that they run on nodes, and `measurement` keeps the
results. The other modules are pure.
"""
