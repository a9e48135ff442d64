//! The checksum of ClusterD's package from an archive whose key has expired. GnuPG verifies the archive's signature, in the
//! script that the build machine runs too.

use std::{io, process::Stdio, time::Duration};

use futures::future::join_all;
use mesostack_config::without_passwords;
use mesostack_node::Script;
use tokio::{fs, process::Command, time::timeout};

use super::{archive::Suite, judge::WantedSources};
use crate::recipe::{EXPIRED_KEY, marathon_key};

const TIME_LIMIT: Duration = Duration::from_secs(60);

/// The outcome of the script for one suite, with its output.
enum Verification {
    Passed { advice: String },
    Refused { reason: String },
}

/// Replaces `help` by the complete lines for the suites that pass the verification. Adds the reason for each other suite.
pub(super) async fn add_checksums(
    help: &mut String,
    wanted: WantedSources<'_>,
    key: &[u8],
    suites: &[Suite],
) {
    let mut verified = Vec::new();
    let mut refusals = Vec::new();
    for outcome in join_all(suites.iter().map(|suite| verify(wanted, key, *suite))).await {
        match outcome {
            Ok(Verification::Passed { advice }) => verified.push(advice),
            Ok(Verification::Refused { reason }) => refusals.push(reason),
            Err(error) => refusals.push(format!("the archive's signature could not be checked: {error}")),
        }
    }
    if !verified.is_empty() {
        *help = verified.join(". Or, ");
    }
    help.extend(refusals.iter().map(|reason| format!("; {reason}")));
}

/// Verifies the signature of a suite.
async fn verify(
    WantedSources { archive, marathon, .. }: WantedSources<'_>,
    key: &[u8],
    suite: Suite,
) -> io::Result<Verification> {
    // Only its owner can read the script, whose address of the archive can have a password.
    let key_file = tempfile::NamedTempFile::new()?;
    let script_file = tempfile::NamedTempFile::new()?;
    let script = Script::default()
        .variable("CLUSTERD_KEY_FILE", key_file.path().display())
        .variables(&[("CLUSTERD_KEY", &archive.fingerprint), ("CLUSTERD_VERSION", &archive.version)])
        .variable("MARATHON_KEY", marathon_key(marathon))
        .text(EXPIRED_KEY)
        .command([
            "offer_package",
            &format!("{}/{}", archive.base_url, suite.folder),
            suite.name,
            "amd64",
            "arm64",
        ]);
    fs::write(&key_file, key).await?;
    fs::write(&script_file, script.into_text()).await?;
    let running =
        Command::new("bash").arg(script_file.path()).stdin(Stdio::null()).kill_on_drop(true).output();
    let output = timeout(TIME_LIMIT, running).await??;
    let printed = without_passwords(String::from_utf8_lossy(&output.stdout).trim());
    Ok(if output.status.success() {
        Verification::Passed { advice: printed }
    } else {
        Verification::Refused { reason: printed }
    })
}
