//! The public address that the file gives. An account keeps an address without a network only by reserving it.

use std::net::Ipv4Addr;

use cloudstack::{
    Id,
    resource::{ListPublicIpAddresses, PublicIpAddress, ReleaseIpAddress, ReserveIpAddress},
};
use mesostack_messages::events::{Event, Work};
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, OnDuplicate, StepError, retry_policy},
    state::GivenAddress,
    steps::context::KnownAddress,
};

#[cfg(test)]
use crate::state::PublicAddress;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Makes the given address the network's source NAT address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AcquireGivenAddress {
    pub address: Ipv4Addr,
}

impl StepKind for AcquireGivenAddress {
    const KIND: &'static str = "acquire_given_address";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("acquire public address {}", self.address)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(format!("public address {}", self.address)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let acquired = run.acquire_given_address(work, self.address).await?;
        if !acquired.is_source_nat {
            let problem =
                "it has another source NAT address; destroy the cluster, and apply again".to_owned();
            return Err(StepError::Conflict { what: "the network".to_owned(), problem });
        }
        run.known().address = Some(KnownAddress { id: acquired.id, address: self.address });
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let address = PublicAddress { id: Id::from("address"), address: self.address, source_nat: true };
        cloud.observed.public_addresses.push(address);
        cloud.observed.given_address = None;
    }
}

/// Reserves the given address for the account, after the deletion of its network has freed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReserveAddress {
    pub id: Id,
    pub address: Ipv4Addr,
}

impl StepKind for ReserveAddress {
    const KIND: &'static str = "reserve_address";
    const EFFECT: Effect = Effect::ChangesResources;
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        format!("reserve public address {}", self.address)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("public address {}: stays in the account", self.address)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let client = &run.engine.client;
        let reserve = async || client.call(&ReserveIpAddress::new(&self.id)).await;
        let Err(error) = run.engine.create_once(work, async || Ok(None), reserve).await else {
            return Ok(None);
        };
        // A network that could not be deleted still has the address.
        let allocated = client.list(&ListPublicIpAddresses::new().ip_address(self.address)).await?;
        let network =
            allocated.into_iter().find_map(|address| address.associated_network_name).ok_or(error)?;
        Ok(Some(format!("the network {network} keeps it")))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.given_address = Some(GivenAddress::Reserved(self.id.clone()));
    }
}

impl RunContext<'_> {
    /// Acquires the address that the file gives. If that fails, the account keeps the address that it had.
    pub(super) async fn acquire_given_address(
        &self,
        work: &Work,
        address: Ipv4Addr,
    ) -> Result<PublicIpAddress, StepError> {
        let engine = &self.engine;
        // CloudStack gives a network only a free address.
        let released = match &self.observed.given_address {
            Some(GivenAddress::Reserved(id)) => {
                let release = async || engine.client.call(&ReleaseIpAddress::new(id)).await;
                engine.create_once(work, async || Ok(None), release).await.map(|_| Some(id))?
            }
            Some(GivenAddress::InLeftNetwork { id, .. }) => {
                self.release_address(work, id).await.map(|()| Some(id))?
            }
            _ => None,
        };
        let acquired = self.acquire_exactly(work, address).await;
        if let Some(id) = released
            && acquired.is_err()
            && let Err(error) = engine.client.call(&ReserveIpAddress::new(id)).await
        {
            let message = format!(
                "the public address {address} is free for other accounts, since it could not be reserved again: {error}. Run the \
                 command again soon"
            );
            engine.emit(Event::Warning { message });
        }
        acquired
    }

    /// Acquires this free address for the network.
    pub(super) async fn acquire_exactly(
        &self,
        work: &Work,
        address: Ipv4Addr,
    ) -> Result<PublicIpAddress, StepError> {
        let network = self.network_id()?;
        let find = async || {
            Ok(self.addresses(&network).await?.into_iter().find(|own| {
                own.ip_address == Some(address)
                    && own.associated_network_id.as_ref().is_none_or(|id| *id == network)
            }))
        };
        let command = self.network_kind().acquire_address(&network).ip_address(address);
        let engine = &self.engine;
        let acquire = async || engine.run_network_job(&command).await;
        match engine.create_once_if(work, async || Ok(()), OnDuplicate::Created, &find, acquire).await {
            // A repeated call is refused for lack of capacity.
            Err(error) => engine.find(work, &retry_policy::LOOKUP_DELAYS[..1], &find).await?.ok_or(error),
            acquired => acquired,
        }
    }
}
