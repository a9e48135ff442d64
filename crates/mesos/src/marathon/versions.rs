//! The earlier versions of an application or a pod that its instances have.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{DefinitionKind, Marathon, RunSpec};
use crate::Error;

/// The fields of a pod whose change replaces its instances.
const RESTARTING_FIELDS: [&str; 12] = [
    "/containers",
    "/environment",
    "/labels",
    "/linuxInfo",
    "/networks",
    "/role",
    "/scheduling/backoff",
    "/scheduling/placement",
    "/scheduling/upgrade",
    "/secrets",
    "/user",
    "/volumes",
];

/// The instances of an application or a pod that lack its present version.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Versions {
    /// The instances from before the last change other than scaling. For a pod, [`Marathon::read_earlier_versions`] finds them.
    pub outdated_instances: BTreeSet<String>,
    /// The number of instances in the version of each instance that [`Marathon::read_earlier_versions`] has read.
    pub wanted_at_launch: BTreeMap<String, u32>,
    /// The path of the version of each instance that lacks the present version, and is not known to be outdated.
    pub(super) earlier_versions: BTreeMap<String, String>,
}

/// The versions that the last call of [`Marathon::read_earlier_versions`] has needed, by their paths. A version never changes.
///
/// There is at most one entry for each instance, and one for each pod.
#[derive(Debug, Clone, Default)]
pub struct KnownVersions(BTreeMap<String, Version>);

#[derive(Debug, Clone, Copy)]
struct Version {
    time: Option<Timestamp>,
    wanted: Option<u32>,
    /// A digest of the [`RESTARTING_FIELDS`].
    configuration: u64,
}

impl Version {
    fn of(definition: &Value) -> Self {
        let mut digest = DefaultHasher::new();
        RESTARTING_FIELDS.map(|field| definition.pointer(field)).hash(&mut digest);
        Self {
            time: Timestamp::deserialize(&definition["version"]).ok(),
            wanted: u32::deserialize(&definition.get("scaling").unwrap_or(definition)["instances"]).ok(),
            configuration: digest.finish(),
        }
    }
}

impl Marathon {
    /// Completes [`RunSpec::versions`] from the earlier versions that instances have.
    /// Makes a request for each version that matters to a constraint and is not `known`.
    ///
    /// # Errors
    /// The first error of a request, as for [`Marathon::apps`]. All other versions are still read.
    pub async fn read_earlier_versions(
        &self,
        run_specs: &mut [RunSpec],
        known: &mut KnownVersions,
        deadline: Instant,
    ) -> Result<(), Error> {
        let mut needed = BTreeSet::new();
        for spec in run_specs.iter().filter(|spec| spec.needs_versions()) {
            needed.extend(spec.versions.earlier_versions.values().cloned());
            if let Some(path) = path_of_present_pod(spec) {
                if known.0.get(&path).is_some_and(|pod| pod.time != spec.changed_at) {
                    known.0.remove(&path);
                }
                needed.insert(path);
            }
        }
        known.0.retain(|path, _| needed.remove(path));
        let mut result = Ok(());
        for path in needed {
            match self.daemon.get(&path, deadline).await.and_then(|answer| answer.json::<Value>()) {
                Ok(definition) => {
                    known.0.insert(path, Version::of(&definition));
                }
                Err(error) => {
                    result = result.and(Err(error));
                    if Instant::now() >= deadline {
                        break;
                    }
                }
            }
        }
        for spec in run_specs {
            spec.add_versions(known);
        }
        result
    }
}

impl RunSpec {
    fn needs_versions(&self) -> bool {
        let is_pod = self.kind == DefinitionKind::Pod;
        !self.versions.earlier_versions.is_empty()
            && self.needs.constraints.iter().any(|one| is_pod || one.operator == "GROUP_BY")
    }

    fn add_versions(&mut self, KnownVersions(known): &KnownVersions) {
        let present_pod = path_of_present_pod(self).and_then(|path| known.get(&path));
        for (instance, path) in &self.versions.earlier_versions {
            let Some(earlier) = known.get(path) else { continue };
            if present_pod.is_some_and(|pod| pod.configuration != earlier.configuration) {
                self.versions.outdated_instances.insert(instance.clone());
            } else if let Some(wanted) = earlier.wanted {
                self.versions.wanted_at_launch.insert(instance.clone(), wanted);
            }
        }
    }
}

/// Returns `None` for an application, whose state says which instances are outdated.
fn path_of_present_pod(spec: &RunSpec) -> Option<String> {
    (spec.kind == DefinitionKind::Pod).then(|| spec.kind.path_of(&spec.id))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_change_that_restarts_a_pod_outdates_its_instances() {
        let digest = |scheduling| Version::of(&json!({ "scheduling": scheduling })).configuration;
        assert_eq!(digest(json!({})), digest(json!({ "killSelection": "OLDEST_FIRST" })));
        assert_ne!(digest(json!({})), digest(json!({ "backoff": { "backoff": 2 } })));
    }
}
