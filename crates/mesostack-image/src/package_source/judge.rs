//! Decides whether a build can use the archive, and what to write into the file otherwise. Pure functions.

use jiff::Timestamp;
use mesostack_config::{Archive, ContainerImage, without_passwords};

use super::{
    Findings,
    archive::{Offer, Suite},
    obstacle::{Alternative, KeyEnd, KeyProblem, Part, SourceObstacle, SuiteProblem, UnusableSuite},
    openpgp::Key,
    web::{Cause, Failure},
};
use crate::{Release, recipe::marathon_key};

/// Number of versions that are named for each base.
const MAX_VERSIONS: usize = 5;

/// A suite, with the archive's answer about the suite.
pub(super) struct SuiteReply {
    pub(super) suite: Suite,
    pub(super) offer: Result<Offer, Failure>,
}

/// The values that the file asks for.
#[derive(Clone, Copy, Debug)]
pub(super) struct WantedSources<'a> {
    pub(super) archive: &'a Archive,
    pub(super) marathon: &'a ContainerImage,
    /// Name of the base template.
    pub(super) base: &'a str,
    pub(super) now: Timestamp,
}

impl WantedSources<'_> {
    /// Judges the key's file and the suites of the archive.
    pub(super) fn judge(self, keys: Result<Vec<Key>, Failure>, suites: &[SuiteReply]) -> Findings {
        let mut findings = Findings { offers: offers(suites), ..Findings::default() };
        let named = self.named(suites);
        let trusted_keys = match keys {
            Ok(keys) => match self.key_problem(&keys) {
                None => Some(keys),
                Some(problem) => {
                    findings
                        .refuse(SourceObstacle::UnusableKey { problem, instead: self.without_key(named) });
                    None
                }
            },
            Err(failure) => {
                findings.note(Part::Key, failure, self.without_key(named));
                None
            }
        };
        let keys = trusted_keys.as_deref();

        let mut unusable = Vec::new();
        let mut failures = Vec::new();
        for reply in self.candidates(suites) {
            match self.suite_problem(reply, keys) {
                Ok(None) => return findings,
                Ok(Some(problem)) => unusable.push(UnusableSuite { base: reply.suite.base, problem }),
                Err(failure) => failures.push(failure),
            }
        }
        if let Some(failure) = failures.first() {
            findings.note_unchecked(Part::Archive, failure);
        } else {
            let instead = self.alternative(suites, keys);
            findings.refuse(SourceObstacle::UnusableSuites { suites: unusable, instead });
        }
        findings
    }

    /// Returns why a build cannot install from a suite. Fails if this computer could not read the suite.
    fn suite_problem(
        self,
        reply: &SuiteReply,
        keys: Option<&[Key]>,
    ) -> Result<Option<SuiteProblem>, Failure> {
        match &reply.offer {
            Ok(offer) => Ok(self.offer_problem(offer, keys)),
            Err(failure) if failure.cause == Cause::Missing => {
                Ok(Some(SuiteProblem::NoRelease { failure: failure.clone() }))
            }
            Err(failure) => Err(failure.clone()),
        }
    }

    /// Finds other bases for the wanted version, and another version for the wanted base.
    fn alternative(self, suites: &[SuiteReply], keys: Option<&[Key]>) -> Alternative {
        let mut lines: Vec<_> = suites
            .iter()
            .filter(|reply| matches!(self.suite_problem(reply, keys), Ok(None)))
            .map(|reply| format!("`base = {:?}`", reply.suite.base))
            .collect();
        let newest = self
            .candidates(suites)
            .iter()
            .filter_map(|reply| reply.offer.as_ref().ok())
            .filter(|offer| self.release_problem(offer, keys).is_none())
            .find_map(|offer| offer.packages.last());
        if let Some(package) = newest {
            lines.push(self.with_version(&package.version));
        }
        if lines.is_empty() {
            self.without_key(self.named(suites))
        } else {
            Alternative::OtherOffers { lines }
        }
    }

    /// Lists the suites that the base can use, and that are refused since the pinned key or their subkey has expired.
    pub(super) fn with_expired_key(self, keys: &[Key], suites: &[SuiteReply]) -> Vec<Suite> {
        let is_pinned = keys.iter().all(|key| !key.is_primary || key.fingerprint == self.archive.fingerprint);
        let expired =
            || keys.iter().filter(|key| is_pinned && key.expires.is_some_and(|end| end <= self.now));
        let is_refused =
            |offer: &Offer| expired().any(|key| key.is_primary || offer.issuers.contains(&key.id));
        self.candidates(suites)
            .iter()
            .filter(|reply| reply.offer.as_ref().is_ok_and(is_refused))
            .map(|reply| reply.suite)
            .collect()
    }

    /// Finds the suite of the release in the name of the base.
    fn named(self, suites: &[SuiteReply]) -> Option<&SuiteReply> {
        suites.iter().find(|reply| Release::of(self.base) == Some(reply.suite.release))
    }

    /// Lists the suites that the base can need. A base whose name has no release can need any suite.
    fn candidates(self, suites: &[SuiteReply]) -> &[SuiteReply] {
        self.named(suites).map_or(suites, std::slice::from_ref)
    }

    /// Applies the rules of `recipe/scripts/trust.sh`.
    fn key_problem(self, keys: &[Key]) -> Option<KeyProblem> {
        let file = without_passwords(&self.archive.key);
        let primaries: Vec<_> = keys.iter().filter(|key| key.is_primary).collect();
        let pinned = self.archive.fingerprint.clone();
        match primaries[..] {
            [key] if key.fingerprint != pinned => {
                Some(KeyProblem::OtherFingerprint { file, actual: key.fingerprint.clone(), pinned })
            }
            [key] => self.end_of(key).map(|end| KeyProblem::Ended { pinned, end }),
            _ => Some(KeyProblem::WrongCount { file, count: primaries.len() }),
        }
    }

    /// Says why a key is not valid any more.
    fn end_of(self, key: &Key) -> Option<KeyEnd> {
        if key.is_revoked {
            return Some(KeyEnd::Revoked);
        }
        let end = key.expires.filter(|end| *end <= self.now)?;
        Some(KeyEnd::Expired { at: end })
    }

    fn release_problem(self, offer: &Offer, keys: Option<&[Key]>) -> Option<SuiteProblem> {
        let has_signed = |key: &Key| offer.issuers.contains(&key.id) && self.end_of(key).is_none();
        if keys.is_some_and(|keys| !keys.iter().any(has_signed)) {
            let issuers = offer.issuers.iter().map(hex::encode_upper).collect();
            return Some(SuiteProblem::OtherIssuers { issuers, pinned: self.archive.fingerprint.clone() });
        }
        let end = offer.valid_until.filter(|end| *end <= self.now)?;
        Some(SuiteProblem::Expired { at: end })
    }

    fn offer_problem(self, offer: &Offer, keys: Option<&[Key]>) -> Option<SuiteProblem> {
        if let Some(problem) = self.release_problem(offer, keys) {
            return Some(problem);
        }
        let version = &self.archive.version;
        let has_version = offer.packages.iter().any(|package| package.version.starts_with(version));
        if has_version { None } else { Some(SuiteProblem::NoVersion { version: version.clone() }) }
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
    fn without_key(self, suite: Option<&SuiteReply>) -> Alternative {
        let packages =
            suite.and_then(|reply| reply.offer.as_ref().ok()).map_or(&[][..], |offer| &offer.packages);
        let wanted = packages.iter().rfind(|package| package.version.starts_with(&self.archive.version));
        let url = wanted.or(packages.last()).map_or("https://….deb", |package| &package.url);
        let line = self.line(&format!("package = {{ url = \"{url}\", sha256 = \"…\" }}"));
        Alternative::PackageWithoutKey { line }
    }

    fn line(self, keys: &str) -> String {
        let marathon = marathon_key(self.marathon);
        without_passwords(&format!("`packages = {{ clusterd = {{ {keys}{marathon} }} }}`"))
    }
}

/// Lists the newest versions for each base that has any.
fn offers(suites: &[SuiteReply]) -> Vec<String> {
    let offer = |SuiteReply { suite, offer }: &SuiteReply| {
        let packages = offer.as_ref().ok()?.packages.iter().rev().take(MAX_VERSIONS);
        let versions: Vec<_> = packages.map(|package| package.version.as_str()).collect();
        (!versions.is_empty()).then(|| format!("{} for {}", versions.join(", "), suite.base))
    };
    suites.iter().filter_map(offer).collect()
}
