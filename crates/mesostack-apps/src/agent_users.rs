//! The agents' answers about the user of a definition.

use std::{collections::BTreeSet, net::Ipv4Addr};

use futures::{Stream, StreamExt, stream};
use mesostack_config::lengthened;
use mesostack_messages::UserError;
use mesostack_node::one_line;
use serde::Deserialize;
use tokio::time::Instant;

use super::{
    Client,
    client::soon,
    tasks::{AGENT_TIMEOUT, MAX_AGENTS},
};

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(untagged)]
enum UserAnswer {
    /// The ids of the user and of its group.
    Ids(u32, u32),
    /// The answer for a missing user, and each answer of an agent that was set up by 0.1.8 or earlier.
    Exists(bool),
}

/// Returns true if a user's name can be a part of a path.
pub(super) fn is_plain(user: &str) -> bool {
    !user.is_empty() && user.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
}

impl Client {
    /// Refuses the definition with this id if each of these agents says that it lacks the user.
    pub(super) async fn check_user(
        &self,
        agents: &[Option<Ipv4Addr>],
        id: &str,
        user: &str,
    ) -> Result<(), UserError> {
        let is_missing =
            self.ask_for_user(agents, user).all(async |answer| answer == Some(UserAnswer::Exists(false)));
        if is_missing.await { Err(missing_user(id, user)) } else { Ok(()) }
    }

    /// Returns the value of Docker's parameter `user` for a user of the agents. Docker would look for a name in the image.
    ///
    /// # Errors
    /// No agent tells the ids, or the agents have different ids.
    pub(super) async fn docker_ids(&self, id: &str, user: &str) -> Result<String, UserError> {
        match user {
            "root" => return Ok("0:0".to_owned()),
            "nobody" => return Ok("65534:65534".to_owned()),
            _ if !is_plain(user) => return Err(missing_user(id, user)),
            _ => {}
        }
        let capacity = self.gateway.master.capacity(soon()).await.ok().and_then(|reply| reply.leading());
        let agents = capacity.iter().flat_map(|all| &all.agents);
        let agents = Vec::from_iter(agents.map(|one| one.agent.ip_address()));
        let answers = self.ask_for_user(&agents, user).collect::<Vec<_>>().await;
        let mut ids = BTreeSet::new();
        for answer in answers.iter().flatten() {
            if let UserAnswer::Ids(user, group) = answer {
                ids.insert(format!("{user}:{group}"));
            }
        }
        let (cause, next_step) = match (ids.pop_first(), ids.is_empty()) {
            (Some(only), true) => return Ok(only),
            (Some(_), false) => (
                "the agents have different ids for that user",
                "choose a new user, and add it to `users` in [tasks]",
            ),
            (None, _) if answers.contains(&Some(UserAnswer::Exists(false))) => {
                return Err(missing_user(id, user));
            }
            (None, _) => ("no agent has told its id", "check `mesostack status`, and run `mesostack apply`"),
        };
        Err(UserError::new(
            format!("Docker needs the id of the user {user} of {id}, and {cause}"),
            format!("{next_step}. Or write Docker's parameter `user` with the id into the definition"),
        ))
    }

    fn ask_for_user(
        &self,
        agents: &[Option<Ipv4Addr>],
        user: &str,
    ) -> impl Stream<Item = Option<UserAnswer>> {
        let ask = move |address: Option<Ipv4Addr>| async move {
            let agent = self.gateway.agent(address?);
            agent.page(&format!("/users/{user}"), Instant::now() + lengthened(AGENT_TIMEOUT)).await.ok()
        };
        stream::iter(agents.iter().copied()).map(ask).buffer_unordered(MAX_AGENTS)
    }
}

fn missing_user(id: &str, user: &str) -> UserError {
    UserError::new(
        format!("no agent can run {id}: the agents lack its user {}", one_line(user)),
        "add the user to `users` in [tasks] of mesostack.toml, and run `mesostack apply`",
    )
}
