"""The command line: python3 -m group_filter SETTINGS [review MARATHON]

`review` prints the applications that exceed the teams' limits, for a plan.
"""

import json
import sys
from pathlib import Path

from .. import http_client, typed_json
from . import review, server, stored
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
if sys.argv[2:3] == ["review"]:
    findings = []
    for limits in settings.limits:
        present = stored.read(limits.team, lambda path: json.loads(http_client.get(sys.argv[3], path) or "null"))
        findings += review.findings(limits, present)
    print(json.dumps(findings))
else:
    server.serve(settings)
