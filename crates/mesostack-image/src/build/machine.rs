//! The machines of a build.

use std::net::Ipv4Addr;

use cloudstack::{
    Id, JobLength, Started, UserData,
    resource::{
        CreatePortForwardingRule, DeployVirtualMachine, Protocol, StartVirtualMachine, VirtualMachine,
    },
};
use remote::{HostKey, Target};

use super::{BuildId, run::Run, site::Site};
use crate::{
    error::{Error, Result},
    lookup::BuildInputs,
};

/// The task of a machine. Its number is the index of its address in an existing network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MachineKind {
    /// The machine that runs the recipe.
    Build,
    /// The machine from the new template.
    Test,
    /// The machine from the image that keeps the packages.
    Earlier,
}

impl MachineKind {
    pub(super) fn name(self, build: &BuildId) -> String {
        match self {
            Self::Build => build.name(),
            Self::Test => build.test_machine_name(),
            Self::Earlier => build.earlier_machine_name(),
        }
    }
}

/// Parameters of a machine to create.
#[derive(Clone, Copy, Debug)]
pub(super) struct NewMachine<'a> {
    pub(super) kind: MachineKind,
    pub(super) build: &'a BuildId,
    pub(super) description: &'a str,
    pub(super) template: &'a Id,
    pub(super) user_data: &'a UserData,
    /// True if the call also starts the machine.
    pub(super) start: bool,
}

/// Starts to create a machine. The id is known as soon as the cloud has accepted the call.
pub(super) async fn deploy(
    run: &Run<'_>,
    inputs: &BuildInputs,
    site: &Site,
    order: NewMachine<'_>,
) -> Result<(Id, Started)> {
    let name = order.kind.name(order.build);
    let doing = format!("make the machine {name}");
    let mut command = DeployVirtualMachine::new(&inputs.zone.id, &inputs.offering.id)
        .template_id(order.template)
        .name(&name)
        .display_name(order.description)
        .network_ids([&site.network])
        .security_group_ids(&site.security_group)
        .user_data(order.user_data.clone())
        .details(inputs.size.details())
        .start_vm(order.start);
    command.ip_address = site.addresses.get(order.kind as usize).copied();
    // The templates of the other machines have the size already.
    command.root_disk_size =
        (inputs.disk.is_requested && order.kind == MachineKind::Build).then_some(inputs.disk.gib);
    let started =
        run.start_job(&doing, &command).await.map_err(|error| naming_address(error, command.ip_address))?;
    let id = started
        .id
        .clone()
        .ok_or_else(|| Error::invalid(format!("the cloud returned no id for the machine {name}")))?;
    Ok((id, started))
}

/// Adds the likely cause to the refusal of a machine with a chosen address. CloudStack does not tell users that an address is in use.
fn naming_address(error: Error, address: Option<Ipv4Addr>) -> Error {
    match (error, address) {
        (Error::Cloud { doing, source }, Some(address)) if source.code() == Some(530) => {
            let advice = "a redundant router may have that address; the next build chooses another";
            Error::Cloud { doing: format!("{doing} at {address} ({advice})"), source }
        }
        (error, _) => error,
    }
}

/// Forwards a public port to the machine's SSH port.
pub(super) async fn forward_ssh(
    run: &Run<'_>,
    site: &Site,
    machine: &Id,
    offset: u16,
    work: &str,
) -> Result<()> {
    let Some(entrance) = &site.public_ports else { return Ok(()) };
    let command = CreatePortForwardingRule::new(
        entrance.acquired(run).await?,
        Protocol::Tcp,
        entrance.first_port + offset,
        machine,
        22u16,
    )
    .open_firewall(false)
    .network_id(&site.network)
    .cidr_list(&entrance.sources);
    site.create_rule(run, "forward a public port to the machine's SSH port", &command, work).await
}

/// Starts a machine and waits until the cloud reports it as running.
pub(super) async fn start(run: &Run<'_>, machine: &Id) -> Result<VirtualMachine> {
    run.run_job("start the build machine", &StartVirtualMachine::new(machine), JobLength::Long).await
}

/// Address of the machine's SSH server: the forwarded public port, or the machine's own address.
pub(super) fn target(
    site: &Site,
    machine: &VirtualMachine,
    offset: u16,
    user: &str,
    host_key: &HostKey,
) -> Result<Target> {
    let (host, port) = match &site.public_ports {
        Some(entrance) => (entrance.address.to_string(), entrance.first_port + offset),
        None => (address(machine)?.to_string(), 22),
    };
    Ok(Target { host, port, user: user.to_owned(), host_key: host_key.clone() })
}

/// Returns the machine's address in its network.
pub(super) fn address(machine: &VirtualMachine) -> Result<Ipv4Addr> {
    let address = machine.nic.iter().find_map(|nic| nic.ip_address);
    address.ok_or_else(|| Error::invalid(format!("the machine {} has no address", machine.name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_internal_error_at_a_chosen_address_names_the_routers() {
        let message = |code, address| {
            let (command, text) = ("deployVirtualMachine".to_owned(), "refused".to_owned());
            let source = Box::new(cloudstack::Error::Job { command, code, text, job: "1".into() });
            naming_address(Error::Cloud { doing: "deploying".to_owned(), source }, address).to_string()
        };
        let address = Some(Ipv4Addr::new(172, 16, 0, 3));
        assert!(message(530, address).contains("at 172.16.0.3 (a redundant router may have that address"));
        assert!(!message(530, None).contains("router"));
        assert!(!message(533, address).contains("router"));
    }
}
