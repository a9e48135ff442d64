//! Reads all that the cloud says about machines which are about to be replaced, and about what new machines are created from.

use cloudstack::{
    Client, Command, Effect, Error, ListCommand, Parameters,
    resource::{ListServiceOfferings, ListTemplates, ListVirtualMachines, ListVolumes, TemplateFilter},
};
use futures::try_join;
use serde_json::Value;

use super::list_all;
use crate::cluster::state::Network;

/// Rows of lists with all their fields, also with those that a later CloudStack adds.
#[derive(Debug)]
pub(in crate::cluster) struct MachineRows {
    pub(in crate::cluster) machines: Vec<Value>,
    pub(in crate::cluster) volumes: Vec<Value>,
    /// Active and inactive service offerings. Before 4.19, CloudStack lists only the active ones.
    pub(in crate::cluster) offerings: Vec<Value>,
    pub(in crate::cluster) templates: Vec<Value>,
}

impl MachineRows {
    /// Reads the rows in 4 calls.
    pub(in crate::cluster) async fn read(client: &Client, network: &Network) -> Result<Self, Error> {
        let (machines, volumes, offerings, templates) = try_join!(
            list_all(client, AllFields(ListVirtualMachines::new().network_id(&network.reference.id), None)),
            list_all(client, AllFields(ListVolumes::new().zone_id(&network.zone.id), None)),
            list_all(client, AllFields(ListServiceOfferings::new(), Some("all"))),
            list_all(client, AllFields(ListTemplates::new(TemplateFilter::Executable), None)),
        )?;
        Ok(Self { machines, volumes, offerings, templates })
    }
}

/// A list command whose rows stay JSON, and its parameter `state`.
#[derive(Debug)]
struct AllFields<C>(C, Option<&'static str>);

impl<C: Command> Command for AllFields<C> {
    const NAME: &'static str = C::NAME;
    const EFFECT: Effect = C::EFFECT;

    fn parameters(&self) -> Parameters {
        let mut parameters = self.0.parameters();
        if let Some(state) = self.1 {
            parameters.push("state", state);
        }
        parameters
    }
}

impl<C: ListCommand> ListCommand for AllFields<C> {
    type Item = Value;
}
