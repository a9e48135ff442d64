//! The rules that compare the cluster with what an operator has last confirmed: access, policies, agents and `prevent_destroy`.

use cloudstack::Id;

use super::{
    Checked, Rule,
    file::{EVE, File, OFFICE},
    program::Exit,
    world::Finished,
};
use crate::test_cluster::TestCluster;

/// The least safe state to which the operators have agreed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Agreed {
    file: File,
    has_login: bool,
}

impl Agreed {
    pub(super) const FIRST: Self = Self { file: File::FIRST, has_login: false };

    /// Takes note of what the user of a command has confirmed. `file` is the command's file.
    pub(super) fn note(&mut self, Finished { run, output, before, .. }: &Finished<'_>, file: File) {
        let is_done = output.exit == Exit::Done;
        let restores_cluster =
            run.word(0) == "restore" && (before.machines.is_empty() || before.awaits_data());
        let reads_plan =
            ["upgrade", "replace", "recover", "restore"].contains(&run.word(0)) && !run.has("--yes");
        if run.word(0) == "apply" && is_done && !run.has("--secure") {
            self.file = file;
        } else if output.was_asked && (run.word(0) == "apply" || restores_cluster) {
            self.file = self.file.or_weaker(file);
        } else if output.was_asked && reads_plan {
            let File { lists_eve, prevents_destroy, .. } = self.file;
            self.file = File { lists_eve, prevents_destroy, ..self.file.or_weaker(file) };
        } else if output.was_asked && run.word(0) == "destroy" {
            self.file = File { agents: 0, db_agents: 0, daily: 0, ..self.file };
        }
        if run.line.starts_with("credentials remove") && is_done {
            self.has_login = false;
        }
        self.has_login |=
            run.line.starts_with("credentials add") || output.text.contains("can use them again");
    }

    pub(super) async fn check(self, cluster: &TestCluster, finished: &Finished<'_>) -> Checked {
        let Finished { run, output, before, after } = finished;
        if self.file.prevents_destroy && run.word(0) == "destroy" && output.was_asked {
            return Rule::ProtectedClusterStays.broken("destroy was not refused");
        }
        if !self.file.allows_office
            && after.sources.iter().chain(after.tags.keys()).any(|text| text.contains(OFFICE))
        {
            return Rule::NoMoreAccess.broken(format!("the firewall admits {OFFICE}"));
        }
        // An interrupted run can leave a new disk without its policy, and an agent without its tags.
        let is_done = output.exit == Exit::Done && !run.has("--watch");
        for (agent, disk) in after.serving_disks() {
            let is_new = before.disk(disk).is_none();
            let least = if is_new && is_done {
                self.file.daily
            } else {
                self.file.daily.min(before.kept_by_policies(disk))
            };
            if after.kept_by_policies(disk) < least {
                return Rule::NoFewerPolicies
                    .broken(format!("the disk of {agent} keeps fewer than {least} snapshots"));
            }
        }
        let least = before.by_node("disk").len().min((self.file.agents + self.file.db_agents).into());
        if is_done && after.by_node("disk").len() < least {
            return Rule::NoFewerAgents.broken(format!("fewer than {least} agents are left"));
        }
        self.check_nodes(cluster, finished).await
    }

    async fn check_nodes(self, cluster: &TestCluster, Finished { after, .. }: &Finished<'_>) -> Checked {
        for (node, host_key) in after.by_node("hostkey") {
            let Some(machine) = after.serving_machine(node) else { continue };
            let access = cluster
                .nodes
                .passwords
                .lock()
                .expect("no panic")
                .access
                .get(host_key)
                .cloned()
                .unwrap_or_default();
            let keys = match access.operators {
                Some(keys) => keys,
                None => cluster.user_data_of(&Id::from(machine)).await,
            };
            if keys.contains(&EVE.public) && !self.file.lists_eve {
                return Rule::NoMoreAccess.broken(format!("{node} admits eve"));
            }
            // A master with this tag gets no public requests.
            if access.logins.contains("ci") && !self.has_login && after.tag_of("outdated", node).is_none() {
                return Rule::NoMoreAccess.broken(format!("{node} accepts the login ci"));
            }
        }
        Ok(())
    }
}
