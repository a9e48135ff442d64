//! The private key of the operator who runs the command. It can have a passphrase, or be in the SSH agent.

use std::path::Path;

use mesostack_cluster::find_key;
use mesostack_config::{Access, expand_path};
use mesostack_node::quote as shell_quote;
use remote::{Identity, KeyError, OpenSshObstacle, ask_passphrase};

use crate::cli::{run::Run, terminal::report::ErrorContext, usage::environment};

/// Number of times that a passphrase is asked for.
const ATTEMPTS: usize = 3;

/// Returns true if `access.operators` lists the key of this file.
fn is_listed(access: &Access, file: &Path) -> bool {
    public_key(file).is_some_and(|key| access.operator_with(&key).is_some())
}

/// Returns the public key of a file with a private key, without asking for a passphrase.
pub(crate) fn public_key(file: &Path) -> Option<String> {
    Identity::public_key_of(file).or_else(|| Some(Identity::load(file).ok()?.public_openssh()))
}

/// Returns true if the key in use is in the SSH agent, and `access.private_key` does not have that key behind a passphrase.
pub(super) fn is_only_in_agent(identity: &Identity, access: &Access) -> bool {
    let file = &access.private_key;
    let is_in_file = || {
        matches!(find_key(file), Err(KeyError::Encrypted { .. }))
            && (access.operators.is_empty() || is_listed(access, file))
    };
    identity.private_openssh().is_none() && !is_in_file()
}

/// Sets `access.private_key` to the file that the variable names. Without the variable, it chooses the first file with a listed key:
/// the file's own, or one of OpenSSH's default keys.
pub(crate) fn choose_file(access: &mut Access) -> miette::Result<()> {
    let defaults = ["~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa"].map(expand_path);
    let mut files = [access.private_key.clone()].into_iter().chain(defaults);
    let named = environment::path(environment::SSH_KEY)?.and_then(|path| std::path::absolute(path).ok());
    if let Some(named) = named {
        access.private_key = named;
    } else if !access.operators.is_empty()
        && let Some(listed) = files.find(|file| is_listed(access, file))
    {
        access.private_key = listed;
    }
    Ok(())
}

/// Finds a listed key in the SSH agent, if [`choose_file`] has found no file.
pub(crate) async fn listed_in_agent(access: &Access) -> Option<Identity> {
    let keys = access.operators.iter().filter_map(|one| one.key().cloned()).collect::<Vec<_>>();
    let is_named = environment::value(environment::SSH_KEY.name).is_some();
    if keys.is_empty() || is_named || is_listed(access, &access.private_key) {
        return None;
    }
    Identity::first_in_agent(&keys).await
}

/// Loads the operator's key; none if its file does not exist. A key with a passphrase is used through the SSH agent, or
/// its passphrase is asked for on the terminal.
pub(crate) async fn load(run: &Run, access: &Access) -> miette::Result<Option<Identity>> {
    if let Some(identity) = listed_in_agent(access).await {
        return Ok(Some(identity));
    }
    let path = access.private_key.as_path();
    let result = find_key(path);
    if matches!(
        result,
        Err(KeyError::Encrypted { .. } | KeyError::Public { .. } | KeyError::SecurityKey { .. })
    ) && let Some(identity) = Identity::in_agent(path).await
    {
        return Ok(Some(identity));
    }
    load_file(run, path).await?.context("the private key cannot be used")
}

/// Loads the key in a file, and asks for its passphrase on the terminal. Returns `None` if the file does not exist.
///
/// The inner error is a fault of the key, whose advice depends on the key's purpose.
pub(crate) async fn load_file(run: &Run, path: &Path) -> miette::Result<Result<Option<Identity>, KeyError>> {
    let mut result = find_key(path);
    if matches!(result, Err(KeyError::Encrypted { .. })) {
        for _ in 0..ATTEMPTS {
            run.progress.finish();
            let question = format!("Passphrase of {}:", path.display());
            let answer = run.until_interrupted(ask_passphrase(&question)).await?;
            let Some(passphrase) = answer.context("could not ask for the passphrase")? else { break };
            let file = path.to_owned();
            let loaded = tokio::task::spawn_blocking(move || Identity::load_encrypted(&file, &passphrase));
            result = loaded.await.context("could not decrypt the private key")?.map(Some);
            if !matches!(result, Err(KeyError::WrongPassphrase { .. })) {
                break;
            }
        }
    }
    Ok(result)
}

/// Says that OpenSSH cannot read the file of this key, and what to do. Returns `None` if it can.
pub(crate) fn openssh_remark(identity: &Identity, path: &Path) -> Option<String> {
    let obstacle = identity.openssh_obstacle(path)?;
    let reason = match obstacle {
        OpenSshObstacle::Putty => "it is in PuTTY's format",
        OpenSshObstacle::LineEnds => "its line ends are not those of Unix",
        OpenSshObstacle::Ed25519Pem => "it is an Ed25519 key in PEM, which only some new versions know",
        OpenSshObstacle::Text => "it does not begin with the key, or is not in UTF-8",
    };
    let can_be_converted = matches!(obstacle, OpenSshObstacle::Putty | OpenSshObstacle::LineEnds);
    let shown = path.display();
    let advice = if can_be_converted {
        let old = shown.to_string();
        let new = path.with_extension("openssh").display().to_string();
        format!(
            "`puttygen {} -O private-openssh -o {}` converts it for `access.private_key`; `mesostack ssh` works without that",
            shell_quote(&old),
            shell_quote(&new)
        )
    } else {
        "use `mesostack ssh` instead".to_owned()
    };
    Some(format!("OpenSSH cannot read {shown}: {reason}; {advice}"))
}
