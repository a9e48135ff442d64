"""Sends each example of team-examples.json with a team's login: refusals.py PROGRAM LOGIN_FILE CURL_FILE MARATHON_URL

The gateway has to refuse it for curl, and `apps deploy --dry-run` has to name the same field.
"""

import json
import subprocess
import sys
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[4] / "crates/mesostack-node/python/tests/team-examples.json"
PATHS = {"application": "/v2/apps", "pod": "/v2/pods", "group": "/v2/groups"}


def output(command: list[str], text: str) -> str:
    ended = subprocess.run(command, input=text, capture_output=True, text=True, timeout=120)
    # Messages are wrapped, also within a long word, and have a bar before each further line.
    return "".join(f"{ended.stdout}{ended.stderr} exit {ended.returncode}".replace("│", "").split())


def main(program: str, login_file: str, curl_file: str, url: str) -> None:
    examples = json.loads(EXAMPLES.read_text())
    failures = 0
    for example in examples["refused"]:
        text = json.dumps(examples["bases"][example["kind"]] | example["fields"])
        field = f"`{example['field'][1:].replace('/', '.')}`"
        curl = ["curl", "--noproxy", "*", "--config", curl_file, "-sS", "-w", "status %{http_code}", "-d", "@-"]
        of_curl = output([*curl, "-H", "Content-Type: application/json", url + PATHS[example["kind"]]], text)
        of_apps = output([program, "apps", "--login-file", login_file, "deploy", "--dry-run", "-"], text)
        if not (field in of_curl and "status403" in of_curl and field in of_apps and of_apps.endswith("exit1")):
            failures += 1
            print(f"not refused for {field}: {text}\n  curl: {of_curl}\n  apps: {of_apps}")
    print(f"{len(examples['refused']) - failures} of {len(examples['refused'])} definitions were refused for their field")
    sys.exit(failures > 0)


main(*sys.argv[1:])
