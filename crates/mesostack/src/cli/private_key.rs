//! The operator's private key, which can have a passphrase.

use std::path::Path;

use mesostack::{cluster::find_key, export::shell_quote};
use remote::{Identity, KeyError, OpenSshObstacle, ask_passphrase};

use super::{report::ErrorContext, run::Run};

/// Number of times that a passphrase is asked for.
const ATTEMPTS: usize = 3;

/// Loads the private key at `path`; none if the file does not exist. A key with a passphrase is used through the SSH agent, or
/// its passphrase is asked for on the terminal.
pub(super) async fn load(run: &Run, path: &Path) -> miette::Result<Option<Identity>> {
    let mut result = find_key(path);
    if matches!(result, Err(KeyError::Encrypted { .. })) {
        if let Some(identity) = Identity::in_agent(path).await {
            return Ok(Some(identity));
        }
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
    result.context("the private key cannot be used")
}

/// Says that OpenSSH cannot read the file of this key, and what to do. Returns `None` if it can.
pub(super) fn openssh_remark(identity: &Identity, path: &Path) -> Option<String> {
    let (reason, can_be_converted) = match identity.openssh_obstacle(path)? {
        OpenSshObstacle::Putty => ("it is in PuTTY's format", true),
        OpenSshObstacle::LineEnds => ("its line ends are not those of Unix", true),
        OpenSshObstacle::Ed25519Pem => {
            ("it is an Ed25519 key in PEM, which only some new versions know", false)
        }
        OpenSshObstacle::Text => ("it does not begin with the key, or is not in UTF-8", false),
    };
    let shown = path.display();
    let advice = if can_be_converted {
        let (old, new) = (shown.to_string(), path.with_extension("openssh").display().to_string());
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
