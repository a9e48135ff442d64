//! The properties of an application or a pod that matter for placement, beside those of [`Needs`](super::Needs).

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{Constraint, DefinitionKind, Marathon, RunSpec};
use crate::{DiskKind, Error};

/// The role, the volumes and the versions of an application or a pod.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DefinitionDetails {
    /// The role whose offers the instances use. Releases before 1.9 do not name the role.
    pub role: Option<String>,
    /// True if the definition has no `acceptedResourceRoles`, so that a flag of Marathon decides.
    pub accepts_default_roles: bool,
    /// The number of host ports that Marathon chooses for an instance.
    pub dynamic_ports: usize,
    /// The persistent volumes of an instance.
    pub volumes: Vec<VolumeNeeds>,
    /// The instances from before the last change other than scaling. For a pod, [`Marathon::read_earlier_versions`] finds them.
    pub outdated_instances: BTreeSet<String>,
    /// The number of instances in the version of each instance that [`Marathon::read_earlier_versions`] has read.
    pub wanted_at_launch: BTreeMap<String, u32>,
    /// The path of the version of each instance that lacks the present version, and is not known to be outdated.
    pub(super) earlier_versions: BTreeMap<String, String>,
}

/// The conditions for a persistent volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct VolumeNeeds {
    /// Type of the disk.
    #[serde(rename = "type")]
    pub kind: DiskKind,
    /// Size in MiB.
    pub size: u64,
    /// Largest size of a [mounted](DiskKind::Mount) disk, in MiB.
    pub max_size: Option<u64>,
    /// Constraints on the disk's folder.
    pub constraints: Vec<Constraint>,
}

impl Marathon {
    /// Completes the details from the earlier versions that instances have, with a request for each version.
    /// Makes no request if these versions do not matter to the constraints.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn read_earlier_versions(
        &self,
        spec: &RunSpec,
        details: &mut DefinitionDetails,
        deadline: Instant,
    ) -> Result<(), Error> {
        let is_pod = spec.kind == DefinitionKind::Pod;
        let paths = &details.earlier_versions;
        if paths.is_empty() || !spec.needs.constraints.iter().any(|one| is_pod || one.operator == "GROUP_BY")
        {
            return Ok(());
        }
        let present_pod = if is_pod {
            Some(self.daemon.get(&spec.kind.path_of(&spec.id), deadline).await?.json::<Value>()?)
        } else {
            None
        };
        for path in paths.values().collect::<BTreeSet<_>>() {
            let earlier = self.daemon.get(path, deadline).await?.json::<Value>()?;
            let instances = paths.keys().filter(|instance| paths[*instance] == *path).cloned();
            let wanted = if is_pod { &earlier["scaling"]["instances"] } else { &earlier["instances"] };
            if present_pod.as_ref().is_some_and(|pod| configuration(pod) != configuration(&earlier)) {
                details.outdated_instances.extend(instances);
            } else if let Ok(wanted) = u32::deserialize(wanted) {
                details.wanted_at_launch.extend(instances.map(|instance| (instance, wanted)));
            }
        }
        Ok(())
    }
}

/// Returns the fields of a pod that scaling does not change.
fn configuration(pod: &Value) -> BTreeMap<&String, &Value> {
    let fields = pod.as_object().into_iter().flatten();
    fields.filter(|(name, _)| !matches!(name.as_str(), "scaling" | "version")).collect()
}
