//! The pages that mesostack's own programs serve at the gateway, and the one check whether the masters are too old for a page.

use mesos::{Error, Marathon};
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use crate::data::gateway::{NODES_VERSION, VERSION_PATH, VersionPage};

/// The first version whose gateways have all pages that [`read_page`] is used for.
const VERSION_WITH_PAGES: u32 = 1;

/// The reason why a gateway has not served a page.
#[derive(Debug, thiserror::Error)]
pub enum PageError {
    /// The masters lack the page until the next `mesostack apply`.
    #[error("the masters have the programs of an earlier release")]
    OutdatedNodes,
    #[error(transparent)]
    Request(#[from] Error),
}

/// Reads a page at the gateway's port for Marathon.
///
/// # Errors
/// The gateway does not serve the page.
pub async fn read_page<T: DeserializeOwned>(
    gateway: &Marathon,
    path: &str,
    deadline: Instant,
) -> Result<T, PageError> {
    match gateway.page(path, deadline).await {
        Err(error)
            if may_be_unknown_path(&error)
                && read_version_page(gateway, deadline).await?.version < VERSION_WITH_PAGES =>
        {
            Err(PageError::OutdatedNodes)
        }
        answer => Ok(answer?),
    }
}

/// Asks a gateway whether its master has an earlier version than this program gives to nodes.
///
/// # Errors
/// The gateway does not answer.
pub async fn are_nodes_outdated(gateway: &Marathon, deadline: Instant) -> Result<bool, Error> {
    Ok(read_version_page(gateway, deadline).await?.version < NODES_VERSION)
}

/// Reads what a gateway says about its cluster.
///
/// # Errors
/// The gateway does not answer.
pub async fn read_version_page(gateway: &Marathon, deadline: Instant) -> Result<VersionPage, Error> {
    match gateway.page(VERSION_PATH, deadline).await {
        // Only nodes from before the first version lack this page.
        Err(error) if may_be_unknown_path(&error) => Ok(VersionPage::default()),
        answer => answer,
    }
}

/// Returns true for the answers to a path that a gateway passes on: 403 of the group filter, and 404 or 500 of Marathon.
fn may_be_unknown_path(error: &Error) -> bool {
    matches!(error, Error::Status { status: 403 | 404 | 500, .. })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hyper::Response;
    use serde_json::{Value, json};

    use super::*;
    use crate::{scripted_http::scripted, ssh::clients::Gateway};

    /// Describes the result of a page with this status, from a gateway that answers the question for its version in this way.
    async fn result(status: u16, version: Result<u32, u16>) -> String {
        let gateway = Gateway::new(scripted(move |_, request| {
            let (status, body) = match (request.uri().path(), version) {
                (VERSION_PATH, Ok(version)) => (200, json!({ "version": version })),
                (VERSION_PATH, Err(status)) => (status, Value::Null),
                _ => (status, Value::Null),
            };
            Response::builder().status(status).body(body.to_string()).unwrap()
        }));
        match read_page::<Value>(&gateway.marathon, "/page", Instant::now() + Duration::from_secs(5)).await {
            Ok(_) => "page".to_owned(),
            Err(PageError::OutdatedNodes) => "outdated".to_owned(),
            Err(PageError::Request(Error::Status { status, .. })) => status.to_string(),
            Err(other) => panic!("{other}"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_version_makes_a_failed_page_a_case_for_apply() {
        for status in [403, 404, 500] {
            assert_eq!(result(status, Err(status)).await, "outdated");
            assert_eq!(result(status, Ok(VERSION_WITH_PAGES - 1)).await, "outdated");
            assert_eq!(result(status, Ok(VERSION_WITH_PAGES)).await, status.to_string());
            assert_eq!(result(status, Ok(NODES_VERSION + 1)).await, status.to_string());
            assert_eq!(result(status, Err(503)).await, "503");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn outdated_nodes_still_serve_their_pages_and_report_their_faults() {
        assert_eq!(result(200, Err(500)).await, "page");
        assert_eq!(result(503, Err(500)).await, "503");
    }
}
