//! `mesostack adopt`: takes over a running cluster that others made.

use std::{collections::BTreeMap, io::IsTerminal, net::Ipv4Addr, time::Duration};

use cloudstack::Id;
use futures::future::join_all;
use mesostack_cluster::{
    AdoptedNode, NetworkChoice, Observed, discover_for_adoption, planner::plan_adoption,
};
use mesostack_config::{Node, NodeName, Role, lengthened};
use mesostack_import::adopt::{
    GivenHostKey, KnownHosts, ProposedNode, TerraformState, fits_into_tag, proposal::Proposal,
};
use mesostack_node::{NodeEndpoint, SSH_PORT};
use mesostack_operations::{
    OBSERVE_TIMEOUT, change::Planned, check_obstacles, commands::apply::apply_tags, operation::Operation,
};
use remote::{HostKey, Session, shown_host_key, shown_host_key_through};
use tokio::time::Instant;

use super::apply::{Scope, print_outcome};
use crate::cli::{
    arguments::Adopt,
    cluster::Cluster,
    run::{Run, TimeBudget},
    terminal::{
        Terminal,
        confirmation::ask_yes_or_no,
        report::{ErrorContext, UserError, check_machines_are_real},
    },
    usage::{exit::Exit, targets::check_one_value_each},
};

/// Time limit for reading the host keys. All machines are asked at the same time.
const HOST_KEY_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for comparing host keys.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(60 * 60);

pub(super) async fn adopt(run: &Run, arguments: Adopt) -> miette::Result<Exit> {
    check_named_once(&arguments.node)?;
    check_one_value_each("--host-key", &arguments.host_key, |given| &given.node)?;
    let state = arguments.state.as_deref().map(TerraformState::read).transpose()?;
    let terminal = Terminal::open(run, arguments.options).await?;
    let operation = terminal.operation("adopt");
    if run.is_dry_run {
        return propose_nodes(run, &operation, &arguments, state.as_ref()).await.map(|_| Exit::Done);
    }
    let adopting = apply_tags(&operation, "Take over this cluster?", async |operation| {
        // The loss of the lease ends the questions about host keys too.
        let run = &Run { stop: operation.stop.clone(), ..run.clone() };
        let Adoption { observed, address, proposal } =
            propose_nodes(run, operation, &arguments, state.as_ref()).await?;
        let cluster = &terminal.cluster;
        let time_budget = terminal.time_budget;
        let given = &arguments.host_key;
        let keys = HostKeys { run, cluster, observed: &observed, time_budget, given, proposal: &proposal };
        let plan = plan_adoption(&operation.desired, &observed, (&keys.of_all_nodes().await?, &address));
        Ok(Planned::new(&operation.desired, observed, plan))
    });
    let outcome = adopting.await?;
    let is_adopted = outcome.is_some();
    let exit = print_outcome(&terminal, outcome, Scope::Steps).await?;
    if is_adopted && state.is_some() {
        run.print_note(
            "remove the cluster's resources from Terraform's state with `terraform state rm`. Otherwise Terraform undoes \
             mesostack's changes, and `terraform destroy` removes the cluster",
        );
    }
    Ok(exit)
}

/// Checks that `--node` gives no node two machines, and no machine to two nodes.
fn check_named_once(named: &[(NodeName, String)]) -> Result<(), UserError> {
    for (node, machine) in named {
        let conflict = named
            .iter()
            .find(|(other_node, other_machine)| (other_node == node) != (other_machine == machine));
        if let Some((other_node, other_machine)) = conflict {
            let message =
                format!("`--node {node}={machine}` contradicts `--node {other_node}={other_machine}`");
            return Err(UserError::new(message, "name each node and each machine once"));
        }
    }
    Ok(())
}

/// A network, and the proposal for its machines.
struct Adoption {
    observed: Observed,
    /// The public address that leads to the nodes.
    address: Id,
    proposal: Proposal,
}

/// Reads the network, matches its machines with the file, and prints the result. Fails with its obstacles.
async fn propose_nodes(
    run: &Run,
    Operation { client, desired, source, time_budget, .. }: &Operation<'_>,
    arguments: &Adopt,
    state: Option<&TerraformState>,
) -> miette::Result<Adoption> {
    let choice = match (&arguments.network, state.map(|state| state.networks.as_slice())) {
        (Some(given), _) => NetworkChoice::Given(given),
        (None, Some([network])) => NetworkChoice::OfState(network),
        _ => NetworkChoice::OfFile,
    };
    let reading = async { Ok(discover_for_adoption(client, desired, choice).await?) };
    let found = run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), reading).await?;
    let (observed, address) = found.map_err(|obstacle| source.report(vec![obstacle.to_problem(source)]))?;
    let named = arguments.node.iter().cloned().collect::<BTreeMap<_, _>>();
    let proposal = Proposal::of(desired, &observed, &address, state, &named);
    run.print_event("adoption", &proposal, || proposal.to_string())?;
    check_obstacles(&proposal.obstacles, source)?;
    Ok(Adoption { observed, address, proposal })
}

/// Finds the host keys of the nodes. No key is accepted only because a machine shows it.
struct HostKeys<'a> {
    run: &'a Run,
    cluster: &'a Cluster,
    observed: &'a Observed,
    time_budget: TimeBudget,
    /// Keys from the command line.
    given: &'a [GivenHostKey],
    proposal: &'a Proposal,
}

impl HostKeys<'_> {
    async fn of_all_nodes(&self) -> miette::Result<Vec<(AdoptedNode, HostKey)>> {
        let (direct, behind): (Vec<_>, Vec<_>) =
            self.proposal.nodes.iter().partition(|node| node.ssh_port.is_some());
        let mut keys = self.of_nodes(&direct, None).await?;
        let unknown = behind.iter().any(|node| self.known_key(node).is_none());
        let jump = if unknown { Some(self.session_with_master(&keys).await?) } else { None };
        keys.extend(self.of_nodes(&behind, jump.as_ref()).await?);
        let nodes = keys
            .into_iter()
            .map(|(node, key)| (AdoptedNode { name: node.name, machine: node.machine.id.clone() }, key));
        Ok(nodes.collect())
    }

    /// Returns a key that the user has accepted before, or gave on the command line.
    fn known_key(&self, node: &ProposedNode) -> Option<HostKey> {
        let given = self.given.iter().find(|given| given.node == node.name);
        if let Some(given) = given {
            return given.key().cloned();
        }
        if let Some(port) = node.ssh_port
            && let Some(public_address) = self.proposal.public_address
        {
            return KnownHosts::of_user().find(public_address, port);
        }
        let address = node.address?;
        KnownHosts::of_user().find(address, SSH_PORT)
    }

    async fn of_nodes<'n>(
        &self,
        nodes: &[&'n ProposedNode],
        jump: Option<&Session>,
    ) -> miette::Result<Vec<(&'n ProposedNode, HostKey)>> {
        let mut keys = Vec::new();
        let mut unknown = Vec::new();
        for node in nodes {
            match self.known_key(node) {
                Some(key) => keys.push((*node, key)),
                None => unknown.push(*node),
            }
        }
        if unknown.is_empty() {
            return Ok(keys);
        }
        check_machines_are_real(self.observed)?;
        let deadline = self
            .time_budget
            .step_deadline(HOST_KEY_TIMEOUT)
            .min(Instant::now() + lengthened(HOST_KEY_TIMEOUT));
        let shown = unknown.iter().map(|node| self.shown_by(node, jump, deadline));
        let shown = self.run.run_cancellable(deadline + Duration::from_secs(1), async {
            join_all(shown).await.into_iter().collect::<miette::Result<Vec<_>>>()
        });
        let shown = shown.await?;
        let mut to_compare = Vec::new();
        for (node, key) in unknown.into_iter().zip(shown) {
            match self.given.iter().find(|given| given.node == node.name) {
                Some(given) if given.matches(&key) => {}
                Some(given) => {
                    let message =
                        format!("{} shows the host key {}, not {given}", node.name, key.fingerprint());
                    let help = "another machine may answer at its address; nothing was changed";
                    return Err(UserError::new(message, help).into());
                }
                None => to_compare.push((node, key.clone())),
            }
            keys.push((node, key));
        }
        if !to_compare.is_empty() {
            self.compare(&to_compare).await?;
        }
        Ok(keys)
    }

    /// Reads the key that a machine shows.
    async fn shown_by(
        &self,
        node: &ProposedNode,
        jump: Option<&Session>,
        deadline: Instant,
    ) -> miette::Result<HostKey> {
        let unreachable = || {
            let help = format!("give its host key: `--host-key {}=SHA256:…`", node.name);
            UserError::new(format!("{} has no address for SSH", node.name), help)
        };
        let key = match (node.ssh_port, jump) {
            (Some(port), _) => {
                let address = self.proposal.public_address.ok_or_else(unreachable)?;
                shown_host_key(&address.to_string(), port, deadline).await
            }
            (None, Some(jump)) => {
                let address = node.address.ok_or_else(unreachable)?;
                shown_host_key_through(jump, &address.to_string(), SSH_PORT, deadline).await
            }
            (None, None) => return Err(unreachable().into()),
        };
        let key = key.context(format!(
            "the host key of {name} is not known, and could not be read; `--host-key \
             '{name}=ssh-ed25519 AAAA…'` gives it",
            name = node.name
        ))?;
        if fits_into_tag(&key) {
            return Ok(key);
        }
        let message =
            format!("{} has only an RSA host key, which is too long for a tag in the cloud", node.name);
        Err(UserError::new(
            message,
            "run `sudo ssh-keygen -A` on the machine to create host keys of other types",
        )
        .into())
    }

    /// Asks the user to compare the keys that machines show with those that they have.
    async fn compare(&self, shown: &[(&ProposedNode, HostKey)]) -> miette::Result<()> {
        let line = |(node, key): &(&ProposedNode, HostKey)| {
            format!("  {:9}  {}  {}\n", node.name.to_string(), key.fingerprint(), node.machine.name)
        };
        let lines = shown.iter().map(line).collect::<String>();
        let command =
            "`ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` on a machine's console prints its key";
        if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
            let message = format!("these host keys are not known:\n{}", lines.trim_end());
            let help =
                format!("{command}; give those that are right, such as `--host-key master-1=SHA256:…`");
            return Err(UserError::new(message, help).into());
        }
        self.run.progress.finish();
        self.run.print_note(&format!("these host keys are not in known_hosts:\n{lines}{command}"));
        let deadline = self.time_budget.step_deadline(COMPARISON_TIMEOUT);
        let question = "Are these the host keys of your machines?";
        if self.run.run_cancellable(deadline, ask_yes_or_no(question)).await? {
            Ok(())
        } else {
            Err(UserError::new(
                "the host keys were not accepted; nothing was changed",
                "another machine may answer at the cluster's address",
            )
            .into())
        }
    }

    /// Connects to a master, through which agents without a port are reached.
    async fn session_with_master(&self, keys: &[(&ProposedNode, HostKey)]) -> miette::Result<Session> {
        check_machines_are_real(self.observed)?;
        let masters = keys.iter().find(|(node, _)| node.name.role == Role::Master);
        let master = masters.and_then(|(node, key)| self.endpoint(node, key.clone()));
        let master = master.ok_or_else(|| {
            UserError::new(
                "no master can be reached over SSH, and the other machines only through one",
                "give all host keys: `--host-key 'agent-1=ssh-ed25519 AAAA…'`",
            )
        })?;
        let deadline = Instant::now() + lengthened(HOST_KEY_TIMEOUT);
        let reached = async {
            let nodes = self.cluster.nodes()?;
            nodes.reach(&master, deadline).await.context("could not connect to the cluster")
        };
        self.run.run_cancellable(deadline + Duration::from_secs(1), reached).await
    }

    fn endpoint(&self, node: &ProposedNode, host_key: HostKey) -> Option<NodeEndpoint> {
        let public_address: Ipv4Addr = self.proposal.public_address?;
        let node = Node {
            role: node.name.role,
            number: node.name.number,
            address: node.address?,
            ssh_port: Some(node.ssh_port?),
            group: None,
        };
        Some(NodeEndpoint { node, public_address, host_key, masters: Vec::new().into() })
    }
}
