//! Checks ClusterD's archive, its key and Marathon's container image from this computer, before a machine is created.
//!
//! Only an answer that the build machine would get too is a problem. Everything else is a remark, since a source may be
//! reachable for the cloud's machines alone. The build machine verifies all that it installs.

mod archive;
mod container_registry;
mod expired_key;
mod judge;
mod obstacle;
mod openpgp;
mod web;

#[cfg(test)]
mod tests;

use std::path::Path;

use futures::future::join_all;
use jiff::Timestamp;
use mesostack_cluster::Obstacle;
use mesostack_config::{PackageSource, Packages};

pub(crate) use self::archive::Suite;
use self::{
    archive::SUITES,
    judge::{SuiteReply, WantedSources},
    obstacle::{Alternative, Part, SourceObstacle},
    web::{Cause, Failure, Web},
};
use super::{
    error::{Error, Result},
    kept::Supply,
    signing_key,
};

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

    fn refuse(&mut self, obstacle: SourceObstacle) {
        self.problems.push(obstacle.into());
    }

    /// Records a failed request for `part`: a missing file as a problem, and any other failure as a remark.
    fn note(&mut self, part: Part, failure: Failure, instead: Alternative) {
        if failure.cause == Cause::Missing {
            self.refuse(SourceObstacle::Gone { part, failure, instead });
        } else {
            self.note_unchecked(part, &failure);
        }
    }

    fn note_unchecked(&mut self, part: Part, failure: &Failure) {
        self.remarks.push(format!("{part} could not be checked from this computer: {failure}"));
    }
}

/// Checks the source of `packages` for the base template with this name, within 8 s unless the key has expired. Only ClusterD is checked.
pub async fn check(packages: &Packages, base: &str) -> Findings {
    let Packages::ClusterD { marathon, archive } = packages else { return Findings::default() };
    if packages.folder().is_some() {
        return Findings::default();
    }
    let wanted = WantedSources { archive, marathon, base, now: Timestamp::now() };
    check_at(Web::new(), wanted, &container_registry::manifest_url(marathon)).await
}

/// Checks only the sources whose files no image supplies.
pub(crate) async fn check_missing(packages: &Packages, base: &str, supply: &Supply) -> Findings {
    let Packages::ClusterD { marathon, archive } = packages else { return Findings::default() };
    let mut findings = match (supply.downloads_mesos(), supply.downloads_marathon()) {
        (true, true) => check(packages, base).await,
        (true, false) => {
            check_mesos(Web::new(), WantedSources { archive, marathon, base, now: Timestamp::now() }).await
        }
        (false, true) => check_marathon(Web::new(), &container_registry::manifest_url(marathon)).await,
        (false, false) => Findings::default(),
    };
    if supply.is_for_new_release {
        let cause = format!(
            "the kept package of Mesos is for another release than {base}, so the build needs ClusterD's archive"
        );
        match findings.problems.first_mut() {
            Some(problem) => problem.message = format!("{cause}. But {}", problem.message),
            None => findings.remarks.push(cause),
        }
    }
    findings
}

async fn check_at(web: Web, wanted: WantedSources<'_>, manifest: &str) -> Findings {
    let (mut findings, of_image) = tokio::join!(check_mesos(web, wanted), check_marathon(web, manifest));
    findings.problems.extend(of_image.problems);
    findings.remarks.extend(of_image.remarks);
    findings
}

async fn check_marathon(web: Web, manifest: &str) -> Findings {
    let mut findings = Findings::default();
    if let Err(failure) = container_registry::find_manifest(web, manifest).await {
        findings.note(Part::MarathonImage, failure, Alternative::CopyOfMarathon);
    }
    findings
}

async fn check_mesos(web: Web, wanted: WantedSources<'_>) -> Findings {
    let Some(package) = &wanted.archive.package else { return check_archive(web, wanted).await };
    let mut findings = Findings::default();
    if let PackageSource::Url { url, .. } = &**package
        && let Err(failure) = web.head(url, &[]).await
    {
        findings.note(Part::Package, failure, Alternative::CopyOfPackage);
    }
    findings
}

async fn check_archive(web: Web, wanted: WantedSources<'_>) -> Findings {
    let archive = wanted.archive;
    let read_suite =
        |suite: Suite| async move { SuiteReply { suite, offer: suite.read(web, archive).await } };
    let suites = join_all(SUITES.map(read_suite));
    let (key_file, suites) = tokio::join!(read_keys(web, &archive.key), suites);
    let mut findings = wanted.judge(key_file.clone().map(|file| file.keys), &suites);
    if let Ok(key_file) = key_file
        && let Some(Obstacle { help: Some(help), .. }) = findings.problems.first_mut()
    {
        let refused = wanted.with_expired_key(&key_file.keys, &suites);
        expired_key::add_checksums(help, wanted, &key_file.bytes, &refused).await;
    }
    findings
}

/// The file with the archive's key.
#[derive(Clone)]
struct KeyFile {
    keys: Vec<openpgp::Key>,
    bytes: Vec<u8>,
}

/// Reads the keys at an address, or in a local file.
async fn read_keys(web: Web, place: &str) -> Result<KeyFile, Failure> {
    let file = if place.starts_with("http://") || place.starts_with("https://") {
        web.get(place).await?
    } else {
        signing_key::read(Path::new(place)).map_err(|error| Failure::other(place, error.to_string()))?
    };
    openpgp::keys(&file)
        .map(|keys| KeyFile { keys, bytes: file })
        .ok_or_else(|| Failure::other(place, "it is no OpenPGP key that mesostack can read"))
}
