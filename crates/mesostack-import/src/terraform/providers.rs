//! Providers: which one a resource uses, and the cloud that it names.

use hcl::Expression;

use super::{
    machines::Machines,
    module::{Evaluated, Resource},
};
use crate::{
    evaluation::Record,
    explain::propose_setting,
    proposal::Proposal,
    secrets::{hide_keys, take_keys},
    syntax::{Attribute, Block},
    variables::Environment,
};

/// The provider of a resource.
#[derive(Clone)]
pub(super) enum Provider {
    /// The alias of one that a calling module can have. The default one has "".
    Named(String),
    Found(Record),
}

impl Provider {
    /// Returns the provider that a resource names.
    pub(super) fn of(resource: &Block) -> Self {
        Self::Named(resource.body.value("provider").map(|name| alias(&name.expression)).unwrap_or_default())
    }
}

/// Returns `lab` for `cloudstack.lab`, which old files have in quotes.
fn alias(name: &impl ToString) -> String {
    let name = name.to_string();
    let name = name.trim_matches(['"', '$', '{', '}']);
    name.strip_prefix("cloudstack.").unwrap_or_default().to_owned()
}

fn alias_of(provider: &Record) -> String {
    provider.text(&["alias"]).unwrap_or_default()
}

/// Replaces the names of providers in a called module by those of the calling one.
pub(super) fn rename(call: &Block, resources: &mut [Resource]) {
    let Some(Attribute { expression: Expression::Object(names), .. }) = call.body.value("providers") else {
        return;
    };
    for resource in resources {
        let Provider::Named(inner) = &resource.provider else { continue };
        let outer = names.iter().find(|(name, _)| alias(name) == *inner);
        if let Some((_, outer)) = outer {
            resource.provider = Provider::Named(alias(outer));
        }
    }
}

/// Finds the providers that a module itself has.
pub(super) fn find(providers: &[Record], resources: &mut [Resource]) {
    for resource in resources {
        let Provider::Named(name) = &resource.provider else { continue };
        if let Some(provider) = providers.iter().find(|provider| alias_of(provider) == *name) {
            resource.provider = Provider::Found(provider.clone());
        }
    }
}

/// Proposes address, profile and keys of the provider that the cluster's machines use, or else of the default one.
pub(super) fn propose(
    evaluated: &Evaluated,
    machines: &Machines<'_>,
    environment: Environment<'_>,
    proposal: &mut Proposal,
) {
    let used = evaluated.resources.iter().find(|resource| machines.has_some_of(resource));
    let chosen = match used.map(|resource| &resource.provider) {
        Some(Provider::Found(provider)) => Some(provider),
        Some(Provider::Named(_)) => None,
        None => evaluated.providers.iter().find(|provider| alias_of(provider).is_empty()),
    };
    let is_chosen = |provider: &Record| {
        chosen.is_some_and(|one| one.place == provider.place && alias_of(one) == alias_of(provider))
    };
    for provider in evaluated.providers.iter().filter(|provider| !is_chosen(provider)) {
        hide_keys(provider, proposal);
        let text = "provider: the cluster's machines use another one, so this one is not carried over";
        proposal.remark(Some(&provider.place), text);
    }
    let Some(provider) = chosen else { return };
    take_keys(provider, environment, proposal);
    propose_setting(provider, &["api_url"], "cloud.api_url", proposal);
    propose_setting(provider, &["profile"], "cloud.profile", proposal);
}
