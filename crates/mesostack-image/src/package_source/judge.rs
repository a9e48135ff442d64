//! Decides whether a build can use the archive, and what to write into the file otherwise. Pure functions.

use jiff::Timestamp;
use mesostack_config::{Archive, ContainerImage, without_passwords};

use super::{
    Findings,
    archive::{Offer, Suite},
    openpgp::Key,
    web::{Cause, Failure},
};
use crate::{Release, recipe::marathon_key};

/// Number of versions that are named for each base.
const MAX_VERSIONS: usize = 5;

/// The values that the file asks for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wanted<'a> {
    pub(super) archive: &'a Archive,
    pub(super) marathon: &'a ContainerImage,
    /// Name of the base template.
    pub(super) base: &'a str,
    pub(super) now: Timestamp,
}

impl Wanted<'_> {
    /// Judges the key's file and the suites of the archive.
    pub(super) fn judge(
        self,
        keys: Result<Vec<Key>, Failure>,
        suites: &[(Suite, Result<Offer, Failure>)],
    ) -> Findings {
        let mut findings = Findings { offers: offers(suites), ..Findings::default() };
        let named = self.named(suites);
        let candidates = named.map_or(suites, std::slice::from_ref);
        let keys = match keys.map(|keys| (self.key_problem(&keys), keys)) {
            Ok((None, keys)) => Some(keys),
            Ok((Some(problem), _)) => {
                findings.refuse(problem, self.without_key(named));
                None
            }
            Err(failure) => {
                findings.note("the archive's key", &failure, || self.without_key(named));
                None
            }
        };
        let problem = |found: &Result<Offer, Failure>| match found {
            Ok(offer) => Ok(self.offer_problem(offer, keys.as_deref())),
            Err(failure) if failure.cause == Cause::Missing => {
                Ok(Some(format!("no signed release: {failure}")))
            }
            Err(failure) => Err(failure.clone()),
        };
        let is_usable = |found| matches!(problem(found), Ok(None));
        if candidates.iter().any(|(_, found)| is_usable(found)) {
            return findings;
        }
        let problems = candidates.iter().map(|(suite, found)| {
            Ok(format!("for {}, the archive has {}", suite.base, problem(found)?.unwrap_or_default()))
        });
        match problems.collect::<Result<Vec<_>, Failure>>() {
            Err(failure) => findings.note("the archive", &failure, String::new),
            Ok(problems) => {
                let usable = suites.iter().filter(|(_, found)| is_usable(found));
                let mut lines: Vec<_> =
                    usable.map(|(suite, _)| format!("`base = {:?}`", suite.base)).collect();
                let sound = candidates.iter().filter_map(|(_, found)| found.as_ref().ok());
                let mut sound = sound.filter(|offer| self.release_problem(offer, keys.as_deref()).is_none());
                let newest = sound.find_map(|offer| offer.packages.last());
                lines.extend(newest.map(|package| self.with_version(&package.version)));
                let help = if lines.is_empty() {
                    self.without_key(named)
                } else {
                    format!("under [image], write {}", lines.join(", or "))
                };
                findings.refuse(problems.join("; "), help);
            }
        }
        findings
    }

    /// Lists the suites that the base can use, and that are refused since the pinned key or their subkey has expired.
    pub(super) fn with_expired_key(
        self,
        keys: &[Key],
        suites: &[(Suite, Result<Offer, Failure>)],
    ) -> Vec<Suite> {
        let is_pinned = keys.iter().all(|key| !key.is_primary || key.fingerprint == self.archive.fingerprint);
        let expired =
            || keys.iter().filter(|key| is_pinned && key.expires.is_some_and(|end| end <= self.now));
        let is_refused =
            |offer: &Offer| expired().any(|key| key.is_primary || offer.issuers.contains(&key.id));
        let candidates = self.named(suites).map_or(suites, std::slice::from_ref).iter();
        candidates
            .filter(|(_, found)| found.as_ref().is_ok_and(is_refused))
            .map(|(suite, _)| *suite)
            .collect()
    }

    /// Finds the suite of the base. A base whose name has no release can need any suite.
    fn named<T>(self, suites: &[(Suite, T)]) -> Option<&(Suite, T)> {
        suites.iter().find(|(suite, _)| Release::of(self.base) == Some(suite.release))
    }

    /// Applies the rules of `recipe/scripts/trust.sh`.
    fn key_problem(self, keys: &[Key]) -> Option<String> {
        let file = without_passwords(&self.archive.key);
        let primaries: Vec<_> = keys.iter().filter(|key| key.is_primary).collect();
        let wanted = &self.archive.fingerprint;
        match primaries[..] {
            [key] if key.fingerprint != *wanted => Some(format!(
                "{file} has the fingerprint {}, and not {wanted}; do not use this key before you know why",
                key.fingerprint
            )),
            [key] => self.end_of(key).map(|end| format!("the archive's key {wanted} {end}")),
            _ => Some(format!("{file} has {} keys, and not exactly one", primaries.len())),
        }
    }

    /// Says why a key is not valid any more.
    fn end_of(self, key: &Key) -> Option<String> {
        let expired = key.expires.filter(|end| *end <= self.now);
        let expired = expired.map(|end| format!("expired on {}", end.strftime("%F")));
        key.is_revoked.then(|| "was revoked".to_owned()).or(expired)
    }

    fn release_problem(self, offer: &Offer, keys: Option<&[Key]>) -> Option<String> {
        let has_signed = |key: &Key| offer.issuers.contains(&key.id) && self.end_of(key).is_none();
        if keys.is_some_and(|keys| !keys.iter().any(has_signed)) {
            let issuers = offer.issuers.iter().map(hex::encode_upper).collect::<Vec<_>>().join(", ");
            let wanted = &self.archive.fingerprint;
            return Some(format!(
                "a release signed by {issuers}, which is no valid part of the key {wanted}"
            ));
        }
        let end = offer.valid_until.filter(|end| *end <= self.now)?;
        Some(format!("a release that expired on {}", end.strftime("%F")))
    }

    fn offer_problem(self, offer: &Offer, keys: Option<&[Key]>) -> Option<String> {
        let version = &self.archive.version;
        let has_version = offer.packages.iter().any(|package| package.version.starts_with(version));
        self.release_problem(offer, keys).or((!has_version).then(|| format!("no ClusterD {version}…")))
    }

    /// Returns the line for another version of the same archive.
    fn with_version(self, version: &str) -> String {
        let archive = self.archive;
        let default = Archive::default();
        let keys = [
            ("mirror", &archive.base_url, &default.base_url),
            ("key", &archive.key, &default.key),
            ("fingerprint", &archive.fingerprint, &default.fingerprint),
        ];
        let own = keys.into_iter().filter(|(_, value, default)| value != default);
        let own: String = own.map(|(name, value, _)| format!("{name} = {value:?}, ")).collect();
        self.line(&format!("{own}version = {version:?}"))
    }

    /// Returns the advice to name the package itself. The archive's checksum is left out, since nothing vouches for it.
    fn without_key(self, suite: Option<&(Suite, Result<Offer, Failure>)>) -> String {
        let packages = suite.and_then(|(_, found)| found.as_ref().ok()).map_or(&[][..], |it| &it.packages);
        let wanted = packages.iter().rfind(|package| package.version.starts_with(&self.archive.version));
        let url = wanted.or(packages.last()).map_or("https://….deb", |package| &package.url);
        let line = self.line(&format!("package = {{ url = \"{url}\", sha256 = \"…\" }}"));
        format!(
            "under [image], write {line} with a checksum that you got in a way you trust, or name a mirror"
        )
    }

    fn line(self, keys: &str) -> String {
        let marathon = marathon_key(self.marathon);
        without_passwords(&format!("`packages = {{ clusterd = {{ {keys}{marathon} }} }}`"))
    }
}

/// Lists the newest versions for each base that has any.
fn offers(suites: &[(Suite, Result<Offer, Failure>)]) -> Vec<String> {
    let offer = |(suite, found): &(Suite, Result<Offer, Failure>)| {
        let packages = found.as_ref().ok()?.packages.iter().rev().take(MAX_VERSIONS);
        let versions: Vec<_> = packages.map(|package| package.version.as_str()).collect();
        (!versions.is_empty()).then(|| format!("{} for {}", versions.join(", "), suite.base))
    };
    suites.iter().filter_map(offer).collect()
}
