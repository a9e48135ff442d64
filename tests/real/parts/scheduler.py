"""A scheduler with pymesos that runs a task after each of two registrations: scheduler.py MASTER PASSWORD_FILE

It ends without a teardown, so Mesos keeps its framework.
"""

import getpass
import os
import sys
import threading
from pathlib import Path
from typing import Any

from pymesos import MesosSchedulerDriver, Scheduler  # type: ignore[import-not-found]

Json = dict[str, Any]


class Example(Scheduler):  # type: ignore[misc]
    registrations = launches = 0

    def registered(self, *_: object) -> None:
        self.registrations += 1
        print("registration", self.registrations, flush=True)

    reregistered = registered

    def resourceOffers(self, driver: Any, offers: list[Json]) -> None:
        for offer in offers:
            if self.launches == self.registrations:
                driver.declineOffer(offer["id"])
                continue
            self.launches += 1
            amounts = {"cpus": 0.1, "mem": 32}
            resources = [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in amounts.items()]
            task = {"name": "job", "task_id": {"value": str(self.launches)}, "agent_id": offer["agent_id"]}
            driver.launchTasks(offer["id"], [task | {"command": {"value": "true"}, "resources": resources}])

    def statusUpdate(self, driver: Any, status: Json) -> None:
        print("task", status["task_id"]["value"], status["state"], flush=True)
        if (status["task_id"]["value"], status["state"]) == ("2", "TASK_FINISHED"):
            # The driver acknowledges the update first.
            threading.Timer(1, os._exit, [0]).start()


framework = {"user": getpass.getuser(), "name": "example", "principal": "spark", "failover_timeout": 3600}
example = Example()
while True:
    try:
        MesosSchedulerDriver(example, framework, sys.argv[1], principal="spark", secret=Path(sys.argv[2]).read_text()).run()
        break
    except RuntimeError as error:
        # A master that starts answers 404 for a moment. The driver has added the framework's id to `framework`.
        if "HTTP 404" not in str(error):
            raise
        print("a new driver after", error, flush=True)
