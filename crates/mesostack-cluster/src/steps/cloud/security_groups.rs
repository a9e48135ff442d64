//! The security groups of a cluster in a shared network.

use cloudstack::{Id, resource::*};
use futures::try_join;
use ipnet::Ipv4Net;
use mesostack_messages::events::{Event, Work};
use mesostack_node::TUNNEL_PORTS;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    engine::{StepError, accept_not_found},
    networks::shared::{delete_unused_group, is_rule_for_members, members_of, revocations},
    record::Entry,
    state::{GroupUse, ResourceRef, identity},
};

/// Creates the groups for the record. Their first tags say that the cluster is in the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct JoinSharedNetwork {
    pub network: ResourceRef,
    /// The range of the nodes' addresses.
    pub range: Ipv4Net,
}

impl StepKind for JoinSharedNetwork {
    const KIND: &'static str = "join_shared_network";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        format!("join network {}", self.network.name)
    }

    fn line(&self) -> Option<Line> {
        let Self { network, range } = self;
        Some(Line::add(format!(
            "record in the shared network {}, on two empty security groups; nodes get {range} inside of WireGuard",
            network.name
        )))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.known().network = Some(self.network.id.clone());
        run.record_holder(work).await?;
        let id = format!("{:032x}", rand::random::<u128>());
        let entries = [Entry::GuestCluster(run.desired.cluster()), Entry::ClusterId(&id)];
        // Each plan for a new cluster writes further tags next.
        run.record.add_to_next_update(&entries.map(Entry::tag), &[]);
        Ok(None)
    }
}

/// Creates the group of the nodes unless it exists, and its rule for WireGuard between the members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProvideSecurityGroup {}

impl StepKind for ProvideSecurityGroup {
    const KIND: &'static str = "provide_security_group";
    const EFFECT: Effect = Effect::ChangesResources;

    fn name(&self) -> String {
        "provide security group".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add("security group of the nodes, with a rule for WireGuard between them".to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let engine = &run.engine;
        let group = run.create_group(work, GroupUse::Nodes).await?;
        let command = AuthorizeSecurityGroupIngress::new(&group.id, Protocol::Udp)
            .start_port(*TUNNEL_PORTS.start())
            .end_port(*TUNNEL_PORTS.end());
        let authorize = async || {
            let members = members_of(&engine.client, &group).await?;
            engine.run_network_job(&command.clone().user_security_group_list(members)).await.map(drop)
        };
        let find = async || {
            let listed = run.find_group(&group.name).await?;
            let has_rule = |group: &SecurityGroup| {
                group.ingress_rules.iter().any(|rule| is_rule_for_members(rule, group))
            };
            Ok(listed.filter(has_rule).map(drop))
        };
        engine.create_once(work, find, authorize).await?;
        Ok(None)
    }
}

/// Deletes the cluster's security groups, after its machines and its tags.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteSecurityGroups {
    pub names: Vec<String>,
}

impl StepKind for DeleteSecurityGroups {
    const KIND: &'static str = "delete_security_groups";
    const EFFECT: Effect = Effect::ChangesResources;
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        "delete security groups".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("security groups {}", self.names.join(", "))))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let groups = run.known().security_groups.clone();
        for (of, id) in groups {
            let name = run.group_name(of)?;
            for command in run.find_group(&name).await?.as_ref().map(revocations).unwrap_or_default() {
                let revoke = async || accept_not_found(run.engine.run_network_job(&command).await);
                run.engine.create_once(work, async || Ok(None), revoke).await?;
            }
            if !run.delete_group(work, &name, &id).await? {
                let message = format!(
                    "the security group {name} stays, since a virtual machine or a rule of another group still uses it. A \
                     destroyed machine does so until the cloud expunges it. Run `mesostack destroy` again after that"
                );
                run.engine.emit(Event::Warning { message });
            }
        }
        Ok(None)
    }
}

impl RunContext<'_> {
    /// Returns the resource that has the cluster's tags: its network, or in a shared network a security group. Creates the groups
    /// for the tags and their copy if they are missing.
    pub(in crate::steps) async fn record_holder(&self, work: &Work) -> Result<Id, StepError> {
        let Some(shared) = &self.observed.shared_network else { return self.network_id() };
        let provide = async |of| match shared.groups.get(&of) {
            Some(id) => Ok::<_, StepError>(id.clone()),
            None => Ok(self.create_group(work, of).await?.id),
        };
        let holder = self.record_group.get_or_try_init(|| async {
            let (record, copy) = try_join!(provide(GroupUse::Record), provide(GroupUse::Copy))?;
            if self.observed.record_copy.rule.is_none() {
                self.record.move_copy(&self.engine, copy).await;
            }
            Ok::<_, StepError>(record)
        });
        Box::pin(holder).await.cloned()
    }

    /// Returns the group that a new machine needs. Returns `None` in a network without security groups.
    pub(in crate::steps) fn group_of_nodes(&self) -> Result<Option<Id>, StepError> {
        if !self.observed.shared_network.as_ref().is_some_and(|shared| shared.has_security_groups) {
            return Ok(None);
        }
        let group = self.known().security_groups.get(&GroupUse::Nodes).cloned();
        group.map(Some).ok_or_else(|| StepError::unknown("the security group of the nodes"))
    }

    pub(in crate::steps) async fn find_group(&self, name: &str) -> Result<Option<SecurityGroup>, StepError> {
        let groups = self.engine.client.list(&ListSecurityGroups::new().security_group_name(name)).await?;
        Ok(groups.into_iter().find(|group| cloudstack::is_same_name(&group.name, name)))
    }

    fn group_name(&self, of: GroupUse) -> Result<String, StepError> {
        let shared =
            self.observed.shared_network.as_ref().ok_or_else(|| StepError::unknown("the shared network"))?;
        Ok(of.name(self.desired.cluster(), &shared.id))
    }

    /// Creates a group, or finds the group of that name.
    async fn create_group(&self, work: &Work, of: GroupUse) -> Result<SecurityGroup, StepError> {
        let name = self.group_name(of)?;
        let command =
            CreateSecurityGroup::new(&name).description(identity::description(self.desired.cluster()));
        let create = async || self.engine.client.call(&command).await;
        let group = self.engine.create_once(work, async || self.find_group(&name).await, create).await?;
        self.known().security_groups.insert(of, group.id.clone());
        Ok(group)
    }

    /// Deletes a group. Returns false if something still uses the group.
    async fn delete_group(&self, work: &Work, name: &str, id: &Id) -> Result<bool, StepError> {
        let find = async || Ok(self.find_group(name).await?.is_none().then_some(true));
        let delete = async || delete_unused_group(&self.engine.client, id).await;
        self.engine.create_once(work, find, delete).await
    }
}
