"""The command line: python3 -m mesos_filter SETTINGS"""

import asyncio
import json
import sys
from pathlib import Path

from .. import typed_json
from . import server
from .settings import Settings

asyncio.run(server.serve(typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))))
