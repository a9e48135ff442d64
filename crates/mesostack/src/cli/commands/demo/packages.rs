//! Chooses the packages of the demo: ClusterD if its servers answer, or else the stand-ins.
//!
//! The build with ClusterD can still fail, for example with an expired key. Unless the user asked for ClusterD, the image is
//! then built with the stand-ins.

use std::time::Duration;

use futures::future::join_all;
use mesostack_image::Error;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::timeout,
};

use crate::cli::arguments::DemoPackages;

/// Host of ClusterD's package archive, and a file that it always has.
const ARCHIVE: (&str, &str) = ("rpm.aventer.biz", "/Debian/dists/bookworm/Release");

/// Hosts of the archive's key and of Marathon's container image.
const OTHER_HOSTS: [&str; 2] = ["www.aventer.biz", "registry-1.docker.io"];

/// Time limit for each host. Without internet access, the demo waits this long.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The permission to build with stand-ins after a build with ClusterD has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fallback {
    Allowed,
    /// The user has chosen the packages.
    Forbidden,
}

/// Returns the packages that can be downloaded.
pub(super) async fn find_reachable() -> DemoPackages {
    let archive = timeout(TIMEOUT, answers(ARCHIVE.0, ARCHIVE.1));
    let others = join_all(OTHER_HOSTS.map(|host| timeout(TIMEOUT, TcpStream::connect((host, 443)))));
    let (archive, others) = tokio::join!(archive, others);
    let reachable =
        matches!(archive, Ok(Ok(true))) && others.iter().all(|reached| matches!(reached, Ok(Ok(_))));
    if reachable { DemoPackages::Clusterd } else { DemoPackages::Standin }
}

/// The packages of the built image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PackagesUsed {
    pub(super) packages: DemoPackages,
    /// The reason why the build with ClusterD failed.
    pub(super) fallback_reason: Option<String>,
}

/// Builds the image with the packages `found`. If a step of the recipe fails with ClusterD, builds it again with the
/// stand-ins, if the fallback is allowed.
pub(super) async fn build_with_fallback(
    found: DemoPackages,
    fallback: Fallback,
    build: impl AsyncFn(DemoPackages) -> miette::Result<()>,
    remark: impl Fn(&str),
) -> miette::Result<PackagesUsed> {
    let Err(failure) = build(found).await else {
        return Ok(PackagesUsed { packages: found, fallback_reason: None });
    };
    let reason = match (fallback, found) {
        (Fallback::Allowed, DemoPackages::Clusterd) => failed_step(&failure),
        _ => None,
    };
    let Some(reason) = reason else { return Err(failure) };
    remark(&format!(
        "ClusterD's packages could not be used: {reason}\nThe image is now built with stand-ins; --packages clusterd would stop here instead"
    ));
    let packages = DemoPackages::Standin;
    build(packages).await?;
    Ok(PackagesUsed { packages, fallback_reason: Some(reason) })
}

/// Returns the error of a failed recipe step, or of the package source. Returns `None` for other errors.
fn failed_step(failure: &miette::Report) -> Option<String> {
    let of_the_image = failure.chain().find_map(|cause| cause.downcast_ref::<Error>());
    of_the_image
        .filter(|error| matches!(error, Error::Step { .. } | Error::PackageSource { .. }))
        .map(ToString::to_string)
}

/// Returns whether a web server has a file.
async fn answers(host: &str, path: &str) -> std::io::Result<bool> {
    let mut stream = TcpStream::connect((host, 80)).await?;
    let question = format!("HEAD {path} HTTP/1.0\r\nHost: {host}\r\n\r\n");
    stream.write_all(question.as_bytes()).await?;
    let mut status = [0; 12];
    stream.read_exact(&mut status).await?;
    Ok(is_found(&status))
}

/// `HTTP/1.x 200`
fn is_found(status: &[u8; 12]) -> bool {
    status.starts_with(b"HTTP/1.") && status.ends_with(b" 200")
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;
    use crate::cli::terminal::report::ErrorContext as _;

    /// Builds with `found`; a build with ClusterD ends in `error`. Also returns the attempts and the printed notes.
    async fn built(
        found: DemoPackages,
        fallback: Fallback,
        error: fn() -> Error,
    ) -> (miette::Result<PackagesUsed>, Vec<DemoPackages>, String) {
        let attempts = Mutex::new(Vec::new());
        let remarks = Mutex::new(String::new());
        let attempt = async |packages: DemoPackages| {
            attempts.lock().unwrap().push(packages);
            match packages {
                DemoPackages::Clusterd => Err(error()).context("the image could not be built"),
                DemoPackages::Standin => Ok(()),
            }
        };
        let used =
            build_with_fallback(found, fallback, attempt, |text| remarks.lock().unwrap().push_str(text))
                .await;
        (used, attempts.into_inner().unwrap(), remarks.into_inner().unwrap())
    }

    fn expired() -> Error {
        Error::Step {
            step: "fetch package sources".into(),
            status: "exit status 1".into(),
            said: "clusterd: key BA22 expired on 2026-11-01".into(),
        }
    }

    #[tokio::test]
    async fn stand_ins_replace_unusable_clusterd_packages() {
        let (used, attempts, remarks) = built(DemoPackages::Clusterd, Fallback::Allowed, expired).await;
        let used = used.unwrap();
        assert_eq!(attempts, [DemoPackages::Clusterd, DemoPackages::Standin]);
        assert_eq!(used.packages, DemoPackages::Standin);
        assert!(used.fallback_reason.unwrap().contains("expired on 2026-11-01"));
        assert!(remarks.contains("expired on 2026-11-01") && remarks.contains("stand-ins"), "{remarks}");
    }

    #[tokio::test]
    async fn stand_ins_replace_a_source_that_is_refused_before_the_build() {
        let refused = || Error::PackageSource { problems: vec!["the key expired".into()] };
        let (used, ..) = built(DemoPackages::Clusterd, Fallback::Allowed, refused).await;
        assert_eq!(used.unwrap().packages, DemoPackages::Standin);
    }

    #[tokio::test]
    async fn requested_packages_are_not_replaced() {
        let (used, attempts, remarks) = built(DemoPackages::Clusterd, Fallback::Forbidden, expired).await;
        assert!(used.is_err());
        assert_eq!((attempts, remarks.as_str()), (vec![DemoPackages::Clusterd], ""));
    }

    #[tokio::test]
    async fn other_errors_do_not_cause_a_second_build() {
        let cancelled = || Error::Cancelled { doing: "fetch package sources".into() };
        let (used, attempts, _) = built(DemoPackages::Clusterd, Fallback::Allowed, cancelled).await;
        assert!(used.is_err());
        assert_eq!(attempts, [DemoPackages::Clusterd]);
    }

    #[test]
    fn only_status_200_means_found() {
        assert!(is_found(b"HTTP/1.1 200"));
        assert!(is_found(b"HTTP/1.0 200"));
        assert!(!is_found(b"HTTP/1.1 404"));
        assert!(!is_found(b"HTTP/1.1 302"));
        assert!(!is_found(b"SSH-2.0-Open"));
    }
}
