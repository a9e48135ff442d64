"""Keeps the secrets that teams set with their logins, on every node.

Operators' secrets are in the masters' file, which only a run of mesostack changes. A team's change is an entry in this program's
store, and counts in place of that file's secret of the same user and name. An operator's later change writes such an entry too.
Each entry has a stamp, and the highest stamp wins. So nodes can exchange their entries in any order, and no change of another
secret is lost. ZooKeeper is no place for them: the restore of a backup would bring earlier passwords back.

| module | part |
| --- | --- |
| `store` | a node's entries, and on an agent the users' files |
| `exchange` | each node tells the masters a digest of its stamps, and a master with another digest calls that node |
| `requests` | a master's answers to its gateway and to operators |
"""
