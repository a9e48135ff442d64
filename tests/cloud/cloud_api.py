"""Signed calls to the CloudStack at CLOUDSTACK_API_URL."""

import base64
import hashlib
import hmac
import json
import os
import time
import urllib.error
import urllib.parse
import urllib.request
from dataclasses import dataclass
from typing import Any

# The factor for all time limits.
SLOWNESS = int(os.environ.get("SLOWNESS") or 1)
CALL_TIMEOUT = 60 * SLOWNESS
JOB_TIMEOUT = 30 * 60 * SLOWNESS


class CloudError(Exception):
    """A call or a job that the server has refused."""


@dataclass(frozen=True, repr=False)
class Keys:
    api_key: str
    secret_key: str

    def variables(self, role: str = "") -> dict[str, str]:
        return {f"CLOUDSTACK_{role}API_KEY": self.api_key, f"CLOUDSTACK_{role}SECRET_KEY": self.secret_key}


def call(keys: Keys, command: str, **parameters: str) -> dict[str, Any]:
    named = sorted({**parameters, "command": command, "response": "json", "apikey": keys.api_key}.items())
    # The server signs names such as tags[0].key without escapes.
    form = "&".join(f"{name}={urllib.parse.quote(value, safe='*')}" for name, value in named)
    signature = base64.b64encode(hmac.new(keys.secret_key.encode(), form.lower().encode(), hashlib.sha1).digest())
    body = f"{form}&signature={urllib.parse.quote(signature, safe='')}".encode()
    try:
        with urllib.request.urlopen(os.environ["CLOUDSTACK_API_URL"], body, CALL_TIMEOUT) as reply:
            answer: dict[str, Any] = next(iter(json.load(reply).values()))
            return answer
    except urllib.error.HTTPError as error:
        raise CloudError(f"{command}: {error.code} {error.headers.get('X-Description', error.reason)}") from None
    except (OSError, ValueError) as error:
        raise CloudError(f"{command}: {error}") from None


def run_job(keys: Keys, command: str, **parameters: str) -> dict[str, Any]:
    """Calls an asynchronous command, and returns the result of its job."""
    return await_job(keys, call(keys, command, **parameters)["jobid"], f"{command} {parameters}")


def await_job(keys: Keys, job: str, description: str) -> dict[str, Any]:
    deadline = time.monotonic() + JOB_TIMEOUT
    while (state := call(keys, "queryAsyncJobResult", jobid=job))["jobstatus"] == 0 and time.monotonic() < deadline:
        time.sleep(1)
    if state["jobstatus"] != 1:
        raise CloudError(f"{description}: {state.get('jobresult', 'its job still runs')}")
    result: dict[str, Any] = state["jobresult"]
    return result
