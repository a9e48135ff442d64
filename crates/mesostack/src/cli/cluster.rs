//! The cluster of a command: its file, the operator's key, the API client and the desired state.

use std::{collections::BTreeSet, fmt, net::Ipv4Addr, sync::Arc, time::Duration};

use futures::{FutureExt, future::select_ok};
pub(super) use mesostack::operations::allowed_networks_hint;
use mesostack::{
    cluster::{
        self, Desired, Limits, MachineState, Observed, OperatorKey, Plan, RequestedChanges, SavedPlan,
        inspect,
    },
    config::{Access, Document, InvalidNodeName, Node, NodeName, Spec},
    node::{self, FailingService, NodeEndpoint, Nodes, SimulatedNodes, SshNodes, Status},
    operations::{self, Inventory},
    timeline::Estimate,
    transfer::NodeSelection,
};
use remote::{Identity, Session};
use serde::Serialize;
use tokio::time::Instant;

use super::{
    arguments,
    cloud::connect,
    journal, private_key,
    report::{ErrorContext, UserError},
    run::Run,
};

/// Time limit for the masters to return the address that this run connects from.
const CALLER_ADDRESS_TIMEOUT: Duration = Duration::from_secs(10);

/// Time that is left for an error message when a node does not answer.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// A plan and its expected duration.
#[derive(Debug, Serialize)]
pub(crate) struct EstimatedPlan<'a> {
    #[serde(flatten)]
    plan: &'a Plan,
    pub(super) estimate: Option<Estimate>,
}

impl fmt::Display for EstimatedPlan<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.plan)?;
        self.estimate.iter().try_for_each(|estimate| write!(f, "\ntakes {estimate}"))
    }
}

/// The cluster of a file.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    pub(crate) document: Document,
    pub(crate) client: cloudstack::Client,
    /// Private key of the operator, if it exists already.
    pub(super) identity: Option<Identity>,
    pub(crate) desired: Desired,
}

impl Cluster {
    /// Reads the file and the key, and makes the API client.
    pub(crate) async fn open(run: &Run) -> miette::Result<Self> {
        let document = run.read_file()?;
        let spec = &document.spec;
        let identity = private_key::load(run, &spec.access.private_key).await?;
        let client = connect(run, &document).await?;
        let desired = Desired::of(spec, identity.as_ref().map(OperatorKey::of));
        Ok(Self { client, identity, desired, document })
    }

    /// Adds the removals of the command line to the desired state.
    pub(crate) fn with_removals(mut self, removals: &arguments::RemovalOptions) -> miette::Result<Self> {
        let remove =
            removals.remove.iter().map(|name| self.parse_node_name(name)).collect::<miette::Result<_>>()?;
        self.desired = self.desired.with_changes(RequestedChanges {
            remove,
            prune: removals.prune,
            delete_data_disks: removals.delete_data_disks,
            replace_rules: removals.replace_rules,
            ..RequestedChanges::default()
        });
        Ok(self.with_moves(removals.moves))
    }

    /// Adds the options for the tasks of agents that leave.
    pub(crate) fn with_moves(mut self, moves: arguments::Moves) -> Self {
        self.desired = self.desired.with_moves(moves.into());
        self
    }

    /// Adds the replacement of a node to the desired state.
    pub(crate) fn with_replacement(self, node: &str) -> miette::Result<Self> {
        let replace = [self.parse_node_name(node)?].into();
        Ok(self.replacing(replace))
    }

    /// Makes the desired state the one in which these nodes get new virtual machines.
    pub(crate) fn replacing(mut self, replace: BTreeSet<NodeName>) -> Self {
        self.desired = self.desired.with_changes(RequestedChanges { replace, ..RequestedChanges::default() });
        self
    }

    /// Uses another image than the file names.
    pub(crate) fn with_image(mut self, image: String) -> Self {
        let changes = RequestedChanges { image: Some(image), ..RequestedChanges::default() };
        self.desired = self.desired.with_changes(changes);
        self
    }

    pub(crate) fn spec(&self) -> &Spec {
        &self.document.spec
    }

    /// Reads the state of the cloud and makes a plan.
    pub(crate) async fn plan(&self) -> miette::Result<(Observed, Plan)> {
        let mut observed = Observed::read(&self.client, &self.desired).await?;
        let plan = cluster::plan_keeping_marathon(&self.desired, &mut observed);
        Ok((observed, plan))
    }

    /// Adds to a plan what only the nodes know, such as the persistent volumes that it destroys.
    pub(crate) async fn inspect(&self, observed: &Observed, mut plan: Plan, destroy_volumes: bool) -> Plan {
        let nodes = self.any_nodes(observed);
        Box::pin(inspect(&mut plan, (&self.desired, observed), nodes.as_deref(), &[])).await;
        plan.volume_loss.is_allowed = destroy_volumes;
        plan
    }

    /// Returns the connections to the nodes, real or simulated. Returns `None` without the operator's key.
    pub(crate) fn any_nodes(&self, observed: &Observed) -> Option<Arc<dyn Nodes>> {
        match observed.is_simulated {
            true => Some(Arc::new(SimulatedNodes)),
            false => Some(Arc::new(self.nodes().ok()?)),
        }
    }

    /// Returns an error with the lines of the file if the plan has obstacles.
    pub(crate) fn check_obstacles(&self, plan: &Plan) -> miette::Result<()> {
        operations::check_obstacles(&plan.obstacles, &self.document.source)
    }

    /// Adds the expected duration to a plan.
    pub(crate) fn estimated<'a>(&self, plan: &'a Plan) -> EstimatedPlan<'a> {
        let figures = || journal::step_durations(self.spec(), &self.client);
        let estimate = (!plan.is_empty())
            .then(|| figures().estimate(&plan.graph(), &Limits::from(self.spec()).group_limits()));
        EstimatedPlan { plan, estimate }
    }

    /// Makes a saved plan, which includes the desired and the observed state.
    pub(crate) fn saved_plan(&self, plan: &Plan, observed: &Observed) -> miette::Result<SavedPlan> {
        let mut cloud = self.client.endpoint().clone();
        // An address from the environment or a profile can contain secrets.
        let _ = cloud.set_username("");
        let _ = cloud.set_password(None);
        cloud.set_query(None);
        SavedPlan::of(plan, &self.desired, observed, cloud.as_str()).context("could not save the plan")
    }

    /// Reads the existing resources of the cluster. Returns an error if the zone or the cluster does not exist.
    pub(crate) async fn observe_existing(&self) -> miette::Result<Observed> {
        self.check_exists(
            operations::observe_existing(&self.client, &self.desired, &self.document.source).await?,
        )
    }

    /// Returns the resources, or an error if the cluster has none.
    pub(crate) fn check_exists(&self, observed: Observed) -> miette::Result<Observed> {
        if observed.network.is_some() {
            return Ok(observed);
        }
        let message =
            format!("there is no cluster {} in zone {} yet", self.desired.cluster(), self.spec().cloud.zone);
        let help = "`mesostack apply` creates it, and `mesostack list` shows the account's clusters";
        Err(UserError::new(message, help).into())
    }

    /// Replaces the error about a missing private key by its cause: refused API keys, or a cluster that does not exist yet.
    pub(crate) async fn explain_missing_key<T>(
        &self,
        run: &Run,
        needs_key: miette::Result<T>,
    ) -> miette::Result<T> {
        if needs_key.is_err() {
            run.run_cancellable(run.deadline(operations::OBSERVE_TIMEOUT), self.observe_existing()).await?;
        }
        needs_key
    }

    /// Says that OpenSSH cannot read the operator's key, and what to do. Returns `None` if it can.
    pub(super) fn openssh_remark(&self) -> Option<String> {
        private_key::openssh_remark(self.identity.as_ref()?, &self.spec().access.private_key)
    }

    /// Returns the SSH client for the nodes.
    pub(crate) fn nodes(&self) -> miette::Result<SshNodes> {
        self.nodes_with(&self.spec().access)
    }

    /// Returns the SSH client for the nodes, with the operator's key and the user of `access`.
    pub(super) fn nodes_with(&self, access: &Access) -> miette::Result<SshNodes> {
        let path = &access.private_key;
        let identity = self.identity.clone().ok_or_else(|| {
            UserError::new(
                format!("there is no private key at {}", path.display()),
                "nodes accept only the key that the cluster was created with; set access.private_key to its path",
            )
        })?;
        Ok(SshNodes::new(&access.user, identity))
    }

    /// Reads the health of the cluster from the masters. Makes no API calls.
    pub(crate) async fn status(
        &self,
        nodes: &SshNodes,
        observed: &Observed,
        deadline: Instant,
    ) -> miette::Result<Status> {
        self.inventory(observed).status(nodes, deadline).await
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
        let services: Vec<_> = status
            .failing_services()
            .into_iter()
            .filter_map(|(name, unit)| {
                let node = there.iter().find(|node| node.name() == name)?;
                Some((self.endpoint(observed, node.clone()).ok()?, unit))
            })
            .collect();
        node::read_failures(nodes, &services, deadline).await
    }

    /// Opens an SSH session on a node.
    pub(crate) async fn connect_to_node(&self, name: &str, deadline: Instant) -> miette::Result<Session> {
        let node = self.parse_node_name(name)?;
        let observed = self.observe_existing().await?;
        let endpoint = self.existing_endpoint(&observed, node)?;
        self.reach(&self.nodes()?, &endpoint, deadline).await
    }

    /// Opens an SSH session on a node, in time to say before `deadline` why that failed.
    pub(crate) async fn reach(
        &self,
        nodes: &SshNodes,
        endpoint: &NodeEndpoint,
        deadline: Instant,
    ) -> miette::Result<Session> {
        nodes.reach(endpoint, deadline - ANSWER_TIME).await.map_err(|error| {
            let hint = self.allowed_networks_hint().filter(|_| error.may_be_blocked());
            let hint = hint.unwrap_or_else(|| "`mesostack status` shows the health of the nodes".to_owned());
            let message = format!("could not reach {}", endpoint.node.name());
            UserError::new(message, hint).caused_by(error).into()
        })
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
    fn existing_endpoint(&self, observed: &Observed, node: NodeName) -> miette::Result<NodeEndpoint> {
        let machine = observed.machine(&node::host_name_of(self.spec(), node));
        let wanted = self.desired.node(node, observed);
        let (Some(machine), Some(wanted)) = (machine, wanted) else {
            let ours = observed.machines.iter().filter_map(|machine| {
                machine.reference.name.strip_prefix(&format!("{}-", self.spec().cluster.name))
            });
            let there = match ours.collect::<Vec<_>>() {
                none if none.is_empty() => "it has no nodes yet: `mesostack apply` creates them".to_owned(),
                names => format!("its nodes are {}", names.join(", ")),
            };
            return Err(UserError::new(format!("the cluster has no node {node}"), there).into());
        };
        if machine.state == MachineState::Stopped {
            return Err(UserError::new(format!("{node} is stopped"), "`mesostack apply` starts it").into());
        }
        self.endpoint(observed, wanted)
    }

    /// Names the networks that can reach the cluster, unless all can.
    pub(crate) fn allowed_networks_hint(&self) -> Option<String> {
        allowed_networks_hint(&self.spec().access)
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

    /// Returns the address of this run if `plan` blocks its access to the cluster.
    ///
    /// The masters are asked only if the plan closes ports. Returns `None` if no master answers.
    pub(crate) async fn locked_out_address(&self, observed: &Observed, plan: &Plan) -> Option<Ipv4Addr> {
        if !plan.closes_ports() {
            return None;
        }
        let address = self.caller_address(observed, Instant::now() + CALLER_ADDRESS_TIMEOUT).await?;
        let allowed = self.spec().access.allow.iter().any(|range| range.contains(&address));
        (!allowed).then_some(address)
    }

    /// Parses the name of a node: `master-1`, or `mesos-master-1` as in the cloud.
    pub(crate) fn parse_node_name(&self, name: &str) -> miette::Result<NodeName> {
        let prefix = format!("{}-", self.spec().cluster.name);
        let short = name.strip_prefix(&prefix).unwrap_or(name);
        short.parse().map_err(|error: InvalidNodeName| {
            UserError::new(error.to_string(), "`mesostack output` lists the nodes").into()
        })
    }

    /// Returns the addresses and the host key of a node. Simulated nodes have none.
    pub(super) fn endpoint(&self, observed: &Observed, node: Node) -> miette::Result<NodeEndpoint> {
        self.inventory(observed).endpoint(node)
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
