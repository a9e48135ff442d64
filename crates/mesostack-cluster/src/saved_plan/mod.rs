//! Saved plans: a plan that is reviewed now and applied later, with the facts that it was made from.
//!
//! No step is run because the file contains it. An apply reads the cloud, makes a new plan and compares the
//! two; the file only shows what was approved. A file that was changed by hand can therefore add no step.
//! A saved plan contains no secrets. docs/formats.md describes the format.

mod difference;
mod facts;
mod updates;

use std::collections::{BTreeMap, BTreeSet};

use miette::Diagnostic;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::{
    desired::Desired,
    plan::{Plan, Remark},
    state::Observed,
};

pub use self::difference::{ChangedFact, Difference};

/// Version of the document. Other versions are refused.
const VERSION: u64 = 1;
/// Value of the document's `kind`.
const KIND: &str = "mesostack plan";
/// Maximum size in bytes. A plan for 10,000 nodes takes about 30 MB.
pub const MAX_FILE_SIZE: u64 = 256 << 20;

/// Settings and resources, each with its value as text.
type Facts = BTreeMap<String, String>;

/// A plan with everything that it was made from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedPlan {
    /// Version of mesostack that saved the plan.
    mesostack: String,
    cluster: String,
    /// Name or id of the zone in the file.
    zone: String,
    /// URL of the API.
    cloud: String,
    /// Values from the file.
    wanted: Facts,
    /// Resources that existed in the cloud.
    seen: Facts,
    /// The document that `plan --json` prints.
    plan: Value,
    /// The nodes whose machines others have reinstalled. The file shows that only through the nodes' steps.
    #[serde(skip)]
    reinstalled: BTreeSet<String>,
}

/// The file's structure.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File<S> {
    kind: String,
    version: u64,
    /// SHA-256 of the compact JSON of `saved`, which detects damage.
    digest: String,
    saved: S,
}

/// Fields that are checked first.
#[derive(Deserialize)]
struct Head {
    kind: Option<String>,
    version: Option<u64>,
}

/// Reasons for refusing a saved plan.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum SavedPlanError {
    /// The file is not a saved plan, or is incomplete.
    #[error("this is not a saved plan: {0}")]
    #[diagnostic(code(mesostack::plan::unreadable), help("`mesostack plan --out FILE` writes one"))]
    NotASavedPlan(String),
    /// The document has another version.
    #[error("this plan has version {found} of the document, and this mesostack reads version {VERSION}")]
    #[diagnostic(
        code(mesostack::plan::version),
        help("save it again with this mesostack, or use the one it was saved with")
    )]
    Version { found: u64 },
    /// The digest does not match.
    #[error("this plan was changed since it was saved")]
    #[diagnostic(code(mesostack::plan::changed), help("save it again: `mesostack plan --out FILE`"))]
    Changed,
    /// The plan is for another cluster, zone or cloud.
    #[error("this plan is for {what} {then}, but the file says {now}")]
    #[diagnostic(
        code(mesostack::plan::elsewhere),
        help("pass the file it was made from with --file, or save a new plan")
    )]
    OtherTarget {
        what: &'static str,
        /// Value in the plan.
        then: String,
        /// Value in the file.
        now: String,
    },
    /// The file or the cloud has changed since.
    #[error("this plan is out of date\n{0}")]
    #[diagnostic(
        code(mesostack::plan::out_of_date),
        help(
            "nothing was changed. Check the differences, then save a new plan: `mesostack plan --out FILE`"
        )
    )]
    OutOfDate(Box<Difference>),
}

/// Creates a saved plan. `cloud` is the URL of the API.
///
/// # Errors
/// The plan cannot be serialized, which would be a bug.
pub fn save_plan(
    plan: &Plan,
    desired: &Desired,
    observed: &Observed,
    cloud: &str,
) -> Result<SavedPlan, serde_json::Error> {
    Ok(SavedPlan {
        mesostack: env!("CARGO_PKG_VERSION").to_owned(),
        cluster: plan.cluster.clone(),
        zone: desired.spec.cloud.zone.clone(),
        cloud: cloud.to_owned(),
        wanted: facts::wanted_facts(desired),
        seen: facts::observed_facts(observed),
        plan: serde_json::to_value(plan)?,
        reinstalled: observed.changes_of_others.reinstalled.clone(),
    })
}

impl SavedPlan {
    /// Returns the file's text.
    ///
    /// # Errors
    /// See [`save_plan`].
    pub fn to_text(&self) -> Result<String, serde_json::Error> {
        let file = File { kind: KIND.to_owned(), version: VERSION, digest: self.digest()?, saved: self };
        Ok(serde_json::to_string_pretty(&file)? + "\n")
    }

    /// Parses a file.
    ///
    /// # Errors
    /// The file is not a saved plan, has another version, or was changed.
    pub fn parse(text: &[u8]) -> Result<Self, SavedPlanError> {
        let unreadable = |error: serde_json::Error| SavedPlanError::NotASavedPlan(error.to_string());
        let head: Head = serde_json::from_slice(text).map_err(unreadable)?;
        if head.kind.as_deref() != Some(KIND) {
            return Err(SavedPlanError::NotASavedPlan(format!("its `kind` is not \"{KIND}\"")));
        }
        match head.version {
            Some(VERSION) => {}
            Some(found) => return Err(SavedPlanError::Version { found }),
            None => return Err(SavedPlanError::NotASavedPlan("it has no `version`".to_owned())),
        }
        let file: File<Self> = serde_json::from_slice(text).map_err(unreadable)?;
        if file.saved.digest().map_err(unreadable)? != file.digest {
            return Err(SavedPlanError::Changed);
        }
        Ok(file.saved)
    }

    /// Returns true if the text is a saved plan of any version, even an incomplete one. Such a file may be
    /// overwritten by a new plan.
    pub fn is_saved_plan(text: &[u8]) -> bool {
        serde_json::from_slice::<Head>(text).is_ok_and(|head| head.kind.as_deref() == Some(KIND))
    }

    /// Checks that the plan is still valid. `now` is a plan for the current file and cloud.
    ///
    /// # Errors
    /// The plan is for another cluster, or something has changed.
    pub fn check_current(&self, now: &Self) -> Result<(), SavedPlanError> {
        let places = [
            ("cluster", &self.cluster, &now.cluster),
            ("zone", &self.zone, &now.zone),
            ("cloud", &self.cloud, &now.cloud),
        ];
        for (what, then, now) in places {
            if then != now {
                return Err(SavedPlanError::OtherTarget { what, then: then.clone(), now: now.clone() });
            }
        }
        let difference = Difference::between(self, now);
        if difference.is_empty() { Ok(()) } else { Err(SavedPlanError::OutOfDate(difference.into())) }
    }

    /// Returns the remark that names the steps which this version adds to a valid saved plan, if it adds any.
    pub(crate) fn remark_on_updates(&self, now: &Self) -> Option<String> {
        let steps = difference::added_lines(self, now);
        if steps.is_empty() {
            return None;
        }
        let steps = steps.into_iter().map(str::to_owned).collect();
        Some(Remark::StepsAddedToSavedPlan { steps }.to_string())
    }

    fn steps(&self) -> impl Iterator<Item = &Value> {
        self.plan["steps"].as_array().into_iter().flatten()
    }

    fn digest(&self) -> Result<String, serde_json::Error> {
        Ok(sha256(&serde_json::to_vec(self)?))
    }
}

/// Returns the digest in lower-case hexadecimal.
fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

#[cfg(test)]
mod tests;
