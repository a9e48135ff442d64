//! Asks for the lines without which `apply` would refuse the new cluster. No such line is written unasked.

use std::path::Path;

use mesostack_backup::Recipient;
use mesostack_cluster::{OpenChoice, find_key, planner::choices_of_file};
use mesostack_config::expand_path;
use mesostack_operations::lacks_tls;
use miette::IntoDiagnostic;
use remote::KeyError;
use url::Url;

use super::{access::private_key_file, interview::Interview, printable, proposed_spec};
use crate::cli::{cluster::private_key::public_key, terminal::report::UserError};

/// Asks about the API's address, and about the operator's key. `api` is the address of the cloud, if the cloud has answered.
pub(super) async fn of_this_computer(interview: &mut Interview<'_>, api: Option<&Url>) -> miette::Result<()> {
    let written = interview.proposal.text("cloud.api_url").and_then(|text| text.parse::<Url>().ok());
    if api.or(written.as_ref()).is_some_and(lacks_tls) {
        require(interview, &OpenChoice::ApiWithoutTls).await?;
    }
    let file = expand_path(private_key_file(interview));
    let needs_agent = matches!(find_key(&file), Err(KeyError::Public { .. } | KeyError::SecurityKey { .. }));
    let has_wrong_type = public_key(&file).is_some_and(|key| Recipient::new("", &key).is_none());
    if needs_agent || has_wrong_type {
        require(interview, &OpenChoice::NoKeyForBackups).await?;
    }
    Ok(())
}

/// Asks about the values that `--set` or an import has given.
pub(super) async fn of_values(interview: &mut Interview<'_>, path: &Path) -> miette::Result<()> {
    for choice in choices_of_file(&proposed_spec(&interview.proposal, path)?) {
        require(interview, &choice).await?;
    }
    Ok(())
}

/// Sets the line that accepts a condition, if the user agrees. Otherwise fails with both ways.
pub(super) async fn require(interview: &mut Interview<'_>, choice: &OpenChoice) -> miette::Result<()> {
    let [(key, value)] = &choice.settings()[..] else { return Ok(()) };
    let path = format!("{}.{key}", choice.section());
    let value = toml::Value::try_from(value).into_diagnostic()?;
    if interview.proposal.get(&path).is_some_and(|given| given.value == value) {
        return Ok(());
    }
    let message = printable(&choice.message());
    if interview.is_interactive {
        let answer = interview
            .ask(&format!(
                "
Risk: {message}.
Accept that risk ({path})? [y/N]: "
            ))
            .await?;
        if ["y", "yes"].contains(&answer.to_lowercase().as_str()) {
            interview.proposal.set(&path, value);
            return Ok(());
        }
    }
    let help = format!("{}. Or accept that risk with --set {path}={value}", choice.safe_way());
    Err(UserError::new(format!("nothing was written: {message}"), help).into())
}
