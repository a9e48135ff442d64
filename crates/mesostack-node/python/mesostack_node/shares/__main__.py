"""The command line: python3 -m shares SETTINGS [remove]

`remove` deletes the quotas of all teams, for a cluster that has no teams any more.
"""

import json
import sys
import time
from pathlib import Path

from .. import http_client, mesos_api, typed_json
from ..teams import Team
from . import quotas
from .settings import Settings

_PAUSE = 2
# Mesos logs each request but those for metrics. So the quotas are compared only this often while all agents are active.
_QUIET_SECONDS = 60


def update(settings: Settings, server: str, teams: list[Team], *, is_lifted: bool) -> None:
    infos = mesos_api.ask(server, settings.login_file, "/quota")
    changed = quotas.updates(teams, infos.get("configs", []), is_lifted=is_lifted)
    if changed:
        mesos_api.ask(server, settings.login_file, "/api/v1", quotas.call(changed))
        print(f"changed the quotas: {json.dumps(changed)}", flush=True)


def keep(settings: Settings) -> None:
    due_at, last_problem = 0.0, ""
    while True:
        try:
            metrics = mesos_api.ask(settings.master, settings.login_file, "/metrics/snapshot?timeout=2secs")
            has_inactive = metrics.get("master/slaves_inactive", 0) > 0
            if not metrics.get("master/elected"):
                due_at = 0
            elif has_inactive or time.monotonic() >= due_at:
                agents = mesos_api.ask(settings.master, settings.login_file, "/slaves")["slaves"] if has_inactive else []
                update(settings, settings.master, settings.teams, is_lifted=quotas.is_moving(agents))
                due_at = 0 if has_inactive else time.monotonic() + _QUIET_SECONDS
            last_problem = ""
        except http_client.ERRORS as error:
            if str(error) != last_problem:
                print(f"could not compare the quotas, and tries again: {error}", flush=True)
            due_at, last_problem = 0, str(error)
        time.sleep(_PAUSE)


own = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
if sys.argv[2:] == ["remove"]:
    try:
        update(own, own.gateway, [], is_lifted=False)
    except http_client.ERRORS as failure:
        sys.exit(f"could not remove the teams' quotas: {failure}; run the command again when a Mesos master leads")
else:
    keep(own)
