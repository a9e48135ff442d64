"""The stages for snapshots: runs the program mesostack, and checks the results with the cloud's API."""

import json
import os
import subprocess
import time
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from cloud_api import CloudError, Keys, call, run_job

COMMAND_TIMEOUT = 30 * 60
NAME = "snap"
AGENTS = FIRST, SECOND = "agent-1", "agent-2"
# CloudStack's number for the limit of snapshots, and its intervals in the order of their numbers.
SNAPSHOT_LIMIT = "3"
INTERVALS = ["hourly", "daily", "weekly", "monthly"]
# The exit codes of mesostack.
DONE, FAILED, HAS_CHANGES = 0, 1, 2

Resource = dict[str, Any]


class Mismatch(Exception):
    """A result that a stage does not expect."""


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Mismatch(f"{what}: expected {wanted}, found {found}")


def chosen(variable: str, candidates: list[Resource]) -> Resource:
    """Returns the candidate that a variable of the environment names, or the first one if the variable is not set."""
    wanted = os.environ.get(variable)
    for one in candidates:
        if not wanted or wanted in (one["name"], one["id"]):
            return one
    raise CloudError(f"the cloud offers nothing that fits {variable}")


def tag_parameters(tags: dict[str, str]) -> dict[str, str]:
    parameters: dict[str, str] = {}
    for index, (key, value) in enumerate(tags.items()):
        parameters |= {f"tags[{index}].key": key, f"tags[{index}].value": value}
    return parameters


def tags_of(resource: Resource) -> dict[str, str]:
    return {tag["key"]: tag["value"] for tag in resource.get("tags", [])}


@dataclass
class Cluster:
    program: Path
    folder: Path
    admin: Keys
    keys: Keys
    # The parameters that name the cluster's account or project.
    owner: dict[str, str]

    @cached_property
    def zone(self) -> Resource:
        return chosen("CLOUDSTACK_ZONE", call(self.keys, "listZones", networktype="Advanced").get("zone", []))

    @cached_property
    def template(self) -> Resource:
        among = "executable" if os.environ.get("CLOUDSTACK_TEMPLATE") else "featured"
        listed = call(self.keys, "listTemplates", templatefilter=among, zoneid=self.zone["id"]).get("template", [])
        return chosen("CLOUDSTACK_TEMPLATE", [one for one in listed if one["isready"]])

    @cached_property
    def offering(self) -> Resource:
        fixed = [one for one in call(self.keys, "listServiceOfferings").get("serviceoffering", []) if not one["iscustomized"]]
        return chosen("CLOUDSTACK_OFFERING", sorted(fixed, key=lambda one: one["memory"]))

    def write_file(self, **policies: int) -> None:
        offerings = dict.fromkeys(["master_offering", "agent_offering"], self.offering["id"])
        sections: dict[str, dict[str, Any]] = {
            "cloud": {"zone": self.zone["name"]} | ({"project": self.owner["projectid"]} if "projectid" in self.owner else {}),
            "access": {"allow": ["192.0.2.1"], "private_key": str(self.folder / "key")},
            "image": {"name": self.template["name"]},
            "cluster": {"name": NAME, "masters": 1, "agents": len(AGENTS), "agent_data_disk": "1GB", **offerings},
            "snapshots": policies,
            "risks": {"api_without_tls": True},
        }
        lines = [f"{name}.{key} = {json.dumps(value)}\n" for name, section in sections.items() for key, value in section.items()]
        (self.folder / "mesostack.toml").write_text("".join(lines))

    def run(self, arguments: str, *says: str, code: int = DONE) -> str:
        """Runs mesostack, and checks its exit code and that its output has these texts. Returns the output."""
        print(f"$ mesostack {arguments}", flush=True)
        command = [str(self.program), *arguments.split()]
        # The caller's own file, key and journals stay out of the test.
        variables = {name: value for name, value in os.environ.items() if not name.startswith("MESOSTACK_")}
        variables |= self.keys.variables() | {"XDG_STATE_HOME": str(self.folder)}
        ended = subprocess.run(command, cwd=self.folder, env=variables, capture_output=True, text=True, timeout=COMMAND_TIMEOUT)
        output = ended.stderr + ended.stdout
        print(output, flush=True)
        expect(f"the exit code of `{arguments}`", ended.returncode, code)
        expect(f"texts that `{arguments}` lacks", [text for text in says if text not in " ".join(output.split())], [])
        return output

    def plan(self, *says: str, code: int = DONE) -> None:
        self.run("plan --only infrastructure", *says, code=code)

    def apply(self) -> None:
        self.run("apply --only infrastructure --yes")
        self.plan()

    def limit_snapshots(self, most: int) -> None:
        call(self.admin, "updateResourceLimit", resourcetype=SNAPSHOT_LIMIT, max=str(most), **self.owner)

    def listed(self, command: str, key: str, **filters: str) -> list[Resource]:
        return list(call(self.keys, command, **self.owner, **filters).get(key, []))

    def disks(self) -> dict[str, Resource]:
        return {one["id"]: one for one in self.listed("listVolumes", "volume", type="DATADISK") if one["state"] != "Destroy"}

    def disk_of(self, agent: str) -> str:
        attached = [disk for disk, one in self.disks().items() if one.get("vmname", "").startswith(f"{NAME}-{agent}")]
        expect(f"the number of disks of {agent}", len(attached), 1)
        return attached[0]

    def machine_of(self, disk: str) -> str | None:
        return self.disks()[disk].get("virtualmachineid")

    def attach(self, disk: str, machine: str) -> None:
        run_job(self.keys, "attachVolume", id=disk, virtualmachineid=machine)
        expect(f"the machine of {disk}", self.machine_of(disk), machine)

    def policies(self, disk: str) -> dict[str, Resource]:
        return {
            INTERVALS[one["intervaltype"]]: one for one in self.listed("listSnapshotPolicies", "snapshotpolicy", volumeid=disk)
        }

    def expect_policies(self, disk: str, **kept: int) -> None:
        expect(f"the policies of {disk}", {interval: one["maxsnaps"] for interval, one in self.policies(disk).items()}, kept)

    def snapshots(self) -> set[str]:
        """Returns the ids of the snapshots, without those that a policy happens to take during the test."""
        return {one["id"] for one in self.listed("listSnapshots", "snapshot") if one["intervaltype"] == "MANUAL"}

    def take_snapshot(self, agent: str, tags: dict[str, str] | None = None) -> str:
        parameters = {"volumeid": self.disk_of(agent)} | tag_parameters(tags or {})
        return str(run_job(self.keys, "createSnapshot", **parameters)["snapshot"]["id"])

    def expect_restored(self, agent: str, snapshot: str) -> None:
        disk = self.disk_of(agent)
        expect("the name of the restored disk", self.disks()[disk]["name"], f"{NAME}-{agent}-data-from-{snapshot}")
        self.expect_policies(disk, daily=3)
        self.plan()


def too_low_a_limit(cluster: Cluster) -> None:
    cluster.write_file(daily=2)
    cluster.limit_snapshots(5)
    cluster.run("apply --only infrastructure --yes", "snapshot to 6", code=FAILED)
    expect("the networks after a refusal", cluster.listed("listNetworks", "network", type="Isolated"), [])
    cluster.limit_snapshots(20)


def first_policies(cluster: Cluster) -> None:
    cluster.apply()
    for agent in AGENTS:
        cluster.expect_policies(cluster.disk_of(agent), daily=2)


def changed_policies(cluster: Cluster) -> None:
    for policies in [{"hourly": 1, "daily": 3, "weekly": 1}, {"daily": 3}]:
        cluster.write_file(**policies)
        cluster.apply()
        for agent in AGENTS:
            cluster.expect_policies(cluster.disk_of(agent), **policies)


def a_deleted_policy(cluster: Cluster) -> None:
    disk = cluster.disk_of(FIRST)
    call(cluster.keys, "deleteSnapshotPolicies", id=cluster.policies(disk)["daily"]["id"])
    cluster.plan(f"+ daily snapshot policy of {NAME}-{FIRST}", code=HAS_CHANGES)
    cluster.apply()
    cluster.expect_policies(disk, daily=3)


def a_policy_of_others(cluster: Cluster) -> None:
    disk = cluster.disk_of(FIRST)
    call(
        cluster.keys, "createSnapshotPolicy", volumeid=disk, intervaltype="WEEKLY", schedule="0:1:1", maxsnaps="4", timezone="UTC"
    )
    before = cluster.policies(disk)["weekly"]
    for policies in [{"daily": 3, "weekly": 1}, {"daily": 0}, {"daily": 3}]:
        cluster.write_file(**policies)
        cluster.apply()
        expect("the policy of others", cluster.policies(disk).get("weekly"), before)
        cluster.expect_policies(cluster.disk_of(SECOND), **{interval: keep for interval, keep in policies.items() if keep})


def a_restore_and_its_undo(cluster: Cluster) -> None:
    first, snapshot = cluster.disk_of(SECOND), cluster.take_snapshot(SECOND)
    cluster.run(f"restore --disk {SECOND} --yes", f"--kept-disk {first}")
    cluster.expect_restored(SECOND, snapshot)
    cluster.expect_policies(first)
    copy = cluster.disk_of(SECOND)
    cluster.run(f"restore --disk {SECOND} --kept-disk {first} --yes")
    expect("the snapshots after the undo", cluster.snapshots(), {snapshot})
    expect("the disk after the undo", cluster.disk_of(SECOND), first)
    cluster.expect_policies(first, daily=3)
    cluster.expect_policies(copy)
    cluster.plan()
    cluster.run("list", copy, snapshot)


def a_lost_disk(cluster: Cluster) -> None:
    disk, newest = cluster.disk_of(SECOND), cluster.take_snapshot(SECOND)
    run_job(cluster.keys, "detachVolume", id=disk)
    call(cluster.keys, "deleteVolume", id=disk)
    cluster.plan(f"{NAME}-{SECOND} is lost, and its newest snapshot is from", f"restore --disk {SECOND}", code=HAS_CHANGES)
    cluster.run(f"restore --disk {SECOND} --yes")
    cluster.expect_restored(SECOND, newest)


def a_lost_disk_after_a_rollback(cluster: Cluster) -> None:
    good = cluster.take_snapshot(SECOND)
    cluster.take_snapshot(SECOND)
    cluster.run(f"restore --disk {SECOND} --snapshot {good} --yes")
    disk = cluster.disk_of(SECOND)
    run_job(cluster.keys, "detachVolume", id=disk)
    call(cluster.keys, "deleteVolume", id=disk)
    # The file is from before [snapshots].
    cluster.write_file()
    cluster.run(f"restore --disk {SECOND} --yes")
    cluster.write_file(daily=3)
    cluster.expect_restored(SECOND, good)


def a_protected_cluster(cluster: Cluster) -> None:
    with (cluster.folder / "mesostack.toml").open("a") as file:
        file.write("cluster.prevent_destroy = true\n")
    cluster.apply()
    cluster.write_file(daily=3)
    cluster.run("destroy --yes", "prevent_destroy", code=FAILED)
    cluster.apply()


def a_stop_and_a_start(cluster: Cluster) -> None:
    def states() -> set[str]:
        return {one["state"] for one in cluster.listed("listVirtualMachines", "virtualmachine")}

    cluster.run("stop --yes")
    expect("the machines after stop", states(), {"Stopped"})
    cluster.plan("stopped on purpose", code=FAILED)
    disk = cluster.disk_of(FIRST)
    run_job(cluster.keys, "detachVolume", id=disk)
    cluster.run("start --yes")
    expect("the disk after start", cluster.disk_of(FIRST), disk)
    expect("the machines after start", states(), {"Running"})
    cluster.plan()


def snapshots_after_destroy(cluster: Cluster) -> None:
    cluster.take_snapshot(FIRST)
    of_others = cluster.snapshots()
    # A backup needs real nodes, and a policy needs up to an hour. So these snapshots get the tags of both by hand.
    of_policy = tags_of(cluster.policies(cluster.disk_of(SECOND))["daily"])
    own = {cluster.take_snapshot(FIRST, {"mesostack.agent": f"{NAME}-{FIRST}"}), cluster.take_snapshot(SECOND, of_policy)}
    own.add(cluster.take_snapshot(FIRST, {"mesostack.unfinished-backup": f"{NAME}-{FIRST}"}))
    cluster.run("list --snapshots", "the last backup is unfinished", "the newest finished backup needs it")
    cluster.run("destroy --delete-data-disks --destroy-volumes --yes", "--delete-snapshots deletes them")
    expect("the disks after destroy", cluster.disks(), {})
    expect("the snapshots after destroy", cluster.snapshots(), own | of_others)
    cluster.run("list", "backup", "[snapshots]", "others", *own, *of_others)
    cluster.run("destroy --delete-snapshots --yes", "is the last copy")
    expect("the snapshots after --delete-snapshots", cluster.snapshots(), of_others)


def make_temporary_disk(cluster: Cluster, snapshot: str) -> str:
    named = {"name": f"{NAME}-temporary-copy-of-{snapshot}", "zoneid": cluster.zone["id"]}
    disk = run_job(cluster.keys, "createVolume", snapshotid=snapshot, **named, **cluster.owner)["volume"]["id"]
    found = [(one["id"], one["state"], tags_of(one)) for one in cluster.listed("listVolumes", "volume", **named)]
    expect("the id, state and tags of the temporary disk", found, [(disk, "Ready", {})])
    return str(disk)


def record_app_restore(cluster: Cluster) -> None:
    run, longest_application = "20260101T000000Z", "/".ljust(220, "a")
    tags = {"mesostack.app-restore": f"{run} 0123456789ab {longest_application}", f"mesostack.app-switch.{run}": "2 2"}
    network = cluster.listed("listVirtualMachines", "virtualmachine")[0]["nic"][0]["networkid"]
    run_job(cluster.keys, "createTags", resourcetype="Network", resourceids=network, **tag_parameters(tags))
    # mesostack keeps a copy of the network's tags on this rule.
    rule = cluster.listed("listLoadBalancerRules", "loadbalancerrule", networkid=network, name="mesos")[0]["id"]
    run_job(cluster.keys, "createTags", resourcetype="LoadBalancer", resourceids=rule, **tag_parameters(tags))
    found = tags_of(cluster.listed("listNetworks", "network", id=network)[0])
    expect("the tags of the restore", {key: found.get(key) for key in tags}, tags)


def an_interrupted_app_restore(cluster: Cluster) -> None:
    """`restore --app` needs real nodes, so this stage makes that command's calls itself, in a new cluster."""
    cluster.apply()
    data_disks = [cluster.disk_of(agent) for agent in AGENTS]
    first, second = (cluster.disks()[disk]["virtualmachineid"] for disk in data_disks)
    temporary = make_temporary_disk(cluster, cluster.take_snapshot(FIRST, {"mesostack.agent": f"{NAME}-{FIRST}"}))
    cluster.attach(temporary, first)
    run_job(cluster.keys, "detachVolume", id=temporary)
    cluster.attach(temporary, second)
    record_app_restore(cluster)
    cluster.plan()

    # `replace` needs real nodes too. So the machine is retired by hand, and `apply` completes the replacement.
    run_job(cluster.keys, "stopVirtualMachine", id=second)
    call(cluster.keys, "updateVirtualMachine", id=second, displayname=f"{NAME}-{SECOND} (retired by mesostack)")
    cluster.apply()
    expect("the machine of the temporary disk after a reinstall", cluster.machine_of(temporary), None)
    expect("the machines of the data disks", [cluster.machine_of(disk) for disk in data_disks], [first, second])

    cluster.attach(temporary, second)
    cluster.run("destroy --yes", f"- temporary disk {NAME}-temporary-copy-of-")
    expect("the disks after destroy", set(cluster.disks()), set(data_disks))


# Each stage continues with the cluster that the one before has left.
STAGES = [
    too_low_a_limit,
    first_policies,
    changed_policies,
    a_deleted_policy,
    a_policy_of_others,
    a_restore_and_its_undo,
    a_lost_disk,
    a_lost_disk_after_a_rollback,
    a_protected_cluster,
    a_stop_and_a_start,
    snapshots_after_destroy,
    an_interrupted_app_restore,
]


def check(cluster: Cluster) -> tuple[bool, list[str]]:
    """Runs the stages until one fails. Returns whether none has failed, and a line for each stage that has run."""
    if cluster.template["hypervisor"] != "Simulator":
        print("skipped: the stages for snapshots need a template of the simulator hypervisor")
        return True, []
    lines: list[str] = []
    for stage in STAGES:
        name, began = stage.__name__.replace("_", " "), time.monotonic()
        try:
            stage(cluster)
        except (CloudError, Mismatch, subprocess.TimeoutExpired) as error:
            return False, [*lines, f"FAILED: {name}: {error}"]
        lines.append(f"passed: {name} ({time.monotonic() - began:.0f} s)")
    return True, lines
