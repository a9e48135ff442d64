"""The command line: `elections SETTINGS before-marathon|after-marathon|after-mesos`."""

import json
import sys
from pathlib import Path

from .. import typed_json
from . import candidates, start_order
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
match sys.argv[2]:
    case "before-marathon":
        start_order.await_turn(settings)
    case "after-marathon":
        candidates.delete_ended(settings, b"/marathon/leader-curator", settings.daemons.marathon.port)
    case "after-mesos":
        candidates.delete_ended(settings, b"/mesos", settings.daemons.mesos.port)
