//! Saves API keys as a profile of cloudmonkey.

use std::path::{Path, PathBuf};

use cloudstack::{Credentials, credentials};
use secrecy::ExposeSecret;

use super::{
    IfExists, cloud_document,
    connection::{self, ApiLogin},
    interview::Interview,
};
use crate::cli::{
    cloud::profile::Profile,
    terminal::report::{ErrorContext, UserError},
    usage::environment,
};

/// Name of the profile for keys that the user enters without `--write-profile`.
const NAME: &str = "mesostack";

/// Offers to ask for the keys, and to save them in a new profile.
pub(super) async fn offer(interview: &mut Interview<'_>, path: &Path) -> miette::Result<()> {
    let config = config_path()?;
    let mut names = std::iter::once(NAME.to_owned()).chain((2..100).map(|number| format!("{NAME}-{number}")));
    let Some(name) = names.find(|name| {
        credentials::cmk_profile(&config, Some(name.as_str())).is_err_and(|error| is_absent(&error))
    }) else {
        return Ok(());
    };
    let question = format!(
        "Neither the environment nor a default profile has API keys.\nSave your keys as the profile {name} in {}? [Y/n] ",
        config.display()
    );
    if interview.ask(&question).await?.starts_with(['n', 'N']) {
        return Ok(());
    }
    write(interview, &name, IfExists::Refuse, path).await
}

/// Writes the keys of the files, of the environment or of the user, and makes the file at `path` name the profile.
pub(super) async fn write(
    interview: &mut Interview<'_>,
    name: &str,
    if_exists: IfExists,
    path: &Path,
) -> miette::Result<()> {
    let config = config_path()?;
    let KnownKeys { keys, endpoint } = known_keys(interview)?;
    let url = interview.proposal.text("cloud.api_url").map(str::to_owned).or(endpoint);
    let ApiLogin { address: url, keys: Credentials { api_key, secret_key } } = if interview.is_interactive {
        let cloud = cloud_document(&interview.proposal, path)?.spec.cloud;
        connection::ask(interview, &cloud, url, keys).await?
    } else {
        let help = "set CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY, or run the command on a terminal";
        let keys = keys.ok_or_else(|| UserError::new("there are no API keys to write", help))?;
        let help = "add --set cloud.api_url=https://cloud.example.org/client/api";
        let address = url.ok_or_else(|| UserError::new("the address of the API is missing", help))?;
        ApiLogin { address, keys }
    };
    if url::Url::parse(&url).is_err() {
        return Err(UserError::new(
            "the address of the API is not an address",
            "write it like https://cloud.example.org/client/api",
        )
        .into());
    }
    // A profile without keys is an existing one too.
    let has_other_keys = match credentials::cmk_profile(&config, Some(name)) {
        Ok(existing) => existing.credentials.api_key.expose_secret() != api_key.expose_secret(),
        Err(error) => !is_absent(&error),
    };
    if has_other_keys && if_exists == IfExists::Refuse {
        let message = format!("{} has a profile {name} with other keys", config.display());
        return Err(UserError::new(message, "choose another name, or replace it with --force").into());
    }
    let profile = Profile { name, url: &url, api_key: &api_key, secret_key: &secret_key };
    profile.save(&config).context("could not save the keys")?;
    interview.chosen.push(format!(
        "cloud.profile = \"{name}\": written to {}, which only you can read",
        config.display()
    ));
    // The profile has the address.
    interview.proposal.remove("cloud.api_url");
    interview.proposal.set("cloud.profile", name);
    Ok(())
}

fn config_path() -> Result<PathBuf, UserError> {
    credentials::cmk_default_path().ok_or_else(|| UserError::new("your home folder is unknown", "set HOME"))
}

/// Returns true if the error says that there is no such profile.
fn is_absent(error: &credentials::Error) -> bool {
    matches!(error, credentials::Error::NoSection { .. } | credentials::Error::Unreadable { .. })
}

/// The keys of the files or of the environment, and the address beside the keys.
struct KnownKeys {
    keys: Option<Credentials>,
    endpoint: Option<String>,
}

fn known_keys(interview: &Interview<'_>) -> miette::Result<KnownKeys> {
    if let Some(keys) = &interview.proposal.api_keys {
        let keys = Credentials { api_key: keys.api_key.clone(), secret_key: keys.secret_key.clone() };
        return Ok(KnownKeys { keys: Some(keys), endpoint: None });
    }
    if !environment::has_api_key() {
        return Ok(KnownKeys { keys: None, endpoint: environment::value(environment::API_URL.name) });
    }
    let found = credentials::environment().context("could not get the API keys")?;
    Ok(KnownKeys { keys: Some(found.credentials), endpoint: found.endpoint.map(String::from) })
}
