//! Checks ClusterD's archive, its key and Marathon's container image from this computer, before a machine is created.
//!
//! Only an answer that the build machine would get too is a problem. Everything else is a remark, since a source may be
//! reachable for the cloud's machines alone. The build machine verifies all that it installs.

mod archive;
mod container_registry;
mod expired_key;
mod judge;
mod openpgp;
mod web;

#[cfg(test)]
mod tests;

use futures::future::join_all;
use jiff::Timestamp;
use mesostack_cluster::Obstacle;
use mesostack_config::{PackageSource, Packages, decode_text};

use self::{
    archive::SUITES,
    judge::Wanted,
    web::{Cause, Failure, Web},
};
use super::error::{Error, Result};

/// Result of a check of the package source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Reasons why a build would fail, each with the lines for the file.
    pub problems: Vec<Obstacle>,
    /// Parts that could not be checked from this computer.
    pub remarks: Vec<String>,
    /// The archive's versions of ClusterD, with one text for each base.
    pub offers: Vec<String>,
}

impl Findings {
    /// Says which versions and bases the archive offers, if it has any.
    pub fn offered(&self) -> Option<String> {
        (!self.offers.is_empty()).then(|| format!("the archive offers {}", self.offers.join("; ")))
    }

    /// Turns problems into an error.
    pub(super) fn accept(self) -> Result<Self> {
        if self.problems.is_empty() {
            return Ok(self);
        }
        let problems = self.problems.iter().map(|problem| {
            format!("{}. Instead, {}", problem.message, problem.help.as_deref().unwrap_or_default())
        });
        Err(Error::PackageSource { problems: problems.chain(self.offered()).collect() })
    }

    fn refuse(&mut self, message: String, help: String) {
        self.problems.push(Obstacle::new("image.packages", message).with_help(help));
    }

    /// Records a failed request for `what`: a missing file as a problem, and any other failure as a remark.
    fn note(&mut self, what: &str, failure: &Failure, help: impl FnOnce() -> String) {
        if failure.cause == Cause::Missing {
            self.refuse(format!("{what} is gone: {failure}"), help());
        } else {
            self.remarks.push(format!("{what} could not be checked from this computer: {failure}"));
        }
    }
}

/// Checks the source of `packages` for the base template with this name, within 8 s unless the key has expired. Only ClusterD is checked.
pub async fn check(packages: &Packages, base: &str) -> Findings {
    let Packages::ClusterD { marathon, archive } = packages else { return Findings::default() };
    let wanted = Wanted { archive, marathon, base, now: Timestamp::now() };
    check_at(Web::new(), wanted, &container_registry::manifest_url(marathon)).await
}

async fn check_at(web: Web, wanted: Wanted<'_>, manifest: &str) -> Findings {
    let (mut findings, image) =
        tokio::join!(check_mesos(web, wanted), container_registry::find_manifest(web, manifest));
    if let Err(failure) = image {
        let help = "name a copy in `image.packages.clusterd`: `marathon = \"registry.example.org/marathon@sha256:…\"`";
        findings.note("Marathon's container image", &failure, || help.to_owned());
    }
    findings
}

async fn check_mesos(web: Web, wanted: Wanted<'_>) -> Findings {
    let archive = wanted.archive;
    let Some(package) = &archive.package else {
        let suites = join_all(SUITES.map(|suite| async move { (suite, suite.read(web, archive).await) }));
        let (keys, suites) = tokio::join!(read_keys(web, &archive.key), suites);
        let mut findings = wanted.judge(keys.clone().map(|(keys, _)| keys), &suites);
        if let (Ok((keys, file)), Some(Obstacle { help: Some(help), .. })) =
            (keys, findings.problems.first_mut())
        {
            expired_key::add_checksums(help, wanted, &file, &wanted.with_expired_key(&keys, &suites)).await;
        }
        return findings;
    };
    let mut findings = Findings::default();
    if let PackageSource::Url { url, .. } = &**package
        && let Err(failure) = web.head(url, &[]).await
    {
        findings.note("ClusterD's package", &failure, || "name a copy in `package`".to_owned());
    }
    findings
}

/// Reads the keys at an address, or in a local file. Returns the bytes too.
async fn read_keys(web: Web, place: &str) -> Result<(Vec<openpgp::Key>, Vec<u8>), Failure> {
    let file = if place.starts_with("http://") || place.starts_with("https://") {
        web.get(place).await?
    } else {
        let file = tokio::fs::read(place).await.map_err(|error| Failure::other(place, error.to_string()))?;
        decode_text(&file).map_or(file, String::into_bytes)
    };
    openpgp::keys(&file)
        .map(|keys| (keys, file))
        .ok_or_else(|| Failure::other(place, "it is no OpenPGP key that mesostack can read"))
}
