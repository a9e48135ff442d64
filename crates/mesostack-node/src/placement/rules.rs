//! The inputs of the forecast beside the agents and the definitions: quotas, and the settings of Mesos and Marathon.

use mesos::{AgentCapacity, Instance, RoleQuotas, RunSpec};
use mesostack_config::{ProgramFlags, Spec, Team};
use serde::{Deserialize, Serialize};

use super::{UNRESERVED, quotas::top_level};
use crate::data::volume_placement::ClosedAgents;

/// The quotas together with the settings of Mesos and Marathon. Marathon's API does not show these settings.
#[derive(Clone, Debug)]
pub struct Rules<'a> {
    pub(super) quotas: &'a RoleQuotas,
    /// True if Mesos offers agents with GPUs to Marathon.
    pub(super) offers_gpu_agents: bool,
    /// True if unused GPUs keep tasks without GPUs from an agent, unless a label says otherwise.
    pub(super) restricts_gpu_agents: bool,
    pub(super) accepts_unreserved_by_default: bool,
    pub(super) accepts_reserved_by_default: bool,
    pub(super) closed_to_volumes: ClosedAgents<'a>,
    pub(super) closes_root_disks: bool,
    teams: &'a [Team],
    /// The teams whose quotas have no limits.
    pub(super) lifted: &'a [Team],
}

/// The settings of mesostack.toml that matter to an instance with volumes. The masters tell them to clients that lack the file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SharedRules {
    offers_gpu_agents: bool,
    restricts_gpu_agents: bool,
    groups_closed_to_volumes: Vec<Option<String>>,
    agents_closed_to_volumes: Vec<String>,
    closes_root_disks: bool,
}

impl SharedRules {
    pub fn of(file: &Spec) -> Self {
        let quotas = RoleQuotas::new();
        let rules = Rules::new(&quotas, file);
        let ClosedAgents { groups, host_names } = rules.closed_to_volumes;
        Self {
            offers_gpu_agents: rules.offers_gpu_agents,
            restricts_gpu_agents: rules.restricts_gpu_agents,
            groups_closed_to_volumes: groups.into_iter().map(|group| group.map(str::to_owned)).collect(),
            agents_closed_to_volumes: host_names.to_vec(),
            closes_root_disks: rules.closes_root_disks,
        }
    }

    pub fn with_quotas<'a>(&'a self, quotas: &'a RoleQuotas) -> Rules<'a> {
        Rules {
            offers_gpu_agents: self.offers_gpu_agents,
            restricts_gpu_agents: self.restricts_gpu_agents,
            closed_to_volumes: ClosedAgents {
                groups: self.groups_closed_to_volumes.iter().map(Option::as_deref).collect(),
                host_names: &self.agents_closed_to_volumes,
            },
            closes_root_disks: self.closes_root_disks,
            ..Rules::without_file(quotas)
        }
    }
}

impl<'a> Rules<'a> {
    /// Returns the rules with the settings of mesostack.toml.
    pub fn new(quotas: &'a RoleQuotas, file: &'a Spec) -> Self {
        Self {
            closed_to_volumes: ClosedAgents::of(file),
            closes_root_disks: file.closes_root_disks(),
            teams: &file.teams,
            ..Self::with_flags(quotas, &file.program_flags)
        }
    }

    /// Returns the rules with the default settings, for a caller without mesostack.toml.
    pub fn without_file(quotas: &'a RoleQuotas) -> Self {
        Self::with_flags(quotas, &ProgramFlags::default())
    }

    /// Returns the rules for instances that replace those on deactivated agents. The masters lift the teams' quotas meanwhile.
    #[must_use]
    pub fn for_moves(self) -> Self {
        Self { lifted: self.teams, ..self }
    }

    fn with_flags(quotas: &'a RoleQuotas, flags: &ProgramFlags) -> Self {
        let features = flags.marathon.text("enable_features").unwrap_or_default();
        let default_roles = flags.marathon.text("accepted_resource_roles_default_behavior");
        Self {
            quotas,
            offers_gpu_agents: features.split(',').any(|feature| feature.trim() == "gpu_resources")
                || flags.master.text("filter_gpu_resources") == Some("false"),
            restricts_gpu_agents: flags.marathon.text("gpu_scheduling_behavior") != Some("unrestricted"),
            accepts_unreserved_by_default: default_roles != Some("reserved"),
            accepts_reserved_by_default: default_roles != Some("unreserved"),
            closed_to_volumes: ClosedAgents::default(),
            closes_root_disks: false,
            teams: &[],
            lifted: &[],
        }
    }
}

/// Returns the role whose offers an application or a pod uses.
pub fn role_of(spec: &RunSpec) -> &str {
    let accepted = || spec.needs.roles.iter().find(|role| *role != UNRESERVED);
    spec.needs.role.as_ref().or_else(accepted).map_or(UNRESERVED, String::as_str)
}

/// Takes one instance out of the consumed quota of its role. Reserved resources stay consumed.
pub fn release_quota(quotas: &mut RoleQuotas, agents: &[AgentCapacity], spec: &RunSpec, instance: &Instance) {
    let role = role_of(spec);
    let Some(quota) = quotas.get_mut(top_level(role)) else { return };
    let agent = agents.iter().find(|agent| agent.agent.id == instance.agent_id);
    let reserved = agent.and_then(|agent| agent.used_reservations.get(role));
    let unreserved = spec.needs.amounts - reserved.copied().unwrap_or_default();
    quota.consumed = quota.consumed - unreserved;
}
