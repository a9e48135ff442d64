"""Keeps numbered rows in SQLite, through a mapping of the file: python3 notes.py write | check

`check` prints the database's random name and its number of rows, and fails if the file is damaged or lacks a row.
"""

import sqlite3
import sys
import time
import uuid

database = sqlite3.connect("data/notes.db", timeout=20, isolation_level=None)
database.execute("pragma mmap_size = 100000000")
database.execute("pragma journal_mode = wal")
database.execute("create table if not exists notes (number integer primary key, text)")
database.execute("insert or ignore into notes values (1, ?)", [uuid.uuid4().hex])
while sys.argv[1] == "write":
    database.execute("insert into notes (text) values (randomblob(200))")
    time.sleep(0.05)
name, count, highest = database.execute(
    "select (select text from notes where number = 1), count(*), max(number) from notes"
).fetchone()
print(name, count)
sys.exit(count != highest or database.execute("pragma integrity_check").fetchone() != ("ok",))
