//! Runs the commands that messages advise, each on its own copy of the cluster.

use std::collections::BTreeSet;

use mesostack::{
    cluster::{Plan, validate},
    operations::recover::recover_tags,
};

use super::PlacedCluster;
use crate::{command::TestCommand, counts::note, test_cluster::Request, upgrade::OPTIONS};

/// Lists the commands that a plan advises, without the program's name. Obstacles have to be removed before all else.
pub(super) fn advised_commands(plan: &Plan) -> BTreeSet<String> {
    let text = match plan.obstacles.is_empty() {
        true => plan.to_string(),
        false => plan.obstacles.iter().filter_map(|one| one.help.clone()).collect::<Vec<_>>().join("\n"),
    };
    let mut commands = BTreeSet::new();
    for line in text.lines() {
        let node =
            line.split([' ', ',']).find(|word| word.starts_with("master-") || word.starts_with("agent-"));
        for quoted in line.split('`').skip(1).step_by(2) {
            commands.extend(quoted.starts_with("--").then(|| format!("apply {quoted}")));
            let command = quoted.strip_prefix("mesostack ");
            commands.extend(command.map(|command| command.replace("NODE", node.unwrap_or("NODE"))));
        }
    }
    commands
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

    async fn run(&self, command: &str) -> Result<(), String> {
        let (zone, client, file) = (&self.zone, self.zone.client(), &self.file);
        let request = match command.split(' ').collect::<Vec<_>>()[..] {
            ["apply"] => Some(Request::from(file)),
            ["apply", "--prune"] => Some(Request::pruned(file.clone())),
            ["replace", node] => Some(Request::replacing(file.clone(), node)),
            ["destroy"] => None,
            ["upgrade"] => {
                return zone
                    .try_upgrade(client, file, &OPTIONS)
                    .await
                    .map(drop)
                    .map_err(|error| error.to_string());
            }
            ["recover", "--tags"] => {
                let user = TestCommand::of(zone);
                let ended = Box::pin(recover_tags(&user.operation(zone, client, file))).await;
                return ended.map(drop).map_err(|error| error.to_string());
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
