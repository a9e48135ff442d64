//! Reads a network that others made, so that the cluster in it can be adopted.

use std::collections::BTreeMap;

use cloudstack::{Client, Id, resource::*};
use futures::try_join;
use mesostack_node::SSH_PORT;

use super::{ClusterResources, TemplatesAndOfferings, list_all};
use crate::{
    convert,
    desired::Desired,
    discovery::Error,
    record::{Entry, add_deleted_tags},
    state::{DataDisk, Network, Observed, Obstacle},
};

/// The network whose cluster is adopted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkChoice<'a> {
    /// The network that the file names.
    OfFile,
    /// A name or an id from the command line.
    Given(&'a str),
    /// An id from Terraform's state.
    OfState(&'a str),
}

/// Reads a network that others made, with everything in it. Also returns the public address that leads to most
/// machines. Machines have their names in the cloud, unless the network is adopted already.
///
/// # Errors
/// The API keys are rejected, or a list call fails. The inner error says why there is no such network.
pub async fn discover_for_adoption(
    client: &Client,
    desired: &Desired,
    choice: NetworkChoice<'_>,
) -> Result<Result<(Observed, Id), Obstacle>, Error> {
    let existing = async {
        let networks = list_all(client, ListNetworks::new());
        let balancers = list_all(client, ListLoadBalancerRules::new());
        Ok(try_join!(networks, balancers, list_all(client, ListSshKeyPairs::new()))?)
    };
    let ((mut networks, balancers, key_pairs), made_from) =
        try_join!(existing, TemplatesAndOfferings::read(client))?;
    let copies = add_deleted_tags(&mut networks, &balancers);
    let mut network = match choose_network(desired, networks.iter().map(convert::network).collect(), choice) {
        Ok(network) => network,
        Err(obstacle) => return Ok(Err(obstacle)),
    };
    let id = network.reference.id.clone();
    let is_shared = networks.iter().any(|listed| listed.id == id && convert::is_shared(listed));
    let of_file = &desired.spec.network;
    if is_shared || network.tier.is_some() || of_file.existing || of_file.vpc.is_some() {
        return Ok(Err(AdoptionObstacle::SharedNetwork.into()));
    }
    let (forwards, addresses, volumes) = try_join!(
        list_all(client, ListPortForwardingRules::new().network_id(&id)),
        list_all(client, ListPublicIpAddresses::new().associated_network_id(&id)),
        list_all(client, ListVolumes::new().zone_id(&network.zone.id)),
    )?;
    // An adopted cluster keeps its address.
    let recorded = if network.record.is_adopted { network.record.adopted_address.as_ref() } else { None };
    let kept = addresses.iter().find(|address| recorded.is_some_and(|id| address.id == *id));
    let address = kept.map(|address| address.id.clone());
    let Some(address) = address.or_else(|| address_of_nodes(&forwards, &addresses)) else {
        return Ok(Err(AdoptionObstacle::NoPublicAddress { network: &network.reference.name }.into()));
    };
    let unchanged = network.clone();
    network.change_record(&[Entry::AdoptedAddress(&address).tag()], &[]);
    let observed =
        Observed { network: Some(network), ..Observed::default() }.with_key_pairs(desired, key_pairs);
    let existing = ClusterResources {
        observed: observed.with_record_copy(copies),
        balancers,
        shared: Default::default(),
    };
    let mut observed = Observed::read_details(client, desired, existing, &made_from).await?;
    observed.set_root_disks(&volumes);
    let disks = volumes.iter().filter(|volume| volume.type_ == "DATADISK").map(DataDisk::of);
    observed.data_disks.of_others = disks.filter(|disk| !disk.is_tagged).collect();
    // The tag was needed only to read the rules of the right address.
    observed.network = Some(unchanged);
    Ok(Ok((observed, address)))
}

/// Returns the address with most port forwarding rules for SSH; the source NAT address if there is none.
fn address_of_nodes(forwards: &[PortForwardingRule], addresses: &[PublicIpAddress]) -> Option<Id> {
    let mut rules = BTreeMap::<&Id, usize>::new();
    for forward in forwards.iter().filter(|forward| forward.private_port == SSH_PORT) {
        *rules.entry(&forward.ip_address_id).or_default() += 1;
    }
    let address = addresses
        .iter()
        .max_by_key(|address| (rules.get(&address.id).copied().unwrap_or_default(), address.is_source_nat));
    address.map(|address| address.id.clone())
}

fn choose_network(
    desired: &Desired,
    networks: Vec<Network>,
    choice: NetworkChoice<'_>,
) -> Result<Network, Obstacle> {
    let spec = &desired.spec;
    let wanted = match choice {
        NetworkChoice::OfFile => spec.network.name.as_str(),
        NetworkChoice::Given(wanted) | NetworkChoice::OfState(wanted) => wanted,
    };
    let (in_zone, elsewhere): (Vec<_>, Vec<_>) = networks
        .into_iter()
        .filter(|network| network.reference.matches(wanted))
        .partition(|network| network.zone.matches(&spec.cloud.zone));
    if in_zone.is_empty()
        && let Some(other) = elsewhere.first()
    {
        let zone = &other.zone.name;
        return Err(AdoptionObstacle::OtherZone { wanted, zone, zone_of_file: &spec.cloud.zone }.into());
    }
    let mut candidates = in_zone.into_iter();
    let Some(network) = candidates.next() else {
        let missing = match choice {
            NetworkChoice::OfFile => AdoptionObstacle::NetworkOfFileMissing { wanted },
            NetworkChoice::Given(_) => AdoptionObstacle::GivenNetworkMissing { wanted },
            NetworkChoice::OfState(_) => AdoptionObstacle::NetworkOfStateMissing { wanted },
        };
        return Err(missing.into());
    };
    if let Some(other) = candidates.next() {
        let first = &network.reference.id;
        return Err(AdoptionObstacle::SeveralNetworks { wanted, first, second: &other.reference.id }.into());
    }
    if let Some(owner) = network.record.cluster.as_deref() {
        if owner != desired.cluster() {
            return Err(AdoptionObstacle::OtherCluster { wanted, owner }.into());
        }
        if !network.record.is_adopted {
            return Err(AdoptionObstacle::MadeByMesostack { wanted, owner }.into());
        }
    }
    Ok(network)
}

/// The reason why the cluster in a network cannot be adopted.
#[derive(Debug, thiserror::Error)]
enum AdoptionObstacle<'a> {
    #[error("network {wanted} is in zone {zone}, not in {zone_of_file}")]
    OtherZone { wanted: &'a str, zone: &'a str, zone_of_file: &'a str },
    #[error("this account has no network {wanted}, which the file names")]
    NetworkOfFileMissing { wanted: &'a str },
    #[error("this account has no network {wanted}, which the command line names")]
    GivenNetworkMissing { wanted: &'a str },
    #[error("this account has no network {wanted}, which Terraform's state file describes")]
    NetworkOfStateMissing { wanted: &'a str },
    #[error("there are several networks called {wanted}")]
    SeveralNetworks { wanted: &'a str, first: &'a Id, second: &'a Id },
    #[error("network {wanted} is that of cluster {owner}, which mesostack made")]
    MadeByMesostack { wanted: &'a str, owner: &'a str },
    #[error("network {wanted} belongs to cluster {owner}")]
    OtherCluster { wanted: &'a str, owner: &'a str },
    #[error("`adopt` takes over only a cluster that has an isolated network for itself")]
    SharedNetwork,
    #[error("network {network} has no public address")]
    NoPublicAddress { network: &'a str },
}

impl AdoptionObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::OtherZone { .. } => "cloud.zone",
            Self::NetworkOfFileMissing { .. }
            | Self::GivenNetworkMissing { .. }
            | Self::NetworkOfStateMissing { .. }
            | Self::SeveralNetworks { .. }
            | Self::SharedNetwork
            | Self::NoPublicAddress { .. } => "network.name",
            Self::MadeByMesostack { .. } | Self::OtherCluster { .. } => "cluster.name",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::OtherZone { zone, .. } => format!("set `zone = \"{zone}\"`"),
            Self::NetworkOfFileMissing { .. } | Self::GivenNetworkMissing { .. } => {
                "`mesostack adopt --network NAME-OR-ID` names another one".to_owned()
            }
            Self::NetworkOfStateMissing { .. } => {
                "the state file belongs to another cloud, account or project, or its network is gone: \
                 compare cloud.api_url, the API keys and cloud.project with the provider's settings"
                    .to_owned()
            }
            Self::SeveralNetworks { first, second, .. } => {
                format!("choose one: `mesostack adopt --network {first}` or `--network {second}`")
            }
            Self::MadeByMesostack { .. } => {
                "there is nothing to adopt: `mesostack plan` works with it".to_owned()
            }
            Self::OtherCluster { owner, .. } => format!("set `name = \"{owner}\"`"),
            Self::SharedNetwork => {
                "create a new cluster in the VPC or in the network of the old machines, and move the \
                 applications to the new cluster"
                    .to_owned()
            }
            Self::NoPublicAddress { .. } => {
                "mesostack reaches nodes by a public address of their network, which CloudStack assigns when the first machine \
                 starts there. Start the cluster's machines, or name their network with `mesostack adopt --network NAME-OR-ID`"
                    .to_owned()
            }
        }
    }
}

impl From<AdoptionObstacle<'_>> for Obstacle {
    fn from(obstacle: AdoptionObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        record::Record,
        state::{NetworkState, ResourceRef},
        test_model::{desired, named},
    };

    fn network(id: &str, zone: &str, tags: &[(&str, &str)]) -> Network {
        Network {
            reference: ResourceRef { id: Id::from(id), name: "subnet01".to_owned() },
            state: NetworkState::Implemented,
            range: None,
            zone: named(zone),
            offering: named("offering"),
            tier: None,
            egress_allowed: false,
            record: Box::new(Record::of(
                tags.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
            )),
        }
    }

    fn refused(networks: &[Network], choice: NetworkChoice<'_>) -> String {
        let refused = choose_network(&desired(3, 3), networks.to_vec(), choice).expect_err("refused");
        format!("{}: {}", refused.message, refused.help.unwrap_or_default())
    }

    #[test]
    fn network_is_chosen_only_if_it_is_the_right_one() {
        let one = network("a", "lab", &[]);
        let other = network("b", "lab", &[]);
        let chosen =
            choose_network(&desired(3, 3), vec![one.clone(), other.clone()], NetworkChoice::Given("b"));
        assert_eq!(chosen.map(|network| network.reference.id), Ok(Id::from("b")));
        let both = [one.clone(), other];
        for (networks, choice, reason) in [
            (&both[..], NetworkChoice::OfFile, "several networks"),
            (&both[..], NetworkChoice::OfState("c"), "the state file belongs to another cloud"),
            (&[], NetworkChoice::OfFile, "no network subnet01, which the file names"),
            (&[network("a", "other", &[])], NetworkChoice::OfFile, "is in zone other"),
            (
                &[network("a", "lab", &[("mesostack.cluster", "mesos")])],
                NetworkChoice::OfFile,
                "nothing to adopt",
            ),
            (
                &[network("a", "lab", &[("mesostack.cluster", "blue")])],
                NetworkChoice::OfFile,
                "set `name = \"blue\"`",
            ),
            (
                &[network("a", "lab", &[("mesostack.adopted", "blue")])],
                NetworkChoice::OfFile,
                "set `name = \"blue\"`",
            ),
        ] {
            let message = refused(networks, choice);
            assert!(message.contains(reason), "{message}");
        }
        let again = network("a", "lab", &[("mesostack.adopted", "mesos")]);
        assert!(choose_network(&desired(3, 3), vec![again], NetworkChoice::OfFile).is_ok());
    }
}
