"""Gets and renews a certificate for each public host name of the routes. It runs on each master, and lego speaks ACME.

ZooKeeper has the account's key and a record for each name, so all masters serve the same certificates. The master that
changes a record first places the order: the version of the record's node decides. The router sends the authority's
request to any master. So each master's HAProxy answers the challenge, and the answer follows from the account's key.

`records` decides. `lego` orders, and `keeper` is the loop.
"""
