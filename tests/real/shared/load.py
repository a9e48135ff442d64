"""Sends requests until SIGTERM, each on a new connection: load.py ADDRESS[,ADDRESS…] HOST [REQUESTS_A_SECOND]

Like a browser with several A records, a request takes the next address if it gets no connection.
Prints the number of failed requests, and then a summary. Standard error has the times of the failures.
"""

import http.client
import signal
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

RATE = int(sys.argv[3]) if len(sys.argv) > 3 else 50
# CloudStack's router takes 5 s to give up on a lost master.
TIMEOUT = 20


def connect(addresses: str) -> http.client.HTTPConnection:
    *others, last = addresses.split(",")
    for address in others:
        connection = http.client.HTTPConnection(address, timeout=1)
        with suppress(OSError):
            connection.connect()
            connection.sock.settimeout(TIMEOUT)
            return connection
    return http.client.HTTPConnection(last, timeout=TIMEOUT)


def request(address: str, host: str) -> tuple[str, float]:
    start = time.monotonic()
    try:
        with closing(connect(address)) as connection:
            connection.request("GET", "/", headers={"Host": host})
            reply = connection.getresponse()
            reply.read()
            outcome = str(reply.status)
    except (OSError, http.client.HTTPException) as error:
        outcome = type(error).__name__
    return outcome, time.monotonic() - start


def main(address: str, host: str) -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    with ThreadPoolExecutor(RATE * TIMEOUT) as pool:
        began = time.time()
        start, sent = time.monotonic(), [pool.submit(request, address, host)]
        while not stop.is_set():
            time.sleep(max(0, start + len(sent) / RATE - time.monotonic()))
            sent.append(pool.submit(request, address, host))
    outcomes = Counter(one.result()[0] for one in sent)
    slowest = max(one.result()[1] for one in sent)
    print(len(sent) - outcomes["200"], f"of {len(sent)} requests failed; the slowest took {slowest:.1f} s: {dict(outcomes)}")
    failed_at = [began + at / RATE for at, one in enumerate(sent) if one.result()[0] != "200"]
    for second, count in Counter(second // 10 * 10 for second in failed_at).items():
        print(time.strftime("%H:%M:%S UTC:", time.gmtime(second)), count, "failed in 10 s", file=sys.stderr)


if __name__ == "__main__":
    main(*sys.argv[1:3])
