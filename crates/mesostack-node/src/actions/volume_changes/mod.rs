//! The changes in which the masters give an application with persistent volumes a new reservation, and keep its data.
//!
//! A client plans where the data goes, and follows the reports. `volume_changes` in the Python package does the work.

pub(crate) mod plan;
pub(crate) mod refusal;
pub(crate) mod report;
mod survey;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use mesos::{Error, Marathon};
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;

use self::{
    plan::VolumePlan,
    refusal::{Reason, VolumeRefusal},
    report::VolumeReport,
};
use super::gateway_pages::read_version_page;
use crate::data::volume_changes::VOLUMES_PATH;

/// The masters' answer to a request about one application.
#[derive(Deserialize)]
#[serde(untagged)]
enum Answer<T> {
    Done { done: T },
    Refused { refusal: String },
}

impl<T> Answer<T> {
    fn into_result(self) -> Result<T, Reason> {
        match self {
            Self::Done { done } => Ok(done),
            Self::Refused { refusal } => Err(Reason::OfMasters(refusal)),
        }
    }
}

/// Lists the unended changes, and those of the last hour. Masters of earlier releases have none.
///
/// # Errors
/// The gateway or its service does not answer.
pub async fn read_reports(gateway: &Marathon, deadline: Instant) -> Result<Vec<VolumeReport>, Error> {
    #[derive(Deserialize)]
    struct Page {
        changes: Vec<VolumeReport>,
    }
    if !read_version_page(gateway, deadline).await?.changes_volumes {
        return Ok(Vec::new());
    }
    Ok(gateway.page::<Page>(VOLUMES_PATH, deadline).await?.changes)
}

/// Lets the masters carry a plan out. They continue without the client.
///
/// # Errors
/// The masters refuse the plan, or do not answer.
pub async fn begin(
    gateway: &Marathon,
    plan: &VolumePlan,
    deadline: Instant,
) -> Result<VolumeReport, VolumeRefusal> {
    let moves = plan.volumes.iter().filter_map(|volume| Some((&volume.id, volume.moves_to()?)));
    let moves = moves.collect::<BTreeMap<_, _>>();
    let body = json!({ "version": plan.version, "definition": plan.definition.0, "moves": moves });
    let answer = gateway.post_to_page(&format!("{VOLUMES_PATH}{}", plan.id), &body, deadline).await;
    answered(&plan.id, answer)
}

/// The thing that a user gives up to end a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GivenUp {
    /// The change, if it still copies.
    Copy,
    /// The same, and in a later phase the instances whose data is out of reach.
    LostInstances,
    /// The application with all its data.
    Application,
}

/// Ends a change, or lets it go on without something.
///
/// # Errors
/// The masters have no such change, or do not answer.
pub async fn give_up(
    gateway: &Marathon,
    id: &str,
    what: GivenUp,
    deadline: Instant,
) -> Result<VolumeReport, VolumeRefusal> {
    let query = match what {
        GivenUp::Copy => "",
        GivenUp::LostInstances => "?force=true",
        GivenUp::Application => "?wipe=true",
    };
    answered(id, gateway.delete_at_page(&format!("{VOLUMES_PATH}{id}{query}"), deadline).await)
}

fn answered<T>(id: &str, answer: Result<Answer<T>, Error>) -> Result<T, VolumeRefusal> {
    answer.map_err(Reason::from).and_then(Answer::into_result).map_err(|reason| reason.about(id))
}
