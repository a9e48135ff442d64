"""The command line: python3 -m confinement SETTINGS serve | launch ARGUMENT… | enter USER SANDBOX LAUNCH | fetch | session"""

import json
import sys
from pathlib import Path

from .. import typed_json
from .settings import Settings

settings_file = Path(sys.argv[1]).absolute()
settings = typed_json.read(Settings, json.loads(settings_file.read_text()))
command, arguments = sys.argv[2], sys.argv[3:]
# Each launch of a task starts this program, so it imports only what the command needs.
if command == "launch":
    from . import launch

    launch.start_helper(settings, settings_file, arguments)
elif command == "enter":
    from . import launch

    launch.enter(settings, arguments[0], Path(arguments[1]), json.loads(arguments[2]))
elif command == "fetch":
    from . import fetch

    sys.exit(fetch.run(settings))
elif command == "session":
    from . import sessions

    sessions.enter()
else:
    from threading import Thread

    from . import disk, server

    Thread(target=server.create(settings, settings_file).serve_forever, daemon=True).start()
    disk.watch(settings)
