"""Keeps a master's data small and its certificates valid. A timer starts this program each minute.

Marathon 1.11 has its own collector, which deletes something only while two deployments overlap, and never deletes a removed
application. Marathon exits when the names of the root group's versions exceed 4 MB, which one schedule that is due each minute
reaches in eight weeks. So `old_versions` deletes the old versions in ZooKeeper itself, and mesostack pauses that collector.

| module | contents |
| --- | --- |
| `marathon_formats` | the references in Marathon's stored groups, deployments and instances |
| `retention` | the pure decision which versions stay, with the reasons why a deletion is safe |
| `old_versions` | the requests to ZooKeeper for that decision |
| `large_deletions` | the time after which exits of Marathon count again |
| `own_marathon` | whether this master's Marathon leads, and its restart |
| `marathon_heap` | the restart of a Marathon whose heap is filling |
| `size` | the metrics of ZooKeeper's size |
| `renewal` | the renewal of the certificates that the cluster's authority has issued |
"""
