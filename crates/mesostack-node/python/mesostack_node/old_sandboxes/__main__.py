"""The command line: python3 -m old_sandboxes SETTINGS"""

import json
import sys
import time
from pathlib import Path

from .. import typed_json
from . import deletion
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
kept_since = 0 if settings.gc_seconds is None else time.time() - settings.gc_seconds
deletion.delete_old(Path(settings.work_directory), kept_since)
