//! The section `[cloud]`: the CloudStack API and the source of its keys. Keys themselves are not allowed in the file.

use std::path::PathBuf;

use super::{
    base_path::BasePath,
    key_type::KeyType,
    mistake::Mistake,
    section::{Located, Section},
};

const MAX_CALLS_PER_SECOND: u32 = 1000;

/// The CloudStack API, its credentials and its zone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cloud {
    /// Address of the API. Without it, the environment or the cloudmonkey profile gives the address.
    pub api_url: Option<String>,
    /// Source of the API keys.
    pub credentials: Credentials,
    /// A PEM file with additional certificate authorities.
    pub ca_file: Option<PathBuf>,
    /// Check of the API's certificate: on or off.
    pub verify_tls: bool,
    /// Limit of API calls in a second. Without it, the server's own limit counts.
    pub calls_per_second: Option<u32>,
    /// Name or id of a project. Without it, resources belong to the account.
    pub project: Option<String>,
    /// Name or id of the zone.
    pub zone: String,
}

/// Source of the API keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Credentials {
    /// `CLOUDSTACK_API_KEY` and `CLOUDSTACK_SECRET_KEY`, or else the default cloudmonkey profile.
    DefaultChain,
    /// A profile in cloudmonkey's `~/.cmk/config`.
    Profile(String),
    /// A section of a `cloudstack.ini`.
    Ini { file: PathBuf, section: String },
    /// A command that prints `api_key` and `secret_key` as JSON.
    Command(Vec<String>),
}

impl Cloud {
    pub(super) fn read(mut keys: Section<'_, '_>, base_path: &BasePath) -> Self {
        let cloud = Self {
            api_url: read_api_url(&mut keys),
            credentials: read_credentials(&mut keys, base_path),
            ca_file: keys.optional_text("ca_file").map(|file| base_path.resolve(&file.value)),
            verify_tls: keys.boolean("verify_tls", true),
            calls_per_second: keys.optional_number("calls_per_second", 1..=MAX_CALLS_PER_SECOND),
            project: keys.optional_text("project").map(|project| project.value),
            zone: read_zone(&mut keys),
        };
        if !cloud.verify_tls {
            let message = "the API's certificate is not checked: anyone on the way there can read and change the traffic";
            keys.found.warn("cloud.verify_tls", message);
        }
        reject_api_keys(&mut keys);
        keys.reject_unknown_keys();
        cloud
    }
}

/// Reads the zone. Without one, reports a problem and returns an empty name.
fn read_zone(keys: &mut Section<'_, '_>) -> String {
    if !keys.contains("zone") {
        let help = "add zone = \"…\" to [cloud]; `mesostack zone up` starts a local test zone with the name devcloud";
        let problem = keys.missing_key("`cloud.zone` is missing").help(help);
        keys.found.add_problem(problem);
    }
    keys.optional_text("zone").map(|zone| zone.value).unwrap_or_default()
}

fn reject_api_keys(keys: &mut Section<'_, '_>) {
    for key in ["api_key", "secret_key"] {
        if !keys.contains(key) {
            continue;
        }
        if let Some(value) = keys.value(key, KeyType::Text) {
            let problem = Mistake::new(value.span(), format!("`{key}` is not allowed in this file"));
            let help = "set CLOUDSTACK_API_KEY and CLOUDSTACK_SECRET_KEY, or name a source of the keys: `profile`, `ini` or \
                        `command`";
            keys.found.add_problem(problem.label("a secret").help(help));
        }
    }
}

fn read_api_url(keys: &mut Section<'_, '_>) -> Option<String> {
    let url = keys.optional_text("api_url")?;
    let has_more =
        |url: &url::Url| !url.username().is_empty() || url.password().is_some() || url.query().is_some();
    let message = match url::Url::parse(&url.value) {
        Err(error) => format!("`cloud.api_url` is not an address: {error}"),
        Ok(parsed) if !matches!(parsed.scheme(), "http" | "https") => {
            "`cloud.api_url` must start with https:// or http://".to_owned()
        }
        Ok(parsed) if has_more(&parsed) => {
            "`cloud.api_url` must not contain a user, a password or a query".to_owned()
        }
        Ok(_) => return Some(url.value),
    };
    let help = "write it like https://cloud.example.org/client/api";
    keys.found.add_problem(Mistake::new(url.span, message).help(help));
    None
}

fn read_credentials(keys: &mut Section<'_, '_>, base_path: &BasePath) -> Credentials {
    let profile = keys.optional_text("profile");
    let command = keys.texts("command");
    let ini =
        keys.value("ini", KeyType::Table).map(|ini| (ini.span(), read_ini(keys.section("ini"), base_path)));
    let sources = [
        profile.as_ref().map(|profile| profile.span.clone()),
        command.as_ref().map(|command| command.span.clone()),
        ini.as_ref().map(|(span, _)| span.clone()),
    ];
    if let Some(second) = sources.into_iter().flatten().nth(1) {
        let problem = Mistake::new(second, "set only one of `profile`, `ini` and `command`");
        keys.found.add_problem(problem.label("a second source of keys"));
    }
    match (profile, ini, command) {
        (Some(profile), ..) => Credentials::Profile(profile.value),
        (_, Some((_, ini)), _) => ini,
        (.., Some(command)) => read_command(keys, command, base_path),
        (None, None, None) => Credentials::DefaultChain,
    }
}

fn read_ini(mut keys: Section<'_, '_>, base_path: &BasePath) -> Credentials {
    let file = keys.optional_text("file");
    let section = keys.text("section", "cloudstack");
    if file.is_none() {
        keys.found.add_problem(Mistake::new(keys.span(), "`cloud.ini` has no `file`"));
    }
    keys.reject_unknown_keys();
    Credentials::Ini { file: file.map(|file| base_path.resolve(&file.value)).unwrap_or_default(), section }
}

fn read_command(
    keys: &mut Section<'_, '_>,
    command: Located<Vec<Located<String>>>,
    base_path: &BasePath,
) -> Credentials {
    if command.value.is_empty() {
        keys.found.add_problem(Mistake::new(command.span, "`cloud.command` is empty: name a program"));
    }
    let mut words = command.value.into_iter().map(|word| word.value);
    let program = words.next().map(|program| base_path.resolve_program(&program));
    Credentials::Command(program.into_iter().chain(words).collect())
}
