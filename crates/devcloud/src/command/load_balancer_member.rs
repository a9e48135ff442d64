//! Members of load balancer rules.

use serde_json::json;
use uuid::Uuid;

use super::load_balancer_rule::{change_rule, network_of};
use super::response_fields::ResponseFields;
use super::{
    AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter, virtual_machine,
};
use crate::error::ApiError;
use crate::model::Member;
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listLoadBalancerRuleInstances",
        "Lists the machines of a load balancer rule",
        &[
            Parameter::id("id", Entity::LoadBalancerRule).required(),
            Parameter::boolean("applied").with_description("false lists machines that could be assigned"),
            Parameter::boolean("lbvmips"),
        ],
        list_instances,
    )
    .with_response(&MEMBER)
    .with_common_parameters(CommonParameters::Paged),
    Command::job(
        "assignToLoadBalancerRule",
        "Adds machines to a load balancer rule",
        JobKind::new("user.loadbalancer.AssignToLoadBalancerRuleCmd"),
        &[
            Parameter::id("id", Entity::LoadBalancerRule).required(),
            Parameter::ids("virtualmachineids", Entity::VirtualMachine),
            Parameter::map("vmidipmap"),
        ],
        assign,
    ),
    Command::job(
        "removeFromLoadBalancerRule",
        "Removes machines from a load balancer rule",
        JobKind::new("user.loadbalancer.RemoveFromLoadBalancerRuleCmd"),
        &[
            Parameter::id("id", Entity::LoadBalancerRule).required(),
            Parameter::ids("virtualmachineids", Entity::VirtualMachine),
            Parameter::map("vmidipmap"),
        ],
        remove,
    ),
];

const MEMBER: ResponseFields = ResponseFields::of(&[&["loadbalancerruleinstance", "lbvmipaddresses"]]);

fn list_instances(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let rule = arguments.id("id").and_then(|id| call.model.load_balancer_rules.get(id));
    let rule = rule.filter(|rule| call.may_use(rule.account));
    let applied = arguments.boolean("applied").unwrap_or(true);
    let found: Vec<_> = match rule {
        None => Vec::new(),
        Some(rule) => call
            .model
            .machines_in(rule.network)
            .filter(|machine| {
                rule.members.iter().any(|member| member.virtual_machine == machine.id) == applied
                    && machine.account == rule.account
            })
            .collect(),
    };
    let context = call.view();
    if arguments.boolean("lbvmips") == Some(true) {
        return Listing::of("lbrulevmidip", arguments, found, |machine| {
            let members = rule.map(|rule| rule.members.as_slice()).unwrap_or_default();
            let addresses: Vec<String> = members
                .iter()
                .filter(|member| member.virtual_machine == machine.id)
                .map(|member| member.guest.to_string())
                .collect();
            json!({
                "loadbalancerruleinstance": virtual_machine::view(context, machine),
                "lbvmipaddresses": addresses,
            })
        });
    }
    Listing::of("loadbalancerruleinstance", arguments, found, |machine| {
        virtual_machine::view(context, machine)
    })
}

/// Finds the machines that `virtualmachineids` or `vmidipmap` names.
fn requested_machines(call: &Call<'_>) -> Result<Vec<Uuid>, ApiError> {
    let mut machines = call.arguments.ids("virtualmachineids").unwrap_or_default().to_vec();
    for entry in call.arguments.map("vmidipmap") {
        let text = entry.get("vmid").map(String::as_str).unwrap_or_default();
        let machine = text.parse().ok().and_then(|id| call.model.virtual_machines.get(id));
        let machine = machine
            .ok_or_else(|| ApiError::invalid(format!("Unable to find virtual machine by id {text}")))?;
        call.check_may_use(machine.account)?;
        let wanted = entry.get("vmip").map(String::as_str).unwrap_or_default();
        if !wanted.is_empty() && !machine.nics.iter().any(|nic| nic.address.to_string() == wanted) {
            return Err(ApiError::invalid(format!("VM {} has no address {wanted}", machine.id)));
        }
        machines.push(machine.id);
    }
    if machines.is_empty() {
        return Err(ApiError::invalid("virtualMachineIds or vmidipmap must be specified"));
    }
    Ok(machines)
}

fn assign(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let machines = requested_machines(call)?;
    let network = network_of(call, id)?;
    Ok(AcceptedJob::new(None, OperationQueue::Network(network), move |job| async move {
        // CloudStack 4.22 reports every failure of this job with the same code and text.
        const FAILURE: &str = "Failed to assign load balancer rule";
        let failed = || ApiError::internal(FAILURE);
        let assigned = change_rule(&job, id, network, FAILURE, |model| {
            for &virtual_machine in &machines {
                let nic =
                    model.virtual_machines.get(virtual_machine).and_then(|machine| machine.nic_in(network));
                let guest = nic.ok_or_else(failed)?.address;
                let rule = model.load_balancer_rules.edit(id).ok_or_else(failed)?;
                if rule.members.iter().any(|member| member.virtual_machine == virtual_machine) {
                    return Err(failed());
                }
                rule.members.push(Member { virtual_machine, guest });
                rule.assigned = true;
            }
            Ok(())
        });
        assigned
            .await
            .inspect_err(|error| tracing::info!(%error, rule = %id, "no member was assigned"))
            .map_err(|_| failed())?;
        Ok(json!({ "success": true }))
    }))
}

fn remove(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let machines = requested_machines(call)?;
    let network = network_of(call, id)?;
    Ok(AcceptedJob::new(None, OperationQueue::Network(network), move |job| async move {
        change_rule(&job, id, network, "Failed to remove instance from load balancer", |model| {
            let not_found =
                || ApiError::internal("Failed to remove instance from load balancer: the rule is gone");
            let rule = model.load_balancer_rules.edit(id).ok_or_else(not_found)?;
            rule.members.retain(|member| !machines.contains(&member.virtual_machine));
            Ok(())
        })
        .await?;
        Ok(json!({ "success": true }))
    }))
}
