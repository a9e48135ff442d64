"""Calls the cloud with the keys of the environment, for shell scripts: call.py COMMAND [NAME=VALUE…]

Prints JSON: the resources of all pages of a list, the result of a job, or else the reply.
"""

import itertools
import json
import os
import signal
import sys

from cloud_api import CloudError, Keys, await_job, call

PAGE_SIZE = 100


def list_all(keys: Keys, command: str, parameters: dict[str, str]) -> list[object]:
    resources: list[object] = []
    for page in itertools.count(1):
        reply = call(keys, command, page=str(page), pagesize=str(PAGE_SIZE), **parameters)
        listed = [one for value in reply.values() if isinstance(value, list) for one in value]
        resources += listed
        if not listed or len(resources) >= reply["count"]:
            break
    return resources


def answer(command: str, parameters: dict[str, str]) -> object:
    keys = Keys(os.environ["CLOUDSTACK_API_KEY"], os.environ["CLOUDSTACK_SECRET_KEY"])
    if command.startswith("list") and command != "listCapabilities":
        return list_all(keys, command, parameters)
    reply = call(keys, command, **parameters)
    return await_job(keys, reply["jobid"], command) if "jobid" in reply else reply


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        print(json.dumps(answer(sys.argv[1], dict(argument.split("=", 1) for argument in sys.argv[2:]))))
    except CloudError as error:
        sys.exit(str(error))
