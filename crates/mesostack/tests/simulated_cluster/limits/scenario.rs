//! The commands that are run against limits, each with the cluster that it starts from.

use cloudstack::{
    Client,
    resource::{ListVirtualMachines, ListVolumes},
};
use devcloud::ZoneConfig;
use mesos::DefinitionKind::App;
use mesostack_cluster::{MoveOptions, Unfinished};
use mesostack_operations::{
    commands::{
        heal::new_healer,
        protect::{Change, protect},
        recover,
        restore::{self, UnknownVolumes},
        upgrade,
    },
    operation::Operation,
};
use miette::Diagnostic;

use super::tenant::{Owner, Tenant, send, with_own_image};
use crate::{
    command::TestCommand, request::Request, runs::apply_or_replace, scheduler::Application,
    test_cluster::TestCluster, upgrade::OPTIONS, upgrade_model::UpgradeModel,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Run {
    FirstApply,
    /// An apply with these numbers of masters and agents.
    Apply(u16, u16),
    Replace(&'static str),
    ReplaceWithSurge,
    Upgrade,
    UpgradeWithSurge,
    HealLostAgent,
    HealBrokenAgent,
    Rotate,
    Recover,
    RestoreDisk,
}

/// A command, and the lines that the file has got since the cluster was created.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scenario(pub(super) Run, pub(super) &'static str);

pub(super) const SMALLER_AGENTS: &str = "agent_offering = 't1.small'\n";
const LARGER_AGENTS: &str = "agent_offering = 't1.large'\n";
const LARGER_MASTERS: &str = "master_offering = 't1.large'\n";
const LARGER_DISKS: &str = "agent_root_disk = '30GB'\nmaster_root_disk = '20GB'\n";
const DATA_DISKS: &str = "agent_data_disk = '50GB'\n";
const LARGER_WITH_DATA_DISKS: &str = "agent_offering = 't1.large'\nagent_data_disk = '50GB'\n";

pub(super) const SCENARIOS: &[Scenario] = &[
    Scenario(Run::FirstApply, DATA_DISKS),
    Scenario(Run::Apply(3, 5), ""),
    Scenario(Run::Apply(5, 3), ""),
    Scenario(Run::Apply(1, 2), ""),
    Scenario(Run::Replace("agent-1"), ""),
    Scenario(Run::Replace("agent-1"), SMALLER_AGENTS),
    Scenario(Run::Replace("agent-1"), LARGER_AGENTS),
    Scenario(Run::Replace("agent-1"), LARGER_DISKS),
    Scenario(Run::Replace("agent-1"), DATA_DISKS),
    Scenario(Run::Replace("agent-1"), LARGER_WITH_DATA_DISKS),
    Scenario(Run::Replace("master-2"), ""),
    Scenario(Run::Replace("master-2"), LARGER_MASTERS),
    Scenario(Run::ReplaceWithSurge, ""),
    Scenario(Run::ReplaceWithSurge, LARGER_AGENTS),
    Scenario(Run::Upgrade, ""),
    Scenario(Run::Upgrade, LARGER_AGENTS),
    Scenario(Run::Upgrade, LARGER_MASTERS),
    Scenario(Run::Upgrade, LARGER_DISKS),
    Scenario(Run::UpgradeWithSurge, ""),
    Scenario(Run::UpgradeWithSurge, LARGER_AGENTS),
    Scenario(Run::HealLostAgent, ""),
    Scenario(Run::HealBrokenAgent, ""),
    Scenario(Run::HealBrokenAgent, LARGER_AGENTS),
    Scenario(Run::Rotate, ""),
    Scenario(Run::Recover, ""),
    Scenario(Run::RestoreDisk, DATA_DISKS),
];

impl Tenant {
    /// Destroys and expunges a machine.
    pub(super) async fn lose(&self, cluster: &TestCluster, host_name: &str) {
        let found =
            self.client(cluster).list(&ListVirtualMachines::new().name(host_name)).await.expect("a list");
        let machine = [("id", found[0].id.as_str()), ("expunge", "true")];
        send(&cluster.client_for_account("admin"), "destroyVirtualMachine", &machine).await;
    }
}

impl Scenario {
    fn has_surge(self) -> bool {
        matches!(self.0, Run::ReplaceWithSurge | Run::UpgradeWithSurge)
    }

    /// Creates the cluster that the command starts from, in a zone without limits.
    pub(super) async fn prepare(self, owner: Owner, users_may_expunge: bool) -> (TestCluster, Tenant) {
        let mut config = ZoneConfig { users_may_expunge, ..ZoneConfig::simulated_time() };
        let mut large = config.service_offerings[0].clone();
        large.name = "t1.large".to_owned();
        large.processors = 4;
        large.memory_mib = 4096;
        config.service_offerings.push(large);
        let cluster = TestCluster::for_operations(config).await;
        let tenant = Tenant::create(&cluster, owner).await;
        tenant.register_image(&cluster).await;
        if self.has_surge() || self.0 == Run::Upgrade {
            *cluster.nodes.upgrade.lock().expect("no panic") = Some(UpgradeModel::with_max_away(2));
        }
        if self.0 != Run::FirstApply {
            let file = with_own_image(3, 3) + if self.0 == Run::RestoreDisk { self.1 } else { "" };
            cluster.apply_over(tenant.client(&cluster), file).await.expect("a cluster");
        }
        if self.has_surge() {
            cluster.start_application("/web", Application::new(App, 12)).await;
        }
        match self.0 {
            Run::Upgrade | Run::UpgradeWithSurge => tenant.register_image(&cluster).await,
            Run::HealLostAgent => tenant.lose(&cluster, "mesos-agent-2").await,
            Run::RestoreDisk => {
                let client = tenant.client(&cluster);
                let disks =
                    client.list(&ListVolumes::new().name("mesos-agent-1-data")).await.expect("a list");
                send(&client, "createSnapshot", &[("volumeid", disks[0].id.as_str())]).await;
            }
            Run::HealBrokenAgent => cluster.break_agent("agent-2"),
            Run::Recover => {
                tenant.lose(&cluster, "mesos-master-2").await;
                tenant.lose(&cluster, "mesos-master-3").await;
                cluster.give_up_ensemble();
            }
            _ => {}
        }
        (cluster, tenant)
    }

    /// Runs the command. Returns all that the user reads about its failure.
    pub(super) async fn run(self, cluster: &TestCluster, client: Client) -> Result<(), String> {
        let (masters, agents) =
            if let Run::Apply(masters, agents) = self.0 { (masters, agents) } else { (3, 3) };
        let file = with_own_image(masters, agents) + self.1;
        let command = TestCommand::of(cluster);
        let request = match self.0 {
            Run::Replace(node) => Request::replacing(file.clone(), node),
            Run::ReplaceWithSurge => Request::replacing(file.clone(), "agent-1"),
            _ => Request::from(&file),
        };
        let desired = cluster.desired(request).with_moves(MoveOptions::new(self.has_surge(), false));
        let operation = Operation { desired, ..command.operation(cluster, client, &file) };
        let ended = match self.0 {
            Run::Upgrade | Run::UpgradeWithSurge => {
                let request = upgrade::UpgradeRequest { options: OPTIONS, destroy_volumes: false };
                Box::pin(upgrade::upgrade(&operation, request)).await.map(drop)
            }
            Run::HealLostAgent | Run::HealBrokenAgent => {
                match Box::pin(new_healer(operation).expect("a key").repair_all()).await {
                    Ok(healed) if !healed.healthy => {
                        return Err(format!("{healed:?} {}", command.shown.borrow()));
                    }
                    ended => ended.map(drop),
                }
            }
            Run::RestoreDisk => Box::pin(restore::restore_data_disk(
                &operation,
                "agent-1".parse().expect("a node"),
                &Default::default(),
                UnknownVolumes::Save,
            ))
            .await
            .map(drop),
            Run::Rotate => Box::pin(protect(&operation, Change::NewPasswords { all: true })).await.map(drop),
            Run::Recover => {
                let request = recover::RecoverRequest {
                    folder: cluster.nodes.disks.folder(),
                    without_data: false,
                    identity: None,
                };
                Box::pin(recover::recover(&operation, request)).await.map(drop)
            }
            _ => Box::pin(apply_or_replace(&operation)).await.map(drop),
        };
        ended.map_err(|error| match error.downcast_ref::<Unfinished>() {
            Some(unfinished) => all_text(unfinished),
            None => all_text(error.as_ref()),
        })
    }
}

/// Joins the message and the help of an error, and those of its related errors.
pub(crate) fn all_text(error: &dyn Diagnostic) -> String {
    let help = error.help().map(|help| help.to_string()).unwrap_or_default();
    format!("{error}\n{help}\n{}", error.related().into_iter().flatten().map(all_text).collect::<String>())
}
