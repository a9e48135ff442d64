//! Finds the VPC and the existing network that the file names.

use cloudstack::{
    Client, Error, Id,
    resource::{ListCapabilities, ListNetworkAclLists, ListVpcs, Network, NetworkAclList, Vpc},
};
use futures::try_join;

use super::{list_all, resource_ref};
use crate::{
    convert,
    desired::Desired,
    networks::{existing, suitable::lacks_tcp_proxy, tier},
    state::{Observed, Obstacle, cloud_version, identity},
};

/// The default of CloudStack's setting `vpc.max.networks`, which users may not read.
const USUAL_MAX_TIERS: usize = 3;

/// The account's VPCs and ACL lists.
#[derive(Debug, Default)]
pub(super) struct Vpcs {
    all: Vec<Vpc>,
    acl_lists: Vec<NetworkAclList>,
}

impl Vpcs {
    /// Lists both in 2 calls. Makes none unless the file names a VPC.
    pub(super) async fn read(client: &Client, desired: &Desired) -> Result<Self, Error> {
        if desired.spec.network.vpc.is_none() {
            return Ok(Self::default());
        }
        let (all, acl_lists) =
            try_join!(list_all(client, ListVpcs::new()), list_all(client, ListNetworkAclLists::new()))?;
        Ok(Self { all, acl_lists })
    }

    /// Returns the id of the VPC that the file names, if that VPC can be used.
    pub(super) fn named(&self, desired: &Desired) -> Option<&Id> {
        Some(&tier::find_vpc(&desired.spec, desired.spec.network.vpc.as_ref()?, &self.all).ok()?.id)
    }
}

impl Observed {
    /// Adds the VPC with the cluster's ACL lists, and the existing network that the cluster is not in yet.
    pub(super) fn with_surroundings(mut self, desired: &Desired, networks: &[Network], vpcs: &Vpcs) -> Self {
        if let Err(problem) = self.find_surroundings(desired, networks, vpcs) {
            self.surroundings.problems.push(problem);
        }
        let id = self.present_network().map(|network| &network.reference.id);
        let Some(listed) = networks.iter().find(|listed| Some(&listed.id) == id) else { return self };
        self.surroundings.lacks_tcp_proxy = lacks_tcp_proxy(&listed.service);
        let vpc = vpcs.all.iter().find(|vpc| Some(&vpc.id) == listed.vpc_id.as_ref());
        self.surroundings.has_redundant_routers =
            vpc.map_or(listed.redundant_router, |vpc| vpc.redundant_router);
        if self.is_in_existing_network()
            && let Some(router) = listed.gateway
        {
            self.surroundings.taken_addresses.insert(router, "the router".to_owned());
        }
        self
    }

    /// Warns of redundant routers that keep the DHCP lease of an expunged machine (CloudStack's issue 10182).
    pub(super) async fn check_redundant_routers(&mut self, client: &Client) -> Result<(), Error> {
        if self.surroundings.has_redundant_routers {
            let version = client.call(&ListCapabilities::new()).await?.cloudstack_version;
            if cloud_version::is_before_4_19_2_or_4_20_1(&version) {
                let remark = SurroundingsRemark::RoutersKeepLeases { version: &version };
                self.surroundings.remarks.push(remark.to_string());
            }
        }
        Ok(())
    }

    fn find_surroundings(
        &mut self,
        desired: &Desired,
        networks: &[Network],
        vpcs: &Vpcs,
    ) -> Result<(), Obstacle> {
        let spec = &desired.spec;
        let vpc =
            spec.network.vpc.as_ref().map(|wanted| tier::find_vpc(spec, wanted, &vpcs.all)).transpose()?;
        self.surroundings.vpc = vpc.map(|vpc| resource_ref(&vpc.id, &vpc.name));
        if spec.network.existing {
            if self.network.is_none() {
                self.surroundings.network = Some(convert::network(existing::choose(spec, vpc, networks)?));
            }
        } else if let Some(vpc) = vpc {
            self.find_acl_lists(desired, vpc, &vpcs.acl_lists);
            if self.network.is_none() && self.networks_of_same_name.is_empty() {
                self.check_new_tier(desired, vpc, networks);
            }
        }
        Ok(())
    }

    /// Notes the cluster's ACL lists in a VPC. The list that the tier has comes first.
    fn find_acl_lists(&mut self, desired: &Desired, vpc: &Vpc, lists: &[NetworkAclList]) {
        let description = identity::description(desired.cluster());
        let own = lists
            .iter()
            .filter(|list| list.vpc_id.as_ref() == Some(&vpc.id) && list.description == description);
        self.acl_lists = own.map(|list| list.id.clone()).collect();
        let in_use = self.network.as_ref().and_then(|network| network.tier.as_ref()?.acl_list.clone());
        self.acl_lists.sort_by_key(|list| (Some(list) != in_use.as_ref(), list.clone()));
    }

    /// Notes why CloudStack would or could refuse the cluster's network as a new tier.
    fn check_new_tier(&mut self, desired: &Desired, vpc: &Vpc, networks: &[Network]) {
        self.surroundings.problems.extend(tier::obstacles_to_new(&desired.spec, vpc, networks));
        let tiers = networks.iter().filter(|network| network.vpc_id.as_ref() == Some(&vpc.id)).count();
        if tiers >= USUAL_MAX_TIERS {
            self.surroundings
                .remarks
                .push(SurroundingsRemark::ManyTiers { vpc: &vpc.name, tiers }.to_string());
        }
    }
}

/// A property of the user's network or VPC that can make a step fail.
#[derive(Debug, thiserror::Error)]
enum SurroundingsRemark<'a> {
    #[error(
        "the redundant routers of CloudStack {version} can keep a replaced node from getting its \
         address over DHCP. If a new machine does not answer, restart the network, or its VPC, in \
         CloudStack with \"clean up\""
    )]
    RoutersKeepLeases { version: &'a str },
    #[error(
        "the VPC {vpc} has {tiers} tiers. CloudStack refuses another tier, unless its administrator has \
         raised the limit of {USUAL_MAX_TIERS} (`vpc.max.networks`)"
    )]
    ManyTiers { vpc: &'a str, tiers: usize },
}
