"""The command line: python3 -m job_cleaner SETTINGS"""

import json
import sys
import time
from contextlib import suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from .. import typed_json
from .decision import is_left_behind
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))


def ask(method: str, path: str) -> Any:
    connection = HTTPConnection(settings.marathon, timeout=20)
    connection.request(method, f"/v2/apps{path}")
    return json.load(connection.getresponse())


# Without a leader, the next run tries again.
with suppress(OSError, HTTPException, ValueError, KeyError):
    for application in ask("GET", f"?label={settings.label}&embed=apps.tasks")["apps"]:
        if is_left_behind(application, settings.label, time.time()):
            print(application["id"], ask("DELETE", application["id"] + "?force=true"))
