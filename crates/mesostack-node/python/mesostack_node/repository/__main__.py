"""The command line: python3 -m repository SETTINGS [ask]"""

import json
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

from .. import files, typed_json
from ..restic import StoreError
from ..volume_changes.agents import AgentError
from ..volume_changes.cluster import Cluster
from ..volume_changes.work import LostError
from . import requests
from .record import Record
from .run import Saver
from .settings import Settings

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))
cluster = Cluster.of(settings.changes)


def write_metrics() -> None:
    known = Record(settings, cluster.store).report
    values = {
        "overdue_volumes": len(known.overdue(int(time.time()))),
        "failures": sum(map(bool, [known.failure, known.check_failure])),
    }
    lines = [f"# TYPE mesostack_repository_{name} gauge\nmesostack_repository_{name} {value}\n" for name, value in values.items()]
    files.write(Path(settings.metrics_file), "".join(lines))
    Path(settings.metrics_file).chmod(0o644)


def save_while_due() -> None:
    """Looks again after each run, since a request can have come meanwhile."""
    while cluster.own_marathon.answers() and not Path(settings.changes.restoring_file).exists():
        record = Record(settings, cluster.store)
        if not Saver(settings, cluster, record).run_if_due() or record.requests() <= record.report.answered:
            return


os.umask(0o077)
try:
    if sys.argv[2:] == ["ask"]:
        print(json.dumps(requests.answer(settings, cluster, json.load(sys.stdin))))
    else:
        with suppress(LostError):
            save_while_due()
        write_metrics()
except (StoreError, AgentError) as error:
    sys.exit(str(error))
finally:
    cluster.store.close()
