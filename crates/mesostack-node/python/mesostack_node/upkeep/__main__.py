"""The command line: python3 -m upkeep SETTINGS [restored | changes]"""

import json
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from .. import http_client, tickets, typed_json, znodes, zookeeper
from . import changes, large_deletions, marathon_heap, old_versions, own_marathon, renewal, size
from .settings import Settings

_ERRORS = (*zookeeper.ERRORS, *typed_json.ERRORS, *http_client.ERRORS, subprocess.SubprocessError)
# Seconds after which another master continues the work of a killed master, and seconds for one answer of a busy server.
_SESSION_SECONDS = 30

settings = typed_json.read(Settings, json.loads(Path(sys.argv[1]).read_text()))


def in_session(work: Callable[[zookeeper.Session, tuple[bytes, bytes]], None]) -> None:
    """Passes a session and the rights of new nodes. A lost session is not opened again, so no decision outlasts a restore."""
    login = zookeeper.read_login(settings.zookeeper_login_file)
    with znodes.session(settings.masters, settings.zookeeper_port, login, _SESSION_SECONDS) as session:
        session.connection.settimeout(_SESSION_SECONDS)
        work(session, znodes.OWN_LOGIN if login else znodes.EVERYONE)


def delete_versions() -> None:
    def delete(session: zookeeper.Session, access: tuple[bytes, bytes]) -> None:
        with large_deletions.recorded_in(Path(settings.large_deletion_file), size.count_versions(session)):
            old_versions.delete(session, access, settings.kept_versions)

    in_session(delete)


def delete_broken_deployments() -> None:
    """Leaves the work to the leader's master. That leader has to restart: it would hang when it cancels such a deployment."""
    restart_is_due = Path(settings.large_deletion_file).with_suffix(".restart")

    def list_running() -> set[str]:
        return set() if is_for_restore else own_marathon.running_deployments(settings.masters[0], settings.marathon_heap)

    def delete(session: zookeeper.Session, _: tuple[bytes, bytes]) -> None:
        if lost := old_versions.lost_deployments(session, list_running):
            restart_is_due.touch()
            znodes.delete_unchanged(session, lost)
            print(f"deleted {len(lost)} stored deployments, since {lost[-1].path} lacks its versions", flush=True)

    if is_for_restore or own_marathon.leads(settings.masters[0], settings.marathon_heap):
        in_session(delete)
    if restart_is_due.exists():
        own_marathon.restart(settings.marathon_heap, "it still has the deleted deployments in its memory")
        restart_is_due.unlink()


def delete_tickets() -> None:
    in_session(lambda session, _: tickets.delete_expired(session, time.time()))


def copy_changes() -> None:
    in_session(lambda session, access: changes.copy_new(session, access, settings.changes))


def write_metrics() -> None:
    in_session(lambda session, _: size.write_metrics(session, settings))


def restart_marathon() -> None:
    marathon_heap.restart_if_due(settings.masters[0], settings.marathon_heap)


def attempt(what: str, work: Callable[[], None]) -> bool:
    try:
        work()
    except _ERRORS as error:
        print(f"{what} has failed, and the next run tries again: {error!a}", flush=True)
        return False
    return True


results = []
# A restore counts the nodes that it has brought back, and then starts this program itself.
is_for_restore = sys.argv[2:] == ["restored"]
is_restoring = Path(settings.restoring_file).exists()
if not is_for_restore and not is_restoring:
    results.append(attempt("the copy of the log of changes", copy_changes))
if sys.argv[2:] == ["changes"]:
    sys.exit(not all(results))
if not is_for_restore:
    results.append(attempt("the renewal of the certificates", lambda: renewal.renew(settings.renewal, time.time())))
if is_for_restore or not is_restoring:
    results.append(attempt("the deletion of Marathon's old versions", delete_versions))
    results.append(attempt("the deletion of broken deployments", delete_broken_deployments))
    results.append(attempt("the measurement of ZooKeeper's size", write_metrics))
if not is_for_restore and not is_restoring:
    results.append(attempt("the deletion of expired tickets", delete_tickets))
    results.append(attempt("the check of Marathon's heap", restart_marathon))
sys.exit(not all(results))
