//! The cluster with its files and its models, on which the events of a year are carried out.

use std::{future::pending, path::PathBuf, sync::atomic::Ordering, time::Duration};

use devcloud::{Storage, ZoneConfig, simulator::Latency};
use futures::FutureExt;
use mesostack_operations::{TimeBudget, operation::Operation};
use tokio::time::sleep;

use super::{
    Checked, Rule, Violation,
    access::Agreed,
    advice::Goal,
    applications::AGENT,
    calendar::WATCH,
    cloud::{Cloud, field},
    data::Data,
    event::{Computer, Disturbance, Event, Run},
    faults::SNAPSHOT_LIMIT,
    file::File,
    program::{Exit, Program},
};
use crate::{
    absent_masters::cut_off, command::TestCommand, limits::scenario::all_text, master_disks::Disk,
    shared_network::Filtering, test_cluster::TestCluster,
};

const DAY: u64 = 86_400;
/// The time of the nightly backup, in seconds after midnight.
const BACKUP_TIME: u64 = 3 * 3600 + 15 * 60;
/// The time in which the jobs and the lease of an interrupted run end.
const AFTER_INTERRUPTION: Duration = Duration::from_secs(120);

pub(super) struct World {
    pub(super) cluster: TestCluster,
    /// The zone after the last event.
    pub(super) cloud: Cloud,
    pub(super) team_file: File,
    pub(super) cron_file: File,
    data: Data,
    agreed: Agreed,
    pub(super) snapshot_limit: i64,
    /// The arguments of the last restore of a backup that has begun.
    pub(super) last_restore: Option<String>,
    /// The last [state](Cloud::state) in which the cluster was healthy.
    pub(super) healthy_state: String,
    /// The last state from which the advice has led to a healthy cluster.
    advised_state: String,
    pub(super) commands: usize,
    /// The events so far, as commands and comments.
    pub(super) log: String,
}

/// The result of a run, as a user sees it.
pub(super) struct Output {
    pub(super) exit: Exit,
    /// The error, followed by all other texts.
    pub(super) text: String,
    /// True if the run has got as far as its confirmation.
    pub(super) was_asked: bool,
}

/// A run that has ended, with the zone before and after that run.
pub(super) struct Finished<'a> {
    pub(super) run: &'a Run,
    pub(super) output: &'a Output,
    pub(super) before: &'a Cloud,
    pub(super) after: &'a Cloud,
}

impl World {
    pub(super) async fn empty_zone(zone: ZoneConfig, shared: Option<Filtering>) -> TestCluster {
        let cluster = TestCluster::for_operations(zone).await;
        if let Some(filtering) = shared {
            cluster.add_shared_network(filtering).await;
        }
        cluster
    }

    pub(super) async fn new(zone: ZoneConfig, shared: Option<Filtering>) -> Self {
        let cluster = Self::empty_zone(zone, shared).await;
        let file = File { has_shared_network: shared.is_some(), ..File::FIRST };
        let mut world = Self {
            cluster,
            cloud: Cloud::default(),
            team_file: file,
            cron_file: file,
            data: Data::default(),
            agreed: Agreed::FIRST,
            snapshot_limit: SNAPSHOT_LIMIT,
            last_restore: None,
            healthy_state: String::new(),
            advised_state: String::new(),
            commands: 0,
            log: format!("# both files: {file:?}\n"),
        };
        world.run(&Run::by_operator("apply --yes")).await.expect("a cluster");
        world.deploy_applications().await;
        world.cluster.watch_drains();
        world.cluster.scheduler(|scheduler| scheduler.reports_resources = true);
        world.pass_nights(1).await;
        world
    }

    /// Returns a copy whose snapshots are quick and succeed.
    pub(super) async fn fork(&self) -> Self {
        // With the same seed, the copy would give out the ids of earlier disks and snapshots again.
        let seed = self.cluster.zone.config().seed.map(|seed| seed + 1);
        let cluster = self.cluster.fork_with(ZoneConfig { seed, ..self.cluster.zone.config() }).await;
        cluster.zone.set_storage(Storage {
            copy: Latency::NONE,
            snapshot_fault: None,
            ..self.cluster.zone.storage()
        });
        cluster.watch_drains();
        cluster.nodes.disks.copy_from(&self.cluster.nodes.disks, &Vec::from_iter(self.master_keys()));

        let behind =
            self.cluster.zone.now().duration_since(cluster.zone.now()).try_into().unwrap_or_default();
        cluster.zone.advance_clock(behind, true).await.expect("a later time");
        Self {
            cluster,
            cloud: self.cloud.clone(),
            data: self.data.clone(),
            last_restore: self.last_restore.clone(),
            healthy_state: self.healthy_state.clone(),
            advised_state: self.advised_state.clone(),
            log: self.log.clone(),
            ..*self
        }
    }

    pub(super) async fn handle(&mut self, event: &Event) -> Checked {
        if !matches!(event, Event::Run(_)) {
            self.log += &format!("# {event:?}\n");
        }
        match event {
            Event::Nights(count) => self.pass_nights(*count).await,
            Event::Edit(edit) => self.team_file.edit(*edit),
            Event::Day { needed_agents, kill } => self.pass_day(*needed_agents, *kill).boxed_local().await?,
            Event::CopyFile => self.cron_file = self.team_file,
            Event::Fault(fault) => {
                self.suffer(*fault).boxed_local().await;
                let before = self.read_cloud().await;
                let is_lost = |disk: &str| before.disk(disk).is_some() && self.cloud.disk(disk).is_none();
                self.data.give_up_backups(&self.cloud, is_lost);
            }
            Event::Run(run) => {
                let output = self.run(run).await?;
                let has_no_backup =
                    run.word(0) == "backup" && run.disturbance.is_none() && output.exit != Exit::Done;
                self.check_advice(if has_no_backup { Goal::Backup } else { Goal::Health })
                    .boxed_local()
                    .await?;
            }
            Event::FollowAdvice => {
                self.follow_advice(Goal::Backup).boxed_local().await?;
                self.check_saved_volumes().boxed_local().await?;
            }
        }
        Ok(())
    }

    /// Follows the advice on a copy of the zone, unless the advice has reached the goal from the same state.
    async fn check_advice(&mut self, goal: Goal) -> Checked {
        let state = self.cloud.state();
        if goal == Goal::Health && (state == self.healthy_state || state == self.advised_state) {
            return Ok(());
        }
        if goal == Goal::Health && self.complaint().await.is_none() {
            self.healthy_state = state;
            return Ok(());
        }
        self.advised_state = state;
        let mut copy = self.fork().await;
        copy.log += "# FollowAdvice\n";
        let checked = copy.follow_advice(goal).await;
        self.commands = copy.commands;
        checked.inspect_err(|_| self.log = copy.log)
    }

    async fn pass_nights(&mut self, count: u32) {
        let since_backup = (self.cluster.zone.now().as_second().unsigned_abs() - BACKUP_TIME) % DAY;
        let time = Duration::from_secs(u64::from(count) * DAY - since_backup);
        tokio::time::advance(time).await;
        self.cluster.zone.advance_clock(Duration::ZERO, true).await.expect("the tasks that are due");
        // The cloud lists times in whole seconds, and the next snapshot has to count as newer.
        sleep(Duration::from_secs(2)).await;
        self.read_cloud().await;
        self.let_applications_write();
    }

    /// Reads the zone, and returns its earlier contents.
    async fn read_cloud(&mut self) -> Cloud {
        let cloud = Cloud::read(&self.cluster).await;
        self.data.notice(&cloud);
        let earlier = std::mem::replace(&mut self.cloud, cloud);
        self.update_disks_of_agents();
        earlier
    }

    fn master_keys(&self) -> impl Iterator<Item = String> {
        self.cluster.nodes.machines.lock().expect("no panic").keys_of_masters().into_iter()
    }

    /// Returns the disks of the present masters.
    pub(super) fn master_disks(&self) -> Vec<Disk> {
        let present = self.master_keys().filter(|key| self.cloud.tags.values().any(|value| value == key));
        present.map(|key| self.cluster.nodes.disks.of(&key)).collect()
    }

    fn let_applications_write(&mut self) {
        if !self.cloud.awaits_data() {
            self.data.write(&self.cloud);
            self.cluster.nodes.residents().write(&self.cluster.zone.now().to_string());
            let disks = self.master_disks();
            disks.iter().filter(|disk| disk.runs("zookeeper") && !disk.is_filled()).for_each(Disk::fill);
        }
    }

    /// Runs a command, and checks the rules about data and access.
    pub(super) async fn run(&mut self, run: &Run) -> Result<Output, Violation> {
        let run = &self.with_ids(run);
        let restores_backup = run.word(0) == "restore"
            && !run.has("--disk")
            && !run.has("--app")
            && !run.line.contains("-only");
        if restores_backup && (self.cloud.machines.is_empty() || self.cloud.awaits_data()) {
            self.make_room_for(run.word(1));
        }
        self.commands += 1;
        self.log += &run.to_string();
        let folders = self.folders();
        let earlier_requests = self.cluster.nodes.runs.lock().expect("no panic").requests();
        let output = self.run_disturbed(run).boxed_local().await;
        let error = output.text.lines().next().unwrap_or_default();
        self.log += &format!("  # {:?} {error:.150}\n", output.exit);
        if restores_backup && output.was_asked {
            self.last_restore = Some(run.line.clone());
        }
        let before = self.read_cloud().await;
        let finished = Finished { run, output: &output, before: &before, after: &self.cloud };
        self.agreed.note(&finished, self.file_of(run));
        self.agreed.check(&self.cluster, &finished).await?;
        self.check_applications(&finished, &folders)?;
        finished.check_drains(&self.cluster.take_drains())?;
        finished.check_kept_snapshots()?;
        finished.check_size(self.file_of(run))?;
        self.data.check(&finished, &self.new_backup())?;
        self.check_run_in_repository(&finished, earlier_requests)?;
        self.let_applications_write();
        Ok(output)
    }

    fn check_run_in_repository(
        &self,
        Finished { run, output, before, .. }: &Finished<'_>,
        earlier_requests: u64,
    ) -> Checked {
        let has_repository = before.tags.contains_key("mesostack.expects.repository");
        let has_saved =
            self.cluster.nodes.runs.lock().expect("no panic").report().answered > earlier_requests;
        if run.word(0) == "backup" && output.exit == Exit::Done && has_repository && !has_saved {
            return Rule::BackupAwaitsRunInRepository.broken("no run has ended since its request");
        }
        Ok(())
    }

    /// Replaces the placeholders of a command line.
    fn with_ids(&self, run: &Run) -> Run {
        let prefix = format!("mesos-{}-", run.value("--disk").unwrap_or(AGENT));
        let snapshot = self.cloud.snapshots.iter().find(|one| field(one, "volumename").starts_with(&prefix));
        let mut kept = self.cloud.disks.iter().filter(|one| one["virtualmachineid"].is_null());
        let kept = kept.find(|one| field(one, "name").starts_with(&prefix));
        let volume = self.volume_of(run.value("--app").unwrap_or_default());
        let replaced = self.folders().replaced.into_keys().rfind(|place| place.volume == volume);
        let line = run
            .line
            .replace("NOW", &self.cluster.zone.now().to_string())
            .replace("VOLUME", &volume)
            .replace("RESTORE", replaced.as_ref().map_or("none", |place| &place.run))
            .replace("BACKUP", self.data.backups.last().map_or("none", |backup| &backup.file))
            .replace("SNAPSHOT", snapshot.map_or("none", |one| field(one, "id")))
            .replace("KEPT", kept.map_or("none", |one| field(one, "id")));
        Run { line, ..*run }
    }

    fn file_of(&self, run: &Run) -> File {
        if run.computer == Computer::Cron { self.cron_file } else { self.team_file }
    }

    fn new_backup(&self) -> PathBuf {
        self.cluster.nodes.disks.folder().join(format!("backup-{}.tar.gz", self.commands))
    }

    pub(super) async fn run_disturbed(&self, run: &Run) -> Output {
        // The fake masters do not know that machines are lost, so they cannot judge the quorum.
        self.cluster.nodes.masters_may_restart_together.store(true, Ordering::Relaxed);
        self.cluster.nodes.voters.lock().expect("no panic").give_up();
        self.cluster.nodes.machines.lock().expect("no panic").may_have_different_data = true;
        self.cluster
            .scheduler(|scheduler| scheduler.keeps_drained_agents = ["stop", "start"].contains(&run.word(0)));
        let beside = async {
            match run.disturbance {
                Some(Disturbance::NodeAway { node, after }) => {
                    sleep(after).await;
                    cut_off(&self.cluster, &[node]);
                }
                Some(Disturbance::Watcher) => {
                    drop(self.run_program(&Run::by_cron(WATCH)).boxed_local().await)
                }
                _ => {}
            }
        };
        let (output, ()) = tokio::join!(self.run_program(run).boxed_local(), beside);
        cut_off(&self.cluster, &[]);
        let may_be_interrupted = run.disturbance.is_some() || run.has("--watch");
        sleep(if may_be_interrupted { AFTER_INTERRUPTION } else { Duration::from_secs(1) }).await;
        output
    }

    async fn run_program(&self, run: &Run) -> Output {
        let mut command = TestCommand::of(&self.cluster);
        command.has_yes = run.has("--yes") || run.word(0) == "backup";
        let file = &self.file_of(run).text(&self.cluster.key);
        let mut operation = Operation {
            listener: command.listener(),
            ..command.operation(&self.cluster, self.cluster.client(), file)
        };
        if let Some(Disturbance::Deadline(limit)) = run.disturbance {
            operation.time_budget = TimeBudget::start(Some(limit));
        }
        let killing = async {
            match run.disturbance {
                Some(Disturbance::KilledAfter(time)) => sleep(time).await,
                Some(Disturbance::KilledAtStep(step)) => command.step_is_done(step).await,
                _ => pending().await,
            }
        };
        let program = Program { run, operation, file, new_backup: self.new_backup() };
        let ended = tokio::select! {
            biased;
            () = killing => Ok(Exit::Killed),
            ended = program.perform().boxed_local() => ended,
        };
        let error =
            ended.as_ref().err().map(|error| all_text(error.as_ref()).replace('\n', " ")).unwrap_or_default();
        let questions = command.questions.take();
        let text =
            [error, command.warnings(), command.notes.take(), command.shown.take(), questions.concat()]
                .join("\n");
        Output { exit: ended.unwrap_or(Exit::Failed), text, was_asked: !questions.is_empty() }
    }
}
