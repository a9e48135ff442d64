//! Keys in the SSH agent that `SSH_AUTH_SOCK` names.

use std::time::Duration;

use russh::{
    client::{self, AuthResult},
    keys::{HashAlg, PublicKey, agent::client::AgentClient},
};
use tokio::time::timeout;

use crate::{Error, Target, session::PinnedHostKey};

/// Time limit for the list of keys. It needs no confirmation by the user.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// Lists the keys that the agent can sign with. There are none without an agent.
pub(crate) async fn keys() -> Vec<crate::PublicKey> {
    let listed =
        timeout(LIST_TIMEOUT, async { AgentClient::connect_env().await?.request_identities().await });
    let Ok(Ok(identities)) = listed.await else { return Vec::new() };
    identities.iter().map(|one| crate::PublicKey::from_public_key(one.public_key().into_owned())).collect()
}

/// Logs in with a signature of the agent.
pub(crate) async fn log_in(
    handle: &mut client::Handle<PinnedHostKey>,
    target: &Target,
    key: &PublicKey,
    hash: Option<HashAlg>,
) -> Result<AuthResult, Error> {
    let failed = |source: Box<dyn std::error::Error + Send + Sync>| Error::Protocol {
        target: target.to_string(),
        doing: "log in with the SSH agent",
        source,
    };
    let mut agent = AgentClient::connect_env().await.map_err(|error| failed(error.into()))?;
    let answer = handle.authenticate_publickey_with(&target.user, key.clone(), hash, &mut agent).await;
    answer.map_err(|error| failed(error.into()))
}
