"""Runs the conformance suite, a cluster's life and its snapshots on a CloudStack: in_new_accounts.py [PART…]

Each part gets an account of its own, which is deleted afterwards with everything in it.
docs/contributing/real-cloudstack.md describes the parts and the variables.
"""

import os
import secrets
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import snapshots
from cloud_api import CloudError, Keys, call, run_job

ROOT = Path(__file__).resolve().parents[2]
# The parts with a cluster, and the names of their kinds of network in the test.
PLACES = {"isolated": "Isolated", "existing-network": "ExistingNetwork", "vpc": "Vpc", "existing-tier": "ExistingTier"}
PARTS = ["conformance", *PLACES, "shared", "snapshots", "project-snapshots"]
PART_TIMEOUT = 120 * 60
# The account types of CloudStack.
USER, ROOT_ADMIN = 0, 1


@contextmanager
def new_account(admin: Keys, password: str) -> Iterator[tuple[dict[str, Any], Keys]]:
    """Creates an ordinary user's account in the administrator's domain. Yields its user and the user's keys."""
    name = f"mesostack-test-{secrets.token_hex(4)}"
    person = {"firstname": "mesostack", "lastname": "test", "email": "test@example.org"}
    account = call(admin, "createAccount", accounttype=str(USER), username=name, password=password, **person)["account"]
    try:
        user = account["user"][0]
        keys = call(admin, "registerUserKeys", id=user["id"])["userkeys"]
        yield user, Keys(keys["apikey"], keys["secretkey"])
    finally:
        run_job(admin, "deleteAccount", id=account["id"])


def run(command: list[str], variables: dict[str, str]) -> tuple[bool, list[str]]:
    """Runs a program and shows its output. Returns whether it has succeeded, and the lines of the output."""
    limited = ["timeout", "--foreground", str(PART_TIMEOUT), *command]
    with subprocess.Popen(limited, cwd=ROOT, env=os.environ | variables, stdout=subprocess.PIPE, text=True) as process:
        lines = []
        try:
            for line in process.stdout or []:
                print(line, end="", flush=True)
                lines.append(line.rstrip())
        except BaseException:
            process.terminate()
            raise
    return process.returncode == 0, lines


def check_conformance(admin: Keys, is_root: bool) -> tuple[bool, list[str]]:
    password = f"Aa1-{secrets.token_hex(12)}"
    with ExitStack() as accounts:
        (user, keys), (_, other) = (accounts.enter_context(new_account(admin, password)) for _ in range(2))
        variables = keys.variables() | other.variables("OTHER_") | {"CLOUDSTACK_PASSWORD": password}
        variables |= admin.variables("ADMIN_") if is_root else {}
        command = [str(ROOT / "target/debug/conformance")]
        command += ["--user", user["username"]] if is_root else []
        for name in ["zone", "offering", "template"]:
            command += [f"--{name}={value}"] if (value := os.environ.get(f"CLOUDSTACK_{name.upper()}")) else []
        passed, lines = run(command, variables)
    return passed, lines[-1:]


def check_life(admin: Keys, place: str, zone: str | None = None) -> tuple[bool, list[str]]:
    test = ["cargo", "test", "--locked", "--workspace", "--quiet", "--test", "simulated_cluster", "--"]
    test += ["--ignored", "--exact", "--nocapture", "each_network_kind::on_the_cloud_of_the_environment"]
    with new_account(admin, f"Aa1-{secrets.token_hex(12)}") as (_, keys):
        passed, lines = run(test, keys.variables() | {"CLOUDSTACK_PLACE": place} | ({"CLOUDSTACK_ZONE": zone} if zone else {}))
    stages = [line for line in lines if line.startswith("passed: ")]
    return passed and bool(stages), stages


def check_shared_networks(admin: Keys) -> tuple[bool, list[str]]:
    """Runs a cluster's life in each Advanced zone in which a new account sees a shared network."""
    with new_account(admin, f"Aa1-{secrets.token_hex(12)}") as (_, keys):
        networks = call(keys, "listNetworks", type="Shared").get("network", [])
    zones = {network["zonename"] for network in networks if "cidr" in network}
    if wanted := os.environ.get("CLOUDSTACK_ZONE"):
        zones &= {wanted}
    results = {zone: check_life(admin, "Shared", zone) for zone in sorted(zones)}
    lines = [f"{zone}: {line}" for zone, (_, stages) in results.items() for line in stages]
    return all(passed for passed, _ in results.values()), lines


def check_snapshots(admin: Keys, in_project: bool) -> tuple[bool, list[str]]:
    with ExitStack() as stack:
        user, keys = stack.enter_context(new_account(admin, f"Aa1-{secrets.token_hex(12)}"))
        owner = {"account": user["account"], "domainid": user["domainid"]}
        if in_project:
            project = run_job(admin, "createProject", name=user["account"], displaytext=user["account"], **owner)["project"]
            stack.callback(run_job, admin, "deleteProject", id=project["id"], cleanup="true")
            owner = {"projectid": project["id"]}
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        return snapshots.check(snapshots.Cluster(ROOT / "target/debug/mesostack", folder, admin, keys, owner))


def main(parts: list[str]) -> int:
    missing = [name for name in ["API_URL", "API_KEY", "SECRET_KEY"] if not os.environ.get(f"CLOUDSTACK_{name}")]
    if missing or not set(parts) <= set(PARTS):
        print("set CLOUDSTACK_API_URL, CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY to an administrator's keys", file=sys.stderr)
        print(f"the parts are: {' '.join(PARTS)}", file=sys.stderr)
        return 64
    # The accounts are deleted after SIGTERM too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    admin = Keys(os.environ["CLOUDSTACK_API_KEY"], os.environ["CLOUDSTACK_SECRET_KEY"])
    summary, has_failed = [], False
    try:
        summary.append(f"CloudStack {call(admin, 'listCapabilities')['capability']['cloudstackversion']}")
        types = {account["accounttype"] for account in call(admin, "listAccounts").get("account", [])}
        if types <= {USER}:
            raise CloudError("these keys cannot create the test's accounts: use those of a domain admin or of a root admin")
        for part in parts or PARTS:
            began = time.monotonic()
            if part in PLACES:
                passed, lines = check_life(admin, PLACES[part])
            elif part == "shared":
                passed, lines = check_shared_networks(admin)
            elif part == "conformance":
                passed, lines = check_conformance(admin, ROOT_ADMIN in types)
            else:
                passed, lines = check_snapshots(admin, in_project=part == "project-snapshots")
            has_failed |= not passed
            verdict = "FAILED" if not passed else "passed" if lines else "skipped"
            summary.append(f"{part:18} {time.monotonic() - began:5.0f} s  {verdict}")
            summary.extend(f"    {line}" for line in lines)
    except (CloudError, KeyboardInterrupt) as error:
        summary.append(f"FAILED: {str(error) or 'interrupted'}. An account whose name starts with mesostack-test- can be deleted")
        has_failed = True
    print("\n== summary", *summary, sep="\n")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
