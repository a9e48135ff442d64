//! Values of resources as other resources see them.

use hcl::{Map, Value};

use super::{
    instances::{Instances, instances, seen},
    scope::Scope,
};
use crate::{
    expression::{Context, evaluate},
    functions::MADE,
    syntax::Block,
};

/// Returns what stands for the id that CloudStack gives to an instance of a resource.
pub(super) fn made_id(block: &Block, key: &Value, scope: &Scope) -> String {
    format!("{MADE}{}{}.{}.{key}", scope.address, block.label(0), block.label(1))
}

/// Returns what other resources see of a resource: its attributes, and ids in place of those that CloudStack gives.
pub(super) fn resource_value(block: &Block, context: &mut Context, scope: &Scope) -> Value {
    let Instances { made, .. } = instances(block, context, |context, key| {
        let mut values = Map::new();
        for attribute in &block.body.attributes {
            if let Ok(value) = evaluate(&attribute.expression, context) {
                values.insert(attribute.name.clone(), value);
            }
        }
        // A key pair's id is its name.
        let id = match values.get("name") {
            Some(name) if block.label(0) == "cloudstack_ssh_keypair" => name.clone(),
            _ => Value::from(made_id(block, &key, scope)),
        };
        for computed in ["id", "name", "ipaddress", "ip_address"] {
            values.entry(computed.to_owned()).or_insert_with(|| id.clone());
        }
        (key, Value::Object(values))
    });
    seen(block, made)
}
