//! Virtual machines that are created.

use std::time::Duration;

use mesostack_config::{CustomSize, Node};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{
    Effect, Line, RunContext, StepKind, StepResult,
    deployment::{DeployMode, ProvidedMachine},
};
use crate::{
    engine::ConcurrencyGroup,
    state::{MachineState, ResourceRef},
};

#[cfg(test)]
use crate::state::NetworkState;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Deploys a machine without starting it, or reinstalls the node's retired one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Deploy {
    pub host_name: String,
    pub node: Node,
    pub offering: ResourceRef,
    #[serde(skip_serializing_if = "CustomSize::is_empty")]
    pub size: CustomSize,
    pub template: ResourceRef,
    /// True if the machine is in the masters' anti-affinity group.
    pub apart: bool,
}

impl StepKind for Deploy {
    const KIND: &'static str = "deploy";
    const EFFECT: Effect = Effect::CreatesMachine;
    const TYPICAL_DURATION: Duration = Duration::from_secs(1);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("deploy {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        let Self { host_name, node, size, .. } = self;
        let address = node.address;
        let group = node.group.as_ref().map(|group| format!("group {group}, ")).unwrap_or_default();
        let size = if size.is_empty() { String::new() } else { format!(" with {size}") };
        let offering = &self.offering.name;
        let template = &self.template.name;
        Some(Line::add(format!(
            "virtual machine {host_name} {address} ({group}{offering}{size}, {template})"
        )))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let machine = run.provide_machine(work, self, DeployMode::Stopped).await?;
        Ok(Some(machine.detail))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        assert!(!self.apart || cloud.observed.affinity_group.is_some());
        let group = self.apart.then(|| cloud.desired.affinity_group.clone());
        let machine = cloud.add_machine(
            &self.host_name,
            &self.node,
            &self.offering,
            &self.template,
            MachineState::Stopped,
        );
        machine.affinity_groups.extend(group);
    }
}

/// Deploys and starts a machine in one job. It runs after everything else is created, for a machine that no rule leads to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Launch {
    pub host_name: String,
    pub node: Node,
    pub offering: ResourceRef,
    #[serde(skip_serializing_if = "CustomSize::is_empty")]
    pub size: CustomSize,
    pub template: ResourceRef,
}

impl StepKind for Launch {
    const KIND: &'static str = "launch";
    const EFFECT: Effect = Effect::CreatesMachine;
    const TYPICAL_DURATION: Duration = Duration::from_secs(30);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("launch {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        self.deployment().line()
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let ProvidedMachine { state, detail } =
            run.provide_machine(work, &self.deployment(), DeployMode::Started).await?;
        // A reinstalled machine is stopped. If the end of the job was not seen, a new one may be in any state.
        if state != MachineState::Running {
            run.start_machine(work, &self.host_name).await?;
        }
        Ok(Some(detail))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.add_machine(&self.host_name, &self.node, &self.offering, &self.template, MachineState::Running);
        cloud.network().state = NetworkState::Implemented;
    }
}

impl Launch {
    /// Returns the step that deploys the same machine without starting it.
    fn deployment(&self) -> Deploy {
        let Self { host_name, node, offering, size, template } = self.clone();
        Deploy { host_name, node, offering, size, template, apart: false }
    }
}
