//! The trait [`PersistentVolumes`], and its implementation over SSH.

use std::{fmt::Debug, time::Duration};

use async_trait::async_trait;
use mesos::AgentVolumes;
use mesostack_config::lengthened;
use tokio::time::Instant;

use crate::{
    actions::{
        volume_changes::{
            self,
            plan::{VolumePlan, Wish, plan},
            refusal::{Reason, VolumeRefusal},
            report::VolumeReport,
        },
        volumes::FrameworkVolumes,
    },
    ssh::{clients::Gateway, endpoint::NodeEndpoint, reach::SshNodes},
};

/// Time limit for a request about changes of volumes.
const CHANGES_TIMEOUT: Duration = Duration::from_secs(20);

/// The persistent volumes that the masters, the agents' disks and the frameworks know.
#[async_trait]
pub trait PersistentVolumes: Send + Sync + Debug {
    /// Returns the agents that the leading master knows, with their persistent volumes. Returns `None` if no master is
    /// leading.
    async fn registered_volumes(&self, _: &[NodeEndpoint]) -> Option<Vec<AgentVolumes>> {
        None
    }

    /// Returns the ids of the persistent volumes on an agent's disk. Returns `None` if the disk cannot be read.
    async fn volumes_on_disk(&self, _: &NodeEndpoint) -> Option<Vec<String>> {
        None
    }

    /// Returns what the frameworks know of their persistent volumes.
    async fn framework_volumes(&self, _: &[NodeEndpoint]) -> FrameworkVolumes {
        FrameworkVolumes::default()
    }

    /// Returns the masters' reports about changes of volumes. Returns `None` if no master tells them.
    async fn volume_changes(&self, _: &[NodeEndpoint]) -> Option<Vec<VolumeReport>> {
        None
    }

    /// Plans for each application or pod that its volumes leave these agents. Returns `None` if Marathon does not answer.
    async fn plan_volume_moves(
        &self,
        _: &[NodeEndpoint],
        _ids: &[&str],
        _leaving: &[String],
    ) -> Option<Vec<Result<VolumePlan, VolumeRefusal>>> {
        None
    }

    /// Lets the masters carry a plan out.
    async fn begin_volume_change(
        &self,
        _: &[NodeEndpoint],
        plan: &VolumePlan,
    ) -> Result<VolumeReport, VolumeRefusal> {
        Err(no_marathon(plan))
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the defaults are for nodes that are not real")]
impl PersistentVolumes for SshNodes {
    async fn registered_volumes(&self, masters: &[NodeEndpoint]) -> Option<Vec<AgentVolumes>> {
        self.ask_leading_master(masters, |master, by| async move { master.agent_volumes(by).await }).await
    }

    async fn volumes_on_disk(&self, at: &NodeEndpoint) -> Option<Vec<String>> {
        self.list_volumes(at).await
    }

    async fn framework_volumes(&self, masters: &[NodeEndpoint]) -> FrameworkVolumes {
        self.read_framework_volumes(masters).await
    }

    async fn volume_changes(&self, masters: &[NodeEndpoint]) -> Option<Vec<VolumeReport>> {
        let gateway = Gateway::new(self.gateway(masters, soon()).await?);
        volume_changes::read_reports(&gateway.marathon, soon()).await.ok()
    }

    async fn plan_volume_moves(
        &self,
        masters: &[NodeEndpoint],
        ids: &[&str],
        leaving: &[String],
    ) -> Option<Vec<Result<VolumePlan, VolumeRefusal>>> {
        let gateway = Gateway::new(self.gateway(masters, soon()).await?);
        let wishes = Vec::from_iter(ids.iter().map(|id| Wish { id, next: None, may_update: false }));
        Some(plan(&gateway, &wishes, leaving).await)
    }

    async fn begin_volume_change(
        &self,
        masters: &[NodeEndpoint],
        plan: &VolumePlan,
    ) -> Result<VolumeReport, VolumeRefusal> {
        let gateway = Gateway::new(self.gateway(masters, soon()).await.ok_or_else(|| no_marathon(plan))?);
        volume_changes::begin(&gateway.marathon, plan, soon()).await
    }
}

fn soon() -> Instant {
    Instant::now() + lengthened(CHANGES_TIMEOUT)
}

fn no_marathon(plan: &VolumePlan) -> VolumeRefusal {
    Reason::NoAnswer("no Marathon leads".to_owned()).about(&plan.id)
}
