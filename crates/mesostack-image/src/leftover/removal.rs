//! Removal of a build's leftovers, repeated until nothing is left or the rest has to wait for the cloud.

use std::{collections::BTreeSet, net::Ipv4Addr, time::Duration};

use cloudstack::{
    Client, Id, JobLength,
    resource::{
        DEFAULT_SECURITY_GROUP, DeleteFirewallRule, DeleteNetwork, DeletePortForwardingRule, DeleteTemplate,
        DestroyVirtualMachine, DisassociateIpAddress, ListCapabilities, ListFirewallRules,
        ListLoadBalancerRules, ListPortForwardingRules, ListPublicIpAddresses, ListSecurityGroups,
        ListVirtualMachines, PortForwardingRule, StopVirtualMachine, UpdateVirtualMachine,
    },
};
use futures::future::{join, join_all};
use jiff::{SignedDuration, Timestamp};
use mesostack_cluster::{
    accept_not_found,
    networks::shared::{delete_unused_group, revocations},
};
use tokio::time::{Instant, sleep};

use super::{Kind, LeftoverResource, Leftovers, find};
use crate::{
    build::BuildId,
    error::{Error, Result},
};

const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// Longest time from the creation of a build's first resource until the build acquires its address in a VPC.
const ACQUISITION_TIME: SignedDuration = SignedDuration::from_mins(5);

/// Result of removing a build's resources.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum RemovalOutcome {
    /// All resources are removed.
    Complete,
    /// All are removed except these networks and security groups. They remain until the cloud has expunged the destroyed machines
    /// in them. Users may not do that. A later removal deletes them.
    Deferred(Vec<LeftoverResource>),
}

impl RemovalOutcome {
    /// Text for the user about the remaining resources. `None` if there are none.
    pub fn remark(&self) -> Option<String> {
        let Self::Deferred(things) = self else { return None };
        let things: Vec<String> = things.iter().map(ToString::to_string).collect();
        Some(format!(
            "{} cannot be deleted yet: users of this cloud may not expunge machines, and it keeps destroyed ones for a \
             while (a day by default); `mesostack image gc` deletes it after that",
            things.join(", ")
        ))
    }
}

/// Result of deleting a machine or a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Deletion {
    /// The resource is deleted completely.
    Done,
    /// Users may not expunge machines here. The server does it later, and their network cannot be deleted
    /// before.
    Deferred,
}

/// Removes everything that `build` has left, and repeats the search until nothing is left or the rest has to
/// wait for the cloud. Calls `on_resource` for each resource.
///
/// # Errors
/// [`Error::LeftBehind`] if something remains at `deadline`.
pub async fn remove(
    client: &Client,
    build: &BuildId,
    deadline: Instant,
    mut on_resource: impl FnMut(&LeftoverResource),
) -> Result<RemovalOutcome> {
    let mut pause = FIRST_PAUSE;
    let mut reported: Vec<Id> = Vec::new();
    let mut ports: BTreeSet<(Ipv4Addr, u16)> = BTreeSet::new();
    // A resource whose create reply was lost may appear in the lists late. Therefore the end must be observed
    // twice.
    let mut seen_empty = false;
    let mut seen_later = false;
    let mut reason = String::new();
    let mut still_there = Vec::new();
    loop {
        match find(client).await {
            Err(error) => reason = error.to_string(),
            Ok(all) => match all.into_iter().find(|left| left.build == *build) {
                None => {
                    still_there.clear();
                    match close_all_ports(client, build, None, &ports, deadline).await {
                        Ok(()) if seen_empty => return Ok(RemovalOutcome::Complete),
                        Ok(()) => seen_empty = true,
                        Err(error) => reason = error.to_string(),
                    }
                }
                Some(left) => {
                    seen_empty = false;
                    for thing in left.things.iter().filter(|thing| !reported.contains(&thing.id)) {
                        on_resource(thing);
                    }
                    reported = left.things.iter().map(|thing| thing.id.clone()).collect();
                    still_there = left.things.iter().map(ToString::to_string).collect();
                    ports.extend(left.things.iter().filter_map(|thing| thing.opened));
                    match remove_once(client, &left, &ports, deadline).await {
                        Ok(later) if !later.is_empty() && seen_later => {
                            return Ok(RemovalOutcome::Deferred(later));
                        }
                        Ok(later) => {
                            seen_later = !later.is_empty();
                            pause = FIRST_PAUSE;
                        }
                        Err(error) => {
                            seen_later = false;
                            reason = error.to_string();
                        }
                    }
                }
            },
        }
        if Instant::now() + pause >= deadline {
            return Err(Error::LeftBehind { build: build.to_string(), things: still_there, reason });
        }
        sleep(pause).await;
        pause = (pause * 2).min(LONGEST_PAUSE);
    }
}

/// Runs one round: first closes the ports on shared addresses, because only the other resources record them.
/// Then deletes the machines concurrently, then templates, networks and security groups. Returns what can only be deleted
/// later.
async fn remove_once(
    client: &Client,
    left: &Leftovers,
    ports: &BTreeSet<(Ipv4Addr, u16)>,
    deadline: Instant,
) -> Result<Vec<LeftoverResource>, cloudstack::Error> {
    let of = |kind: Kind| left.things.iter().filter(move |thing| thing.kind == kind);
    close_all_ports(client, &left.build, left.since, ports, deadline).await?;
    let destroyed =
        join_all(of(Kind::Machine).map(|machine| destroy_machine(client, &machine.id, deadline))).await;
    // All machines are tried before the first failure is returned.
    let destroyed = destroyed.into_iter().collect::<Result<Vec<_>, _>>()?;
    let keeps_machines = destroyed.contains(&Deletion::Deferred);
    let templates = of(Kind::Template).map(|template| delete_template(client, &template.id, deadline));
    let networks = of(Kind::Network).map(|network| async {
        let gone = !keeps_machines && delete_network(client, &network.id, deadline).await? == Deletion::Done;
        Ok((!gone).then(|| network.clone()))
    });
    let (templates, networks) = join(join_all(templates), join_all(networks)).await;
    templates.into_iter().collect::<Result<(), _>>()?;
    let groups = of(Kind::SecurityGroup).map(|group| async {
        Ok((delete_security_group(client, &group.id, deadline).await? == Deletion::Deferred)
            .then(|| group.clone()))
    });
    let later = networks.into_iter().chain(join_all(groups).await).collect::<Result<Vec<_>, _>>()?;
    Ok(later.into_iter().flatten().collect())
}

/// Destroys a machine, and expunges it if users may do that.
pub(crate) async fn destroy_machine(
    client: &Client,
    machine: &Id,
    deadline: Instant,
) -> Result<Deletion, cloudstack::Error> {
    let for_good = DestroyVirtualMachine::new(machine).expunge(true);
    match client.run(&for_good, JobLength::Long, deadline).await {
        Err(error) if error.is_expunge_refused() => {
            // If this fails, a later removal deletes the group.
            leave_security_groups(client, machine, deadline).await.ok();
            accept_not_found(
                client.run(&DestroyVirtualMachine::new(machine), JobLength::Long, deadline).await,
            )?;
            Ok(Deletion::Deferred)
        }
        outcome => accept_not_found(outcome).map(|()| Deletion::Done),
    }
}

/// Stops a machine that is in a build's security group, and moves it to the account's default group. A destroyed member would
/// prevent the deletion of the build's group.
async fn leave_security_groups(
    client: &Client,
    machine: &Id,
    deadline: Instant,
) -> Result<(), cloudstack::Error> {
    let listed = client.list(&ListVirtualMachines::new().id(machine)).await?;
    let mut groups = listed.iter().flat_map(|machine| &machine.security_groups);
    if !groups.any(|group| group.name.starts_with(BuildId::PREFIX)) {
        return Ok(());
    }
    let default = client.list(&ListSecurityGroups::new().security_group_name(DEFAULT_SECURITY_GROUP)).await?;
    client.run(&StopVirtualMachine::new(machine).forced(true), JobLength::Long, deadline).await?;
    let update =
        UpdateVirtualMachine::new(machine).security_group_ids(default.into_iter().map(|group| group.id));
    client.call(&update).await.map(drop)
}

/// Deletes a build's temporary network. CloudStack refuses without a reason while the network has a machine
/// that is not expunged. Users cannot see such machines, so the capabilities decide whether that is the
/// cause.
async fn delete_network(
    client: &Client,
    network: &Id,
    deadline: Instant,
) -> Result<Deletion, cloudstack::Error> {
    match accept_not_found(client.run(&DeleteNetwork::new(network), JobLength::Long, deadline).await) {
        Err(error) if error.code() == Some(530) => match client.call(&ListCapabilities::new()).await {
            Ok(capabilities) if !capabilities.allow_user_expunge_recover_vm => Ok(Deletion::Deferred),
            _ => Err(error),
        },
        outcome => outcome.map(|()| Deletion::Done),
    }
}

/// Deletes a build's security group. CloudStack refuses while the group has a machine that is not expunged.
pub(crate) async fn delete_security_group(
    client: &Client,
    id: &Id,
    deadline: Instant,
) -> Result<Deletion, cloudstack::Error> {
    let listed = match client.list(&ListSecurityGroups::new().id(id)).await {
        Err(error) if error.is_not_found() => Vec::new(),
        listed => listed?,
    };
    for command in listed.iter().flat_map(revocations) {
        accept_not_found(client.run(&command, JobLength::Short, deadline).await)?;
    }
    let is_deleted = delete_unused_group(client, id).await?;
    Ok(if is_deleted { Deletion::Done } else { Deletion::Deferred })
}

/// Deletes an unfinished template. Only the test machine can use it, and that is destroyed. If it is not
/// expunged yet, CloudStack requires `forced`.
async fn delete_template(client: &Client, template: &Id, deadline: Instant) -> Result<(), cloudstack::Error> {
    let command = DeleteTemplate::new(template);
    match client.run(&command, JobLength::Short, deadline).await {
        Err(error) if error.is_in_use() => {
            accept_not_found(client.run(&command.forced(true), JobLength::Short, deadline).await)
        }
        outcome => accept_not_found(outcome),
    }
}

async fn close_all_ports(
    client: &Client,
    build: &BuildId,
    began: Option<Timestamp>,
    ports: &BTreeSet<(Ipv4Addr, u16)>,
    deadline: Instant,
) -> Result<(), cloudstack::Error> {
    for (address, first_port) in ports {
        close_ports(client, build, began, *address, *first_port, deadline).await?;
    }
    Ok(())
}

/// Deletes the firewall rule for exactly these two ports, and their port forwarding rules to machines of
/// `build`. CloudStack deletes a port forwarding rule only when its machine is expunged, which can be a day
/// later.
///
/// A build creates the port forwarding rule before it opens the ports. If the ports lead to another machine,
/// they do not belong to the build and stay.
///
/// An address of a VPC was acquired for the build, and is released unless it serves something else. Without a rule of the build, the
/// address counts only if it was acquired right after the build `began`: a killed build may never have acquired it.
pub(crate) async fn close_ports(
    client: &Client,
    build: &BuildId,
    began: Option<Timestamp>,
    address: Ipv4Addr,
    first_port: u16,
    deadline: Instant,
) -> Result<(), cloudstack::Error> {
    for address in client.list(&ListPublicIpAddresses::new().ip_address(address)).await? {
        let forwards = client.list(&ListPortForwardingRules::new().ip_address_id(&address.id)).await?;
        let is_of_build = |forward: &PortForwardingRule| {
            BuildId::from_name(&forward.virtual_machine_name).as_ref() == Some(build)
        };
        let is_in_time = address.allocated.zip(began).is_some_and(|(allocated, began)| {
            (SignedDuration::ZERO..=ACQUISITION_TIME).contains(&allocated.duration_since(began))
        });
        let is_own = (is_in_time || !forwards.is_empty())
            && address.vpc_id.is_some()
            && !address.is_source_nat
            && !address.is_static_nat
            && forwards.iter().all(is_of_build);
        if is_own && client.list(&ListLoadBalancerRules::new().public_ip_id(&address.id)).await?.is_empty() {
            accept_not_found(
                client.run(&DisassociateIpAddress::new(&address.id), JobLength::Short, deadline).await,
            )?;
            continue;
        }
        let (ours, others): (Vec<_>, Vec<_>) = forwards
            .into_iter()
            .filter(|forward| (first_port..=first_port + 1).contains(&forward.public_port))
            .partition(is_of_build);
        if ours.is_empty() && !others.is_empty() {
            continue;
        }
        for rule in client.list(&ListFirewallRules::new().ip_address_id(&address.id)).await? {
            if rule.start_port == Some(first_port) && rule.end_port == Some(first_port + 1) {
                accept_not_found(
                    client.run(&DeleteFirewallRule::new(&rule.id), JobLength::Short, deadline).await,
                )?;
            }
        }
        for forward in ours {
            let command = DeletePortForwardingRule::new(&forward.id);
            accept_not_found(client.run(&command, JobLength::Short, deadline).await)?;
        }
    }
    Ok(())
}
