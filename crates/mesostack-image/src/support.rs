//! The end of the support of a node's release, from the dates that the distribution publishes in `distro-info-data`.

use jiff::civil::Date;
use mesostack_node::{NodeEndpoint, SshNodes};
use tokio::time::{Instant, timeout_at};

use crate::{
    manifest::{self, Manifest},
    recipe::SUPPORT,
};

/// A release whose support has ended, or ends within half a year.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndingSupport {
    /// Name of the release, such as `Debian 12`.
    pub release: String,
    pub last_day: Date,
}

/// Reads a node's manifest and the end of its support with one command. Returns `None` without an answer by `deadline`.
pub async fn with_manifest(
    nodes: &SshNodes,
    at: &NodeEndpoint,
    deadline: Instant,
) -> Option<(Manifest, Option<EndingSupport>)> {
    let script = format!("{SUPPORT}echo \"until $(ending_support)\"\ncat {}", manifest::PATH);
    let text =
        timeout_at(deadline, nodes.output_as_root(at, "reading the manifest", &script, deadline)).await;
    let text = text.ok()?.ok()?;
    let (support, manifest) = text.split_once('\n')?;
    Some((Manifest::parse(manifest).ok()?, parse(support)))
}

fn parse(line: &str) -> Option<EndingSupport> {
    let (day, release) = line.strip_prefix("until ")?.split_once(' ')?;
    Some(EndingSupport { release: release.escape_debug().to_string(), last_day: day.parse().ok()? })
}
