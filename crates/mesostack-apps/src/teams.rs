//! The definitions in a team's group, as the gateway completes or refuses them.
//!
//! The gateway does the same with each request of a team's login. `apps` asks it first, so that a plan compares what Marathon
//! would store, a dry run has the same refusal, and an operator's deployment gets the same defaults.

use std::collections::BTreeMap;

use mesos::{DefinitionKind, StoredDefinitions};
use mesostack_messages::ErrorContext;
use mesostack_node::{PageError, read_page, teams::TEAMS_PATH};
use miette::Result;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Action, Change, Client, Definition, PlannedCalls, Refusal, client::soon};

/// The teams that a login can deploy to.
#[derive(Default, Deserialize)]
pub(super) struct Teams {
    teams: Vec<String>,
    /// True for a team's own login.
    #[serde(default)]
    is_confined: bool,
}

impl Teams {
    /// Returns true if the id is in a team's group.
    pub(super) fn have(&self, id: &str) -> bool {
        self.teams.iter().any(|team| id.starts_with(&format!("/{team}/")))
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Judgement {
    Completed {
        definitions: Vec<Value>,
        privileged: BTreeMap<String, String>,
    },
    Refused(Excess),
    /// The new tasks of an entry with `replaces_tasks` would wait for ever.
    LacksRoom(Excess),
}

#[derive(Deserialize)]
struct Excess {
    id: String,
    field: String,
    problem: String,
    advice: String,
}

impl Excess {
    fn refusal(self) -> Refusal {
        Refusal::of_gateway(self.id, self.field, &self.problem, &self.advice)
    }
}

impl Client {
    /// Returns true if this client has the login of a team.
    ///
    /// # Errors
    /// The gateway does not answer.
    pub async fn is_of_team(&self) -> Result<bool> {
        Ok(self.teams().await?.is_confined)
    }

    /// Checks that the share of a team's login has room for the new tasks that replace old ones.
    pub(super) async fn check_room_for_new_tasks(&self, planned: &PlannedCalls) -> Result<()> {
        // An operator's client has masters.
        if !self.masters.is_empty()
            || !planned.changes.iter().any(Change::restarts_tasks)
            || !self.is_of_team().await?
        {
            return Ok(());
        }
        // The plan has no definitions for a restart or a removal.
        let needs_stored =
            planned.changes.iter().any(|one| one.action == Action::Restart || one.is_removal());
        let stored = if needs_stored { self.stored().await? } else { StoredDefinitions::default() };
        let entry = |change: &Change| {
            let kind = if change.kind == DefinitionKind::Pod.name() {
                DefinitionKind::Pod
            } else {
                DefinitionKind::App
            };
            let definition = planned.after.get(kind, &change.id).or(stored.get(kind, &change.id))?;
            Some(json!({
                "kind": change.kind, "definition": definition,
                "replaces_tasks": change.restarts_tasks(), "is_removed": change.is_removal(),
            }))
        };
        let mut changes =
            Vec::from_iter(planned.changes.iter().filter(|one| one.has_effect() && !one.is_of_group()));
        // A removal makes room for the other changes.
        changes.sort_by_key(|one| !one.is_removal());
        match self.judge(&changes.into_iter().filter_map(entry).collect()).await? {
            Judgement::LacksRoom(excess) => Err(excess.refusal().into()),
            // The plan has judged all else, in the form that the gateway will get.
            Judgement::Completed { .. } | Judgement::Refused(_) => Ok(()),
        }
    }

    async fn judge(&self, entries: &Value) -> Result<Judgement> {
        let judgement = self.gateway.marathon.post_to_page(TEAMS_PATH, entries, soon()).await;
        judgement.context("could not let the gateway check the definitions")
    }

    pub(super) async fn teams(&self) -> Result<&Teams> {
        let reading = async || match read_page(&self.gateway.marathon, TEAMS_PATH, soon()).await {
            Err(PageError::OutdatedNodes) => Ok(Teams::default()),
            answer => answer.context("could not ask the gateway for the teams"),
        };
        self.teams.get_or_try_init(reading).await
    }

    /// Gives earlier definitions the defaults that a team's login gets. An operator can return to a definition from before the limits.
    pub(super) async fn complete_for_return(&self, definitions: &mut [Definition]) -> Result<()> {
        if self.is_of_team().await? {
            self.complete_for_teams(definitions).await?;
        }
        Ok(())
    }

    /// Gives the definitions in teams' groups their defaults, such as the team's user.
    /// Returns the reason for each definition of an operator that gets no defaults, by id.
    ///
    /// # Errors
    /// A definition exceeds the limits of this login, or the gateway does not answer.
    pub(super) async fn complete_for_teams(
        &self,
        definitions: &mut [Definition],
    ) -> Result<BTreeMap<String, String>> {
        let teams = self.teams().await?;
        let is_of_team =
            |definition: &&mut Definition| definition.members().iter().any(|one| teams.have(&one.id));
        let mut of_teams = definitions.iter_mut().filter(is_of_team).collect::<Vec<_>>();
        if of_teams.is_empty() {
            return Ok(BTreeMap::new());
        }
        let entries =
            of_teams.iter().map(|one| json!({ "kind": one.kind.name(), "definition": one.json })).collect();
        match self.judge(&entries).await? {
            Judgement::Completed { definitions: completed, privileged } => {
                for (definition, json) in of_teams.iter_mut().zip(completed) {
                    definition.json = json;
                }
                Ok(privileged)
            }
            Judgement::Refused(excess) | Judgement::LacksRoom(excess) => Err(excess.refusal().into()),
        }
    }
}
