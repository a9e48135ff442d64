//! The settings of the connection to the cloud, each with its source.
//!
//! Keys are sent only to the address that belongs to them. docs/reference/settings.md has the order of the sources.

use std::{fmt, path::PathBuf, time::Duration};

use cloudstack::{
    credentials::{self, Connection},
    is_loopback,
};
use mesostack_config::{Cloud, Credentials, Document, expand_path, looks_like_secret, without_passwords};
use serde::Serialize;
use url::Url;

use crate::cli::{
    terminal::report::{ErrorContext, UserError},
    usage::environment,
};

/// Time limit for a program that prints keys. It can wait for a person, for example to touch a security key.
const KEY_COMMAND_TIMEOUT: Duration = Duration::from_secs(60);

/// A value and where it is from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sourced<T> {
    pub(crate) value: T,
    /// Such as `mesostack.toml:3`, `default` or `url in profile "lab" in /home/ada/.cmk/config`.
    pub(crate) source: String,
}

impl<T> Sourced<T> {
    fn new(value: T, source: impl Into<String>) -> Self {
        Self { value, source: source.into() }
    }
}

/// The settings of a connection.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionSettings {
    pub(crate) endpoint: Sourced<Url>,
    pub(crate) credentials: Sourced<cloudstack::Credentials>,
    pub(crate) verify_tls: Sourced<bool>,
    pub(crate) ca_file: Option<Sourced<PathBuf>>,
    pub(crate) unused: Vec<Unused>,
    /// Warning about an address that the file has, and the source of the keys has not.
    pub(crate) address_warning: Option<String>,
}

/// A setting that is there, while another one is used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Unused {
    pub(crate) name: String,
    /// The value. `None` for a secret.
    pub(crate) value: Option<String>,
}

impl ConnectionSettings {
    /// Finds the keys and the address for a file.
    pub(crate) async fn find(document: &Document) -> miette::Result<Self> {
        let found = find_credentials(&document.spec.cloud.credentials).await;
        Self::of(document, found.context("could not get the API keys")?, &environment::value)
    }

    /// Returns the settings for an address and keys that the user has entered.
    pub(crate) fn entered(cloud: &Cloud, endpoint: Url, credentials: cloudstack::Credentials) -> Self {
        Self {
            endpoint: Sourced::new(endpoint, "the terminal"),
            credentials: Sourced::new(credentials, "the terminal"),
            verify_tls: Sourced::new(cloud.verify_tls, "cloud.verify_tls"),
            ca_file: cloud.ca_file.clone().map(|path| Sourced::new(path, "cloud.ca_file")),
            unused: Vec::new(),
            address_warning: None,
        }
    }

    /// Chooses between the settings of the file, those that came with the keys, and environment variables.
    fn of(
        document: &Document,
        found: Connection,
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> miette::Result<Self> {
        let beside_keys = |name: &str| {
            if found.names.endpoint.starts_with("CLOUDSTACK_") {
                format!("variable {name}")
            } else {
                format!("{name} in {}", found.source)
            }
        };
        let mut address_warning = None;
        let cloud = &document.spec.cloud;
        let file = &document.source;
        let endpoint = match (&cloud.api_url, &found.endpoint) {
            (Some(written), theirs) => {
                let url: Url = written.parse().context(format!("`{written}` is not an address"))?;
                let theirs = theirs.as_ref().filter(|theirs| !is_same_host(&url, theirs));
                if let Some(theirs) = theirs
                    && cloud.credentials != Credentials::DefaultChain
                {
                    // The file names both, so both are meant: a cloud can have several addresses.
                    address_warning = Some(format!(
                        "the API keys are sent to `cloud.api_url`, not to {} ({})",
                        without_passwords(theirs.as_str()),
                        beside_keys(found.names.endpoint)
                    ));
                } else if let Some(theirs) = theirs {
                    let message = format!(
                        "the API keys belong to {}, not to this address ({})",
                        without_passwords(theirs.as_str()),
                        beside_keys(found.names.endpoint)
                    );
                    let help = "remove `api_url`, or name the source of this cloud's keys: `profile`, `ini` or `command`. \
                        If both addresses are the same cloud, write the address of `api_url` in the source of the keys \
                        too";
                    let problem = file.problem("cloud.api_url", message).label("another cloud?").help(help);
                    return Err(file.report(vec![problem]).into());
                }
                Sourced::new(url, file.place("cloud.api_url").unwrap_or_default())
            }
            (None, Some(theirs)) => Sourced::new(theirs.clone(), beside_keys(found.names.endpoint)),
            (None, None) => address_of_environment(document, &found, variable)?,
        };
        let verify_tls = match (file.place("cloud.verify_tls"), found.verify_tls) {
            (Some(place), _) => Sourced::new(cloud.verify_tls, place),
            // Who names authorities wants them to be used.
            (None, Some(verify)) if cloud.ca_file.is_none() => {
                Sourced::new(verify, beside_keys(found.names.verify_tls))
            }
            (None, _) => Sourced::new(cloud.verify_tls, "default"),
        };
        let own_file = cloud
            .ca_file
            .clone()
            .map(|path| Sourced::new(path, file.place("cloud.ca_file").unwrap_or_default()));
        let their_file = found
            .ca_file
            .as_ref()
            .map(|path| Sourced::new(expand_path(path), beside_keys(found.names.verify_tls)));
        let mut unused = unused_variables(&endpoint, &found, variable);
        if let Some(theirs) = found.endpoint.as_ref().filter(|theirs| **theirs != endpoint.value) {
            let value = Some(without_passwords(theirs.as_str()));
            unused.push(Unused { name: beside_keys(found.names.endpoint), value });
        }
        let names = format!("{}, {}", found.names.api_key, found.names.secret_key);
        Ok(Self {
            credentials: Sourced::new(found.credentials.clone(), beside_keys(&names)),
            endpoint,
            verify_tls,
            ca_file: own_file.or(their_file),
            unused,
            address_warning,
        })
    }

    /// Returns a warning if a source that is not used names another cloud.
    ///
    /// A command that only reads stays quiet about a source with its own keys, which people keep for other tools.
    pub(crate) fn warning_of_other_cloud(&self, is_change: bool) -> Option<String> {
        let has_unused_keys = self.unused.iter().any(|one| one.value.is_none());
        let addresses = self.unused.iter().filter_map(|one| Some((&one.name, one.value.as_ref()?)));
        let mut others = addresses.filter(|(_, address)| !is_same_api(address, &self.endpoint.value));
        let (name, address) = others.next().filter(|_| is_change || !has_unused_keys)?;
        Some(format!("{name} names the cloud at {address}, and this command uses {}", self.endpoint))
    }

    /// Returns a warning if the certificate of the API is not checked, and the file does not say so.
    pub(crate) fn warning(&self) -> Option<String> {
        let is_hidden =
            self.verify_tls.source.contains("verify") || self.verify_tls.source.contains("VERIFY");
        (is_hidden && !self.verify_tls.value && self.endpoint.value.scheme() == "https").then(|| {
            format!(
                "the API's certificate is not checked ({}): anyone on the way there can read and change the traffic; \
                 `verify_tls = true` in [cloud] checks it",
                self.verify_tls.source
            )
        })
    }
}

impl fmt::Display for Sourced<Url> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (from {})", without_passwords(self.value.as_str()), self.source)
    }
}

/// Returns the address in `CLOUDSTACK_API_URL`, for keys that came without one. An address beside other keys belongs to those.
fn address_of_environment(
    document: &Document,
    found: &Connection,
    variable: &dyn Fn(&str) -> Option<String>,
) -> miette::Result<Sourced<Url>> {
    let url = environment::API_URL.name;
    let key = environment::API_KEY.name;
    let is_theirs = found.names.api_key != key && variable(key).is_some();
    if let Some(address) = variable(url)
        && !is_theirs
    {
        let parsed = address.parse().context(format!("the variable {url} is not an address"))?;
        return Ok(Sourced::new(parsed, format!("variable {url}")));
    }
    let message = match is_theirs && variable(url).is_some() {
        true => format!(
            "the address of the API is missing: {url} belongs to {key}, and not to the keys of {}",
            found.source
        ),
        false => format!("the address of the API is missing: neither this file nor {} has it", found.source),
    };
    let help = "add api_url = \"https://cloud.example.org/client/api\" to [cloud]";
    Err(document.source.report(vec![document.source.problem("cloud", message).help(help)]).into())
}

/// Refuses the address of another cloud in a variable whose keys are missing. The next source of keys would replace that address.
pub(super) fn check_addresses_without_keys(
    cloud: &Cloud,
    endpoint: &Sourced<Url>,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<(), UserError> {
    if cloud.credentials != Credentials::DefaultChain || cloud.api_url.is_some() {
        return Ok(());
    }
    for environment::KeyVariables { address, key, .. } in environment::sets_without_key(variable) {
        if variable(address).is_some_and(|text| !is_same_api(&text, &endpoint.value)) {
            return Err(UserError::new(
                format!(
                    "two clouds are named: one in the variable {address}, whose {key} is missing or empty, and {endpoint}"
                ),
                format!(
                    "set the keys for {address}, or unset that variable, or name the source of the keys in [cloud]"
                ),
            ));
        }
    }
    Ok(())
}

/// Lists the environment variables for keys and addresses that are set and not used.
fn unused_variables(
    endpoint: &Sourced<Url>,
    found: &Connection,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Vec<Unused> {
    let used = [found.names.api_key, found.names.secret_key];
    let variables = environment::CONNECTION.iter().filter(|name| !used.contains(name));
    let variables = variables.filter(|name| !endpoint.source.ends_with(*name));
    let unused = variables.filter_map(|name| {
        let value = variable(name)?;
        let is_address = name.ends_with("URL") || name.ends_with("ENDPOINT");
        if is_address && value == endpoint.value.as_str() {
            return None;
        }
        Some(Unused {
            name: format!("variable {name}"),
            value: is_address
                .then(|| without_passwords(&value))
                .filter(|address| !looks_like_secret(address)),
        })
    });
    unused.collect()
}

/// Returns true if a text is an address with the same host, port and path.
fn is_same_api(text: &str, api: &Url) -> bool {
    let path = |url: &Url| url.path().trim_end_matches('/').to_owned();
    text.parse()
        .is_ok_and(|url| is_same_host(&url, api) && url.port() == api.port() && path(&url) == path(api))
}

/// Returns true if two addresses have the same host. All addresses of this machine count as one.
fn is_same_host(one: &Url, other: &Url) -> bool {
    let name = |url: &Url| url.host_str().map(|host| host.trim_end_matches('.').to_lowercase());
    name(one) == name(other) || is_loopback(one) && is_loopback(other)
}

async fn find_credentials(source: &Credentials) -> Result<Connection, credentials::Error> {
    let default_path = || credentials::cmk_default_path().unwrap_or_default();
    match source {
        Credentials::DefaultChain if environment::has_api_key() => credentials::environment(),
        Credentials::DefaultChain => match credentials::cmk_profile(&default_path(), None) {
            // Most users have no cloudmonkey. The error should then name the missing variable.
            Err(credentials::Error::Unreadable { .. }) => credentials::environment(),
            found => found,
        },
        Credentials::Profile(name) => credentials::cmk_profile(&default_path(), Some(name)),
        Credentials::Ini { file, section } => credentials::ini(file, Some(section)),
        Credentials::Command(command) => credentials::command(command, KEY_COMMAND_TIMEOUT).await,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const PROFILE: &str = "[lab]\nurl = https://lab.example/client/api\napikey = k\nsecretkey = s\nverifycert = false\n\
                           [bare]\napikey = k\nsecretkey = s\n";

    fn settings(
        cloud: &str,
        profile: &str,
        variables: &[(&str, &str)],
    ) -> miette::Result<ConnectionSettings> {
        let text = format!("[cloud]\n{cloud}\nzone = \"z\"\n[access]\nallow = [\"192.0.2.1\"]\n");
        let document = Document::parse(&text, "mesostack.toml", Path::new("/")).unwrap();
        let found = credentials::cmk_profile_in(PROFILE, "config", Some(profile)).unwrap();
        let variable = |name: &str| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        };
        let settings = ConnectionSettings::of(&document, found, &variable)?;
        check_addresses_without_keys(&document.spec.cloud, &settings.endpoint, &variable)?;
        Ok(settings)
    }

    #[test]
    fn a_profile_brings_its_own_address() {
        let other = [("CLOUDSTACK_API_URL", "https://old.example/client/api"), ("CLOUDSTACK_API_KEY", "x")];
        let found = settings("", "lab", &other).unwrap();
        assert_eq!(
            found.endpoint.to_string(),
            "https://lab.example/client/api (from url in profile \"lab\" in config)"
        );
        let unused = found.unused.iter().map(|unused| (unused.name.as_str(), unused.value.as_deref()));
        let expected = [
            ("variable CLOUDSTACK_API_URL", Some("https://old.example/client/api")),
            ("variable CLOUDSTACK_API_KEY", None),
        ];
        assert_eq!(unused.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn keys_are_not_sent_to_the_address_of_another_cloud() {
        let refused = |cloud: &str, profile: &str, variables: &[(&str, &str)]| {
            format!("{:?}", settings(cloud, profile, variables).unwrap_err())
        };
        let error = refused("api_url = \"https://other.example/client/api\"", "lab", &[]);
        assert!(error.contains("belong to https://lab.example"), "{error}");
        // An address beside other keys belongs to those.
        let url = ("CLOUDSTACK_API_URL", "https://other.example/client/api");
        let error = refused("", "bare", &[url, ("CLOUDSTACK_API_KEY", "x")]);
        assert!(error.contains("CLOUDSTACK_API_URL belongs to CLOUDSTACK_API_KEY"), "{error}");
        assert_eq!(settings("", "bare", &[url]).unwrap().endpoint.value.host_str(), Some("other.example"));
        // A file that names the source of the keys too means both.
        let named = "profile = \"lab\"\napi_url = \"https://other.example/client/api\"";
        let warning = settings(named, "lab", &[]).unwrap().address_warning.unwrap();
        assert!(warning.contains("not to https://lab.example"), "{warning}");
        let own = settings("api_url = \"http://LAB.example:8080/client/api\"", "lab", &[]).unwrap();
        assert_eq!(own.endpoint.source, "mesostack.toml:2");
    }

    #[test]
    fn the_check_of_the_certificate_follows_the_file_then_the_profile() {
        let verify = |cloud: &str| {
            let found = settings(cloud, "lab", &[]).unwrap();
            (found.verify_tls.value, found.warning().is_some())
        };
        assert_eq!(verify(""), (false, true));
        assert_eq!(verify("verify_tls = true"), (true, false));
        // The warning about the file's own setting has its line already.
        assert_eq!(verify("verify_tls = false"), (false, false));
        assert_eq!(verify("ca_file = \"ca.pem\""), (true, false));
    }

    #[test]
    fn an_address_without_its_keys_is_not_replaced_by_that_of_the_default_profile() {
        for name in ["CLOUDSTACK_API_URL", "CLOUDSTACK_ENDPOINT"] {
            for other in
                ["https://other.example/client/api", "https://lab.example:8443/client/api", "other.example"]
            {
                let error = settings("", "lab", &[(name, other)]).unwrap_err().to_string();
                assert!(error.starts_with("two clouds are named") && error.contains(name), "{error}");
                assert!(settings("profile = \"lab\"", "lab", &[(name, other)]).is_ok());
            }
            assert!(settings("", "lab", &[(name, "https://LAB.example/client/api/")]).is_ok());
        }
        let leftover = [("CLOUDSTACK_API_KEY", "x"), ("CLOUDSTACK_ENDPOINT", "https://other.example/")];
        assert!(settings("", "lab", &leftover).is_ok());
    }
}
