//! The keys of the nodes for WireGuard, and the list of peers that is made of them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use jiff::Timestamp;
use mesostack_config::{Role, lengthened};
use mesostack_messages::events::Work;
use mesostack_node::{NodeEndpoint, PeerList};
use serde::Serialize;
use tokio::time::{Instant, timeout};

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    desired::{Entrance, WantedMachine},
    engine::StepError,
    record::{Entry, PublicKey, Published, TagKind},
};

/// Time limit for the list of one node. A node that misses it fetches the list from a master later.
const PEERS_TIMEOUT: Duration = Duration::from_secs(10);

/// Gives the masters the present list of peers, and records that they have it. Without encryption, it removes the tags with keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PublishPeers {
    /// False if the cluster has no encryption any more.
    pub is_encrypted: bool,
}

impl StepKind for PublishPeers {
    const KIND: &'static str = "publish_peers";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "publish WireGuard's keys".to_owned()
    }

    fn line(&self) -> Option<Line> {
        let keys = if self.is_encrypted { "the keys of the present nodes" } else { "no keys any more" };
        Some(Line::change(format!("WireGuard's peers: {keys}")))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        if !self.is_encrypted {
            let tags = TagKind::OF_ENCRYPTION.map(|kind| run.record.keys(kind)).concat();
            run.update_tags(work, &[], &tags).await?;
            return Ok(None);
        }
        let mut last = run.last_peers.lock().await;
        let Publication { list, reached_master } = run.publish_peers(work, &mut last).await?;
        reached_master?;
        run.update_tags(work, &[Published::of(&list).tag()], &[]).await?;
        Ok(None)
    }
}

/// A list of peers that was sent to nodes.
struct Publication {
    list: Arc<PeerList>,
    /// An error if no master has got the list.
    reached_master: Result<(), StepError>,
}

/// The result of sending the list to one node.
struct Delivery {
    is_to_master: bool,
    result: Result<(), StepError>,
}

impl RunContext<'_> {
    /// Makes a node's keys known to the other nodes, and gives the node theirs. This precedes its set-up, so that its services
    /// start with a tunnel. Nodes that arrive during a publication share the next one.
    pub(crate) async fn exchange_keys(&self, work: &Work, at: &NodeEndpoint) -> Result<(), StepError> {
        let protection = self.protection;
        if !protection.accepted.encryption {
            return Ok(());
        }
        let host_name = self.host_name(&at.node);
        let generations = protection.key_generations();
        let deadline = || Instant::now() + self.engine.limits.set_up;
        let keys = self.nodes()?.public_keys(at, &generations, deadline()).await?;
        let tags = generations.into_iter().zip(keys).map(|(generation, key)| {
            let key = PublicKey { address: at.node.address, generation, key };
            self.record.read(|record| key.tag(&host_name, record.node(&host_name).host_key.as_deref()))
        });
        let mut tags = tags.collect::<Vec<_>>();
        if let (Role::Master, Entrance::Machine(address)) = (at.node.role, self.entrance(&host_name)?) {
            tags.push(Entry::MachineAddress(&host_name, address).tag());
        }
        let is_known = || self.record.read(|record| tags.iter().all(|tag| record.has_tag(tag)));
        if !is_known() {
            self.known().new_peers.extend(tags.clone());
        }
        let mut last = self.last_peers.lock().await;
        let list = match last.clone() {
            Some(list) if is_known() => list,
            // If no master has got the list, the node does not become healthy, and the last step of the plan tries again.
            _ => self.publish_peers(work, &mut last).await?.list,
        };
        drop(last);
        if self.is_no_peer(&host_name) {
            let with_itself = PeerList { serial: list.serial, ..self.list_of_peers(Some(&host_name)) };
            return Ok(self.nodes()?.give_peers(at, &with_itself, deadline()).await?);
        }
        Ok(self.nodes()?.give_peers(at, &list, deadline()).await?)
    }

    /// Makes a master in a shared network a peer again after its set-up, if its logins were outdated.
    pub(super) async fn readmit_peer(&self, work: &Work, at: &NodeEndpoint) -> Result<(), StepError> {
        let host_name = self.host_name(&at.node);
        if !self.is_no_peer(&host_name) {
            return Ok(());
        }
        self.known().with_present_logins.insert(host_name);
        self.update_peers(work).await
    }

    /// Returns true for a master in a shared network that still has outdated logins.
    fn is_no_peer(&self, host_name: &str) -> bool {
        !self.network_kind().is_behind_router()
            && self.record.read(|record| record.node(host_name).has_outdated_logins)
            && !self.known().with_present_logins.contains(host_name)
    }

    /// Lists the peers, and the node `also` even if it has outdated logins.
    fn list_of_peers(&self, also: Option<&str>) -> PeerList {
        let machines = self
            .known()
            .machines
            .iter()
            .map(|(name, machine)| (name.clone(), machine.address))
            .collect::<Vec<_>>();
        let peers = machines.into_iter().filter_map(|(name, address)| {
            let machine =
                self.observed.peer_machine(address, also != Some(&name) && self.is_no_peer(&name))?;
            Some((name, machine))
        });
        let peers = peers.collect::<BTreeMap<_, _>>();
        self.record.read(|record| record.peer_list(|name| peers.get(name).copied()))
    }

    /// Sends the present list of peers to the nodes. Fails unless a master has got it.
    pub(in crate::steps) async fn update_peers(&self, work: &Work) -> Result<(), StepError> {
        self.publish_peers(work, &mut *self.last_peers.lock().await).await?.reached_master
    }

    /// Records the new keys, and sends the list to the masters. The agents get it too if a master's key has changed, since they
    /// may know no master from which to fetch the list.
    async fn publish_peers(
        &self,
        work: &Work,
        last: &mut Option<Arc<PeerList>>,
    ) -> Result<Publication, StepError> {
        let recorded = self.record.read(|record| record.published_peers.clone());
        let earlier = last.take().as_deref().map(Published::of).or(recorded.clone());
        let changing = Published::changing(recorded).tag();
        let new = self.known().new_peers.clone();
        if !new.is_empty() {
            let tags = new.clone().into_iter().chain([changing.clone()]).collect::<Vec<_>>();
            self.update_tags(work, &tags, &[]).await?;
            self.known().new_peers.retain(|key, value| new.get(key) != Some(value));
        }
        let mut list = self.list_of_peers(None);
        let now = Published::of(&list);
        let earlier = earlier.unwrap_or_else(|| Published::changing(None));
        list.serial = earlier.serial;
        if now.digest != earlier.digest {
            self.update_tags(work, &[changing], &[]).await?;
            // A killed run has not recorded its last number, so the clock gives the next one.
            list.serial = (earlier.serial + 1).max(Timestamp::now().as_millisecond().unsigned_abs());
        }
        let recipients = self.desired.machines.iter().filter(|wanted| {
            (wanted.is_master() || now.masters != earlier.masters)
                && self.machine_id(&wanted.host_name).is_ok()
                && !self.is_no_peer(&wanted.host_name)
                && self.record.read(|record| !record.node(&wanted.host_name).public_keys().is_empty())
        });
        let sent = recipients.map(|wanted| self.give_peers(wanted, &list)).collect::<Vec<_>>();
        let sent =
            stream::iter(sent).buffer_unordered(self.engine.limits.nodes.max(1)).collect::<Vec<_>>().await;
        let to_masters = sent.into_iter().filter(|delivery| delivery.is_to_master);
        let reached_master = to_masters.map(|delivery| delivery.result).reduce(Result::or).unwrap_or(Ok(()));
        Ok(Publication { list: last.insert(Arc::new(list)).clone(), reached_master })
    }

    /// Sends a list to a node.
    async fn give_peers(&self, wanted: &WantedMachine, list: &PeerList) -> Delivery {
        let given = async {
            let at = self.endpoint(&wanted.node)?;
            // The node's own set-up can hold its connection for much longer.
            let given = timeout(
                2 * lengthened(PEERS_TIMEOUT),
                self.nodes()?.give_peers(&at, list, Instant::now() + lengthened(PEERS_TIMEOUT)),
            )
            .await;
            Ok(given
                .map_err(|_| StepError::unknown(format!("an SSH connection to {}", wanted.host_name)))??)
        };
        Delivery { is_to_master: wanted.is_master(), result: given.await }
    }
}
