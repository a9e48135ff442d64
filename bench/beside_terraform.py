"""Times a first apply of mesostack and of Terraform on a CloudStack, in turns and each in a new account.

README.md in this folder describes the method. The environment has a root admin's keys, as for tests/cloud/in_new_accounts.py.
"""

import argparse
import os
import random
import secrets
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from cloud_api import SLOWNESS, CloudError, Keys, call
from in_new_accounts import new_account

ALLOW = "192.0.2.0/24"
# CloudStack's numbers for the limits of machines, volumes, processors, memory and primary storage.
LIMITS = ["0", "2", "8", "9", "10"]
COMMAND_TIMEOUT = 30 * 60 * SLOWNESS
IDLE_TIMEOUT = 5 * 60 * SLOWNESS
# The seconds after which CloudStack takes the next queued jobs. Runs begin at random moments of that interval.
QUEUE_INTERVAL = 2
# The time that both tools give a job of the cloud. mesostack accepts at most a day.
JOB_TIMEOUT = min(15 * 60 * SLOWNESS, 24 * 60 * 60)
# Terraform's rules can fail while the router starts. Its next apply creates them.
TERRAFORM_APPLIES = 2


class RunError(Exception):
    """A run that has not created the cluster."""


@dataclass(frozen=True)
class Run:
    """The folder and the environment of one run."""

    folder: Path
    variables: dict[str, str]

    def time(self, command: list[str], attempts: int = 1) -> list[float]:
        """Runs a command until it succeeds, and returns the seconds of each attempt."""
        seconds = []
        for _ in range(attempts):
            began = time.monotonic()
            ended = subprocess.run(
                command, cwd=self.folder, env=self.variables, capture_output=True, text=True, timeout=COMMAND_TIMEOUT
            )
            seconds.append(time.monotonic() - began)
            if ended.returncode == 0:
                return seconds
        raise RunError(f"{' '.join(command)} has failed:\n{ended.stderr}")


def apply_mesostack(options: argparse.Namespace, run: Run) -> list[float]:
    (run.folder / "mesostack.toml").write_text(
        f"[cloud]\nzone = '{options.zone}'\n[access]\nallow = ['{ALLOW}']\n[image]\nname = '{options.template}'\n"
        f"[cluster]\nmasters = {options.masters}\nagents = {options.agents}\n"
        f"master_offering = '{options.offering}'\nagent_offering = '{options.offering}'\n"
        f"[deadlines]\nrecord = '{JOB_TIMEOUT}s'\nmachine = '{JOB_TIMEOUT}s'\nnetwork = '{JOB_TIMEOUT}s'\n"
        + (f"[network]\nexisting = true\nname = '{options.shared_network}'\n" if options.shared_network else "")
    )
    return run.time([options.mesostack, "apply", "--only", "infrastructure", "--yes"])


def apply_terraform(options: argparse.Namespace, run: Run) -> list[float]:
    shutil.copy(Path(__file__).parent / ("shared/cluster.tf" if options.shared_network else "cluster.tf"), run.folder)
    run.time([options.terraform, "init", f"-plugin-dir={options.plugin_dir}"])
    values = [f"-var={name}={getattr(options, name)}" for name in ["zone", "offering", "template", "masters", "agents"]]
    values += [f"-var=allow={ALLOW}", f"-var=job_timeout={JOB_TIMEOUT}"]
    values += [f"-var=network_id={options.shared_network}"] if options.shared_network else []
    command = [options.terraform, "apply", "-auto-approve", "-no-color", *values]
    return run.time(command, 1 if options.shared_network else TERRAFORM_APPLIES)


Tool = Callable[[argparse.Namespace, Run], list[float]]
TOOLS: dict[str, Tool] = {"mesostack": apply_mesostack, "Terraform": apply_terraform}


def check_cluster(keys: Keys, machines: int, is_shared: bool) -> None:
    """Fails unless the account has all machines and rules, so that both tools have done the same work."""
    if is_shared:
        groups = call(keys, "listSecurityGroups", keyword="nodes").get("securitygroup", [])
        wanted = {"rules": 4, "members": machines}
        found = {
            "rules": sum(len(group.get("ingressrule", [])) for group in groups),
            "members": sum(group.get("virtualmachinecount", 0) for group in groups),
        }
    else:
        wanted = {"PortForwardingRules": machines, "FirewallRules": 4, "LoadBalancerRules": 2, "PublicIpAddresses": 1}
        found = {kind: call(keys, f"list{kind}").get("count", 0) for kind in wanted}
    running = call(keys, "listVirtualMachines", state="Running", details="min").get("count", 0)
    if (running, found) != (machines, wanted):
        raise RunError(f"{running} of {machines} machines run, and the account has {found} instead of {wanted}")


def wait_until_idle(admin: Keys) -> None:
    deadline = time.monotonic() + IDLE_TIMEOUT
    while call(admin, "listAsyncJobs", listall="true").get("count", 0):
        if time.monotonic() > deadline:
            raise RunError(f"the server still has jobs after {IDLE_TIMEOUT} s: measure when nobody else uses it")
        time.sleep(0.5)


def measure(admin: Keys, options: argparse.Namespace, tool: Tool) -> list[float]:
    wait_until_idle(admin)
    with new_account(admin, f"Aa1-{secrets.token_hex(12)}") as (user, keys), tempfile.TemporaryDirectory() as folder:
        for limit in LIMITS:
            call(admin, "updateResourceLimit", account=user["account"], domainid=user["domainid"], resourcetype=limit, max="-1")
        # Neither tool reads the settings of the person who measures, and Terraform does not ask for its newest version.
        variables = {name: os.environ[name] for name in ["PATH", "CLOUDSTACK_API_URL"]}
        time.sleep(random.uniform(0, QUEUE_INTERVAL))
        seconds = tool(options, Run(Path(folder), variables | keys.variables() | {"HOME": folder, "CHECKPOINT_DISABLE": "1"}))
        check_cluster(keys, options.masters + options.agents, bool(options.shared_network))
        machines = call(keys, "listVirtualMachines", details="min")["virtualmachine"]
        # A guest that is still booting ignores the request to shut down, and the hypervisor would wait for minutes.
        for machine in machines:
            call(admin, "stopVirtualMachine", id=machine["id"], forced="true")
        wait_until_idle(admin)
        # The deletion of an account takes several seconds for each machine, one after another.
        for machine in machines:
            call(admin, "destroyVirtualMachine", id=machine["id"], expunge="true")
        wait_until_idle(admin)
        return seconds


def program(name: str) -> str:
    if (path := shutil.which(name)) is None:
        raise argparse.ArgumentTypeError(f"there is no program {name}")
    return str(Path(path).absolute())


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mesostack", type=program, default="mesostack", help="the program")
    parser.add_argument("--terraform", type=program, default="terraform", help="the program")
    parser.add_argument(
        "--plugin-dir", type=os.path.abspath, required=True, help="the folder with the provider, as for `terraform init`"
    )
    for name in ["zone", "offering", "template"]:
        parser.add_argument(f"--{name}", required=True, help="its name in the cloud")
    parser.add_argument("--shared-network", metavar="ID", help="a shared network with security groups, instead of a new network")
    parser.add_argument("--masters", type=int, default=3, choices=[1, 3, 5], help="each needs a host of its own")
    parser.add_argument("--agents", type=int, default=3, choices=range(1, 151), metavar="1..150")
    parser.add_argument("--runs", type=int, default=7, choices=range(1, 100), metavar="1..99", help="for each tool")
    options = parser.parse_args()
    if not all(os.environ.get(f"CLOUDSTACK_{name}") for name in ["API_URL", "API_KEY", "SECRET_KEY"]):
        parser.error("set CLOUDSTACK_API_URL, CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY to a root admin's keys")
    return options


def main() -> int:
    options = parse_options()
    # The account is deleted after SIGTERM too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    admin = Keys(os.environ["CLOUDSTACK_API_KEY"], os.environ["CLOUDSTACK_SECRET_KEY"])
    size = f"{options.masters} + {options.agents}"
    times: dict[str, list[float]] = {name: [] for name in TOOLS}
    try:
        for number in range(1, options.runs + 1):
            for name, tool in TOOLS.items():
                applies = measure(admin, options, tool)
                times[name].append(sum(applies))
                parts = f" ({' + '.join(f'{seconds:.1f}' for seconds in applies)})" if len(applies) > 1 else ""
                print(f"{size}, run {number}: {name} {sum(applies):.1f} s{parts}", flush=True)
    except (CloudError, RunError, subprocess.TimeoutExpired, KeyboardInterrupt) as error:
        print(f"FAILED: {str(error) or 'interrupted'}", file=sys.stderr)
        return 1
    ours, theirs = (statistics.median(seconds) for seconds in times.values())
    print(f"{size}, medians: mesostack {ours:.1f} s, Terraform {theirs:.1f} s, ratio {ours / theirs:.2f}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
