"""The command line: python3 -m rotation SETTINGS"""

import json
import sys
import time
from pathlib import Path

from .. import typed_json
from . import output
from .sandboxes import Sandboxes
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
sandboxes, failed = Sandboxes(Path(settings.work_directory)), set[Path]()
files = sandboxes.outputs()
for path in files:
    output.end_interrupted_rotation(path)
while True:
    failed &= set(files)
    # The search for files takes longer than the check of their sizes.
    for _ in range(3):
        time.sleep(1)
        for path in files:
            try:
                output.rotate(path, settings.limit)
            except OSError as error:
                if path not in failed:
                    print(f"could not rotate {str(path)!r}: {error}", flush=True)
                failed.add(path)
    files = sandboxes.outputs()
