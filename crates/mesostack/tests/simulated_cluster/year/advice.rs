//! An operator who has the team's file, and runs only the commands that the messages name.

use futures::FutureExt;
use mesostack_cluster::Observed;
use mesostack_node::{AdvisedCommand, Cause, Problem, Remedy};
use mesostack_operations::{commands::heal::explain_refused_advice, inventory::Inventory};

use super::{
    Checked, Rule,
    calendar::{WORK, cron_line},
    event::Run,
    faults::SNAPSHOT_LIMIT,
    program::{Exit, read_backup},
    world::World,
};
use crate::{account_limits::Limit, data_disks::soon, limits::scenario::all_text};

const MAX_COMMANDS: usize = 16;

/// The state that the operator wants to reach.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    /// The cluster is healthy, and matches the file.
    Health,
    /// The nightly backup succeeds too.
    Backup,
}

/// Messages that the operator has read.
#[derive(Default)]
struct Messages {
    lines: Vec<String>,
    /// The advised commands in the order of the lines, without the program's name.
    commands: Vec<String>,
}

impl Messages {
    /// Adds an error or a part of a plan. These have their advice only as text.
    fn add_text(&mut self, text: String) {
        self.commands.extend(commands_in(&text));
        self.lines.push(text);
    }

    fn add_problem(&mut self, problem: &Problem) {
        let remedy = problem.remedy();
        let line = format!("{problem}: {remedy}");
        match remedy {
            Remedy::Refused { .. } => self.add_text(line),
            // The operator remembers only the restores of backups, and so cannot repeat this restore.
            Remedy::RepeatOrCancelAppRestore { application } => {
                self.add(&line, &[AdvisedCommand::CancelAppRestore { application }])
            }
            _ => self.add(&line, &remedy.commands()),
        }
    }

    fn add(&mut self, line: &str, commands: &[AdvisedCommand<'_>]) {
        self.commands.extend(commands.iter().map(|command| command.arguments().join(" ")));
        self.lines.push(line.to_owned());
    }

    fn text(&self) -> String {
        self.lines.join("\n")
    }
}

fn commands_in(text: &str) -> Vec<String> {
    text.split("`mesostack ").skip(1).filter_map(|rest| Some(rest.split_once('`')?.0.to_owned())).collect()
}

impl World {
    /// Returns what `status` says about a cluster that is not healthy, or else what `plan` says about differences.
    pub(super) async fn complaint(&self) -> Option<String> {
        let messages = self.read_status_and_plan().boxed_local().await;
        if messages.lines.is_empty() { None } else { Some(messages.text()) }
    }

    async fn read_status_and_plan(&self) -> Messages {
        let client = self.cluster.client();
        let (plan, desired, observed) =
            &self.cluster.plan(&client, self.team_file.text(&self.cluster.key)).await;
        let mut messages = Messages::default();
        if observed.network.is_some() {
            let inventory = Inventory { desired, observed };
            if self.cloud.awaits_data() {
                for note in inventory.notes_on_restores() {
                    messages.add_text(note);
                }
            }
            match inventory.status(&*self.cluster.nodes, soon()).await {
                Ok(status) => {
                    let mut problems = status.problems.clone();
                    inventory.explain_refused_remedies(&mut problems);
                    explain_refused_advice(&client, desired, &status, &mut problems).await.expect("lists");
                    for problem in &problems {
                        messages.add_problem(problem);
                    }
                }
                Err(error) => messages.add_text(all_text(error.as_ref())),
            }
            if let Some(problem) = inventory.unfinished_app_restore() {
                messages.add_problem(&problem);
            }
        }
        if self.has_stopped_zookeeper(observed) {
            messages.add_problem(&Problem { node: None, cause: Cause::RestoreUnfinished });
        }
        for obstacle in &plan.obstacles() {
            messages.add_text(obstacle.with_its_help());
        }
        for drift in plan.unresolved_drift() {
            messages.add_text(drift.to_string());
        }
        if !plan.is_empty() {
            messages.add("`mesostack apply` makes the cluster match the file", &[AdvisedCommand::Apply]);
        }
        messages
    }

    /// Returns true if `status` would find an interrupted restore on a master. The fake nodes report no conditions.
    fn has_stopped_zookeeper(&self, observed: &Observed) -> bool {
        let masters = self.master_disks();
        observed.record().stopped_since.is_none()
            && masters.iter().any(|disk| disk.has_unfinished_restore() || !disk.runs("marathon"))
    }

    pub(super) async fn follow_advice(&mut self, goal: Goal) -> Checked {
        let mut tried = Vec::new();
        let mut last_error = String::new();
        for _ in 0..MAX_COMMANDS {
            let mut complaint = self.read_status_and_plan().boxed_local().await;
            if complaint.lines.is_empty() {
                if goal == Goal::Health {
                    return Ok(());
                }
                let output = self.run(&Run::by_operator(&cron_line("backup"))).await?;
                if output.exit == Exit::Done {
                    return Ok(());
                }
                complaint.add_text(output.text);
            }
            let messages = format!("{last_error}\n{}", complaint.text());
            let commands = [commands_in(&last_error), complaint.commands].concat();
            let state = self.cloud.state();
            let mut advised = self.advised_lines(&commands, &messages).into_iter();
            if let Some(line) = advised.find(|line| !tried.contains(&format!("{line} {state}"))) {
                tried.push(format!("{line} {state}"));
                let mut output = self.run(&Run::by_operator(&line)).await?;
                if output.text.contains("run this command without --yes") {
                    output = self.run(&Run::by_operator(&line.replace(" --yes", ""))).await?;
                }
                last_error = if output.exit == Exit::Done { String::new() } else { output.text };
                if self.put_group_back(&last_error) {
                    tried.clear();
                }
            } else if self.follow_other_advice(&messages).await {
                tried.clear();
                last_error.clear();
            } else {
                return Rule::AdviceLeadsToHealth.broken(format!("no advice is left in:{messages}"));
            }
        }
        Rule::AdviceLeadsToHealth.broken(format!("the advice does not end: {last_error}"))
    }

    /// Completes the advised commands that change a cluster. `destroy` is the last choice.
    fn advised_lines(&self, commands: &[String], messages: &str) -> Vec<String> {
        let named = commands.iter().map(String::as_str);
        let changes_cluster =
            |line: &&str| WORK.concat().iter().any(|work| work.split(' ').next() == line.split(' ').next());
        let lines = named.filter(changes_cluster).filter_map(|line| match line {
            "restore" => self.last_restore.clone(),
            "restore FILE" => Some("restore BACKUP --yes".to_owned()),
            "backup" | "credentials" | "credentials add" | "restore --disk" | "restore --app" => None,
            _ if ["NODE", "APPLICATION"].iter().any(|placeholder| line.contains(placeholder)) => None,
            _ => Some(format!("{line} --yes")),
        });
        let mut lines = Vec::from_iter(lines);
        if messages.contains("give the data up with --without-data") {
            lines.push("recover --yes --without-data".to_owned());
        }
        lines.sort_by_key(|line| line.starts_with("destroy"));
        lines
    }

    /// Puts the group back into the team's file if an error asks for that. Returns true if the file has changed.
    fn put_group_back(&mut self, error: &str) -> bool {
        let is_asked = error.contains("put the group back") && self.team_file.db_agents == 0;
        if is_asked {
            self.log += "# the operator puts the group back into the file\n";
            self.team_file.db_agents = 1;
        }
        is_asked
    }

    /// Follows the advice that is no command. Returns false if the messages have none.
    async fn follow_other_advice(&mut self, messages: &str) -> bool {
        // Each disk needs room for its policy, for two backups, and for one new snapshot of each kind.
        let file = self.team_file;
        let of_policy = if file.daily == 0 { 0 } else { file.daily + 1 };
        let needed =
            u64::from(file.agents + file.db_agents) * (of_policy + 3) + self.snapshots_without_rotation();
        let needed = i64::try_from(needed).expect("a small number");
        if messages.contains("limit volume") {
            self.log += "# the administrator raises the limit of volumes\n";
            self.cluster.set_account_limit(Limit::Volumes, -1).await;
        } else if messages.contains("limit snapshot") && self.snapshot_limit < needed {
            self.log += "# the administrator raises the limit of snapshots\n";
            self.snapshot_limit = needed.max(SNAPSHOT_LIMIT);
            self.cluster.set_account_limit(Limit::Snapshots, self.snapshot_limit).await;
        } else if messages.contains("start the machine in CloudStack")
            || messages.contains("start this machine in the cloud")
        {
            self.log += "# the operator starts the stopped masters in CloudStack\n";
            self.start_masters().await;
        } else if messages.contains("expunge") {
            self.log += "# the cloud expunges the destroyed machines\n";
            self.cluster.expunge_destroyed_machines().await;
        } else {
            return false;
        }
        true
    }

    /// Counts the snapshots of earlier disks, and the snapshots of others.
    fn snapshots_without_rotation(&self) -> u64 {
        let present = self.cloud.serving_disks();
        let earlier =
            self.cloud.snapshots.iter().filter(|one| present.values().all(|disk| one["volumeid"] != *disk));
        let of_others = self
            .cloud
            .snapshots_of_others()
            .filter(|one| present.values().any(|disk| one["volumeid"] == *disk));
        earlier.chain(of_others).count() as u64
    }

    /// Gives the team's file the agents that a backup has, as the guide asks before the restore of a lost cluster.
    pub(super) fn make_room_for(&mut self, backup: &str) {
        let Ok(backup) = read_backup(&self.cluster.nodes.disks.folder().join(backup)) else { return };
        let agents = &backup.manifest.of_cluster.agents;
        let count =
            |group: Option<&str>| agents.iter().filter(|one| one.group.as_deref() == group).map(|_| 1).sum();
        self.team_file.agents = self.team_file.agents.max(count(None));
        self.team_file.db_agents = self.team_file.db_agents.max(count(Some("db")));
    }
}
