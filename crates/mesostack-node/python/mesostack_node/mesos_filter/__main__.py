"""The command line: python3 -m mesos_filter SETTINGS [HELPER ARGUMENT…]"""

import json
import sys
from pathlib import Path

from .. import typed_json
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
# Each launch of a pod starts this program, so it imports only what the command needs.
if sys.argv[2:]:
    from . import pods

    pods.start_helper(settings, Path(sys.argv[2]), sys.argv[3:])
else:
    import asyncio

    from . import server

    asyncio.run(server.serve(settings))
