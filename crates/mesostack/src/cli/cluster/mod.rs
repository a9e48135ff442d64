//! The cluster of a command: its file, the operator's key, the API client and the desired state.

pub(super) mod backup_keys;
pub(super) mod backup_path;
pub(super) mod backup_recipients;
pub(super) mod file;
pub(super) mod health;
pub(super) mod holder;
pub(super) mod lease;
pub(super) mod private_key;
pub(super) mod saved_plan;

use std::{
    net::Ipv4Addr,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures::{FutureExt, future::select_ok};
use mesostack_cluster::{Desired, MachineState, Observed, Obstacle, OperatorKey, RequestedChanges};
use mesostack_config::{Access, Document, HostName, InvalidNodeName, Node, NodeName, Spec};
use mesostack_node::{
    self as node, FailingService, LoginResults, NodeEndpoint, SshNodes, Status, transfer::NodeSelection,
};
use mesostack_operations::{self as operations, inventory::Inventory};
use remote::{Identity, Session};
use tokio::time::Instant;

use super::{arguments, cloud::connect, run::Run};
use crate::cli::terminal::report::UserError;

pub(super) use mesostack_operations::allowed_networks_hint;
use mesostack_operations::connection_hint;

/// Time that is left for an error message when a node does not answer.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// The cluster of a file.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    pub(crate) document: Document,
    pub(crate) client: cloudstack::Client,
    /// Private key of the operator, if it exists already.
    pub(super) identity: OnceLock<Identity>,
    pub(crate) desired: Desired,
    pub(super) logins: Arc<LoginResults>,
}

impl Cluster {
    /// Reads the file and the key, and makes the API client.
    pub(crate) async fn open(run: &Run) -> miette::Result<Self> {
        let document = run.read_file()?;
        let identity = private_key::load(run, &document.spec.access).await?;
        let client = connect(run, &document).await?;
        Ok(Self::new(run, document, client, identity))
    }

    /// Reads the key, for a command that has its file and its API client already.
    pub(crate) async fn with_client(
        run: &Run,
        document: Document,
        client: cloudstack::Client,
    ) -> miette::Result<Self> {
        let identity = private_key::load(run, &document.spec.access).await?;
        Ok(Self::new(run, document, client, identity))
    }

    fn new(run: &Run, document: Document, client: cloudstack::Client, identity: Option<Identity>) -> Self {
        let key = identity.as_ref().map(|identity| OperatorKey {
            is_only_in_agent: private_key::is_only_in_agent(identity, &document.spec.access),
            ..OperatorKey::of(identity)
        });
        let desired = Desired::of(&document.spec, key);
        let identity = identity.map(OnceLock::from).unwrap_or_default();
        Self { client, identity, desired, document, logins: run.logins.clone() }
    }

    /// Opens a cluster that exists, and reads its resources.
    pub(crate) async fn open_existing(run: &Run) -> miette::Result<(Self, Observed)> {
        let cluster = Self::open(run).await?;
        let observed = cluster.observe_existing().await?;
        note_deleted_tags(run, &observed);
        Ok((cluster, observed))
    }

    /// Adds the removals of the command line to the desired state.
    pub(crate) fn add_removals(&mut self, removals: &arguments::RemovalOptions) -> miette::Result<()> {
        let remove = removals.remove.iter().map(|name| self.parse_node_name(name));
        *self.desired.changes_mut() = RequestedChanges {
            remove: remove.collect::<miette::Result<_>>()?,
            prune: removals.prune,
            delete_data_disks: removals.delete_data_disks,
            replace_rules: removals.replace_rules,
            ..RequestedChanges::default()
        };
        self.desired.set_moves(removals.moves.into());
        Ok(())
    }

    pub(crate) fn spec(&self) -> &Spec {
        &self.document.spec
    }

    /// Reads the existing resources of the cluster. Returns an error if the zone or the cluster does not exist.
    pub(crate) async fn observe_existing(&self) -> miette::Result<Observed> {
        self.check_exists(self.observe_any().await?)
    }

    /// Reads the existing resources of the cluster, which can be none.
    pub(crate) async fn observe_any(&self) -> miette::Result<Observed> {
        operations::operation::observe_existing(&self.client, &self.desired, &self.document.source).await
    }

    /// Returns the resources, or an error if the cluster has none.
    pub(crate) fn check_exists(&self, observed: Observed) -> miette::Result<Observed> {
        if observed.network.is_some() {
            return Ok(observed);
        }
        operations::check_obstacles(&observed.record_obstacles(), &self.document.source)?;
        let message =
            format!("there is no cluster {} in zone {} yet", self.desired.cluster(), self.spec().cloud.zone);
        let help = "`mesostack apply` creates it, and `mesostack list` shows the account's clusters";
        Err(UserError::new(message, help).into())
    }

    /// Returns the error for a cluster without an address for clients.
    pub(crate) fn no_address(&self) -> UserError {
        let message =
            format!("cluster {} has no address at which its masters answer", self.desired.cluster());
        UserError::new(
            message,
            "`mesostack plan` shows what is missing, and names the command that brings it back",
        )
    }

    /// Replaces the error about a missing private key by its cause: refused API keys, or a cluster that does not exist yet.
    pub(crate) async fn explain_missing_key<T>(
        &self,
        run: &Run,
        needs_key: miette::Result<T>,
    ) -> miette::Result<T> {
        if needs_key.is_err() {
            run.within(operations::OBSERVE_TIMEOUT, self.observe_existing()).await?;
        }
        needs_key
    }

    /// Says that OpenSSH cannot read the operator's key, and what to do. Returns `None` if it can.
    pub(super) fn openssh_remark(&self) -> Option<String> {
        private_key::openssh_remark(self.identity.get()?, &self.spec().access.private_key)
    }

    /// Returns the SSH client for the nodes.
    pub(crate) fn nodes(&self) -> miette::Result<SshNodes> {
        self.nodes_with(&self.spec().access)
    }

    /// Returns the SSH client for the nodes, with the operator's key and the user of `access`.
    pub(super) fn nodes_with(&self, access: &Access) -> miette::Result<SshNodes> {
        let path = &access.private_key;
        let identity = self.identity.get().cloned().ok_or_else(|| {
            let help = match access.operators.is_empty() {
                true => "nodes accept only the key that the cluster was created with; set access.private_key to its path",
                false => "no key in ssh-agent or ~/.ssh matches a readable key of access.operators; name your key in the variable MESOSTACK_SSH_KEY",
            };
            UserError::new(format!("there is no private key at {}", path.display()), help)
        })?;
        let name = access.operator_with(&identity.public_openssh()).map(|operator| operator.name.clone());
        Ok(SshNodes::new(&access.user, identity).of_operator(name, self.logins.clone()))
    }

    /// Returns the nodes of the cluster.
    pub(crate) fn inventory<'a>(&'a self, observed: &'a Observed) -> Inventory<'a> {
        Inventory { desired: &self.desired, observed }
    }

    /// Reads the last log lines of failing services.
    pub(crate) async fn failing_services(
        &self,
        nodes: &SshNodes,
        observed: &Observed,
        status: &Status,
        deadline: Instant,
    ) -> Vec<FailingService> {
        let mut there = [self.spec().masters(), self.desired.agents(observed)].concat();
        let absent = self.inventory(observed).absent_nodes();
        there.retain(|node| !absent.contains_key(&node.name()));
        let services = status.failing_services().into_iter().filter_map(|(name, unit)| {
            let node = there.iter().find(|node| node.name() == name)?;
            Some((self.endpoint(observed, node.clone()).ok()?, unit))
        });
        node::read_failures(nodes, &services.collect::<Vec<_>>(), deadline).await
    }

    /// Opens an SSH session on a node.
    pub(crate) async fn connect_to_node(&self, name: &str, deadline: Instant) -> miette::Result<Session> {
        let node = self.parse_node_name(name)?;
        let endpoint = self.existing_endpoint(&self.observe_existing().await?, node)?;
        self.reach(&self.nodes()?, &endpoint, deadline).await
    }

    /// Opens an SSH session on a node, in time to say before `deadline` why that failed.
    pub(crate) async fn reach(
        &self,
        nodes: &SshNodes,
        endpoint: &NodeEndpoint,
        deadline: Instant,
    ) -> miette::Result<Session> {
        let reached = nodes.reach(endpoint, deadline - ANSWER_TIME).await;
        Ok(reached
            .map_err(|error| self.unreachable(format!("could not reach {}", endpoint.node.name()), error))?)
    }

    /// Returns the error for a node that was not reached. The advice names the likely cause.
    pub(crate) fn unreachable(&self, message: impl Into<String>, error: node::Error) -> UserError {
        let hint = connection_hint(&self.spec().access, &error)
            .unwrap_or_else(|| "`mesostack status` shows the health of the nodes".to_owned());
        UserError::new(message, hint).caused_by(error)
    }

    /// Returns the endpoints of the selected nodes. Fails if there are none.
    pub(crate) fn select_endpoints(
        &self,
        observed: &Observed,
        selection: &NodeSelection,
    ) -> miette::Result<Vec<NodeEndpoint>> {
        let nodes = match selection {
            NodeSelection::One(name) => {
                return Ok(vec![self.existing_endpoint(observed, self.parse_node_name(name)?)?]);
            }
            NodeSelection::Masters => self.spec().masters(),
            NodeSelection::Agents => self.desired.agents(observed),
        };
        self.inventory(observed).existing_endpoints(nodes)
    }

    /// Returns the endpoint of a node whose machine runs.
    pub(super) fn existing_endpoint(
        &self,
        observed: &Observed,
        node: NodeName,
    ) -> miette::Result<NodeEndpoint> {
        let missing = || self.no_such_node(observed, node);
        let machine = observed.machine(&node::host_name_of(self.spec(), node)).ok_or_else(missing)?;
        let wanted = self.desired.node(node, observed).ok_or_else(missing)?;
        if machine.state == MachineState::Stopped {
            self.inventory(observed).check_not_stopped()?;
            return Err(UserError::new(format!("{node} is stopped"), "`mesostack apply` starts it").into());
        }
        self.endpoint(observed, wanted)
    }

    /// Returns the address that the masters see this run connect from. Behind NAT it is not an address of this machine.
    pub(super) async fn caller_address(&self, observed: &Observed, deadline: Instant) -> Option<Ipv4Addr> {
        let nodes = self.nodes().ok()?;
        let masters = self.spec().masters().into_iter();
        let masters = masters.filter_map(|master| self.endpoint(observed, master).ok()).collect::<Vec<_>>();
        if masters.is_empty() {
            return None;
        }
        let asks = masters.iter().map(|endpoint| caller_address_seen_by(&nodes, endpoint, deadline).boxed());
        select_ok(asks).await.ok().map(|(address, _)| address)
    }

    /// Returns the error for a node that the cluster lacks. Its advice lists the existing nodes.
    fn no_such_node(&self, observed: &Observed, node: NodeName) -> UserError {
        let cluster = &self.spec().cluster.name;
        let names: Vec<_> = observed
            .machines
            .iter()
            .filter_map(|machine| HostName::without_cluster(cluster, &machine.reference.name))
            .collect();
        let help = if names.is_empty() {
            "it has no nodes yet: `mesostack apply` creates them".to_owned()
        } else {
            format!("its nodes are {}", names.join(", "))
        };
        UserError::new(format!("the cluster has no node {node}"), help)
    }

    /// Parses the name of a node: `master-1`, or `mesos-master-1` as in the cloud.
    pub(crate) fn parse_node_name(&self, name: &str) -> miette::Result<NodeName> {
        let short = HostName::without_cluster(&self.spec().cluster.name, name).unwrap_or(name);
        short.parse().map_err(|error: InvalidNodeName| {
            UserError::new(error.to_string(), "`mesostack output` lists the nodes").into()
        })
    }

    /// Returns the addresses and the host key of a node. Simulated nodes have none.
    pub(super) fn endpoint(&self, observed: &Observed, node: Node) -> miette::Result<NodeEndpoint> {
        self.inventory(observed).endpoint(node)
    }
}

/// Tells the user if others have deleted the cluster's tags. A command that only reads continues with their copy.
pub(super) fn note_deleted_tags(run: &Run, observed: &Observed) {
    if let Some(Obstacle { message, help, .. }) = observed.deleted_tags() {
        run.print_note(&format!("warning: {message}. {}", help.unwrap_or_default()));
    }
}

/// Asks a node for the address that this run connects from.
async fn caller_address_seen_by(
    nodes: &SshNodes,
    endpoint: &NodeEndpoint,
    deadline: Instant,
) -> Result<Ipv4Addr, ()> {
    let session = nodes.reach(endpoint, deadline).await.map_err(drop)?;
    let command = remote::Command::new("echo \"$SSH_CONNECTION\"");
    let output = session.run(&command, deadline, |_, _| ()).await.map_err(drop)?;
    client_address(&output.stdout_text()).ok_or(())
}

/// Returns the client's address from sshd's `SSH_CONNECTION`, which has both addresses with their ports.
fn client_address(connection: &str) -> Option<Ipv4Addr> {
    connection.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ssh_connection_starts_with_the_client_address() {
        assert_eq!(client_address("203.0.113.7 51234 172.16.0.20 22\n"), Some(Ipv4Addr::new(203, 0, 113, 7)));
        assert_eq!(client_address("\n"), None);
        assert_eq!(client_address("2001:db8::1 51234 2001:db8::2 22"), None);
    }
}
