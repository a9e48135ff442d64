//! The section `[repository]`: the store outside of the zone in which the cluster saves itself.

mod address;
mod login;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, fmt, path::PathBuf, time::Duration};

use serde::Serialize;

use self::address::{Address, EXAMPLES, Protocol};
use super::{
    Spec,
    base_path::BasePath,
    durations::readable,
    mistake::Mistake,
    section::{Findings, Section},
    text_file::read_for_nodes,
};

const DAY: Duration = Duration::from_hours(24);
/// The shortest interval. The masters look once a minute whether a run is due.
const SHORTEST_INTERVAL: Duration = Duration::from_mins(2);
const MAX_LOGIN_SIZE: u64 = 64 << 10;

/// A repository in restic's format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repository {
    address: Address,
    login_file: PathBuf,
    /// The store without its login until [`load`](Self::load).
    pub store: Store,
    /// The time between two runs.
    pub every: Duration,
    /// The age up to which old runs are kept.
    pub keep: Duration,
    pub longest_pause: Duration,
}

/// The address and the login with which restic reaches a store. [`Debug`](fmt::Debug) prints only the address.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
pub struct Store {
    /// The address of the folder above those of the clusters.
    pub url: String,
    pub environment: BTreeMap<&'static str, String>,
    /// The contents of files, each by the name of the variable that gets the file's path.
    pub files: BTreeMap<&'static str, String>,
    pub options: Vec<String>,
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url)
    }
}

impl Repository {
    /// Reads the section. Returns `None` if the file lacks it, or after a mistake.
    pub(super) fn read(mut keys: Section<'_, '_>, base_path: &BasePath) -> Option<Self> {
        let url = keys.optional_text("url");
        let login = keys.optional_text("login");
        let host_key = keys.optional_text("host_key");
        let every = keys.duration("every", 30 * DAY, Duration::from_hours(6));
        let keep = keys.duration("keep", 36_500 * DAY, 365 * DAY);
        let longest_pause = keys.duration("longest_pause", Duration::from_mins(10), Duration::from_secs(30));
        let mut problems = Vec::new();
        if keys.exists() && !keys.contains("url") {
            problems.push(keys.missing_key("[repository] needs `url`").help(EXAMPLES));
        }
        if keys.exists() && !keys.contains("login") {
            problems.push(keys.missing_key("[repository] needs `login`").help(login::HELP));
        }
        if every < SHORTEST_INTERVAL {
            let message = format!("`repository.every` must be at least {}", readable(SHORTEST_INTERVAL));
            problems.push(Mistake::new(keys.found.spans.of("repository.every"), message));
        }
        let reached = url.map(|url| {
            let address = Address::parse(&url.value).map_err(|reason| {
                Mistake::new(url.span, format!("`repository.url` {reason}")).help(EXAMPLES)
            })?;
            let store =
                address.store(host_key.as_ref().map(|text| text.value.as_str())).map_err(|refusal| {
                    let span = host_key.map_or_else(|| keys.span(), |text| text.span);
                    Mistake::new(span, refusal.message).help(refusal.help)
                })?;
            Ok((address, store))
        });
        let reached = reached.transpose().unwrap_or_else(|problem| {
            problems.push(problem);
            None
        });
        keys.found.problems.extend(problems);
        keys.reject_unknown_keys();
        let (address, store) = reached?;
        Some(Self {
            address,
            login_file: base_path.resolve(&login?.value),
            store,
            every,
            keep,
            longest_pause,
        })
    }

    /// Adds the login to the store. An error names the file, and none of its contents.
    pub(super) fn load(&mut self) -> Result<(), String> {
        let text = read_for_nodes(&self.login_file, MAX_LOGIN_SIZE)?.into();
        let added = match self.address.protocol {
            Protocol::S3 => login::add_access_keys(&text, &mut self.store),
            Protocol::Sftp { .. } => login::add_private_key(&text, &mut self.store),
        };
        added.map_err(|reason| format!("{} {reason}", self.login_file.display()))
    }

    pub(super) fn host(&self) -> &str {
        &self.address.host
    }

    /// Returns true if an address needs `repository.host_key`.
    pub fn needs_host_key(url: &str) -> bool {
        Address::parse(url).is_ok_and(|address| address.protocol != Protocol::S3)
    }
}

pub(super) fn check(spec: &Spec, found: &mut Findings) {
    if spec.repository.is_some() && !spec.security.measures.authentication {
        let message = "[repository] needs `security.authentication`, since each task could else read the repository's key";
        let problem = Mistake::new(found.spans.of("repository.url"), message);
        found.add_problem(problem.help("remove `authentication = false` from [security]"));
    }
}
