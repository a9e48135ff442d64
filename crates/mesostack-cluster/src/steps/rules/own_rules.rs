//! The end of an adopted cluster's dependence on rules that others made.

use std::net::Ipv4Addr;

use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::record::TagKind;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Removes the tag that keeps others' rules and names their public address. The cluster's address is the source NAT
/// address then, and its firewall rules follow `access.allow`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OwnRules {
    /// The cluster's public address from then on.
    pub address: Ipv4Addr,
    /// The address that the cluster leaves, if it is another one.
    pub left: Option<Ipv4Addr>,
}

impl StepKind for OwnRules {
    const KIND: &'static str = "own_rules";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        "own the rules".to_owned()
    }

    fn line(&self) -> Option<Line> {
        let Self { address, left } = self;
        let line = match left {
            Some(left) => format!(
                "public address {address} instead of {left}, which answers until `mesostack apply --prune` releases it"
            ),
            None => "firewall rules: from now on as `access.allow` says".to_owned(),
        };
        Some(Line::change(line))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.update_tags(work, &[], &[TagKind::AdoptedAddress.key()]).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.remove_tags(TagKind::AdoptedAddress);
    }
}
