"""The masters' runs, with real ZooKeeper, restic, age, sftp-server and agents' program, and a simulated Marathon."""

import io
import json
import os
import pwd
import random
import shutil
import subprocess
import tarfile
import tempfile
import time
import unittest
from contextlib import ExitStack, suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any
from unittest import mock

import volume_agents
from mesostack_node import restic, znodes
from mesostack_node.repository import folder, instances, report, requests, thinning, upkeep
from mesostack_node.repository.record import Record
from mesostack_node.repository.report import Copy, Instance, Report
from mesostack_node.repository.run import Saver
from mesostack_node.repository.settings import Settings
from mesostack_node.restic import Restic, Snapshot
from mesostack_node.volume_changes import change, creation, server
from mesostack_node.volume_changes.cluster import Cluster
from mesostack_node.volume_changes.definitions import Kind
from mesostack_node.volume_changes.records import Phase
from mesostack_node.volume_changes.reservation import Miss, Reservation
from mesostack_node.volume_changes.store import RefusedError, Store
from servers import free_ports, zookeeper_server
from test_volume_changes import KilledError, app
from volume_marathon import SETTINGS, RealAgents, SimulatedMarathon, World

HOUR, DAY = 3600, 24 * 3600
STORED_REPORT = Path(__file__).with_name("repository-report-1.json")


class Decisions(unittest.TestCase):
    def test_a_report_of_format_1_is_read_whole(self) -> None:
        text = STORED_REPORT.read_bytes()
        self.assertEqual(json.loads(report.encode(report.decode(text))), json.loads(text))

    def test_a_run_is_due_on_time_for_a_new_instance_and_some_time_after_a_failure(self) -> None:
        saved = Instance("/db", "agent-1", {"data": "1"}, 0, Copy("1", 0, 0, {}))
        done = Report("mesos-1", None, 6 * HOUR, [saved], tried=DAY, whole=DAY)
        for known, first_due in [
            (done, 6 * HOUR),
            (replace(done, instances=[replace(saved, copy=None)]), 0),
            (replace(done, note="was killed"), 0),
            (replace(done, instances=[replace(saved, failure="away")]), 600),
            (replace(done, failure="away", whole=0), 600),
            (replace(done, failure="full", whole=0, failed_runs=3), 2400),
            (replace(done, instances=[replace(saved, failure="too slow")], failed_runs=10**6), 6 * HOUR),
        ]:
            self.assertEqual(next(age for age in range(0, DAY, 60) if known.is_due(DAY + age)), first_due)

    def test_a_new_folder_names_its_origin_and_whether_a_restore_has_begun_it(self) -> None:
        in_first_run = Report("b", "a", HOUR, tried=100)
        for known, restored_at, origin in [
            (replace(in_first_run, whole=100), 50, ("b", False)),
            (in_first_run, 0, ("a", False)),
            (replace(in_first_run, is_restored=True), 50, ("a", True)),
            (in_first_run, 200, ("b", True)),
        ]:
            begun = known.in_folder("c", 300, restored_at)
            self.assertEqual((begun.follows, begun.is_restored), origin)

    def test_an_instance_with_new_volumes_has_its_earlier_copy_until_it_gets_one(self) -> None:
        def instance(application: str, volume: str, snapshot: str | None = None) -> Instance:
            return Instance(application, "agent-1", {"data": volume}, 0, Copy(snapshot, 0, 0, {}) if snapshot else None)

        known = [instance("/db", "a", "of a"), instance("/db", "b", "of b"), instance("/gone", "c", "of c")]
        present = [instance("/db", "moved"), instance("/db", "a"), instance("/db", "added"), instance("/new", "d")]
        self.assertEqual([one.copy and one.copy.snapshot for one in report.merged(known, present)], ["of b", "of a", None, None])
        skipped = replace(known[0], failure="it gets new volumes")
        self.assertEqual(report.merged([skipped], present[:1])[0].failure, skipped.failure)

    def test_a_run_writes_its_progress_to_zookeeper_only_after_some_seconds(self) -> None:
        record = mock.Mock(Record)
        saver = Saver(mock.Mock(Settings), mock.Mock(Cluster), record)
        for tenths in range(1000, 1600):
            with mock.patch.object(time, "monotonic", return_value=tenths / 10):
                saver._note(f"has read {tenths} MB")
        self.assertIn(record.change.call_count, range(2, 13))

    def test_a_pause_takes_at_most_half_of_the_time_in_which_a_health_check_kills(self) -> None:
        strict = {"maxConsecutiveFailures": 2, "intervalSeconds": 3, "timeoutSeconds": 1}
        cases: list[tuple[Kind, dict[str, Any], int]] = [
            (Kind.APP, {}, 30),
            (Kind.APP, {"healthChecks": [{}, strict]}, 2),
            (Kind.APP, {"healthChecks": [strict | {"maxConsecutiveFailures": 0}]}, 30),
            (Kind.POD, {"containers": [{}, {"healthCheck": {"maxConsecutiveFailures": 1}}]}, 10),
        ]
        for kind, definition, limit in cases:
            self.assertEqual(instances.pause_limit(kind, definition, 30), limit)

    def test_three_years_of_runs_keep_a_bounded_number_of_whole_runs_and_each_last_copy(self) -> None:
        chance = random.Random(1)
        stored: list[Snapshot] = [Snapshot("of the user", {})]
        last: dict[str, str] = {}
        for now in range(1_800_000_000, 1_800_000_000 + 3 * 365 * DAY, 6 * HOUR):
            run, day = {"run": [thinning.run_at(now)]}, (now - 1_800_000_000) // DAY
            # The agent of /stuck fails for good, and somebody removes /removed.
            for application, is_saved in [("/db", chance.random() < 0.9), ("/stuck", day < 10), ("/removed", day < 900)]:
                if is_saved:
                    last[application] = f"{chance.getrandbits(32):08x}"
                    stored.append(Snapshot(last[application], run | {"application": [application]}))
            uses = [id for application, id in last.items() if application != "/removed" or day < 900]
            if chance.random() < 0.95:
                stored.append(Snapshot(f"run {now}", run | {"part": ["cluster"], "uses": uses}))
            if now % DAY < 6 * HOUR:
                unneeded = thinning.unneeded(stored, 365 * DAY, now)
                stored = [one for one in stored if one.id not in unneeded]
                ids = {one.id for one in stored}
                self.assertLessEqual({used for one in stored for used in one.tags.get("uses", [])} | {"of the user"}, ids)
                self.assertLess(len(stored), 140)
        self.assertLessEqual({last["/db"], last["/stuck"]}, {one.id for one in stored})
        self.assertTrue(any(one.tag("application") == "/removed" for one in stored))
        ages = sorted((now - int(one.id[4:])) // DAY for one in stored if one.tag("part") == "cluster")
        self.assertLessEqual(set(range(13)), set(ages))
        self.assertTrue(335 < ages[-1] <= 366, ages)
        # Time alone deletes nothing.
        self.assertEqual(thinning.unneeded(stored, 365 * DAY, now + 9999 * DAY), thinning.unneeded(stored, 365 * DAY, now))

    def test_the_cause_of_a_failure_is_named_in_the_words_of_each_store(self) -> None:
        for errors, cause in [
            ("subprocess ssh: ada@a.example: Permission denied (publickey).\nFatal: unable to open repo", "refuses the login"),
            ("Fatal: unable to open config file: Stat: Access Denied.", "refuses the login"),
            ("Fatal: unable to open config file: Stat: The AWS Access Key Id you provided does not exist", "refuses the login"),
            ("subprocess ssh: Host key verification failed.", "another host key"),
            ("subprocess ssh: ssh: connect to host a.example port 22: Connection refused", "does not answer"),
            ('Head "https://a.example/": dial tcp: lookup a.example: no such host', "does not answer"),
            ("Save(<data/1a>) returned error: sftp: no space left on device", "is full"),
            ("client.PutObject: Storage backend has reached its minimum free drive threshold", "is full"),
            ("Fatal: unable to open config file: Stat: The specified key does not exist.", "lacks the repository"),
            ("Fatal: wrong password or no key found", "restic has failed (Fatal: wrong password"),
        ]:
            self.assertIn(cause, str(restic.failure(errors)))


class Runs(unittest.TestCase):
    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        stack.enter_context(mock.patch.dict(os.environ, RESTIC_CACHE_DIR=str(self.folder / "cache")))
        stack.enter_context(mock.patch("builtins.print"))
        _, zookeeper_port = stack.enter_context(zookeeper_server(self.folder))
        changes = replace(
            SETTINGS, zookeeper_port=zookeeper_port, agents_port=free_ports(1)[0], store_file=str(self.folder / "store.json")
        )
        stack.enter_context(volume_agents.running(self.folder, changes.agents_port))
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.folder / "operator"], check=True)
        (self.folder / "run").mkdir()
        self.serve_store()
        self.settings = Settings(
            changes=changes,
            cluster="mesos",
            zone="zone-1",
            every_seconds=HOUR,
            keep_seconds=DAY,
            longest_pause_seconds=30,
            awaiting_label="AWAITS",
            node="/repository",
            time_node="/last",
            keys_folder="keys",
            keys_password="mesostack",
            operators_script=f"echo 'ecdsa-sha2-nistp256 AAAA'; cat {self.folder}/operator.pub",
            secrets_scripts={"secrets.json": "echo the secrets"},
            facts={},
            zookeeper_folder=str(next(self.folder.rglob("version-2"))),
            packages_folder="/nonexistent",
            archive_folder=str(self.folder / "run"),
            metrics_file="",
        )
        self.store = Store(changes)
        stack.callback(self.store.close)
        self.login = stack.enter_context(mock.patch.object(folder, "zookeeper")).read_login
        self.login.return_value = b"mesos:first"
        self.world = World(self.folder)
        marathon = SimulatedMarathon(self.world)
        self.cluster = Cluster(changes, self.store, RealAgents(changes, self.world), marathon, marathon)
        self.world.put(app(64, "data", "log"))
        self.world.settle()
        for name in ("data", "log"):
            (self.world.path(self.world.instances[0], name) / "rows").write_text(f"rows of {name}")

    def serve_store(self, options: str = "") -> None:
        command = f"--option=sftp.command=/usr/lib/openssh/sftp-server {options}"
        (self.folder / "store.json").write_text(
            json.dumps(asdict(restic.Store(f"sftp:store:{self.folder}/store", {}, {}, [command])))
        )

    def save(self) -> Report:
        record = Record(self.settings, self.store)
        number = record.request()
        self.assertTrue(Saver(self.settings, self.cluster, record).run_if_due())
        self.assertEqual((record.report.answered, record.report.note), (number, None))
        return record.report

    def decrypted(self, access: restic.Access, tag: str, name: str) -> bytes:
        target = Path(tempfile.mkdtemp(dir=self.folder))
        Restic(access).run("restore", "--no-lock", f"--tag={tag}", f"--target={target}", "latest")
        return subprocess.run(
            ["age", "-d", "-i", self.folder / "operator", target / name], capture_output=True, check=True
        ).stdout

    def test_an_operators_key_and_the_store_are_enough_to_read_a_run(self) -> None:
        saved = self.save()
        self.assertFalse(Saver(self.settings, self.cluster, Record(self.settings, self.store)).run_if_due())
        store = folder.read_store(self.settings)
        key = self.decrypted(restic.Access(store, "keys", "mesostack"), f"folder={saved.folder}", "key.age").decode()
        access = restic.Access(store, saved.folder, key)
        with tarfile.open(fileobj=io.BytesIO(self.decrypted(access, "part=cluster", "cluster.tar.gz.age"))) as archive:
            self.assertEqual(archive.getnames(), ["cluster.json", "secrets.json", "zookeeper/snapshot.0", "zookeeper/log.1"])
            described = json.load(archive.extractfile("cluster.json") or io.BytesIO())
        self.assertEqual(described["apps"], [app(64, "data", "log")])
        self.assertEqual(Restic(access).run("dump", described["instances"][0]["copy"]["snapshot"], "/log/rows"), "rows of log")

    def test_a_new_password_begins_a_new_folder_and_leaves_the_earlier_one_alone(self) -> None:
        first = self.save()
        files = sorted((self.folder / "store" / first.folder).rglob("*"))
        self.login.return_value = b"mesos:second"
        second = self.save()
        self.assertEqual((second.follows, second.failure), (first.folder, None))
        self.assertIsNotNone(second.instances[0].copy)
        self.assertEqual(sorted((self.folder / "store" / first.folder).rglob("*")), files)

    def test_a_failed_copy_leaves_the_last_good_one_and_an_emptied_store_gets_all_again(self) -> None:
        first = self.save().instances[0]
        self.world.away = {first.agent}
        self.assertEqual(self.save().instances, [replace(first, failure=f"{first.agent} does not answer")])
        shutil.rmtree(self.folder / "store")
        self.assertIsNone(self.save().instances[0].copy)
        self.world.away = set()
        self.assertIsNotNone(self.save().instances[0].copy)
        self.serve_store("--unknown")
        self.assertIn("has ended the connection", self.save().failure or "")

    def test_notes_without_news_do_not_let_the_session_seem_alive(self) -> None:
        record = Record(self.settings, self.store)
        with mock.patch.object(self.store, "session") as session:
            record.change(lambda known: known)
        session.assert_not_called()

    def test_an_attempt_without_a_new_copy_stores_nothing(self) -> None:
        self.world.away = {self.world.instances[0].host}
        self.save()
        record = Record(self.settings, self.store)
        record.change(lambda known: replace(known, tried=known.tried - 600))
        self.assertTrue(Saver(self.settings, self.cluster, record).run_if_due())
        self.assertEqual((record.report.failed_runs, len(Restic(folder.own_access(self.settings)).snapshots())), (2, 1))

    def test_a_huge_sparse_file_fails_its_own_instance_at_once(self) -> None:
        with (self.world.path(self.world.instances[0], "data") / "sparse").open("wb") as file:
            file.truncate(1 << 40)
        saved = self.save()
        self.assertIn("sparse files would take 1048576 MB", saved.instances[0].failure or "")
        self.assertIsNone(saved.failure)

    def test_no_copy_is_made_during_a_change_of_volumes(self) -> None:
        first = self.save().instances[0]
        body = json.dumps({"version": str(self.world.version), "definition": app(128, "data", "log"), "moves": {}}).encode()
        server._answer(self.cluster, "POST", f"{SETTINGS.path}/db", body)
        self.assertEqual(self.save().instances, [replace(first, failure="it gets new volumes")])
        change.Change(self.cluster, self.store.read("/db") or self.fail()).run()
        self.world.settle()
        self.assertIsNone(self.save().instances[0].failure)

    def test_the_thinning_deletes_old_runs_and_the_check_finds_damage(self) -> None:
        (self.world.path(self.world.instances[0], "data") / "large").write_bytes(os.urandom(1_000_000))
        self.save()
        time.sleep(1)
        last = self.save()
        own = Restic(folder.own_access(self.settings))
        self.assertEqual(set(upkeep.thin_and_check(own, 0, int(time.time()), 0).values()), {None})
        self.assertEqual(
            [one.id[:8] for one in own.snapshots() if one.tag("part") == "volumes"],
            [asdict(last)["instances"][0]["copy"]["snapshot"]],
        )
        max((self.folder / "store" / last.folder / "data").rglob("*"), key=lambda path: path.stat().st_size).unlink()
        self.assertIsNotNone(upkeep.thin_and_check(own, 0, int(time.time()), 0)["check_failure"])

    def test_the_thinning_follows_a_failed_run_too(self) -> None:
        self.save()
        Record(self.settings, self.store).change(lambda known: replace(known, upkept=0))
        self.settings = replace(self.settings, secrets_scripts={"secrets.json": "exit 1"})
        with mock.patch.object(upkeep, "thin_and_check", wraps=upkeep.thin_and_check) as thin_and_check:
            self.assertIn("cannot read its own data", self.save().failure or "")
        thin_and_check.assert_called_once()

    def test_a_store_that_forbids_deletions_keeps_all_runs(self) -> None:
        self.serve_store("-P remove,rmdir")
        for _ in range(2):
            saved = self.save()
            self.assertEqual((saved.failure, saved.instances[0].failure), (None, None))
        own = Restic(folder.own_access(self.settings))
        failures = upkeep.thin_and_check(own, 0, int(time.time()), 0)
        self.assertEqual((failures["check_failure"], len(own.snapshots())), (None, 4))
        self.assertIn("does not delete", failures["thinning_failure"] or "")

    def test_a_master_that_is_killed_at_any_request_starts_no_task_without_its_data(self) -> None:
        copy = asdict(self.save())["instances"][0]["copy"]
        access = folder.own_access(self.settings)
        request = {
            "definition": app(64, "data", "log"),
            "copies": [copy],
            "source": {"folder": access.folder, "key": access.key},
        }
        with self.assertRaisesRegex(RefusedError, "has it already"):
            creation.begin(self.cluster, request)
        self.world.remove()
        self.world.settle()
        creation.begin(self.cluster, request)
        with self.assertRaisesRegex(RefusedError, "has not finished"):
            creation.begin(self.cluster, request | {"copies": [copy | {"snapshot": "another"}]})
        for fatal in range(1, 200, 2):
            self.world.on_request = lambda: None
            self.world.remove()
            self.world.settle()
            self.world.launches.clear()
            self.assertNotIn(access.key, json.dumps(creation.begin(self.cluster, request).report()))
            self.world.on_request = mock.Mock(side_effect=[None] * fatal + [KilledError] + [None] * 999)
            with suppress(KilledError):
                self.finish_change()
                break
            self.finish_change()
        self.assertGreater(fatal, 15)

    def test_a_creation_keeps_its_goal_after_a_placeholder_that_has_not_ended(self) -> None:
        copy, access = asdict(self.save())["instances"][0]["copy"], folder.own_access(self.settings)
        self.world.remove()
        self.world.settle()
        self.world.launches.clear()
        source = {"folder": access.folder, "key": access.key}
        creation.begin(self.cluster, {"definition": app(64, "data", "log"), "copies": [copy], "source": source})
        misses, finish = [Miss.NO_AGENT], Reservation.finish
        with mock.patch.object(Reservation, "finish", lambda one: misses.pop() if misses else finish(one)):
            self.finish_change()
        self.assertEqual(misses, [])

    def test_no_task_starts_on_the_volumes_that_a_restore_from_snapshots_will_fill(self) -> None:
        self.world.remove()
        self.world.settle()
        self.world.launches.clear()
        waiting = app(64, "data", "log") | {"instances": 0, "labels": {"AWAITS": "2"}}
        user = pwd.getpwuid(os.getuid()).pw_name
        creation.begin(self.cluster, {"definition": waiting, "instances": 2, "user": user})
        stored: Any = self.store.read("/db")
        change.Change(self.cluster, stored).run()
        self.world.settle()
        state: Any = self.cluster.marathon.read(Kind.APP, "/db")
        self.assertEqual((state.wanted, len(state.volumes()), self.world.launches), (0, 4, []))
        self.assertEqual(self.save().instances, [])

    def finish_change(self) -> None:
        stored: Any = self.store.read("/db")
        change.Change(self.cluster, stored).run()
        self.world.settle()
        stored = self.store.read("/db")
        self.assertEqual((stored.record.phase, stored.record.failure), (Phase.ENDED, None))
        self.assertEqual([one.rows for one in self.world.launches], [{"data": "rows of data", "log": "rows of log"}])
        self.assertEqual(list(self.folder.glob("*/mesostack-volumes/*")), [])

    def test_a_restored_cluster_saves_nothing_until_its_restore_has_ended(self) -> None:
        with self.store.session() as (session, access):
            for path in ("/repository", "/repository/restoring"):
                znodes.create(session, path, b"", access)
        self.assertFalse(Saver(self.settings, self.cluster, Record(self.settings, self.store)).run_if_due())
        requests.answer(self.settings, self.cluster, {"do": "end_restore"})
        self.assertTrue(Saver(self.settings, self.cluster, Record(self.settings, self.store)).run_if_due())
