//! NICs of machines: additional NICs, secondary addresses, and the default NIC.

use std::net::Ipv4Addr;

use serde_json::{Value, json};
use uuid::Uuid;

use super::MACHINE;
use super::deploy::{guest_address, new_nic, parse_free_mac};
use super::host_name::check_unique_name;
use super::list::nic_view;
use crate::command::call::merge_objects;
use crate::command::response_fields::ResponseFields;
use crate::command::{AcceptedJob, Call, Command, Entity, JobContext, JobKind, Parameter};
use crate::error::ApiError;
use crate::model::{Model, Nic, VirtualMachine};
use crate::queues::OperationQueue;

pub(in crate::command) const COMMANDS: &[Command] = &[
    Command::job(
        "addNicToVirtualMachine",
        "Adds a machine to another network",
        JobKind::new("user.vm.AddNicToVMCmd").with_admin_class("admin.vm.AddNicToVMCmdByAdmin"),
        &[
            Parameter::id("networkid", Entity::Network).required().without_owner_check(),
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
            Parameter::text("ipaddress"),
            Parameter::text("macaddress"),
        ],
        add,
    )
    .with_response(&MACHINE),
    Command::job(
        "removeNicFromVirtualMachine",
        "Removes a machine from a network",
        JobKind::new("user.vm.RemoveNicFromVMCmd").with_admin_class("admin.vm.RemoveNicFromVMCmdByAdmin"),
        &[
            Parameter::id("nicid", Entity::Nic).required(),
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
        ],
        remove,
    )
    .with_response(&MACHINE),
    Command::job(
        "updateDefaultNicForVirtualMachine",
        "Changes a machine's default NIC",
        JobKind::new("user.vm.UpdateDefaultNicForVMCmd")
            .with_admin_class("admin.vm.UpdateDefaultNicForVMCmdByAdmin"),
        &[
            Parameter::id("nicid", Entity::Nic).required(),
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
        ],
        set_default,
    )
    .with_response(&MACHINE),
    Command::job(
        "addIpToNic",
        "Adds a secondary address to a NIC",
        JobKind::new("user.vm.AddIpToVmNicCmd"),
        &[
            Parameter::id("nicid", Entity::Nic).required(),
            Parameter::text("ipaddress"),
            Parameter::text("description"),
        ],
        add_address,
    )
    .with_response(&SECONDARY),
    Command::job(
        "removeIpFromNic",
        "Removes a secondary address from a NIC",
        JobKind::new("user.vm.RemoveIpFromVmNicCmd"),
        &[Parameter::id("id", Entity::SecondaryIp).required()],
        remove_address,
    ),
    Command::job(
        "updateVmNicIp",
        "Changes the address of a stopped machine's NIC",
        JobKind::new("user.vm.UpdateVmNicIpCmd"),
        &[Parameter::id("nicid", Entity::Nic).required(), Parameter::text("ipaddress")],
        set_address,
    )
    .with_response(&MACHINE),
];

const SECONDARY: ResponseFields =
    ResponseFields::of(&[&["id", "nicid", "networkid", "ipaddress", "virtualmachineid", "secondaryip"]]);

/// Finds the machine with this NIC.
pub(in crate::command) fn machine_of_nic(model: &Model, nic: Uuid) -> Option<&VirtualMachine> {
    model.virtual_machines.iter().find(|machine| machine.nics.iter().any(|own| own.id == nic))
}

/// Finds the machine with this secondary address.
pub(in crate::command) fn machine_of_secondary_ip(model: &Model, address: Uuid) -> Option<&VirtualMachine> {
    let has = |nic: &Nic| nic.secondary.iter().any(|(id, _)| *id == address);
    model.virtual_machines.iter().find(|machine| machine.nics.iter().any(has))
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the machine or its interface")
}

/// Changes a machine with the rights of the caller, updates the routers of its networks, and renders it.
async fn change(
    job: JobContext,
    arguments: crate::command::Arguments,
    id: Uuid,
    change: impl FnOnce(&mut Call<'_>) -> Result<(), ApiError> + Send,
) -> Result<Value, ApiError> {
    let networks = job
        .change_as_caller(&arguments, |call| {
            let of = |call: &Call<'_>| -> Vec<Uuid> {
                let machine = call.model.virtual_machines.get(id);
                machine.into_iter().flat_map(|it| it.nics.iter().map(|nic| nic.network)).collect()
            };
            let mut networks = of(call);
            change(call)?;
            networks.extend(of(call));
            networks.sort_unstable();
            networks.dedup();
            for network in &networks {
                call.model.router_changed(*network);
            }
            Ok(networks)
        })
        .await?;
    job.core.try_refresh_filters().await;
    for network in networks {
        let refreshed = job.core.refresh_router(network).await;
        refreshed
            .map_err(|error| ApiError::internal(format!("Unable to update the network's router: {error}")))?;
    }
    job.machine_answer(id)
}

fn instance(id: Uuid) -> Option<(&'static str, Option<Uuid>)> {
    Some(("VirtualMachine", Some(id)))
}

fn parse_address(text: Option<&str>) -> Result<Option<Ipv4Addr>, ApiError> {
    let text = text.filter(|text| !text.is_empty());
    text.map(|text| {
        text.parse().map_err(|_| ApiError::invalid(format!("Invalid specified IPv4 address {text}")))
    })
    .transpose()
}

fn add(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("virtualmachineid")?;
    let network = call.arguments.required_id("networkid")?;
    let known = call.model.networks.get(network).ok_or_else(not_found)?;
    let owner = call.model.virtual_machines.get(id).ok_or_else(not_found)?.account;
    if !call.model.may_join(owner, known) {
        call.check_may_use(known.account)?;
    }
    let wanted = parse_address(call.arguments.text("ipaddress"))?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| {
        change(job, arguments, id, move |call| {
            let machine = call.model.virtual_machines.get(id).ok_or_else(not_found)?;
            if machine.nic_in(network).is_some() {
                return Err(ApiError::internal(format!(
                    "A NIC already exists for VM {id} in network {network}"
                )));
            }
            let name = machine.name.clone();
            check_unique_name(call, network, &name, Some(id))?;
            let mac = match call.arguments.text("macaddress").filter(|mac| !mac.is_empty()) {
                Some(mac) => Some(parse_free_mac(call, mac)?),
                None => None,
            };
            let nic = new_nic(call, network, wanted, mac)?;
            call.model.virtual_machines.edit(id).ok_or_else(not_found)?.nics.push(nic);
            Ok(())
        })
    }))
}

fn remove(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("virtualmachineid")?;
    let nic = call.arguments.required_id("nicid")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| {
        change(job, arguments, id, move |call| {
            let machine = call.model.virtual_machines.get(id).ok_or_else(not_found)?;
            let place = machine.nics.iter().position(|own| own.id == nic).ok_or_else(not_found)?;
            if place == 0 {
                return Err(ApiError::invalid(format!(
                    "Unable to remove nic from the vm {id}, nic is default."
                )));
            }
            let network = machine.nics[place].network;
            let rules = call.model.port_forwarding_rules.iter();
            if rules.into_iter().any(|rule| rule.virtual_machine == id && rule.network == network) {
                return Err(ApiError::invalid("Unable to remove nic: it has port forwarding rules on it"));
            }
            let machine = call.model.virtual_machines.edit(id).ok_or_else(not_found)?;
            machine.nics.remove(place);
            Ok(())
        })
    }))
}

fn set_default(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("virtualmachineid")?;
    let nic = call.arguments.required_id("nicid")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| {
        change(job, arguments, id, move |call| {
            let machine = call.model.virtual_machines.edit(id).ok_or_else(not_found)?;
            let place = machine.nics.iter().position(|own| own.id == nic).ok_or_else(not_found)?;
            if place == 0 {
                return Err(ApiError::invalid(format!(
                    "Unable to set nic as default: {nic} is the default already"
                )));
            }
            let nic = machine.nics.remove(place);
            machine.nics.insert(0, nic);
            Ok(())
        })
    }))
}

fn add_address(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let nic = call.arguments.required_id("nicid")?;
    let wanted = parse_address(call.arguments.text("ipaddress"))?;
    let machine = machine_of_nic(call.model, nic).ok_or_else(not_found)?;
    let (id, network) =
        (machine.id, machine.nics.iter().find(|own| own.id == nic).ok_or_else(not_found)?.network);
    let known = call.model.networks.get(network).ok_or_else(not_found)?;
    let address = guest_address(call, known, wanted)?;
    let address_id = call.model.next_id();
    let edited = call.model.virtual_machines.edit(id).ok_or_else(not_found)?;
    let own = edited.nics.iter_mut().find(|own| own.id == nic).ok_or_else(not_found)?;
    own.secondary.push((address_id, address));
    let arguments = call.arguments.clone();
    let job = AcceptedJob::creating_without_kind(
        address_id,
        OperationQueue::Network(network),
        move |job| async move {
            job.core.try_refresh_filters().await;
            job.change_as_caller(&arguments, |call| {
                let machine = machine_of_nic(call.model, nic).ok_or_else(not_found)?;
                let own = machine.nics.iter().position(|own| own.id == nic).ok_or_else(not_found)?;
                let shown = nic_view(call.view(), machine, own, &machine.nics[own]);
                Ok(json!({ "nicsecondaryip": merge_objects([json!({
                    "id": address_id,
                    "nicid": nic,
                    "networkid": network,
                    "ipaddress": address.to_string(),
                    "virtualmachineid": machine.id,
                    "secondaryip": shown["secondaryip"],
                })]) }))
            })
            .await
        },
    );
    Ok(job.undone_by(move |job| remove_secondary_address(job, id, address_id)))
}

async fn remove_secondary_address(job: JobContext, machine: Uuid, address: Uuid) -> Result<(), ApiError> {
    let removing = job.core.change(|model, _| {
        for nic in &mut model.virtual_machines.edit(machine).ok_or_else(not_found)?.nics {
            nic.secondary.retain(|(own, _)| *own != address);
        }
        Ok(())
    });
    removing.await?;
    job.core.try_refresh_filters().await;
    Ok(())
}

fn remove_address(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let machine = machine_of_secondary_ip(call.model, id).ok_or_else(not_found)?;
    let addresses = machine.nics.iter().flat_map(|nic| nic.secondary.iter());
    let address = addresses.filter(|(own, _)| *own == id).map(|(_, address)| *address).next();
    let forwards = call.model.port_forwarding_rules.iter();
    if forwards.into_iter().any(|rule| Some(rule.guest) == address && rule.virtual_machine == machine.id) {
        return Err(ApiError::invalid("Can not remove the address: it has port forwarding rules on it"));
    }
    let machine = machine.id;
    Ok(AcceptedJob::new(None, OperationQueue::Machine(machine), move |job| async move {
        remove_secondary_address(job, machine, id).await?;
        Ok(json!({ "success": true }))
    }))
}

fn set_address(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let nic = call.arguments.required_id("nicid")?;
    let wanted = parse_address(call.arguments.text("ipaddress"))?;
    let id = machine_of_nic(call.model, nic).ok_or_else(not_found)?.id;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| {
        change(job, arguments, id, move |call| {
            let machine = call.model.virtual_machines.get(id).ok_or_else(not_found)?;
            if machine.state != crate::model::MachineState::Stopped {
                return Err(ApiError::invalid(format!("VM {id} should be stopped to change its address")));
            }
            let own = machine.nics.iter().find(|own| own.id == nic).ok_or_else(not_found)?;
            let network = call.model.networks.get(own.network).ok_or_else(not_found)?;
            let address = guest_address(call, network, wanted).map_err(|_| {
                ApiError::invalid(format!(
                    "Allocating ip to guest nic {nic} failed, please choose another ip"
                ))
            })?;
            let machine = call.model.virtual_machines.edit(id).ok_or_else(not_found)?;
            let own = machine.nics.iter_mut().find(|own| own.id == nic).ok_or_else(not_found)?;
            let (network, before) = (own.network, std::mem::replace(&mut own.address, address));
            call.model.readdress_rules_of(id, network, (before, address));
            Ok(())
        })
    }))
}
