//! The public address that the file gives. An account keeps an address without a network only by reserving it.

use std::net::Ipv4Addr;

use cloudstack::{
    Id,
    resource::{AssociateIpAddress, ListPublicIpAddresses, ReleaseIpAddress, ReserveIpAddress},
};
use serde::Serialize;

use super::{Phase, RunContext, Sign, StepKind, StepResult};
#[cfg(test)]
use crate::cluster::{state::PublicAddress, test_model::TestCloud};
use crate::{
    cluster::{
        engine::{ConcurrencyGroup, OnDuplicate, StepError, retry_policy},
        state::GivenAddress,
    },
    events::{Event, Work},
};

/// Makes the given address the network's source NAT address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AcquireGivenAddress {
    pub address: Ipv4Addr,
}

impl AcquireGivenAddress {
    /// Returns an address that this step has released to the account. Warns if that fails.
    async fn reserve_again(&self, run: &RunContext<'_>) {
        if let Some(GivenAddress::Reserved(id) | GivenAddress::InLeftNetwork { id, .. }) =
            &run.observed.given_address
            && let Err(error) = run.engine.client.call(&ReserveIpAddress::new(id)).await
        {
            let message = format!(
                "the public address {} is free for other accounts, since it could not be reserved again: {error}. Run the \
                 command again soon",
                self.address
            );
            run.engine.emit(Event::Warning { message });
        }
    }
}

impl StepKind for AcquireGivenAddress {
    const KIND: &'static str = "acquire_given_address";
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("acquire public address {}", self.address)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Add, format!("public address {}", self.address)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let (engine, network) = (&run.engine, run.network_id()?);
        // CloudStack gives a network only a free address.
        match &run.observed.given_address {
            Some(GivenAddress::Reserved(id)) => {
                let release = async || engine.client.call(&ReleaseIpAddress::new(id)).await;
                engine.create_once(work, async || Ok(None), release).await?;
            }
            Some(GivenAddress::InLeftNetwork { id, .. }) => run.release_address(work, id).await?,
            _ => {}
        }
        let find = async || {
            Ok(run.addresses(&network).await?.into_iter().find(|own| own.ip_address == Some(self.address)))
        };
        let command = AssociateIpAddress::new().network_id(&network).ip_address(self.address);
        let acquire = async || engine.run_network_job(&command).await;
        let acquired = match engine
            .create_once_if(work, async || Ok(()), (OnDuplicate::Created, &find), acquire)
            .await
        {
            Ok(acquired) => acquired,
            // A repeated call is refused for lack of capacity.
            Err(error) => {
                let Some(acquired) = engine.find(work, &retry_policy::LOOKUP_DELAYS[..1], &find).await?
                else {
                    self.reserve_again(run).await;
                    return Err(error);
                };
                acquired
            }
        };
        if !acquired.is_source_nat {
            let problem =
                "it has another source NAT address; destroy the cluster, and apply again".to_owned();
            return Err(StepError::Conflict { what: "the network".to_owned(), problem });
        }
        run.known().address = Some((acquired.id, self.address));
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
    const PHASE: Phase = Phase::Destruction;

    fn name(&self) -> String {
        format!("reserve public address {}", self.address)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Change, format!("public address {}: stays in the account", self.address)))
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
