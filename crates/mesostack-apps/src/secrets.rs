//! The secrets of a team's users, with the team's login.

use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{protection::SecretName, teams::SECRETS_PATH};
use miette::Result;
use serde::Deserialize;
use serde_json::{Value, json};
use url::form_urlencoded;

use super::{Client, client::soon};

/// The secrets of a team, without their values.
#[derive(Debug, Deserialize)]
pub struct ListedSecrets {
    /// The users of the team.
    pub users: Vec<String>,
    /// The number of bytes of each value, by `USER/NAME`.
    pub sizes: BTreeMap<String, usize>,
}

/// The result of a change.
#[derive(Debug, Deserialize)]
pub struct ChangedSecret {
    pub changed: bool,
    /// The agents that get the change only when they answer again.
    pub silent_agents: Vec<String>,
}

impl Client {
    /// Lists the secrets of this login's team.
    ///
    /// # Errors
    /// The login is not a team's, or the gateway does not answer.
    pub async fn secrets(&self) -> Result<ListedSecrets> {
        if !self.is_of_team().await? {
            let help = "an operator can run the command in a folder with mesostack.toml, or give the login's group limits";
            return Err(UserError::new("only the login of a team can manage secrets", help).into());
        }
        self.gateway.marathon.page(SECRETS_PATH, soon()).await.map_err(|error| {
            let help = "if the nodes have the programs of an earlier mesostack, an operator's `mesostack apply` updates them";
            UserError::new("could not list the team's secrets", help).caused_by(error).into()
        })
    }

    /// Gives these users a value, or removes their secret.
    ///
    /// # Errors
    /// The gateway refuses the change, or does not answer.
    pub async fn change_secret(
        &self,
        name: &SecretName,
        users: &BTreeSet<String>,
        value: Option<&[u8]>,
    ) -> Result<ChangedSecret> {
        let (action, body) = match value {
            Some(value) => ("set", json!({ "base64": BASE64_STANDARD.encode(value) })),
            None => ("remove", Value::Null),
        };
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(users.iter().map(|user| ("user", user)))
            .finish();
        let path = format!("{SECRETS_PATH}/{action}/{name}?{query}");
        let changed = self.gateway.marathon.post_to_page(&path, &body, soon()).await;
        changed.context(format!("could not {action} the secret {name}"))
    }
}
