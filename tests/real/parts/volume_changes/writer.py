"""Writes numbered rows to PostgreSQL on whichever agent has it: python3 writer.py PORT FOLDER ADDRESS…

FOLDER gets the files `confirmed`, with the number of the last confirmed row, and `pauses`, with the seconds of each longer pause.
Each transaction also changes a random row of pgbench's accounts, if the database has them, so that all large files change.
"""

import itertools
import random
import sys
import time
from contextlib import closing, suppress
from pathlib import Path

import psycopg2

PAUSE_SECONDS = 0.3

port, folder, addresses = sys.argv[1], Path(sys.argv[2]), sys.argv[3:]
confirmed, confirmed_at = 0, time.monotonic()
for address in itertools.cycle(addresses):
    time.sleep(0.01)
    with suppress(psycopg2.Error):
        options = {"connect_timeout": 2, "tcp_user_timeout": 5000, "keepalives_idle": 3, "keepalives_interval": 1}
        with closing(psycopg2.connect(host=address, port=port, user="db", dbname="postgres", **options)) as connection:
            cursor = connection.cursor()
            cursor.execute("select coalesce(max(aid), 1) from pgbench_accounts")
            (accounts,) = cursor.fetchone()
            while True:
                cursor.execute("insert into numbered values (%s) on conflict do nothing", [confirmed + 1])
                cursor.execute(
                    "update pgbench_accounts set abalance = abalance + 1 where aid = %s", [random.randint(1, accounts)]
                )
                connection.commit()
                confirmed += 1
                (folder / "next").write_text(f"{confirmed}\n")
                (folder / "next").rename(folder / "confirmed")
                if (pause := time.monotonic() - confirmed_at) > PAUSE_SECONDS:
                    with (folder / "pauses").open("a") as pauses:
                        print(f"{pause:.1f}", file=pauses)
                confirmed_at = time.monotonic()
                time.sleep(0.02)
