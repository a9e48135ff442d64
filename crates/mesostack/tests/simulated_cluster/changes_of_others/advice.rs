//! Runs the commands that messages advise, each on its own copy of the cluster.

use std::collections::BTreeSet;

use mesostack_cluster::{Observed, Plan, inspection::validate};
use mesostack_node::{Problem, Remedy};
use mesostack_operations::{
    HEALTH_TIMEOUT,
    commands::{
        heal::{explain_refused_advice, new_healer},
        recover::recover_tags,
        restore::DiskChoice,
    },
    image_problem,
    inventory::Inventory,
};
use tokio::time::Instant;

use super::PlacedCluster;
use crate::{command::TestCommand, counts::note, request::Request, runs::restore_disk, upgrade::OPTIONS};

/// Lists the commands that a plan advises, without the program's name. Obstacles have to be removed before all else.
pub(super) fn advised_commands(plan: &Plan) -> BTreeSet<String> {
    let text = if plan.obstacles().is_empty() {
        plan.to_string()
    } else {
        plan.obstacles().iter().filter_map(|one| one.help.clone()).collect::<Vec<_>>().join("\n")
    };
    commands_in(&text)
}

fn commands_in(text: &str) -> BTreeSet<String> {
    let mut commands = BTreeSet::new();
    for line in text.lines() {
        let node =
            line.split([' ', ',']).find(|word| word.starts_with("master-") || word.starts_with("agent-"));
        for quoted in line.split('`').skip(1).step_by(2) {
            if quoted.starts_with("--") {
                commands.insert(format!("apply {quoted}"));
            }
            let command = quoted.strip_prefix("mesostack ");
            commands.extend(command.map(|command| command.replace("NODE", node.unwrap_or("NODE"))));
        }
    }
    commands
}

/// The answer of `status`.
enum StatusAdvice {
    Problems(Vec<Problem>),
    HelpOfError(String),
}

impl StatusAdvice {
    fn text(&self) -> String {
        match self {
            Self::Problems(problems) => {
                problems.iter().map(Problem::next_step).collect::<Vec<_>>().join("\n")
            }
            Self::HelpOfError(help) => help.clone(),
        }
    }

    /// Lists the advised commands, without the program's name. Errors and plans have their advice only as text.
    fn commands(&self) -> BTreeSet<String> {
        let of_problem = |problem: &Problem| match problem.remedy() {
            // The commands before "but" are those that would be refused.
            Remedy::Refused { text } => commands_in(text.split_once("; but ").map_or(text, |(_, rest)| rest)),
            remedy => remedy.commands().iter().map(|command| command.arguments().join(" ")).collect(),
        };
        match self {
            Self::Problems(problems) => problems.iter().flat_map(of_problem).collect(),
            Self::HelpOfError(help) => commands_in(help),
        }
    }

    fn has_remedy(&self, remedy: Remedy<'_>) -> bool {
        let Self::Problems(problems) = self else { return false };
        problems.iter().any(|problem| problem.remedy() == remedy)
    }
}

impl PlacedCluster {
    /// Checks that each command that a plan advises succeeds.
    pub(super) async fn check_advice(&self, plan: &Plan) -> Result<(), String> {
        for command in advised_commands(plan) {
            println!("advised: {command}");
            note("advised commands", 1);
            let ended = Box::pin(self.fork().await.run(&command)).await;
            ended.map_err(|error| format!("the advised `mesostack {command}` failed: {error}\n{plan}"))?;
        }
        Ok(())
    }

    /// Returns the next steps that `status` prints, or the help of its error.
    pub(super) async fn status_advice(&self, observed: &Observed) -> String {
        Box::pin(self.ask_status(observed)).await.text()
    }

    async fn ask_status(&self, observed: &Observed) -> StatusAdvice {
        let desired = self.zone.desired(&self.file);
        let inventory = Inventory { desired: &desired, observed };
        let nodes = &*self.zone.nodes;
        let deadline = Instant::now() + HEALTH_TIMEOUT;
        let status = match inventory.status(nodes, deadline).await {
            Ok(status) => status,
            Err(error) => {
                return StatusAdvice::HelpOfError(
                    error.help().map(|help| help.to_string()).unwrap_or_default(),
                );
            }
        };
        let mut problems = status.problems.clone();
        problems.extend(inventory.outdated_logins());
        problems.extend(inventory.outdated_operators());
        problems.extend(inventory.unapplied_operators());
        problems.extend(inventory.outdated_secrets(nodes, deadline).await);
        problems.extend(image_problem(desired.cluster(), observed));
        inventory.explain_refused_remedies(&mut problems);
        explain_refused_advice(&self.zone.client(), &desired, &status, &mut problems).await.expect("lists");
        StatusAdvice::Problems(problems)
    }

    /// Checks the commands that `status` advises, apart from the commands that the plan advises too.
    pub(super) async fn check_status_advice(&self, plan: &Plan, existing: &Observed) -> Result<(), String> {
        // Without a network, `status` ends before it asks the nodes.
        if existing.network.is_none() {
            return Ok(());
        }
        let status = Box::pin(self.ask_status(existing)).await;
        let advice = status.text();
        let is_refused =
            ["no repair is possible", "`heal` refuses"].iter().any(|words| advice.contains(words));
        if is_refused && plan.obstacles().is_empty() {
            let cluster = self.fork().await;
            if Box::pin(cluster.heal()).await.is_ok() {
                return Err(format!("`mesostack heal` succeeded, but status said: {advice}"));
            }
        }
        let mut commands = &status.commands() - &advised_commands(plan);
        commands.retain(|command| command != "plan" && !command.starts_with("logs "));
        for command in commands {
            println!("advised by status: {command}");
            let cluster = self.fork().await;
            if status.has_remedy(Remedy::CreateMaster) {
                cluster.zone.expunge_destroyed_machines().await;
            }
            let ended = Box::pin(cluster.run(&command)).await;
            ended.map_err(|error| {
                format!("`mesostack {command}` failed: {error}\nstatus: {advice}\n{plan}")
            })?;
            note("advised commands", 1);
        }
        Ok(())
    }

    /// Runs `heal`. Returns the reason of the first repair that is refused or fails.
    async fn heal(&self) -> Result<(), String> {
        let user = TestCommand::of(&self.zone);
        let mut healer =
            new_healer(user.operation(&self.zone, self.zone.client(), &self.file)).expect("a key");
        Box::pin(healer.repair_all()).await.map_err(|error| error.to_string())?;
        let events = user.events.take();
        let reason = events.iter().find_map(|(_, fields)| match fields["state"].as_str()? {
            "refused" => fields["reason"].as_str(),
            "failed" => fields["error"].as_str(),
            _ => None,
        });
        reason.map_or(Ok(()), |reason| Err(reason.to_owned()))
    }

    async fn run(&self, command: &str) -> Result<(), String> {
        let zone = &self.zone;
        let client = self.zone.client();
        let file = &self.file;
        let request = match command.split(' ').collect::<Vec<_>>()[..] {
            ["apply"] => Some(Request::from(file)),
            ["apply", "--prune"] => Some(Request::pruned(file.clone())),
            ["replace", node] => Some(Request::replacing(file.clone(), node)),
            ["destroy"] => None,
            ["heal"] => return self.heal().await,
            ["upgrade"] => {
                return zone
                    .try_upgrade(client, file, &OPTIONS)
                    .await
                    .map(drop)
                    .map_err(|error| error.to_string());
            }
            ["repair-tags"] => {
                let user = TestCommand::of(zone);
                let ended = Box::pin(recover_tags(&user.operation(zone, client, file))).await;
                return ended.map(drop).map_err(|error| error.to_string());
            }
            ["restore", "--disk", node, "--empty"] => {
                let user = TestCommand::of(zone);
                let operation = user.operation(zone, client, file);
                let choice = DiskChoice { empty: true, ..DiskChoice::default() };
                let ended = Box::pin(restore_disk(&operation, node.parse().expect("a node"), &choice)).await;
                return ended.map(drop).map_err(|error| error.to_string());
            }
            ["export", "ssh-config"] => {
                let (_, desired, observed) = zone.plan(&client, file).await;
                let export = mesostack_cluster::collect_export(&desired, &observed);
                return export.map(drop).ok_or_else(|| "the cluster has no public address".to_owned());
            }
            // No recipe runs on a simulated machine, so only the inputs of the build are checked.
            ["image", "build"] => {
                let mut problems = validate(&client, &zone.desired(file)).await.expect("lists").problems;
                problems.retain(|problem| problem.path.starts_with("image.") && problem.path != "image.name");
                return problems.pop().map_or(Ok(()), |problem| Err(problem.message));
            }
            _ => return Err("the test does not know this command".to_owned()),
        };
        zone.try_run(client, request.as_ref(), &Request::from(file)).await
    }
}
