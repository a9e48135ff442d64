"""The command line: python3 -m volume_changes SETTINGS"""

import json
import os
import sys
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path

from .. import systemd, typed_json
from . import keeper, server
from .cluster import Cluster
from .settings import Settings

cluster = Cluster.of(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text())))
parts = [server.create(cluster).serve_forever, keeper.Keeper(cluster).run]
systemd.notify()
ended, _ = wait(map(ThreadPoolExecutor(len(parts)).submit, parts), return_when=FIRST_COMPLETED)
print(f"ends, and systemd starts it again: {ended.pop().exception()!r}", flush=True)
# An orderly end would wait for the other part.
os._exit(1)
