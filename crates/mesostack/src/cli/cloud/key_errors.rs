//! Errors about API keys that are missing or rejected, and about an API that does not answer. They point at the line of the file
//! that the keys or the address are from.

use std::error::Error;

use cloudstack::credentials;
use mesostack_cluster::{Unfinished, lease::LeaseError, refusal_advice};
use mesostack_config::{Credentials, Document, Mistake};

use super::connection_errors::explain;
use crate::cli::run::{Connected, Run};

/// Adds the line of the file to an error about API keys or the address of the API, and replaces an error that follows from a refused
/// login on the nodes. Returns other errors unchanged, and so the list of a run's failed steps.
pub(crate) fn locate_key_error(complaint: miette::Report, run: &Run) -> miette::Report {
    if let Some(refused) = run.logins.refusal_of_cluster()
        && !complaint.is::<Unfinished>()
    {
        return refused.into();
    }
    let Some(document) = run.document.get() else { return complaint };
    let problem = problem(&complaint, document).or_else(|| {
        // After an answer, the address is right, and the error has another cause.
        let connected = run.connected.get().filter(|connected| !connected.client.has_answered())?;
        address_problem(&complaint, document, connected)
    });
    match problem {
        Some(problem) => document.source.report(vec![problem]).into(),
        None => complaint,
    }
}

fn address_problem(
    complaint: &miette::Report,
    document: &Document,
    connected: &Connected,
) -> Option<Mistake> {
    let explanation = explain(cause::<cloudstack::Error>(complaint)?, connected.client.endpoint())?;
    let path = match document.spec.cloud.api_url {
        Some(_) => "cloud.api_url",
        None => credentials_key(&document.spec.cloud.credentials),
    };
    let message = format!("no CloudStack answers at {}: {}", connected.address, explanation.message);
    Some(document.source.problem(path, message).help(explanation.help))
}

fn problem(complaint: &miette::Report, document: &Document) -> Option<Mistake> {
    let path = credentials_key(&document.spec.cloud.credentials);
    if let Some(missing) = cause::<credentials::Error>(complaint) {
        let problem =
            document.source.problem(path, format!("could not get the API keys: {}", with_causes(missing)));
        return Some(problem.help(
            "keys can come from the environment, a cloudmonkey profile, a cloudstack.ini or a command; \
             docs/reference/settings.md describes them",
        ));
    }
    let refused = cause::<cloudstack::Error>(complaint)?;
    // The lease is the first change of a run, so keys that may only list fail there.
    let is_first_change = cause::<LeaseError>(complaint).is_some();
    let message = if refused.is_command_denied() && (refused.is_unauthorized() || is_first_change) {
        format!("the cloud knows the API keys, but does not allow them a command: {refused}")
    } else if refused.is_unauthorized() {
        format!("the cloud does not accept the API keys: {refused}")
    } else {
        return None;
    };
    Some(document.source.problem(path, message).label("source of the keys").help(refusal_advice(refused)?))
}

/// Returns the path of the value that names the source of the API keys, or of its section.
fn credentials_key(credentials: &Credentials) -> &'static str {
    match credentials {
        Credentials::DefaultChain => "cloud",
        Credentials::Profile(_) => "cloud.profile",
        Credentials::Ini { .. } => "cloud.ini",
        Credentials::Command(_) => "cloud.command",
    }
}

/// Returns the first cause with the type `T`, in a box or without.
pub(crate) fn cause<T: Error + 'static>(complaint: &miette::Report) -> Option<&T> {
    complaint.chain().find_map(|cause| {
        let boxed = || cause.downcast_ref::<Box<T>>().map(|boxed| &**boxed);
        cause.downcast_ref::<T>().or_else(boxed)
    })
}

/// Returns an error with all its causes in one line.
fn with_causes(error: &(dyn Error + 'static)) -> String {
    let chain = std::iter::successors(Some(error), |&cause| cause.source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
