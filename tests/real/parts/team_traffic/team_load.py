"""Asks each URL ten times a second, over new connections, and prints a line for each failure: team_load.py URL…"""

import sys
import time
from urllib.request import urlopen

count = 0
while True:
    for url in sys.argv[1:]:
        count += 1
        try:
            urlopen(url, timeout=10).close()
        except OSError as error:
            print(f"failed: {url}: {error}", flush=True)
        if count % 100 == 0:
            print(f"{count} requests", flush=True)
    time.sleep(0.1)
