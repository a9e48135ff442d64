"""The command line: python3 -m team_secrets SETTINGS [ask]

`ask` sends the request on its standard input to this master's program, and prints the reply.
"""

import json
import os
import sys
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from functools import partial
from pathlib import Path

from .. import systemd, typed_json, unix_requests
from . import exchange, requests
from .settings import Settings
from .store import Store


def serve(settings: Settings) -> None:
    os.umask(0o077)
    store = Store(Path(settings.store_folder), Path(settings.agent.folder) if settings.agent else None)
    parts: list[Callable[[], None]] = [exchange.create_server(settings, store).serve_forever]
    parts.append(partial(exchange.send_digests, settings, store))
    if master := settings.master:
        caller = exchange.Caller(settings, master, store)
        parts.append(caller.answer_digests)
        parts.append(requests.create_server(master, requests.Answers(settings, master, store, caller)).serve_forever)
    systemd.notify()
    ended, _ = wait(map(ThreadPoolExecutor(len(parts)).submit, parts), return_when=FIRST_COMPLETED)
    print(f"ends, and systemd starts it again: {ended.pop().exception()!r}", flush=True)
    # An orderly end would wait for the other parts.
    os._exit(1)


own = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
if sys.argv[2:] == ["ask"] and own.master:
    reply = unix_requests.ask(own.master.socket, json.load(sys.stdin), 60)
    if problem := reply.get("refusal") or reply.get("failure"):
        sys.exit(problem)
    print(json.dumps(reply))
else:
    serve(own)
