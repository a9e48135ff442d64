//! Resources in the cluster's network that the file does not mention. A plan reports them, and removes them
//! with `--prune`.

use std::collections::BTreeMap;

use cloudstack::Id;

use super::{Prerequisites, image_builds::ImageBuilds};
use crate::{
    desired::Desired,
    plan::{Drift, DriftEntry, Plan},
    state::{Observed, PublicAddress, RuleLabel},
    steps::{Action, Discard, ReleaseAddress, RemoveMember, RemoveRule, RuleKind},
};

/// An unmanaged resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct UnmanagedItem {
    pub(super) kind: UnmanagedKind,
    /// Text that a plan shows.
    pub(super) text: String,
    /// The kind of rule, if the resource is a rule or a member of a rule.
    label: Option<RuleLabel>,
}

/// An unmanaged resource that `--prune` keeps.
#[derive(Clone, Debug)]
struct ProtectedItem {
    label: Option<RuleLabel>,
    text: String,
    why: &'static str,
}

/// Kind and id of an unmanaged resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum UnmanagedKind {
    Rule {
        kind: RuleKind,
        id: Id,
    },
    /// A machine that is assigned to one of the cluster's load balancer rules and is not a master.
    Member {
        machine: Id,
        rule: Id,
        public_port: u16,
    },
    /// A public address other than the source NAT address.
    Address(Id),
    Machine {
        id: Id,
        name: String,
    },
}

/// Unmanaged resources of a cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Unmanaged {
    /// Resources that `--prune` removes.
    removable: Vec<UnmanagedItem>,
    /// Resources that `--prune` keeps, with the reason.
    protected: Vec<ProtectedItem>,
}

/// Steps that remove unmanaged resources.
#[derive(Clone, Debug, Default)]
pub(super) struct PruneSteps<'a> {
    /// Steps that remove rules.
    pub(super) rules: Vec<usize>,
    /// Removed firewall rules with their steps.
    pub(super) firewall: BTreeMap<&'a Id, usize>,
}

impl Unmanaged {
    pub(super) fn add(&mut self, kind: UnmanagedKind, text: String) {
        self.removable.push(UnmanagedItem { kind, text, label: None });
    }

    /// Adds a rule, or a member of a rule.
    pub(super) fn add_rule(&mut self, kind: UnmanagedKind, label: RuleLabel, details: &str) {
        self.removable.push(UnmanagedItem { kind, text: label.describe(details), label: Some(label) });
    }

    /// Adds a resource that `--prune` keeps.
    pub(super) fn add_protected(&mut self, text: String, why: &'static str) {
        self.protected.push(ProtectedItem { label: None, text, why });
    }

    /// Adds a rule that `--prune` keeps.
    pub(super) fn add_protected_rule(&mut self, label: RuleLabel, details: &str, why: &'static str) {
        self.protected.push(ProtectedItem { label: Some(label), text: label.describe(details), why });
    }

    /// Adds public addresses that the cluster does not use.
    pub(super) fn add_addresses(&mut self, observed: &Observed, builds: &ImageBuilds<'_>) {
        let ours = observed.public_address().map(|address| &address.id);
        // CloudStack does not release the source NAT address.
        let unused = |address: &&PublicAddress| !address.source_nat && Some(&address.id) != ours;
        for address in observed.public_addresses.iter().filter(unused) {
            let text = format!("public address {}", address.address);
            if builds.has_address(&address.id) {
                self.add_protected(text, ImageBuilds::NOTE)
            } else {
                self.add(UnmanagedKind::Address(address.id.clone()), text)
            }
        }
    }

    /// Reports the resources as drift.
    pub(super) fn describe(&self, desired: &Desired, plan: &mut Plan) {
        let mut add_drift = |label: Option<RuleLabel>, text: &str, note: &str| {
            let drift = Drift::unmanaged(text, note);
            plan.drift.push(match label {
                Some(label) => DriftEntry::Rule { label, drift },
                None => DriftEntry::Other(drift),
            });
        };
        for ProtectedItem { label, text, why } in &self.protected {
            add_drift(*label, text, why);
        }
        if desired.changes.prune {
            return;
        }
        for UnmanagedItem { kind, text, label } in &self.removable {
            let note = match kind {
                UnmanagedKind::Machine { .. } => "not part of this cluster; kept (`--prune` destroys it)",
                UnmanagedKind::Member { .. } => "not a master; kept (`--prune` removes it from the rule)",
                UnmanagedKind::Rule { .. } | UnmanagedKind::Address(_) => {
                    "not in the file; kept (`--prune` removes it)"
                }
            };
            add_drift(*label, text, note);
        }
    }

    /// Adds steps that remove rules. They run first, since these rules can conflict with the cluster's own.
    pub(super) fn remove_rules(
        &self,
        desired: &Desired,
        before: &Prerequisites,
        plan: &mut Plan,
    ) -> PruneSteps<'_> {
        let mut removed = PruneSteps::default();
        for UnmanagedItem { kind, text, .. } in self.pruned(desired) {
            let action = match kind {
                UnmanagedKind::Rule { kind: rule, id } => {
                    Action::RemoveRule(RemoveRule { rule: *rule, id: id.clone(), text: text.clone() })
                }
                // CloudStack removes a destroyed machine from its load balancer rules.
                UnmanagedKind::Member { machine, rule, public_port } if !self.removes_machine(machine) => {
                    Action::RemoveMember(RemoveMember {
                        public_port: *public_port,
                        rule: rule.clone(),
                        machine: machine.clone(),
                        text: text.clone(),
                    })
                }
                _ => continue,
            };
            let step = plan.add(action, before.network.clone(), []);
            removed.rules.push(step);
            if let UnmanagedKind::Rule { kind: RuleKind::Firewall, id } = kind {
                removed.firewall.insert(id, step);
            }
        }
        removed
    }

    /// Lists the resources that the command removes.
    fn pruned(&self, desired: &Desired) -> &[UnmanagedItem] {
        if desired.changes.prune { &self.removable } else { &[] }
    }

    fn removes_machine(&self, machine: &Id) -> bool {
        self.removable
            .iter()
            .any(|foreign| matches!(&foreign.kind, UnmanagedKind::Machine { id, .. } if id == machine))
    }

    /// Adds steps that remove addresses and machines. An address is released after its rules are removed.
    pub(super) fn remove_others(
        &self,
        desired: &Desired,
        before: &Prerequisites,
        rules: &[usize],
        plan: &mut Plan,
    ) {
        for UnmanagedItem { kind, text, .. } in self.pruned(desired) {
            match kind {
                UnmanagedKind::Rule { .. } | UnmanagedKind::Member { .. } => {}
                UnmanagedKind::Address(id) => {
                    let action = ReleaseAddress { id: id.clone(), text: text.clone() };
                    plan.add(action, before.network.iter().chain(rules).copied().collect::<Vec<_>>(), []);
                }
                UnmanagedKind::Machine { id, name } => {
                    let why = "not part of this cluster".to_owned();
                    let action = Discard { host_name: name.clone(), machine: id.clone(), why };
                    plan.add(action, before.network.clone(), []);
                }
            }
        }
    }
}
