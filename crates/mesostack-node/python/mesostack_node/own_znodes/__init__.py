"""Gives a user's program a place in ZooKeeper. An operator runs this program on a master, as `mesostack-znode`.

ZooKeeper stores only the digest of the password, in the access rights of the nodes. So backups have the login, and
`mesostack rotate` leaves it alone.
"""
