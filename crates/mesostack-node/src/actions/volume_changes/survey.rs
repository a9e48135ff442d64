//! The masters' and the agents' knowledge of one application's volumes.

use mesos::{DefinitionKind, Marathon, RunSpec};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{Answer, refusal::Reason, report::kind_of};
use crate::{
    actions::gateway_pages::read_version_page, data::volume_changes::VOLUMES_PATH, placement::SharedRules,
};

#[derive(Debug, Deserialize)]
pub(super) struct Survey {
    #[serde(deserialize_with = "kind_of")]
    pub(super) kind: DefinitionKind,
    /// Marathon's version of the definition.
    pub(super) version: String,
    pub(super) instances: Vec<SurveyedInstance>,
    waiting: Vec<Waiting>,
    pub(super) placement: SharedRules,
    /// The roles that a new reservation can have.
    #[serde(default)]
    pub(super) roles: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct SurveyedInstance {
    pub(super) agent: String,
    pub(super) volumes: Vec<SurveyedVolume>,
}

#[derive(Debug, Deserialize)]
pub(super) struct SurveyedVolume {
    pub(super) id: String,
    pub(super) name: String,
    /// The present size in MiB.
    pub(super) size: u64,
    /// True if the agent's work directory has a folder for it.
    pub(super) exists: bool,
    /// `None` if the agent could not count its files in time.
    pub(super) bytes: Option<u64>,
    pub(super) is_being_restored: bool,
}

/// Another definition in Marathon's queue, with only the fields that tell where it fits.
#[derive(Debug, Deserialize)]
struct Waiting {
    #[serde(deserialize_with = "kind_of")]
    kind: DefinitionKind,
    needs: Value,
    count: u32,
}

impl Survey {
    pub(super) async fn read(gateway: &Marathon, id: &str, deadline: Instant) -> Result<Self, Reason> {
        if !read_version_page(gateway, deadline).await?.changes_volumes {
            return Err(Reason::OutdatedNodes);
        }
        gateway.page::<Answer<Self>>(&format!("{VOLUMES_PATH}{id}"), deadline).await?.into_result()
    }

    pub(super) fn waiting(&self) -> Vec<RunSpec> {
        let of = |one: &Waiting| {
            Some(RunSpec { wanted: one.count, ..RunSpec::of_definition(one.kind, &one.needs)? })
        };
        self.waiting.iter().filter_map(of).collect()
    }
}
