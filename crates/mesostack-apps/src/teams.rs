//! The definitions in a team's group, as the gateway completes or refuses them.
//!
//! The gateway does the same with each request of a team's login. `apps` asks it first, so that a plan compares what Marathon
//! would store, a dry run has the same refusal, and an operator's deployment gets the same defaults.

use std::collections::BTreeMap;

use mesostack_messages::ErrorContext;
use mesostack_node::teams::TEAMS_PATH;
use miette::Result;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Client, Definition, Refusal, client::soon};

#[derive(Deserialize)]
struct Teams {
    teams: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Judgement {
    Completed { definitions: Vec<Value>, privileged: BTreeMap<String, String> },
    Refused { id: String, field: String, problem: String, advice: String },
}

impl Client {
    /// Gives the definitions in teams' groups their defaults, such as the team's user.
    /// Returns the reason for each definition of an operator that gets no defaults, by id.
    ///
    /// # Errors
    /// A definition exceeds the limits of this login, or the gateway does not answer.
    pub(super) async fn complete_for_teams(
        &self,
        definitions: &mut [Definition],
    ) -> Result<BTreeMap<String, String>> {
        let marathon = &self.gateway.marathon;
        let teams = match marathon.page::<Teams>(TEAMS_PATH, soon()).await {
            // Without teams, Marathon gets the request. The filters of earlier releases refuse it.
            Err(mesos::Error::Status { status: 403 | 404 | 500, .. }) => return Ok(BTreeMap::new()),
            answer => answer.context("could not ask the gateway for the teams")?.teams,
        };
        let is_of_team = |definition: &&mut Definition| {
            let has_team =
                |one: Definition| teams.iter().any(|team| one.id.starts_with(&format!("/{team}/")));
            definition.members().into_iter().any(has_team)
        };
        let mut of_teams = definitions.iter_mut().filter(is_of_team).collect::<Vec<_>>();
        if of_teams.is_empty() {
            return Ok(BTreeMap::new());
        }
        let entries =
            of_teams.iter().map(|one| json!({ "kind": one.kind.name(), "definition": one.json })).collect();
        let judgement = marathon.post_to_page(TEAMS_PATH, &entries, soon()).await;
        match judgement.context("could not let the gateway check the definitions")? {
            Judgement::Completed { definitions: completed, privileged } => {
                for (definition, json) in of_teams.iter_mut().zip(completed) {
                    definition.json = json;
                }
                Ok(privileged)
            }
            Judgement::Refused { id, field, problem, advice } => {
                Err(Refusal::of_gateway(id, field, &problem, &advice).into())
            }
        }
    }
}
