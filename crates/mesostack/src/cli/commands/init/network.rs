//! Chooses the cluster's network: a new isolated network, a new tier in one of the account's VPCs, or an existing network.

use cloudstack::resource::{Network, NetworkOffering, Vpc};
use ipnet::Ipv4Net;
use mesostack_cluster::{OpenChoice, inventory::cluster_of, network_problem, networks::shared, resource_ref};
use mesostack_config as config;
use mesostack_import::{
    Question, balancing_tier, existing_networks, is_network_of, network_offerings, tier_offerings,
    tier_range, vpcs,
};

use super::{interview::Interview, printable, risks};
use crate::cli::terminal::report::UserError;

const NAME: &str = "network.name";
const EXISTING: &str = "network.existing";
const VPC: &str = "network.vpc";
const OFFERING: &str = "network.offering";
const RANGE: &str = "network.range";

/// The networks, VPCs and network offerings of the account.
#[derive(Clone, Copy, Debug)]
pub(super) struct Account<'a> {
    pub(super) networks: &'a [Network],
    pub(super) vpcs: &'a [Vpc],
    pub(super) offerings: &'a [NetworkOffering],
    /// False in a zone that has only shared networks.
    pub(super) can_create_network: bool,
}

/// Completes the keys of `[network]`.
pub(super) async fn choose(interview: &mut Interview<'_>, account: Account<'_>) -> miette::Result<()> {
    let zone = interview.proposal.text("cloud.zone").unwrap_or_default().to_owned();
    let cluster = interview.proposal.text("cluster.name").unwrap_or(config::DEFAULT_NAME).to_owned();
    let networks = existing_networks(account.networks, &zone, &cluster);
    let in_zone = vpcs(account.vpcs, &zone);
    let has_offering = !network_offerings(account.offerings).choices.is_empty();
    let is_open = [NAME, EXISTING, VPC].iter().all(|key| interview.proposal.get(key).is_none());
    let needs_existing = !account.can_create_network
        || is_open && !has_offering && in_zone.choices.is_empty() && !networks.choices.is_empty();
    if needs_existing && interview.proposal.get(EXISTING).is_none() {
        interview
            .chosen
            .push(format!("{EXISTING} = true: the account can create no network for a cluster in this zone"));
        interview.proposal.set(EXISTING, true);
    } else if is_open {
        offer(interview, &networks, &in_zone).await?;
    }
    let vpc = match interview.proposal.get(VPC) {
        Some(_) => interview.choose(&in_zone).await?.map(|(vpc, _)| vpc),
        None => None,
    };
    if interview.proposal.get(EXISTING).is_some_and(|given| given.value.as_bool() == Some(true)) {
        check_existing(interview, &networks, account.networks, &zone)?;
        if let Some((chosen, _)) = interview.choose(&networks).await? {
            match account
                .networks
                .iter()
                .find(|network| network.id == *chosen.id() && shared::is_shared(network))
            {
                Some(network) => {
                    keep_range_apart(interview, network);
                    if shared::lets_neighbours_pose_as_nodes(network) {
                        let choice = OpenChoice::ForgingNeighbours { network: network.name.clone() };
                        risks::require(interview, &choice).await?;
                    } else if interview.proposal.get("ingress.allow").is_none()
                        && interview
                            .proposal
                            .get("tasks.docker")
                            .is_none_or(|docker| docker.value.as_bool() != Some(false))
                    {
                        risks::require(interview, &OpenChoice::NamesFromRouter).await?;
                    }
                }
                None => set_range(interview, &chosen.details),
            }
        }
        return Ok(());
    }
    if let Some(range) =
        vpc.as_ref().and_then(|vpc| tier_range(vpc, account.vpcs, account.networks, &cluster))
        && interview.proposal.get(RANGE).is_none()
    {
        interview.chosen.push(format!("{RANGE} = \"{range}\": no other tier of the VPC has it"));
        set_range(interview, &range);
    }
    let offerings =
        if vpc.is_some() { tier_offerings(account.offerings) } else { network_offerings(account.offerings) };
    let has_default = offerings.find(config::Network::default_offering(vpc.is_some())).is_some();
    let tier = vpc.as_ref().and_then(|vpc| balancing_tier(vpc, account.networks));
    if let Some(tier) = tier
        && !interview.is_fixed(OFFERING)
    {
        take_offering_of(interview, tier, &offerings);
    } else if !has_default || interview.proposal.get(OFFERING).is_some() {
        interview.choose(&offerings).await?;
    }
    choose_name(interview, account.networks, &cluster);
    Ok(())
}

/// Refuses with the reason if no cluster can be in the network that the user has named, or in any network of the zone.
fn check_existing(
    interview: &Interview<'_>,
    usable: &Question,
    networks: &[Network],
    zone: &str,
) -> Result<(), UserError> {
    let wanted = interview.proposal.text(NAME).filter(|_| interview.is_fixed(NAME));
    if wanted.map_or(!usable.choices.is_empty(), |wanted| usable.find(wanted).is_some()) {
        return Ok(());
    }
    let is_meant = |network: &&Network| {
        resource_ref(&network.zone_id, &network.zone_name).matches(zone)
            && wanted.is_none_or(|wanted| resource_ref(&network.id, &network.name).matches(wanted))
    };
    let refusal =
        |network: &Network| Some(format!("the network {} {}", network.name, network_problem(network)?));
    match networks.iter().filter(is_meant).find_map(refusal) {
        Some(reason) => Err(UserError::new("there is no usable network", printable(&reason))),
        None => Ok(()),
    }
}

/// Chooses another range for the nodes if a shared network has addresses of the present one.
fn keep_range_apart(interview: &mut Interview<'_>, network: &Network) {
    let Ok(of_machines) = network.cidr.parse::<Ipv4Net>() else { return };
    let range = interview.proposal.text(RANGE).unwrap_or(config::DEFAULT_RANGE).parse::<Ipv4Net>().ok();
    if let Some(range) =
        range.filter(|range| shared::overlap(*range, of_machines) && !interview.is_fixed(RANGE))
        && let Some(free) = shared::free_nodes_range(of_machines, &[], range.prefix_len())
    {
        interview.chosen.push(format!(
            "{RANGE} = \"{free}\": the nodes' own addresses have to differ from the shared network's"
        ));
        interview.proposal.set(RANGE, free.to_string());
    }
}

/// Gives the new tier the offering of another tier with a load balancer. CloudStack refuses a second such offering in a VPC.
fn take_offering_of(interview: &mut Interview<'_>, tier: &Network, offerings: &Question) {
    let rule = "a VPC can have only one offering with load balancing";
    let name = &tier.name;
    let offering = &tier.network_offering_name;
    let why = printable(&format!("the tier {name} has the offering {offering}, and {rule}"));
    interview.proposal.remove(OFFERING);
    match offerings.find(tier.network_offering_id.as_str()).map(|choice| offerings.value_of(choice)) {
        Some(value) if value == config::Network::default_offering(true) => {}
        Some(value) => {
            interview.chosen.push(format!("{OFFERING} = {}: {why}", toml::Value::from(value.as_str())));
            interview.proposal.set(OFFERING, value);
        }
        None => {
            interview.warnings.push(format!("{why}. A cluster cannot use that offering: choose another VPC"))
        }
    }
}

/// Offers the account's VPCs and networks. Without a terminal, it names them and the options that choose one.
async fn offer(interview: &mut Interview<'_>, networks: &Question, vpcs: &Question) -> miette::Result<()> {
    let names = |question: &Question| {
        question.choices.iter().map(|one| printable(&one.name)).collect::<Vec<_>>().join(", ")
    };
    let mut kinds = vec![("a new isolated network".to_owned(), "")];
    if !vpcs.choices.is_empty() {
        kinds.push((format!("a new tier in a VPC: {}", names(vpcs)), VPC));
    }
    if !networks.choices.is_empty() {
        kinds.push((
            format!("an existing network or tier, beside its machines: {}", names(networks)),
            EXISTING,
        ));
    }
    if !interview.is_interactive || kinds.len() == 1 {
        for (kind, key) in &kinds[1..] {
            let options = if *key == VPC {
                format!("--set {VPC}=NAME")
            } else {
                format!("--set {EXISTING}=true --set {NAME}=NAME")
            };
            interview.chosen.push(format!("network: {options} chooses {kind}"));
        }
        return Ok(());
    }
    let lines =
        (1..).zip(&kinds).map(|(number, (kind, _))| format!("  {number:2}  {kind}\n")).collect::<String>();
    let mut question = format!("\nnetwork of the cluster:\n{lines}Number [1]: ");
    let key = loop {
        let answer = interview.ask(&question).await?;
        let number = if answer.is_empty() { Some(1) } else { answer.parse::<usize>().ok() };
        match number.and_then(|number| kinds.get(number.checked_sub(1)?)) {
            Some((_, key)) => break *key,
            None => question = format!("\"{}\" is not in the list. Number [1]: ", printable(&answer)),
        }
    };
    match key {
        VPC => drop(interview.choose(vpcs).await?),
        EXISTING => interview.proposal.set(EXISTING, true),
        _ => {}
    }
    Ok(())
}

/// Sets the range. A small range has no room for the default addresses of the nodes, so they move to its start.
fn set_range(interview: &mut Interview<'_>, range: &str) {
    if interview.is_fixed(RANGE) {
        return;
    }
    interview.proposal.set(RANGE, range);
    let prefix = range.parse::<Ipv4Net>().map_or(24, |range| range.prefix_len());
    let first_master = if prefix < 28 { 4 } else { 3 };
    let first_agent = if prefix < 28 { 14 } else { 8 };
    for (key, offset) in [("cluster.first_master", first_master), ("cluster.first_agent", first_agent)] {
        if prefix > 24 && interview.proposal.get(key).is_none() {
            interview.proposal.set(key, offset);
        }
    }
}

/// Chooses a name that no network has but this cluster's own. A name from a file or from the user stays.
fn choose_name(interview: &mut Interview<'_>, existing: &[Network], cluster: &str) {
    let is_taken =
        |name: &str| existing.iter().any(|network| network.name == name && !is_network_of(network, cluster));
    let name = interview.proposal.text(NAME).unwrap_or("subnet01").to_owned();
    if !is_taken(&name) {
        return;
    }
    if interview.proposal.get(NAME).is_some() {
        let mut owners = existing.iter().filter(|network| network.name == name).filter_map(cluster_of);
        if let Some(owner) = owners.find(|owner| owner != cluster) {
            interview.warnings.push(printable(&format!(
                "the network {name} belongs to the cluster {owner}, and a network can have only one cluster: write another \
                 `{NAME}` into the file"
            )));
            return;
        }
        let text = format!(
            "{NAME}: the cloud has a network {name} already; --set {NAME}=… chooses another name, and --set {EXISTING}=true uses \
             that network"
        );
        interview.chosen.push(text);
        return;
    }
    let free =
        (2..).map(|number| format!("subnet{number:02}")).find(|name| !is_taken(name)).unwrap_or_default();
    interview.chosen.push(format!("{NAME} = \"{free}\": the cloud has a network {name} already"));
    interview.proposal.set(NAME, free);
}
