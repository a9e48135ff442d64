//! Short sequences that have once broken a rule of the year.

use mesostack_cluster::{SnapshotReason, inventory};

use super::{
    calendar::{WATCH, WORK, cron_line},
    event::{Disturbance::KilledAtStep, Event, Run},
    faults::Fault,
    file::Edit,
    play,
    program::Exit,
    world::World,
};

const APPLY: &str = "apply --yes";

fn operator(line: &str) -> Event {
    Event::Run(Run::by_operator(line))
}

fn cron(command: &str) -> Event {
    Event::Run(Run::by_cron(&cron_line(command)))
}

fn killed(line: &str, step: &'static str) -> Event {
    Event::Run(Run::by_operator(line).disturbed(KilledAtStep(step)))
}

/// Carries out the events on a new cluster, and asserts that no rule is broken.
async fn after(events: &[Event]) -> World {
    play(0, None, events).await.unwrap_or_else(|failure| panic!("{}", failure.text()))
}

impl World {
    /// Asserts the end of a run, and a part of its output.
    async fn expect(&mut self, run: Run, exit: Exit, words: &str) {
        let output = self.run(&run).await.unwrap_or_else(|violation| panic!("{}{violation:?}", self.log));
        let is_expected = output.exit == exit && output.text.contains(words);
        assert!(is_expected, "{}{}\nexpected {exit:?} with {words:?}", self.log, output.text);
    }
}

#[tokio::test(start_paused = true)]
async fn only_apply_and_a_person_take_harmful_differences_from_the_file() {
    for (edit, words) in [
        (Edit::AllowOffice(false), "10.0.0.0/8"),
        (Edit::Agents(2), "- virtual machine mesos-agent-2"),
        (Edit::Daily(2), "- daily snapshot policy"),
    ] {
        let mut world = after(&[Event::Edit(edit), operator(APPLY)]).await;
        world.expect(Run::by_cron(&cron_line("upgrade")), Exit::Failed, words).await;
        world.expect(Run::by_cron("replace agent-1 --yes"), Exit::Failed, words).await;
        world.expect(Run::by_cron("upgrade"), Exit::Done, "may be outdated").await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_unattended_upgrade_applies_harmless_differences() {
    let mut world =
        after(&[Edit::Agents(2), Edit::Daily(1), Edit::AllowOffice(false)].map(Event::Edit)).await;
    world.expect(Run::by_operator(&cron_line("upgrade")), Exit::Done, "mesos-agent-2").await;
    assert_eq!(world.complaint().await, None);
}

#[tokio::test(start_paused = true)]
async fn a_recovery_with_an_outdated_file_keeps_the_agents_and_opens_no_port() {
    let lost = Event::Fault(Fault::MostMastersLost);
    let mut world = after(&[Event::Edit(Edit::Agents(2)), operator(APPLY), lost.clone()]).await;
    world.expect(Run::by_cron("recover --yes"), Exit::Done, "").await;
    let mut world = after(&[Event::Edit(Edit::AllowOffice(false)), operator(APPLY), lost]).await;
    world.expect(Run::by_cron("recover --yes"), Exit::Failed, "without --yes").await;
    world.expect(Run::by_cron("recover"), Exit::Done, "10.0.0.0/8").await;
}

#[tokio::test(start_paused = true)]
async fn a_backup_has_a_group_that_its_file_lacks_and_names_a_lost_disk() {
    let mut world = after(&[
        Event::Edit(Edit::DbAgents(1)),
        operator(APPLY),
        cron("backup"),
        Event::Fault(Fault::DiskLost("agent-2")),
    ])
    .await;
    for _ in 0..3 {
        world.expect(Run::by_cron(&cron_line("backup")), Exit::Unhealthy, "data disk of mesos-agent-2").await;
    }
    assert_eq!(
        world.cloud.snapshots.len(),
        3,
        "the complete backup and the newest backup keep their snapshots"
    );
}

#[tokio::test(start_paused = true)]
async fn heal_repairs_agents_that_its_file_lacks_but_does_not_guess_a_group() {
    let mut events = Vec::from([Edit::Agents(2), Edit::DbAgents(1), Edit::Daily(2)].map(Event::Edit));
    events.push(operator(APPLY));
    events.extend([Fault::AgentAndDiskLost("agent-2"), Fault::MachineStopped("agent-3")].map(Event::Fault));
    let mut world = after(&events).await;
    world.expect(Run::by_cron("heal --yes"), Exit::Done, "create agent-2 again").await;
    assert_eq!(world.complaint().await, None);
    world.handle(&Event::Fault(Fault::MachineLost("agent-3"))).await.expect("a fault");
    world.expect(Run::by_cron("heal --yes"), Exit::Unhealthy, "lacks the group db").await;
}

#[tokio::test(start_paused = true)]
async fn snapshots_of_an_empty_disk_do_not_displace_the_only_copy() {
    let lost = Event::Fault(Fault::DiskLost("agent-1"));
    let mut world = after(&[
        cron("backup"),
        lost,
        operator("destroy --yes"),
        operator(APPLY),
        cron("backup"),
        cron("backup"),
    ])
    .await;
    world.expect(Run::by_operator("apply --yes --delete-snapshots"), Exit::Done, "is the last copy").await;
}

#[tokio::test(start_paused = true)]
async fn a_failed_backup_does_not_count_among_the_kept_backups() {
    let world =
        after(&[cron("backup"), killed(&cron_line("backup"), "take a snapshot"), cron("backup")]).await;
    assert_eq!(world.cloud.snapshots.len(), 2, "{}", world.log);
}

#[tokio::test(start_paused = true)]
async fn no_backup_is_taken_of_a_cluster_that_is_recovering_restoring_or_stopped() {
    for (events, words) in [
        (
            vec![Event::Fault(Fault::MostMastersLost), killed("recover --yes", "await health")],
            "`mesostack recover` was interrupted",
        ),
        (
            vec![cron("backup"), operator("destroy --yes"), killed("restore BACKUP --yes", "set up")],
            "`mesostack restore` was interrupted",
        ),
        (vec![operator("stop --yes")], "stopped on purpose"),
    ] {
        let mut world = after(&events).await;
        world.expect(Run::by_cron(&cron_line("backup")), Exit::Failed, words).await;
        world.expect(Run::by_cron("backup backups/"), Exit::Failed, words).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_snapshot_of_a_rollback_stays_and_is_restored_again() {
    let mut world = after(&[
        cron("backup"),
        cron("backup"),
        operator("restore --disk agent-1 --yes --snapshot SNAPSHOT"),
        operator("apply --yes --delete-snapshots"),
        operator("replace agent-1 --yes"),
        Event::Fault(Fault::DiskLost("agent-1")),
    ])
    .await;
    world.expect(Run::by_operator("restore --disk agent-1 --yes"), Exit::Done, "returns to").await;
}

#[tokio::test(start_paused = true)]
async fn the_nightly_backup_makes_room_at_the_limit_of_snapshots() {
    for earlier in
        [operator("backup --snapshots backups/"), killed("backup --snapshots backups/", "take a snapshot")]
    {
        let full = Event::Fault(Fault::SnapshotLimitReached);
        let mut world = after(&[cron("backup"), cron("backup"), earlier, full, cron("backup")]).await;
        world.expect(Run::by_cron(&cron_line("backup")), Exit::Done, "").await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_continued_restore_refuses_another_snapshot() {
    let lost = operator("destroy --yes --delete-data-disks");
    let mut world =
        after(&[cron("backup"), cron("backup"), lost, killed("restore BACKUP --yes", "set up")]).await;
    let line =
        format!("restore BACKUP --yes --snapshot {}", super::cloud::field(&world.cloud.snapshots[0], "id"));
    world.expect(Run::by_operator(&line), Exit::Failed, "`mesostack destroy`").await;
    world.expect(Run::by_operator("destroy --yes"), Exit::Done, "").await;
    world.expect(Run::by_operator("restore BACKUP --yes"), Exit::Done, "can use them again").await;
}

#[tokio::test(start_paused = true)]
async fn apply_is_refused_from_the_first_copy_of_a_restore() {
    let lost = operator("destroy --yes --delete-data-disks");
    let mut world = after(&[cron("backup"), lost, killed("restore BACKUP --yes", "copy the snapshot")]).await;
    world.expect(Run::by_operator(APPLY), Exit::Failed, "`mesostack restore` was interrupted").await;
}

#[tokio::test(start_paused = true)]
async fn an_unfinished_set_up_is_no_reason_for_an_empty_disk() {
    let mut world = after(&[killed("replace agent-1 --yes", "attach")]).await;
    world.expect(Run::by_operator("restore --disk agent-1 --yes --empty"), Exit::Failed, "is not lost").await;
}

#[tokio::test(start_paused = true)]
async fn start_and_heal_attach_a_detached_disk() {
    let detached = Event::Fault(Fault::DiskDetached("agent-1"));
    let world = after(&[operator("stop --yes"), detached.clone(), operator("start --yes")]).await;
    assert_eq!(world.complaint().await, None);
    let mut world = after(&[detached]).await;
    assert!(world.complaint().await.expect("a problem").contains("`mesostack heal` attaches"));
    world.expect(Run::by_cron(WATCH), Exit::Done, "attach").await;
    assert_eq!(world.complaint().await, None);
}

#[tokio::test(start_paused = true)]
async fn a_restored_disk_gets_the_policies_of_the_cluster_from_an_outdated_file() {
    let lost = Event::Fault(Fault::DiskLost("agent-1"));
    let mut world = after(&[Event::Edit(Edit::Daily(2)), operator(APPLY), cron("backup"), lost]).await;
    world.expect(Run::by_cron("restore --disk agent-1 --yes"), Exit::Done, "keep 2").await;
}

#[tokio::test(start_paused = true)]
async fn a_backup_warns_of_an_operator_whom_its_file_lacks() {
    let mut world = after(&[Event::Edit(Edit::ListEve(false))]).await;
    world.expect(Run::by_operator("backup backups/"), Exit::Done, "not encrypted to a key of eve").await;
}

#[tokio::test(start_paused = true)]
async fn destroy_is_refused_with_any_file_until_apply_has_turned_the_key_off() {
    let mut world = after(&[Event::Edit(Edit::PreventDestroy(true)), operator(APPLY)]).await;
    world.expect(Run::by_cron("upgrade"), Exit::Done, "").await;
    world.expect(Run::by_cron("replace agent-1"), Exit::Done, "").await;
    world.expect(Run::by_cron("destroy --yes"), Exit::Failed, "prevent_destroy").await;
    world.expect(Run::by_cron(APPLY), Exit::Done, "- protection against `mesostack destroy`").await;
    world.expect(Run::by_cron("destroy --yes"), Exit::Done, "").await;
}

#[tokio::test(start_paused = true)]
async fn list_gives_the_reason_for_each_snapshot() {
    use SnapshotReason::*;
    let reasons = async |world: &World| {
        let listed = inventory::snapshots(&world.cluster.client()).await.expect("a list");
        Vec::from_iter(listed.into_values().flatten().map(|one| one.reason))
    };
    let failed = killed(&cron_line("backup"), "take a snapshot");
    let mut world = after(&[
        Event::Edit(Edit::Daily(1)),
        operator(APPLY),
        cron("backup"),
        cron("backup"),
        Event::Nights(1),
        failed,
    ])
    .await;
    assert_eq!(
        reasons(&world).await,
        [LastUnfinishedBackup, Policy, FinishedBackup { rank: 1 }, FinishedBackup { rank: 2 }]
    );
    world.expect(Run::by_operator("restore --disk agent-1 --yes --snapshot SNAPSHOT"), Exit::Done, "").await;
    assert_eq!(reasons(&world).await, [NewestOfAgent, EarlierDisk, NewestBackup, NextRestore]);
    world.expect(Run::by_operator("destroy --yes"), Exit::Done, "").await;
    assert_eq!(reasons(&world).await, [AgentWithoutDisk; 4]);
}

#[tokio::test(start_paused = true)]
async fn an_unattended_upgrade_brings_no_removed_agent_back_with_its_disk() {
    let mut world = after(&[
        Event::Edit(Edit::Agents(2)),
        operator(APPLY),
        Event::CopyFile,
        Event::Edit(Edit::Agents(1)),
        operator(APPLY),
    ])
    .await;
    world.expect(Run::by_cron(&cron_line("upgrade")), Exit::Failed, "brings no removed agent back").await;
}

#[tokio::test(start_paused = true)]
async fn an_agent_keeps_its_snapshots_until_a_plan_removes_the_agent() {
    let mut events =
        vec![Event::Edit(Edit::Agents(2)), Event::Edit(Edit::Daily(1)), operator(APPLY), Event::Nights(1)];
    events.extend([
        Event::Fault(Fault::SnapshotLimitReached),
        Event::Edit(Edit::Agents(1)),
        Event::Edit(Edit::Daily(2)),
    ]);
    let mut world = after(&events).await;
    world
        .expect(Run::by_operator("apply --yes --delete-snapshots"), Exit::Failed, "not enough snapshots")
        .await;
    world.team_file.edit(Edit::Daily(1));
    world
        .expect(Run::by_operator("apply --yes --delete-snapshots"), Exit::Done, "- snapshot of mesos-agent-2")
        .await;
}

#[tokio::test(start_paused = true)]
async fn the_advice_recovers_masters_that_are_lost_before_the_removal_of_a_group_is_applied() {
    after(&[
        Event::Edit(Edit::DbAgents(1)),
        operator(APPLY),
        Event::Edit(Edit::DbAgents(0)),
        Event::Fault(Fault::MostMastersLost),
        Event::FollowAdvice,
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn each_option_for_one_application_works_after_a_nightly_backup() {
    let mut world = after(&[cron("backup")]).await;
    for line in WORK.concat().into_iter().filter(|line| line.starts_with("restore --app ")) {
        world.expect(Run::by_operator(line), Exit::Done, "").await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_advice_ends_a_killed_restore_of_an_application_after_a_backup_and_a_replacement() {
    for step in ["copy the", "stop /db"] {
        let mut world = after(&[cron("backup"), killed("restore --app /db --yes", step)]).await;
        assert!(world.cloud.has_unfinished_app_restore(), "{}", world.log);
        for event in [cron("backup"), operator("replace agent-1 --yes"), Event::FollowAdvice] {
            world.handle(&event).await.unwrap_or_else(|violation| panic!("{}{violation:?}", world.log));
        }
        assert!(!world.cloud.has_unfinished_app_restore(), "{}", world.log);
    }
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_a_killed_undo_has_returned_does_not_count_as_its_snapshot() {
    let restore = "restore --disk agent-1 --yes --snapshot SNAPSHOT";
    let undo = "restore --disk agent-1 --yes --kept-disk KEPT";
    let mut world = after(&[cron("backup"), operator(restore), operator(undo), killed(undo, "set up")]).await;
    world.expect(Run::by_operator(restore), Exit::Done, "").await;
}

#[tokio::test(start_paused = true)]
async fn an_unattended_upgrade_replaces_an_agent_after_its_slow_snapshot() {
    let mut world = after(&[Fault::NewImage, Fault::SlowSnapshotBegun("agent-1")].map(Event::Fault)).await;
    let before = world.cluster.root_disk("mesos-agent-1").await;
    world.expect(Run::by_cron(&cron_line("upgrade")), Exit::Done, "").await;
    assert_ne!(world.cluster.root_disk("mesos-agent-1").await, before);
}
