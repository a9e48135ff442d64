//! The user-data of new machines, with their host keys.

use cloudstack::{Id, UserData};
use mesostack_config::Node;
use mesostack_node as node;

use super::RunContext;
use crate::{discovery::separated_machines::read_user_data, engine::StepError};

impl RunContext<'_> {
    /// Returns the user-data of a node's new machine, with the host key that this run has generated.
    pub(super) fn user_data(
        &self,
        host_name: &str,
        node: &Node,
        template: &Id,
    ) -> Result<UserData, StepError> {
        // A shared network outlasts its clusters, so its id does not tell them apart.
        let network =
            self.record.read(|record| record.cluster_id.clone()).map_or_else(|| self.network_id(), Ok)?;
        let disk = self.mounted_data_disk(host_name);
        // A disk that the run has not observed was created by the run. A restored disk has data in any case.
        let is_new = self.observed.data_disks.by_agent.get(host_name).is_none_or(|disk| disk.is_new)
            && self.desired.restore().data_for(host_name).is_none();
        let agent_id = self.known().agent_ids.get(host_name).cloned();
        let disk = disk.as_ref().map(|id| node::DataDiskMount {
            volume: id.as_str(),
            network: network.as_str(),
            is_new: is_new && agent_id.is_none(),
            agent_id: agent_id.as_deref(),
        });
        let known = self.known();
        let host_key = known.host_keys.get(host_name);
        let host_key = host_key.ok_or_else(|| StepError::unknown(format!("the host key of {host_name}")))?;
        // A master that joins others gets its configuration in its turn, and not when it boots. A protected node gets it over SSH,
        // since everyone who can see the machine in the cloud can read its user-data.
        let by_user_data = !self.joining_masters.contains(node) && !self.protection.has_secrets();
        let facts = match &known.address {
            Some(public) if by_user_data => Some(node::Facts {
                public_address: public.address,
                template: Some(template.to_string()),
                protection: self.protection,
            }),
            _ => None,
        };
        Ok(UserData::from(node::user_data(
            &self.desired.spec,
            node,
            facts.as_ref(),
            host_key,
            &self.desired.operators(self.observed),
            disk,
        )))
    }

    /// Returns whether a machine was deployed with the host key that this run generated for it. If something between client and server
    /// repeats a deployment, the second one is refused, though the machine is ours.
    pub(super) async fn has_our_key(&self, host_name: &str, machine: &Id) -> Result<bool, StepError> {
        let ours = self.known().host_keys.get(host_name).map(|pair| pair.public.to_string());
        let text = read_user_data(&self.engine.client, machine).await?;
        Ok(ours.is_some_and(|ours| text.contains(&ours)))
    }
}
