"""Shows the bounds at work that take a day or more to act. The flags of Mesos for that are in ../aging.sh."""

import shutil
import time

from cluster import Cluster, Failure

from .bounds import CHANGE_NODES, CLIENT_JOURNALS, EXPIRED_TICKET, JOURNAL_BYTES
from .survey import journals_folder, probe_znodes, run_upkeep

_DAY = 86_400
_JOURNALD_FILE = "/etc/systemd/journald.conf.d/mesostack.conf"
# The script lowers mesostack's own setting, so it shows nothing on a node without that setting.
_LOWER_JOURNAL = f"""
cp -p {_JOURNALD_FILE} /run/aging-journald.conf
sed -i 's/^SystemMaxUse=.*/SystemMaxUse={JOURNAL_BYTES}/' {_JOURNALD_FILE}
systemctl restart systemd-journald
journalctl --rotate
mv /run/aging-journald.conf {_JOURNALD_FILE}
"""
_GC_DELAY_SECONDS = 20
_UPKEEP_FILE = "/etc/mesostack/upkeep/settings.json"
_LOWER_HEAP_LIMIT = rf"""
[ ! -e {_UPKEEP_FILE} ] || sed -E -i.aging 's/("percent": *)[0-9]+/\11/; s/("deployments": *)[0-9]+/\11/' {_UPKEEP_FILE}
"""
_RAISE_HEAP_LIMIT = f"[ ! -e {_UPKEEP_FILE} ] || mv {_UPKEEP_FILE}.aging {_UPKEEP_FILE}"


def let_heap_limit_act(cluster: Cluster) -> None:
    """Lets `upkeep` restart a Marathon that has had one deployment, with 1 % of its heap in use after a collection."""

    def tasks() -> set[str]:
        return {task["id"] for task in cluster.marathon.ask("GET", "/v2/tasks")["tasks"]}

    before = tasks()
    for master in cluster.masters:
        cluster.on_machine("exec", master, "--", "sh", "-ec", _LOWER_HEAP_LIMIT)
    run_upkeep(cluster)
    for master in cluster.masters:
        cluster.on_machine("exec", master, "--", "sh", "-ec", _RAISE_HEAP_LIMIT)
    # `upkeep` does not wait for the restart.
    time.sleep(5)
    cluster.run("status", "--wait-healthy", "8m", seconds=600)
    if tasks() != before:
        raise Failure("the restart of Marathon has changed the tasks")
    if not any("Marathon restarts" in cluster.run("logs", master, "--service", "upkeep") for master in cluster.masters):
        raise Failure("no master's upkeep has logged a restart of Marathon")
    cluster.run("apps", "start", "/report", seconds=600)


def add_old_entries(cluster: Cluster) -> None:
    """Adds tickets that have expired over a day ago, and more nodes of changes and journals of runs than are kept."""
    ended = int(time.time()) - _DAY - 60
    probe_znodes(cluster, *(f"/mesostack-jobs/{ended - earlier}-{EXPIRED_TICKET}" for earlier in range(20)))
    probe_znodes(cluster, *(f"/marathon/mesostack-changes/{1000 + number}" for number in range(CHANGE_NODES)))
    newest = max(journals_folder().rglob("*.jsonl"), key=lambda path: int(path.stem))
    for later in range(1, CLIENT_JOURNALS + 1):
        shutil.copy(newest, newest.with_stem(f"{int(newest.stem) + later:0{len(newest.stem)}}"))


def let_bounds_act(cluster: Cluster) -> None:
    """Lets gc_delay pass, lowers the size of systemd's journals, and restarts ZooKeeper, whose daily purge runs at its start."""
    time.sleep(_GC_DELAY_SECONDS)
    # The copy of a new line deletes the oldest nodes of changes.
    cluster.on_machine("exec", cluster.masters[0], "--", "systemd-cat", "-t", "mesostack-change", "echo", "change of the test")
    run_upkeep(cluster)
    for master in cluster.masters:
        cluster.on_machine("exec", master, "--", "systemctl", "restart", "zookeeper")
        cluster.run("status", "--wait-healthy", "8m", seconds=600)
    for node in cluster.masters + cluster.agents:
        cluster.on_machine("exec", node, "--", "sh", "-ec", _LOWER_JOURNAL)
