//! Asks on a terminal for the address of the API and for the keys, until the cloud accepts them.

use std::{path::Path, time::Duration};

use cloudstack::{Credentials, credentials, resource::ListZones};
use mesostack_config::{self as config, Cloud, lengthened, without_passwords};
use tokio::time::timeout;
use url::Url;

use super::{cloud_document, interview::Interview, printable, profile};
use crate::cli::{
    cloud::{
        client,
        connection::ConnectionSettings,
        connection_errors::{explain, with_api_path},
        key_errors::cause,
    },
    usage::environment,
};

/// Time limit for the first answer of the API.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The address of the API, and keys for the API.
pub(super) struct ApiLogin {
    pub(super) address: String,
    pub(super) keys: Credentials,
}

/// Asks for keys that are missing, and for an address that is missing or wrong. A source of keys that the user has named stays.
pub(super) async fn complete(interview: &mut Interview<'_>, path: &Path) -> miette::Result<()> {
    let document = cloud_document(&interview.proposal, path)?;
    let mut cloud = document.spec.cloud.clone();
    if cloud.credentials != config::Credentials::DefaultChain {
        return Ok(());
    }
    let (address, keys) = match (ConnectionSettings::find(&document).await, credentials::environment()) {
        (Ok(found), _) => {
            cloud.verify_tls = found.verify_tls.value;
            cloud.ca_file = found.ca_file.map(|file| file.value);
            (Some(found.endpoint.value.to_string()), found.credentials.value)
        }
        (Err(_), Ok(found)) if found.endpoint.is_none() => (None, found.credentials),
        (Err(error), _) if lacks_keys(&error) => return profile::offer(interview, path).await,
        // The first call to the cloud reports the error.
        (Err(_), _) => return Ok(()),
    };
    let answer = ask(interview, &cloud, address.clone(), Some(keys)).await?.address;
    if address.as_ref() != Some(&answer) {
        interview.proposal.set("cloud.api_url", answer);
    }
    Ok(())
}

/// Returns true if a new profile mends the error.
fn lacks_keys(error: &miette::Report) -> bool {
    let cause = cause::<credentials::Error>(error);
    !environment::has_api_key()
        && cause.is_some_and(|cause| !matches!(cause, credentials::Error::Syntax { .. }))
}

/// Returns an address and keys. Asks for those that are `None`, and asks again after a call with them has failed.
///
/// Keys of the caller are not asked for again. An address that the user repeats is accepted, since the cloud can be down.
pub(super) async fn ask(
    interview: &Interview<'_>,
    cloud: &Cloud,
    address: Option<String>,
    keys: Option<Credentials>,
) -> miette::Result<ApiLogin> {
    let mut address = match address {
        Some(address) => address,
        None => ask_address(interview, "", None).await?,
    };
    let asks_for_keys = keys.is_none();
    let mut keys = match keys {
        Some(keys) => keys,
        None => ask_keys(interview, "").await?,
    };
    loop {
        let Ok(url) = Url::parse(&address) else { return Ok(ApiLogin { address, keys }) };
        let client = client(&ConnectionSettings::entered(cloud, url.clone(), keys.clone()), cloud)?;
        let zones = ListZones::new();
        let cause =
            match interview.run.until_interrupted(timeout(lengthened(TIMEOUT), client.list(&zones))).await? {
                Ok(Err(error)) if error.is_unauthorized() && asks_for_keys => {
                    let problem = format!(
                        "The cloud does not accept these keys.\nNext: {}\n",
                        mesostack_cluster::KEYS_ADVICE
                    );
                    keys = ask_keys(interview, &problem).await?;
                    continue;
                }
                Ok(Err(error)) => explain(&error, &url).map(|why| format!("{}; {}", why.message, why.help)),
                Ok(Ok(_)) => None,
                Err(_) => Some("the time limit has passed".to_owned()),
            };
        let Some(cause) = cause else { return Ok(ApiLogin { address, keys }) };
        let problem =
            format!("No CloudStack answers at {}: {}\n", without_passwords(&address), printable(&cause));
        let proposed = with_api_path(&url).map_or_else(|| address.clone(), String::from);
        let answer = ask_address(interview, &problem, Some(&proposed)).await?;
        if answer == address {
            return Ok(ApiLogin { address, keys });
        }
        address = answer;
    }
}

/// Shows `problem`, and asks for an address with http or https. An empty answer means `proposed`.
async fn ask_address(
    interview: &Interview<'_>,
    problem: &str,
    proposed: Option<&str>,
) -> miette::Result<String> {
    let question = match proposed {
        Some(proposed) => format!("Address of the API [{}]: ", without_passwords(proposed)),
        None => "Address of the API, such as https://cloud.example.org/client/api: ".to_owned(),
    };
    let mut problem = problem;
    loop {
        let answer = interview.ask(&format!("{problem}{question}")).await?;
        let answer = if answer.is_empty() { proposed.unwrap_or_default() } else { answer.as_str() };
        if Url::parse(answer).is_ok_and(|url| matches!(url.scheme(), "http" | "https")) {
            return Ok(answer.to_owned());
        }
        problem = "An address starts with https:// or http://.\n";
    }
}

/// Shows `problem`, and asks for both keys.
async fn ask_keys(interview: &Interview<'_>, problem: &str) -> miette::Result<Credentials> {
    let api_key =
        interview.ask_secret(&format!("{problem}API key (your user's page in the cloud has it):")).await?;
    Ok(Credentials { api_key, secret_key: interview.ask_secret("Secret key:").await? })
}
