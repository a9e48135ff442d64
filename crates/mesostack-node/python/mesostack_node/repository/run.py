"""A run: the copies of the instances, and then the cluster's own data, which names these copies."""

import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, replace
from pathlib import Path

from .. import typed_json
from ..restic import Access, Restic, StoreError
from ..volume_changes.agents import AgentError
from ..volume_changes.cluster import ERRORS, Cluster
from . import cluster_files, folder, instances, report, thinning, upkeep
from .instances import Found, Survey
from .record import Record
from .report import Copy, Instance, Report
from .settings import Settings

# The number of agents that send at the same time.
_MAX_AGENTS = 4
_NOTE_SECONDS = 10
_CHANGING = "it gets new volumes"


class Saver:
    def __init__(self, settings: Settings, cluster: Cluster, record: Record) -> None:
        self._settings, self._cluster, self._record = settings, cluster, record
        self._noted_at = 0.0
        # True once the store has listed the folder's snapshots.
        self._is_open = False

    def run_if_due(self) -> bool:
        """Returns false if no run was due."""
        if self._record.is_restoring():
            return False
        now, requests = int(time.time()), self._record.requests()
        access = folder.own_access(self._settings)
        self._set(every_seconds=self._settings.every_seconds)
        restored = Path(self._settings.changes.restored_file)
        restored_at = restored.stat().st_mtime if restored.exists() else 0
        self._record.change(lambda known: known.in_folder(access.folder, now, restored_at))
        survey = self._survey()
        known = self._record.report
        is_requested = requests > known.answered
        if not is_requested and not known.is_due(now):
            return False
        is_whole = is_requested or known.is_whole_due(now)
        self._set(tried=now, note="opens the repository")
        try:
            self._save(access, survey, now, is_whole, known)
        except (StoreError, subprocess.SubprocessError, *ERRORS) as error:
            print(f"the run has failed: {error}", flush=True)
            cause = str(error) if isinstance(error, StoreError) else f"a program of the master has no usable answer ({error})"
            self._set(failure=cause, note=None, answered=requests)
        else:
            has_failures = any(one.failure for one in self._record.report.instances)
            failed_runs = self._record.report.failed_runs if has_failures else 0
            self._set(failure=None, note=None, answered=requests, whole=now if is_whole else known.whole, failed_runs=failed_runs)
        # A full store needs the thinning most.
        if self._is_open and upkeep.is_due(known, now):
            self._set(upkept=now, checks=known.checks + 1, note="thins and checks the copies")
            restic = Restic(access, lambda read: self._note(f"has read {read >> 20} MB to thin and to check the copies"))
            self._set(note=None, **upkeep.thin_and_check(restic, self._settings.keep_seconds, now, known.checks))
        return True

    def _set(self, **fields: object) -> None:
        self._record.change(lambda known: replace(known, **fields))  # type: ignore[arg-type]

    def _note(self, text: str) -> None:
        """Tells clients what the run does. The write also shows whether another master has begun a run."""
        if time.monotonic() > self._noted_at + _NOTE_SECONDS:
            self._noted_at = time.monotonic()
            self._set(note=text)

    def _survey(self) -> Survey:
        """Reads Marathon, and gives the report the present instances."""
        survey = instances.survey(self._cluster, self._settings, int(time.time()))
        known = self._record.report.instances
        changing = [replace(one, failure=one.failure or (None if one.copy else _CHANGING)) for one in known]
        present = report.merged(known, [one.instance for one in survey.found])
        self._set(instances=present + [one for one in changing if one.application in survey.changing])
        return survey

    def _save(self, access: Access, survey: Survey, now: int, is_whole: bool, before: Report) -> None:
        restic = Restic(access, lambda read: self._note(f"has read {read >> 20} MB of the cluster's own data"))
        operators = folder.Operators(self._settings)
        stored = {one.id[:8] for one in restic.snapshots_after_creation()}
        self._is_open = True
        # Each command of restic takes most of a second. So the key is looked for only daily, and for a new folder or new readers.
        if not stored or operators.digest != self._record.report.operators or upkeep.is_due(self._record.report, now):
            folder.share_key(self._settings, access, self._record.report, operators)
            self._set(operators=operators.digest)
        if before.note or before.failure or before.thinning_failure:
            upkeep.remove_stale_locks(restic)
        known = [
            one if one.copy and one.copy.snapshot in stored else replace(one, copy=None) for one in self._record.report.instances
        ]
        self._set(instances=[replace(one, failure=_CHANGING) if one.application in survey.changing else one for one in known])
        due = {min(one.volumes.values()) for one in known if is_whole or one.failure or one.copy is None}
        by_agent: dict[str, list[Found]] = {}
        for found in survey.found:
            if min(found.instance.volumes.values()) in due:
                by_agent.setdefault(found.instance.agent, []).append(found)
        run = thinning.run_at(now)

        def save_one_after_another(of_agent: list[Found]) -> None:
            for one in of_agent:
                self._save_instance(access, one, run)

        self._set(failed_runs=before.failed_runs + 1)
        with ThreadPoolExecutor(_MAX_AGENTS) as pool:
            list(pool.map(save_one_after_another, by_agent.values()))
        has_news = [one.copy for one in self._record.report.instances] != [one.copy for one in before.instances]
        if not (is_whole or has_news or before.note or before.failure):
            return
        described = {"run": run, "time": int(time.time())} | survey.marathon
        cluster_files.save(self._settings, restic, operators, described, self._record.report.instances)
        self._record.write_time(int(time.time()))

    def _save_instance(self, access: Access, found: Found, run: str) -> None:
        application, volumes = found.instance.application, found.instance.volumes

        def change(**fields: object) -> None:
            def changed(one: Instance) -> Instance:
                return replace(one, **fields) if one.volumes == volumes else one  # type: ignore[arg-type]

            self._record.change_later(lambda known: replace(known, instances=list(map(changed, known.instances))))
            self._note(f"has saved the volumes of {application}" if "copy" in fields else f"has got no copy of {application}")

        try:
            copy = self._copy(access, found, run)
            # Mesos creates an empty folder in place of a volume whose data a change has taken out.
            if instances.has_changed(self._cluster, found):
                raise AgentError(_CHANGING)
        except AgentError as error:
            print(f"{application} has got no copy: {error}", flush=True)
            change(failure=str(error)[:500])
        else:
            change(copy=copy, failure=None)

    def _copy(self, access: Access, found: Found, run: str) -> Copy:
        instance = found.instance
        listed = self._cluster.agents.listed().get(instance.agent)
        if listed is None:
            raise AgentError(f"{instance.agent} is away")
        earlier = _copy_of(self._record.report, instance)
        request = {
            "do": "save",
            "access": asdict(access),
            "instance": found.id,
            "volumes": instance.volumes,
            "longest_pause": found.longest_pause,
            "sizes_mb": found.sizes_mb,
            "tags": ["part=volumes", f"run={run}", f"application={instance.application}"],
            "parent": earlier and earlier.snapshot,
        }

        def on_progress(read: int) -> None:
            self._note(f"has read {read >> 20} MB of {instance.application} on {instance.agent}")

        return typed_json.read(Copy, self._cluster.agents.ask(listed.agent, request, on_progress))


def _copy_of(known: Report, instance: Instance) -> Copy | None:
    return next((one.copy for one in known.instances if one.volumes == instance.volumes), None)
