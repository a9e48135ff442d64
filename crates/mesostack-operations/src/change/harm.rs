//! The harm that a plan does if its file is outdated, or if nobody reads the plan.
//!
//! A step with a risky effect counts as harmful, unless a rule here shows that the step is harmless.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_cluster::{Action, Effect, OpenPortRange, Step, missing_ports};
use mesostack_config::{Role, Spec};
use mesostack_messages::UserError;
use miette::Result;

use super::Planned;
use crate::Operation;

/// Largest number of steps that a message lists for each kind of harm.
const MAX_LINES: usize = 5;
const UPDATE_OR_APPLY: &str = "if your file is outdated, get the team's present mesostack.toml. Otherwise run `mesostack apply` first, which shows all differences";

/// A kind of harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    FewerNodes,
    WiderAccess,
    FewerSnapshots,
    /// A removed agent returns with its kept disk. Marathon destroys the volumes there that it no longer knows.
    KeptDiskReused,
    OtherOperators,
    /// An agent would get default settings, since the file lacks its group.
    UnknownGroup,
    /// Data of which no other copy stays is deleted.
    LastCopy,
}

/// The harms of a plan, each with the lines that describe it.
#[derive(Debug, Default)]
pub(crate) struct Harms(BTreeMap<Harm, Vec<String>>);

impl Harms {
    /// Finds the harms that the steps show. `file` is mesostack.toml, without the groups that a repair has added.
    pub(super) fn of(planned: &Planned, file: &Spec) -> Self {
        let Planned { desired, observed, plan, .. } = planned;
        let scope = Scope::of(planned);
        let mut harms = Self::default();
        for step in &plan.steps {
            let action = &step.action;
            match action.effect() {
                Effect::RemovesNode if scope.removes_node(action) => harms.add(Harm::FewerNodes, line(step)),
                Effect::OpensAccess if scope.widens_access(action) => {
                    harms.add(Harm::WiderAccess, line(step))
                }
                Effect::ReducesPolicy if scope.reduces_needed_policy(action) => {
                    harms.add(Harm::FewerSnapshots, line(step))
                }
                Effect::RemovesNode | Effect::OpensAccess | Effect::ReducesPolicy => {}
                Effect::ChangesOperators => harms
                    .add(Harm::OtherOperators, step.line().map_or_else(|| action.name(), |(_, text)| text)),
                Effect::StartsNodes => {
                    if let Action::AttachDataDisk(step) = action
                        && scope.is_removed_agent(&step.host_name)
                    {
                        harms.add(
                            Harm::KeptDiskReused,
                            format!("+ the removed agent {}, with its kept data disk", step.host_name),
                        );
                    }
                }
                Effect::CreatesMachine | Effect::ConfiguresNodes => {
                    let group = action.host_name().and_then(|name| observed.record().group(name));
                    let is_unknown = |group: &&str| {
                        file.cluster.group(group).is_none() && desired.spec.cluster.group(group).is_some()
                    };
                    if let Some(group) = group.filter(is_unknown) {
                        harms.add(Harm::UnknownGroup, group.escape_debug().to_string());
                    }
                }
                Effect::WritesTags => {
                    if let Action::WriteTags(tags) = action
                        && tags.set.iter().any(|tag| observed.record().is_reduction_of_policies(tag))
                    {
                        harms.add(
                            Harm::FewerSnapshots,
                            "~ [snapshots]: fewer than the cluster has".to_owned(),
                        );
                    }
                }
                // The last copies depend on all deletions together, and follow below.
                Effect::DeletesDisk | Effect::DeletesSnapshot => {}
                // These effects are harmless, or only a command that exists for them has them in its permit.
                Effect::Waits
                | Effect::ChangesResources
                | Effect::MovesTasks
                | Effect::StopsNodes
                | Effect::DisbandsMasters
                | Effect::RestoresDisk
                | Effect::TakesSnapshot
                | Effect::AllowsDestruction => {}
            }
        }
        for text in plan.last_copies(observed) {
            harms.add(Harm::LastCopy, text);
        }
        harms
    }

    /// Adds the harm that only the masters know.
    pub(super) async fn add_public_groups(
        &mut self,
        operation: &Operation<'_>,
        planned: &Planned,
    ) -> Result<()> {
        let Planned { desired, observed, plan, .. } = planned;
        let includes_master = desired.spec.masters().iter().any(|master| desired.changes.include(master));
        let configures = plan.steps.iter().any(|step| step.action.effect() == Effect::ConfiguresNodes);
        if !(includes_master && configures) {
            return Ok(());
        }
        let Some(public) = operation.public_groups(observed).await? else { return Ok(()) };
        let wanted = desired.spec.ingress.iter().flat_map(|ingress| &ingress.groups);
        for group in wanted.filter(|group| !public.contains(group)) {
            self.add(Harm::WiderAccess, format!("+ public routes for the group {group}"));
        }
        Ok(())
    }

    fn add(&mut self, harm: Harm, line: String) {
        self.0.entry(harm).or_default().push(line);
    }

    pub(super) fn without(mut self, allowed: &[Harm]) -> Self {
        self.0.retain(|harm, _| !allowed.contains(harm));
        self
    }

    pub(super) fn kinds(&self) -> impl Iterator<Item = Harm> {
        self.0.keys().copied()
    }

    fn lines(&self) -> String {
        self.0
            .values()
            .flat_map(|lines| lines.iter().take(MAX_LINES))
            .map(|line| format!("\n  {line}"))
            .collect()
    }

    /// Returns the text that a person reads before the question.
    pub(crate) fn warning(&self) -> Option<String> {
        (!self.0.is_empty()).then(|| {
            format!(
                "! mesostack.toml may be outdated. With --yes, the command would refuse these changes:{}",
                self.lines()
            )
        })
    }

    /// Fails unless each harm is `allowed`.
    pub(super) fn check(&self, allowed: &[Harm]) -> Result<(), UserError> {
        self.check_with_advice(allowed, UPDATE_OR_APPLY)
    }

    /// Fails if there is any harm, for a run with `--yes` that a person could confirm. `apply` can be refused in a broken cluster.
    pub(super) fn check_unread(&self) -> Result<(), UserError> {
        self.check_with_advice(
            &[],
            &format!("{UPDATE_OR_APPLY}, or run this command without --yes and confirm them"),
        )
    }

    fn check_with_advice(&self, allowed: &[Harm], advice: &str) -> Result<(), UserError> {
        let Some((harm, lines)) = self.0.iter().find(|(harm, _)| !allowed.contains(harm)) else {
            return Ok(());
        };
        let first = &lines[0];
        Err(match harm {
            Harm::FewerNodes | Harm::WiderAccess | Harm::FewerSnapshots => UserError::new(
                format!(
                    "mesostack.toml differs from the cluster, and this command ends no snapshots, removes no node and widens no access:{}",
                    self.lines()
                ),
                advice,
            ),
            Harm::KeptDiskReused => UserError::new(
                format!(
                    "mesostack.toml differs from the cluster, and this command brings no removed agent back:{}",
                    self.lines()
                ),
                advice,
            ),
            Harm::OtherOperators => UserError::new(
                format!("the file differs from the cluster in its {first}"),
                "get the team's present mesostack.toml, or run `mesostack apply` first: no other command changes the operators",
            ),
            Harm::UnknownGroup => UserError::new(
                format!(
                    "an agent cannot be set up, since mesostack.toml lacks the group {first} with its offering and its flags"
                ),
                "get the team's present mesostack.toml, and run the command again. If the group is to be removed, put the group back into the file until this command has finished",
            ),
            Harm::LastCopy => UserError::new(
                format!("the plan was refused, since this command deletes no last copy of data:\n  {first}"),
                "`mesostack list` shows the disks and the snapshots. Only `apply` and `destroy` delete last copies, with their options",
            ),
        })
    }
}

fn line(step: &Step) -> String {
    step.line().map_or_else(|| step.action.name(), |(sign, text)| format!("{} {text}", sign.as_char()))
}

/// A plan, with the facts that decide whether one of its steps is harmless.
struct Scope<'a> {
    planned: &'a Planned,
    /// The roles of the nodes, by their public SSH ports.
    ssh_ports: BTreeMap<u16, Role>,
    /// The host names of the nodes that get a new machine.
    created: BTreeSet<&'a str>,
    /// The ids of the disks that agents use before and after the plan.
    used_disks: BTreeSet<&'a str>,
}

impl<'a> Scope<'a> {
    fn of(planned: &'a Planned) -> Self {
        let Planned { desired, observed, plan, .. } = planned;
        let nodes = [desired.spec.masters(), desired.agents(observed)].concat();
        let actions = || plan.steps.iter().map(|step| &step.action);
        let switched = BTreeSet::from_iter(actions().filter_map(|action| match action {
            Action::SwitchDataDisk(step) => Some(&step.agent),
            _ => None,
        }));
        let is_leaving =
            |agent: &str| observed.node(desired.cluster(), agent).is_some_and(|node| node.is_leaving());
        let agents = observed
            .data_disks
            .by_agent
            .keys()
            .filter(|agent| !switched.contains(agent) && !is_leaving(agent));
        Self {
            planned,
            ssh_ports: nodes.iter().filter_map(|node| Some((node.ssh_port?, node.role))).collect(),
            created: actions()
                .filter(|action| action.creates_machine())
                .filter_map(Action::host_name)
                .collect(),
            used_disks: agents
                .filter_map(|agent| observed.mounted_data_disk(agent))
                .map(|disk| disk.reference.id.as_str())
                .collect(),
        }
    }

    /// Returns true if the cluster has nothing of an agent but a disk with data.
    fn is_removed_agent(&self, host_name: &str) -> bool {
        let Planned { desired, observed, .. } = self.planned;
        let has_data = observed.data_disks.by_agent.get(host_name).is_some_and(|disk| !disk.is_new);
        let has_served = observed.node(desired.cluster(), host_name).is_some_and(|node| node.has_served());
        has_data && !has_served && observed.machine(host_name).is_none()
    }

    fn reduces_needed_policy(&self, action: &Action) -> bool {
        match action {
            Action::DeleteSnapshotPolicy(step) => self.used_disks.contains(step.disk.id.as_str()),
            _ => true,
        }
    }

    fn removes_node(&self, action: &Action) -> bool {
        let Planned { desired, observed, .. } = self.planned;
        // An operator has confirmed the removal of these nodes in an earlier run.
        let is_given_up = |name: &str| {
            observed.node(desired.cluster(), name).is_some_and(|node| {
                node.is_leaving() || node.data_disk.is_none() && observed.record().is_extra_agent(name)
            })
        };
        match action {
            // A retired machine is no node any more.
            Action::Discard(_) | Action::Destroy(_) => action.host_name().is_none_or(|name| {
                observed.machine(name).is_some() && !self.created.contains(name) && !is_given_up(name)
            }),
            // An agent without a machine would return.
            Action::RemoveNodeTags(step) => step.host_names.iter().any(|name| {
                let has_served = observed.node(desired.cluster(), name).is_some_and(|node| node.has_served());
                has_served && observed.machine(name).is_none() && !is_given_up(name)
            }),
            _ => true,
        }
    }

    fn widens_access(&self, action: &Action) -> bool {
        let Self { planned: Planned { desired, observed, .. }, ssh_ports, .. } = self;
        let is_open = |ports: OpenPortRange| {
            let open = observed.firewall_rules.iter().filter_map(|rule| rule.open_ports.clone());
            missing_ports(&[ports], &open.collect::<Vec<_>>()).is_empty()
        };
        match action {
            // A narrower rule can replace another rule. A further node gets its SSH port for those who reach the first master.
            Action::OpenPorts(step) => {
                let opening = &step.opening;
                let port = desired.spec.access.first_master_port;
                // The agents have one range of ports, which includes the ports of removed agents.
                let is_among_agents = opening.first >= desired.spec.access.first_agent_port
                    && ssh_ports.range(opening.last..).next().is_some_and(|(_, role)| *role == Role::Agent);
                let is_ssh = ssh_ports.contains_key(&opening.last) || is_among_agents;
                let of_master = OpenPortRange { first: port, last: port, ..opening.clone() };
                // A new rule of an ACL list can come before a denial.
                opening.sources.iter().any(|range| observed.changes_of_others.denies_ssh(range))
                    || !(is_open(opening.clone()) || is_ssh && is_open(of_master))
            }
            // In a VPC, the rule itself has the sources.
            Action::CreateLoadBalancerRule(step) => {
                let earlier = observed
                    .load_balancer_rules
                    .iter()
                    .filter(|rule| Some(&rule.id) == step.replaces.as_ref());
                let earlier = earlier.flat_map(|rule| &rule.sources);
                step.sources.iter().any(|source| !earlier.clone().any(|open| open.contains(source)))
            }
            // The agents were reached only through the masters so far.
            Action::CreatePortForwardingRule(step) => {
                let is_of_agent = |port| ssh_ports.get(&port) == Some(&Role::Agent);
                observed.was_set_up(&step.host_name)
                    && !self.created.contains(step.host_name.as_str())
                    && is_of_agent(step.public_port)
                    && !observed.port_forwarding_rules.iter().any(|rule| is_of_agent(rule.public_ports.0))
            }
            _ => true,
        }
    }
}
