//! `updateNetwork`: changes the texts, the network domain and the offering of a network.

use serde_json::Value;
use uuid::Uuid;

use super::network_view::{NETWORK, view};
use super::{AcceptedJob, Arguments, Call, Command, Entity, JobContext, JobKind, Parameter};
use crate::error::ApiError;
use crate::model::{GuestType, Model, NetworkOffering, Service};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[Command::job(
    "updateNetwork",
    "Changes a network's texts, network domain or offering",
    JobKind::new("user.network.UpdateNetworkCmd"),
    &[
        Parameter::id("id", Entity::Network).required(),
        Parameter::text("name"),
        Parameter::text("displaytext"),
        Parameter::text("networkdomain"),
        Parameter::id("networkofferingid", Entity::NetworkOffering),
        Parameter::boolean("changecidr").with_description("only false is supported"),
        Parameter::boolean("updateinsequence").with_description("no effect: networks have one router"),
        Parameter::boolean("forced").with_description("no effect: networks have one router"),
        Parameter::text("guestvmcidr").with_description(REFUSED),
        Parameter::text("customid").with_description(REFUSED),
        Parameter::boolean("displaynetwork").with_description("only true is supported"),
        Parameter::boolean("hideipaddressusage").with_description("only false is supported"),
        Parameter::boolean("keepmacaddressonpublicnic").with_description("only true is supported"),
        Parameter::text("dns1").with_description(REFUSED),
        Parameter::text("dns2").with_description(REFUSED),
        Parameter::text("ip6dns1").with_description(REFUSED),
        Parameter::text("ip6dns2").with_description(REFUSED),
        Parameter::integer("privatemtu").with_description("ignored, as by default in CloudStack"),
        Parameter::integer("publicmtu").with_description("ignored, as by default in CloudStack"),
        Parameter::text("sourcenatipaddress").with_description(REFUSED),
    ],
    update,
)
.with_response(&NETWORK)];

const REFUSED: &str = "not supported: this zone can't change it";

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let arguments = call.arguments.clone();
    // As in CloudStack, the job reports invalid parameters.
    Ok(AcceptedJob::new(Some(("Network", Some(id))), OperationQueue::Network(id), move |job| async move {
        let core = &job.core;
        let before = core.read(|model| model.networks.get(id).map(|network| network.offering));
        core.change(|model, _| change(model, id, &arguments)).await?;
        let moved = core.read(|model| model.networks.get(id).map(|network| network.offering)) != before;
        if moved && let Err(error) = core.apply_rules(id).await {
            core.change(|model, _| {
                if let (Some(network), Some(before)) = (model.networks.edit(id), before) {
                    network.offering = before;
                }
                model.router_changed(id);
                Ok(())
            })
            .await?;
            return Err(ApiError::internal(format!("Failed to update network: {error}")));
        }
        job.network_answer(id)
    }))
}

impl JobContext {
    /// Renders a network as the result of a job.
    fn network_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("network", |model| model.networks.get(id), view)
            .ok_or_else(|| ApiError::internal("The network is gone"))
    }
}

fn change(model: &mut Model, id: Uuid, arguments: &Arguments) -> Result<(), ApiError> {
    check_unsupported_changes(arguments)?;
    let domain = arguments.network_domain()?;
    let has_machines = model.machines_in(id).next().is_some();
    if domain.is_some() && has_machines {
        return Err(ApiError::invalid(
            "All user vm/vr in network should be stopped for updating domain suffix",
        ));
    }
    let before = model.networks.get(id).ok_or_else(not_found)?.offering;
    let offering = arguments.id("networkofferingid").filter(|wanted| *wanted != before);
    if let Some(wanted) = offering {
        check_offering_change(model, id, before, wanted)?;
    }
    let network = model.networks.edit(id).ok_or_else(not_found)?;
    if let Some(name) = arguments.text("name") {
        name.clone_into(&mut network.name);
    }
    if let Some(text) = arguments.text("displaytext") {
        text.clone_into(&mut network.display_text);
    }
    if offering.is_some() || domain.is_some() {
        network.offering = offering.unwrap_or(before);
        network.domain = domain.unwrap_or_else(|| network.domain.clone());
        model.router_changed(id);
    }
    Ok(())
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find network")
}

fn check_unsupported_changes(arguments: &Arguments) -> Result<(), ApiError> {
    let texts = ["guestvmcidr", "customid", "dns1", "dns2", "ip6dns1", "ip6dns2", "sourcenatipaddress"];
    let text = texts.into_iter().find(|name| arguments.text(name).is_some());
    let wanted = [
        ("changecidr", false),
        ("displaynetwork", true),
        ("hideipaddressusage", false),
        ("keepmacaddressonpublicnic", true),
    ];
    let boolean = || {
        let mut wanted = wanted.into_iter();
        wanted.find(|(name, as_it_is)| arguments.boolean(name).is_some_and(|wanted| wanted != *as_it_is))
    };

    match text.or_else(|| Some(boolean()?.0)) {
        Some(name) => {
            Err(ApiError::invalid(format!("{name} of a network can't be changed in this zone; omit it")))
        }
        None => Ok(()),
    }
}

/// Checks that a network can change to another offering. The offering has to be enabled, and to have all services that
/// the network uses. Only isolated networks can change.
fn check_offering_change(model: &Model, network: Uuid, before: Uuid, wanted: Uuid) -> Result<(), ApiError> {
    let vpc = model.vpc_of(network);
    let offering = model.network_offerings.get(wanted);
    let offering = offering.filter(|offering| offering.enabled && offering.for_vpc == vpc.is_some());
    let Some(offering) = offering else {
        let text = "Network offering is not in Enabled state, can't upgrade to it";
        return Err(ApiError::invalid(text).with_resource(wanted, "networkOfferingId"));
    };
    if let Some(vpc) = vpc {
        super::tier::check_offering(model, vpc, network, offering)?;
    }
    let are_isolated = [model.type_of(network), offering.guest_type] == [GuestType::Isolated; 2];
    if are_isolated && used_services(model, network).all(|service| offering.services.contains(&service)) {
        return Ok(());
    }
    let name = |offering: Option<&NetworkOffering>| offering.map_or_else(String::new, |it| it.name.clone());
    Err(ApiError::invalid(format!(
        "Can't upgrade from network offering {} to {}; check logs for more information",
        name(model.network_offerings.get(before)),
        offering.name
    )))
}

/// Services that the network uses now.
fn used_services(model: &Model, network: Uuid) -> impl Iterator<Item = Service> {
    let addresses = || model.addresses_of(network);
    [
        (Service::SourceNat, addresses().any(|address| address.source_nat)),
        (Service::StaticNat, addresses().any(|address| address.static_nat.is_some())),
        (Service::PortForwarding, model.port_forwarding_rules.iter().any(|rule| rule.network == network)),
        (Service::Lb, model.load_balancer_rules.iter().any(|rule| rule.network == network)),
        (Service::Firewall, model.firewall_rules.iter().any(|rule| rule.network == network)),
        (Service::Dhcp, model.machines_in(network).next().is_some()),
    ]
    .into_iter()
    .filter_map(|(service, needed)| needed.then_some(service))
}
