"""The command line: `watch SETTINGS`."""

import json
import logging
import sys
from pathlib import Path

from .. import systemd, typed_json
from . import hangs
from .exchange import Exchange, Relay
from .master import Master
from .settings import Settings

logging.basicConfig(level=logging.INFO, format="%(message)s")
settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
members = settings.address, settings.masters, settings.port
node = Master(settings, settings.master, Exchange(*members)) if settings.master else Relay(*members)
for check in settings.checks:
    hangs.watch(settings.address, check)
while True:
    systemd.notify()
    node.run_round()
