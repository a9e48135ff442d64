//! Reads all that the cloud says about machines which are about to be replaced, and about what new machines are created from.

use std::collections::BTreeMap;

use cloudstack::{
    Client, Command, Effect, Error, Id, ListCommand, Parameters,
    resource::{ListServiceOfferings, ListTemplates, ListVirtualMachines, ListVolumes, TemplateFilter},
};
use futures::try_join;
use serde_json::Value;

use super::list_all;
use crate::state::Network;

/// Rows of lists with all their fields, also with those that a later CloudStack adds.
#[derive(Debug)]
pub(crate) struct MachineRows {
    pub(crate) machines: RowsById,
    /// Volumes by the ids of their machines.
    pub(crate) volumes: RowsById,
    /// Active and inactive service offerings. Before 4.19, CloudStack lists only the active ones.
    pub(crate) offerings: RowsById,
    pub(crate) templates: RowsById,
}

impl MachineRows {
    /// Reads the rows in 4 calls.
    pub(crate) async fn read(client: &Client, network: &Network) -> Result<Self, Error> {
        let (machines, volumes, offerings, templates) = try_join!(
            list_all(client, AllFields::of(ListVirtualMachines::new().network_id(&network.reference.id))),
            list_all(client, AllFields::of(ListVolumes::new().zone_id(&network.zone.id))),
            list_all(client, AllFields { command: ListServiceOfferings::new(), state: Some("all") }),
            list_all(client, AllFields::of(ListTemplates::new(TemplateFilter::Executable))),
        )?;
        Ok(Self {
            machines: RowsById::new(machines, "id"),
            volumes: RowsById::new(volumes, "virtualmachineid"),
            offerings: RowsById::new(offerings, "id"),
            templates: RowsById::new(templates, "id"),
        })
    }
}

/// The rows of a list, by the id in one of their fields.
#[derive(Debug)]
pub(crate) struct RowsById(BTreeMap<String, Vec<Value>>);

impl RowsById {
    fn new(rows: Vec<Value>, field: &str) -> Self {
        let mut by_id = BTreeMap::<String, Vec<Value>>::new();
        for row in rows {
            if let Some(id) = row[field].as_str().map(str::to_owned) {
                by_id.entry(id).or_default().push(row);
            }
        }
        Self(by_id)
    }

    /// Returns the rows with this id, in the order of the list.
    pub(crate) fn all(&self, id: &Id) -> &[Value] {
        self.0.get(id.as_str()).map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns the first row with this id, or null.
    pub(crate) fn row(&self, id: &Id) -> &Value {
        self.all(id).first().unwrap_or(&Value::Null)
    }
}

/// A list command whose rows stay JSON, and its parameter `state`.
#[derive(Debug)]
struct AllFields<C> {
    command: C,
    state: Option<&'static str>,
}

impl<C> AllFields<C> {
    fn of(command: C) -> Self {
        Self { command, state: None }
    }
}

impl<C: Command> Command for AllFields<C> {
    const NAME: &'static str = C::NAME;
    const EFFECT: Effect = C::EFFECT;

    fn parameters(&self) -> Parameters {
        let mut parameters = self.command.parameters();
        if let Some(state) = self.state {
            parameters.push("state", state);
        }
        parameters
    }
}

impl<C: ListCommand> ListCommand for AllFields<C> {
    type Item = Value;
}
