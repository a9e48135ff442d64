//! Public addresses of the network.

use std::{
    net::Ipv4Addr,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use cloudstack::{Id, resource::*};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, OnDuplicate, StepError, retry_policy},
    steps::context::KnownAddress,
};

#[cfg(test)]
use crate::state::PublicAddress;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Acquires the network's public address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AcquireAddress;

impl StepKind for AcquireAddress {
    const KIND: &'static str = "acquire_address";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        "acquire public address".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add("public address of the network".to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        // The first address of a network that is `Allocated` becomes its source NAT address.
        let network = run.network_id()?;
        let command = AssociateIpAddress::new().network_id(&network);
        let sent = AtomicUsize::new(0);
        let find =
            async || Ok(run.addresses(&network).await?.into_iter().find(|address| address.is_source_nat));
        let acquire = async || {
            sent.fetch_add(1, Ordering::Relaxed);
            run.engine.run_network_job(&command).await
        };
        let acquired =
            run.engine.create_once_if(work, async || Ok(()), OnDuplicate::Created, find, acquire).await?;
        let address = match (acquired.is_source_nat, sent.into_inner()) {
            (true, 1) => acquired,
            (_, sent) => run.resolve_duplicate_addresses(work, &network, acquired, sent).await?,
        };
        let public: Ipv4Addr = address.ip_address.ok_or_else(|| StepError::unknown("the public address"))?;
        run.known().address = Some(KnownAddress { id: address.id, address: public });
        Ok(Some(public.to_string()))
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        assert!(cloud.observed.public_addresses.is_empty(), "a second address");
        let address = Ipv4Addr::new(198, 18, 0, 10);
        let address = PublicAddress { id: Id::from("address"), address, source_nat: true };
        cloud.observed.public_addresses.push(address);
    }
}

/// Releases an unmanaged public address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReleaseAddress {
    pub id: Id,
    pub text: String,
}

impl StepKind for ReleaseAddress {
    const KIND: &'static str = "release_address";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("release {}", self.text)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("{} (not in the file; it stops answering)", self.text)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.release_address(work, &self.id).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.public_addresses.retain(|address| address.id != self.id);
    }
}

impl RunContext<'_> {
    pub(super) async fn addresses(&self, network: &Id) -> Result<Vec<PublicIpAddress>, cloudstack::Error> {
        let command = self.network_kind().list_addresses(network);
        self.engine.client.list(&command).await
    }

    /// Returns the network's source NAT address, and releases the others that this run has acquired: a call whose reply was
    /// lost, or that something between client and server repeated, acquires one more.
    async fn resolve_duplicate_addresses(
        &self,
        work: &Work,
        network: &Id,
        acquired: PublicIpAddress,
        sent: usize,
    ) -> Result<PublicIpAddress, StepError> {
        let observed = &self.observed.public_addresses;
        let is_new = |address: &&PublicIpAddress| observed.iter().all(|before| before.id != address.id);
        let last = Mutex::new(Vec::new());
        // If the call itself was lost, fewer addresses exist than calls were sent, and this waits until the last lookup.
        let all_are_shown = async || {
            let all = self.addresses(network).await?;
            let shown = all.iter().any(|address| address.id == acquired.id)
                && all.iter().any(|address| address.is_source_nat)
                && all.iter().filter(is_new).count() >= sent;
            *last.lock().unwrap_or_else(PoisonError::into_inner) = all;
            Ok(shown.then_some(()))
        };
        let delays = [retry_policy::LOOKUP_DELAYS, &[Duration::from_secs(8)]].concat();
        self.engine.find(work, &delays, &all_are_shown).await?;
        let all = last.into_inner().unwrap_or_else(PoisonError::into_inner);
        let first = all.iter().find(|address| address.is_source_nat).cloned().unwrap_or(acquired);
        for extra in all.iter().filter(is_new).filter(|address| address.id != first.id) {
            self.release_address(work, &extra.id).await?;
        }
        Ok(first)
    }

    /// Releases a public address together with its rules.
    pub(super) async fn release_address(&self, work: &Work, id: &Id) -> Result<(), StepError> {
        let listed = ListPublicIpAddresses::new().id(id);
        self.engine.delete_once(work, &listed, &DisassociateIpAddress::new(id)).await
    }
}
