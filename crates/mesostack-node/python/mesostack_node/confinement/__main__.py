"""The command line: python3 -m confinement SETTINGS COMMAND

The commands are: serve | launch ARGUMENT… | enter USER SANDBOX LAUNCH | launch-docker TASK | fetch | session
"""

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

    if not launch.is_of_check():
        from . import traffic

        traffic.prepare_launch(settings)
    launch.start_helper(settings, settings_file, arguments)
elif command == "launch-docker":
    from . import launch, traffic

    task = traffic.prepare_launch(settings).get(arguments[0], {})
    launch.await_secrets(settings, task.get("user"))
    print(traffic.hardware_address_of(settings, task))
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

    from . import disk, server, traffic

    Thread(target=traffic.watch, args=(settings,), daemon=True).start()
    Thread(target=server.create(settings, settings_file).serve_forever, daemon=True).start()
    disk.watch(settings)
