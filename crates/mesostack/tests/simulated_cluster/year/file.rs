//! The settings of mesostack.toml that change during the year.

use std::sync::LazyLock;

use mesostack_cluster::OperatorKey;

use crate::{
    from_repository::TASKS,
    masters_runs::REPOSITORY,
    operators::{file_with, new_key},
    shared_network::SHARED_NETWORK,
};

/// The key of the operator who is added and removed.
pub(super) static EVE: LazyLock<OperatorKey> = LazyLock::new(new_key);
/// The range that is added to `access.allow` and removed.
pub(super) const OFFICE: &str = "10.0.0.0/8";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct File {
    pub(super) agents: u16,
    /// The agents of the group `db`. With 0, the file has no such group.
    pub(super) db_agents: u16,
    /// The maximum of the group `web`. With 0, the file has no such group.
    pub(super) max_web_agents: u16,
    pub(super) daily: u64,
    pub(super) allows_office: bool,
    pub(super) lists_eve: bool,
    pub(super) prevents_destroy: bool,
    pub(super) has_repository: bool,
    pub(super) has_shared_network: bool,
    /// True if the file has the teams and the users of the stored run.
    pub(super) has_teams: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Edit {
    Agents(u16),
    DbAgents(u16),
    MaxWebAgents(u16),
    Daily(u64),
    AllowOffice(bool),
    ListEve(bool),
    PreventDestroy(bool),
    Repository(bool),
}

impl File {
    pub(super) const FIRST: Self = Self {
        agents: 1,
        db_agents: 0,
        max_web_agents: 0,
        daily: 0,
        allows_office: true,
        lists_eve: true,
        prevents_destroy: false,
        has_repository: false,
        has_shared_network: false,
        has_teams: false,
    };

    pub(super) fn edit(&mut self, edit: Edit) {
        match edit {
            Edit::Agents(count) => self.agents = count,
            Edit::DbAgents(count) => self.db_agents = count,
            Edit::MaxWebAgents(count) => self.max_web_agents = count,
            Edit::Daily(count) => self.daily = count,
            Edit::AllowOffice(value) => self.allows_office = value,
            Edit::ListEve(value) => self.lists_eve = value,
            Edit::PreventDestroy(value) => self.prevents_destroy = value,
            Edit::Repository(value) => self.has_repository = value,
        }
    }

    /// Returns the less safe value of each setting. An unfinished run can leave the value of either file.
    pub(super) fn or_weaker(self, other: Self) -> Self {
        Self {
            agents: self.agents.min(other.agents),
            db_agents: self.db_agents.min(other.db_agents),
            max_web_agents: self.max_web_agents.min(other.max_web_agents),
            daily: self.daily.min(other.daily),
            allows_office: self.allows_office || other.allows_office,
            lists_eve: self.lists_eve || other.lists_eve,
            prevents_destroy: self.prevents_destroy && other.prevents_destroy,
            ..self
        }
    }

    pub(super) fn text(self, own_key: &OperatorKey) -> String {
        let mut operators = vec![("ada", own_key)];
        if self.lists_eve {
            operators.push(("eve", &EVE));
        }
        let mut text = file_with(self.agents, &operators) + "agent_data_disk = '10GB'\n";
        if !self.allows_office {
            text = text.replace(&format!(", \"{OFFICE}\""), "");
        }
        if self.prevents_destroy {
            text += "prevent_destroy = true\n";
        }
        if self.max_web_agents > 0 {
            // A run of the watcher lasts several times as long.
            text += "shrink_after = '30s'\n[[cluster.group]]\nname = 'web'\ndata_disk = 'none'\nagents = 1\n";
            text += &format!("max_agents = {}\n", self.max_web_agents);
        }
        if self.db_agents > 0 {
            text += &format!("[[cluster.group]]\nname = 'db'\nagents = {}\n", self.db_agents);
        }
        text += &format!("[snapshots]\ndaily = {}\n", self.daily);
        if self.has_repository {
            text += REPOSITORY;
        }
        if self.has_teams {
            text += TASKS;
        }
        if self.has_shared_network {
            text += SHARED_NETWORK;
        }
        text
    }
}
