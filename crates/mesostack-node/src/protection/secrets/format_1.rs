//! Format 1 of the masters' file with the secrets: masters and Marathon had the same passwords among themselves for ever.

use std::collections::BTreeMap;

use secrecy::SecretString;
use serde::Deserialize;

use super::{Authority, Logins, TaskSecrets};

#[derive(Deserialize)]
pub(super) struct Secrets {
    authority: Authority,
    #[serde(with = "super::super::secret_text")]
    zookeeper: SecretString,
    #[serde(with = "super::super::secret_text")]
    marathon: SecretString,
    generations: BTreeMap<u32, Passwords>,
}

#[derive(Deserialize)]
struct Passwords {
    #[serde(with = "super::super::secret_text")]
    gateway: SecretString,
    #[serde(with = "super::super::secret_text")]
    operator: SecretString,
    #[serde(with = "super::super::secret_text")]
    agent_operator: SecretString,
    #[serde(with = "super::super::secret_text")]
    agent: SecretString,
}

impl From<Secrets> for super::Secrets {
    fn from(Secrets { authority, zookeeper, marathon, generations }: Secrets) -> Self {
        let with_masters = |(generation, Passwords { gateway, operator, agent_operator, agent })| {
            let marathon = marathon.clone();
            let zookeeper = zookeeper.clone();
            (generation, super::Passwords { gateway, operator, agent_operator, agent, marathon, zookeeper })
        };
        let generations = generations.into_iter().map(with_masters).collect();
        Self { authority, generations, logins: Logins::default(), of_tasks: TaskSecrets::default() }
    }
}
