//! The public address of a cluster in a VPC or in an existing network, where other addresses are the user's.
//!
//! An address has no name, and a tag needs a second call. So a free address is chosen and recorded first, and then exactly that
//! address is acquired. After a kill at any moment, the next run knows which address is the cluster's.

use std::net::Ipv4Addr;

use cloudstack::{
    Id,
    resource::{ListPublicIpAddresses, PublicIpAddress},
};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, StepError},
    record::{Entry, TagKind},
    steps::context::KnownAddress,
};

#[cfg(test)]
use crate::state::PublicAddress;
#[cfg(test)]
use crate::test_model::TestCloud;

/// The number of free addresses that are tried. Another account can take one between the list and the call.
const MAX_ATTEMPTS: usize = 3;

/// Acquires the cluster's address. A network or a VPC without a source NAT address gets that address first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AcquireOwnAddress {
    /// The address that the file gives; none for any free address.
    pub address: Option<Ipv4Addr>,
}

impl StepKind for AcquireOwnAddress {
    const KIND: &'static str = "acquire_own_address";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        "acquire the cluster's public address".to_owned()
    }

    fn line(&self) -> Option<Line> {
        let which = self.address.map_or_else(|| "of the cluster".to_owned(), |address| address.to_string());
        Some(Line::add(format!("public address {which}")))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // The first address becomes the source NAT address, which cannot be released.
        if !run.addresses(&run.network_id()?).await?.iter().any(|address| address.is_source_nat) {
            run.acquire_free_address(work, AddressUse::SourceNat).await?;
        }
        let acquired = match self.address {
            Some(given) => {
                run.update_tags(work, &[Entry::OwnAddress(given).tag()], &[]).await?;
                run.acquire_given_address(work, given).await?
            }
            None => run.acquire_free_address(work, AddressUse::Cluster).await?,
        };
        let address = acquired.ip_address.ok_or_else(|| StepError::unknown("the public address"))?;
        run.known().address = Some(KnownAddress { id: acquired.id, address });
        Ok(Some(address.to_string()))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let address = self.address.unwrap_or(Ipv4Addr::new(198, 18, 0, 11));
        cloud.update_tags(&[Entry::OwnAddress(address).tag()], &[]);
        cloud.observed.public_addresses.push(PublicAddress {
            id: Id::from("address"),
            address,
            source_nat: false,
        });
    }
}

/// Releases the cluster's address, and with it all its rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReleaseOwnAddress {
    pub id: Id,
    pub address: Ipv4Addr,
}

impl StepKind for ReleaseOwnAddress {
    const KIND: &'static str = "release_own_address";
    const EFFECT: Effect = Effect::ChangesResources;
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        format!("release public address {}", self.address)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("public address {}, with its rules", self.address)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.record.delete_copy().await;
        run.update_tags(work, &[], &[]).await?;
        run.release_address(work, &self.id).await?;
        run.update_tags(work, &[], &[TagKind::OwnAddress.key()]).await?;
        Ok(None)
    }
}

/// The purpose of an address that is acquired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AddressUse {
    SourceNat,
    /// The cluster's own address, which is recorded before the call.
    Cluster,
}

impl RunContext<'_> {
    /// Lists the zone's free addresses in the order in which they are tried.
    async fn free_addresses(&self, purpose: AddressUse) -> Result<Vec<Ipv4Addr>, StepError> {
        let command =
            ListPublicIpAddresses::new().allocated_only(false).state("Free").zone_id(self.zone_id()?);
        let free =
            self.engine.client.list(&command).await?.into_iter().filter_map(|address| address.ip_address);
        let mut free = free
            .filter(|address| Some(*address) != self.desired.spec.network.public_address)
            .collect::<Vec<_>>();
        // Each cluster starts at another address. The call of an interrupted run may still arrive, so its address comes first.
        let start = self
            .desired
            .cluster()
            .bytes()
            .fold(0, |sum, byte| (sum * 31 + usize::from(byte)) % free.len().max(1));
        free.rotate_left(start);
        let recorded = self.observed.record().own_address;
        match purpose {
            AddressUse::Cluster => free.sort_by_key(|address| Some(*address) != recorded),
            AddressUse::SourceNat => free.sort_by_key(|address| Some(*address) == recorded),
        }
        Ok(free)
    }

    /// Acquires one of the zone's free addresses.
    async fn acquire_free_address(
        &self,
        work: &Work,
        purpose: AddressUse,
    ) -> Result<PublicIpAddress, StepError> {
        let free = self.free_addresses(purpose).await?;
        let problem =
            "the zone shows no free public address; ask the cloud's administrator for more".to_owned();
        let mut last_error = StepError::Conflict { what: "the public address".to_owned(), problem };
        for address in free.into_iter().take(MAX_ATTEMPTS) {
            if purpose == AddressUse::Cluster {
                self.update_tags(work, &[Entry::OwnAddress(address).tag()], &[]).await?;
            }
            match self.acquire_exactly(work, address).await {
                Err(StepError::Cloud(error)) if matches!(error.code(), Some(431 | 530 | 533)) => {
                    last_error = StepError::Cloud(error)
                }
                ended => return ended,
            }
        }
        Err(last_error)
    }
}
