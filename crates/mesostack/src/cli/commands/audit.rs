//! `mesostack audit`: checks what a running cluster lets others do.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    net::Ipv4Addr,
    time::Duration,
};

use futures::{
    StreamExt,
    future::{join_all, try_join_all},
    stream,
};
use mesostack_cluster::{Entrance, networks::shared, planner::open_choices};
use mesostack_config::{MARATHON_PORT, MESOS_PORT, Risk, Role, lengthened};
use mesostack_messages::{counted, first_few};
use mesostack_node::{
    self as node, AuditFacts, IngressReport, NodeEndpoint, SshNodes, ZNODE_COMMAND, ZooKeeperData,
    protection::Protection, transfer::NodeSelection,
};
use mesostack_operations::local_conditions;
use remote::Command;
use serde::Serialize;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{Instant, timeout},
};

use crate::cli::{cluster::Cluster, run::Run, terminal::report::UserError, usage::exit::Exit};

/// Time limit for all nodes together.
const TIMEOUT: Duration = Duration::from_secs(300);
/// Time limit for a request from here.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for the requests to a ZooKeeper server.
const ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(20);
/// Number of nodes that are checked at the same time.
const CONCURRENT_NODES: usize = 64;

/// Largest number of nodes that the text of a remark names.
const MAX_NAMES: usize = 10;

/// The warning for a cluster in a VPC. The router accepts the port for itself, so no ACL list applies, and users may not read the setting.
const ROUTER_STATISTICS: &str = "with CloudStack's stock settings, the VPC's router shows its load balancer's statistics to everyone, \
    at port 8081 of the VPC's source NAT address and with a publicly known login. Only the cloud's administrator can close the page: \
    ask whether `network.loadbalancer.haproxy.stats.visibility` is `disabled`";

/// Result of an audit.
#[derive(Serialize)]
struct Audit {
    protected: bool,
    nodes: usize,
    problems: Vec<Weakness>,
    /// What the cluster's origin rules out, the neighbours in a shared network, the statistics of a VPC's router, open znodes of users,
    /// and routes that serve more than their labels suggest. They do not change the exit code.
    warnings: Vec<String>,
    /// Outdated software and executors on nodes. The remarks do not change the exit code.
    remarks: Vec<Remark>,
    /// Nodes that did not answer.
    not_checked: Vec<String>,
}

#[derive(Serialize)]
struct Remark {
    nodes: Vec<String>,
    message: String,
    cure: &'static str,
}

#[derive(Serialize)]
struct Weakness {
    /// The node, `cluster` for all nodes, or `outside` for requests from this machine.
    place: String,
    message: String,
    cure: String,
}

pub(super) async fn audit(run: &Run) -> miette::Result<Exit> {
    let deadline = run.deadline(TIMEOUT);
    let audit = run.run_cancellable(deadline, examine(run, deadline)).await?;
    run.print_answer(&audit, || text(&audit))?;
    Ok(if audit.protected && audit.not_checked.is_empty() { Exit::Done } else { Exit::Unhealthy })
}

async fn examine(run: &Run, deadline: Instant) -> miette::Result<Audit> {
    let (cluster, observed) = Cluster::open_existing(run).await?;
    let protection = observed.protection();
    let operators = &cluster.spec().access.operators;
    if let Some(operator) = operators.iter().find(|operator| operator.key().is_none()) {
        let message =
            format!("the audit needs the public key of the operator {}, which cannot be read", operator.name);
        return Err(UserError::new(message, "`mesostack validate --offline` shows the reason").into());
    }
    let desired = cluster.desired.with_existing_agents(&observed);
    let spec = desired.spec();
    let wanted = spec.security.measures;
    let mut endpoints = cluster.select_endpoints(&observed, &NodeSelection::Masters)?;
    let masters = endpoints.iter().map(|endpoint| endpoint.node.clone()).collect::<Vec<_>>();
    endpoints.extend(cluster.select_endpoints(&observed, &NodeSelection::Agents).unwrap_or_default());
    let nodes = cluster.nodes()?;
    let of_nodes = stream::iter(&endpoints)
        .map(|endpoint| async {
            let scripts = node::audit_scripts(spec, &endpoint.node, &masters);
            (&endpoint.node, collect(&nodes, endpoint, scripts, deadline).await)
        })
        .buffered(CONCURRENT_NODES)
        .collect::<Vec<_>>();
    let entrances = Entrance::of_clients(&observed).into_iter().filter(|_| wanted.tls);
    let (found, of_outside) =
        tokio::join!(of_nodes, join_all(entrances.map(|address| outside(address, protection))));
    if let Some(refused) = run.logins.refusal_of_cluster() {
        return Err(refused.into());
    }
    let inventory = cluster.inventory(&observed);
    let mut outdated = Vec::from_iter(inventory.unfinished_revocation());
    outdated.extend(inventory.outdated_operators());
    outdated.extend(inventory.outdated_secrets(&nodes, deadline).await);
    let outdated = outdated.into_iter().map(|problem| Weakness {
        message: problem.to_string(),
        cure: problem.next_step(),
        place: problem.node.unwrap_or_else(|| "cluster".to_owned()),
    });
    let mut problems = outdated.collect::<Vec<_>>();
    let choices =
        open_choices(&cluster.desired, &observed, local_conditions(&cluster.client, &cluster.desired));
    problems.extend(choices.iter().map(|choice| Weakness {
        place: "cluster".to_owned(),
        message: choice.message(),
        cure: choice.help(),
    }));
    problems.extend(of_outside.into_iter().flatten());
    problems.extend(shared::weaknesses_of_groups(spec, &observed).into_iter().map(|message| Weakness {
        place: "cluster".to_owned(),
        message,
        cure: "`mesostack plan --prune` shows how to undo that".to_owned(),
    }));
    let peers = observed.peer_list();
    let mut not_checked = Vec::new();
    let mut open_znodes = BTreeSet::new();
    let mut remarks = BTreeMap::<_, Vec<_>>::new();
    for (node, facts) in found {
        let Some(facts) = facts else {
            not_checked.push(node.name());
            continue;
        };
        if !protection.ignores_access_rights() {
            open_znodes.extend(facts.open_znodes_of_users());
        }
        for remark in facts.remarks_on_updates().into_iter().chain(facts.remark_on_executors()) {
            remarks.entry((remark.next_step, remark.message)).or_default().push(node.name());
        }
        let lacking = node::judge(node.role, &facts, protection, wanted).into_iter();
        let lacking = lacking
            .chain(peers.as_ref().and_then(|peers| facts.judge_peers(peers)))
            .chain(
                facts
                    .judge_own_znodes()
                    .filter(|_| wanted.authentication && !spec.accepts(Risk::WritableZooKeeper)),
            )
            .chain(facts.judge_keys(operators))
            .chain(facts.judge_user_data(protection))
            .chain(facts.judge_mesos_ports(spec, protection))
            .chain(facts.judge_teams(spec))
            .chain(node::judge_shared_network(&facts, spec, node.role));
        problems.extend(lacking.map(|problem| Weakness {
            place: node.name(),
            message: problem.message,
            cure: problem.cure.to_owned(),
        }));
    }
    let mut warnings = node::warnings_of_origin(protection, observed.has_adopted_nodes());
    warnings.extend(shared::warnings_of_neighbours(spec, &observed));
    if observed.network.as_ref().is_some_and(|network| network.tier.is_some()) {
        warnings.push(ROUTER_STATISTICS.to_owned());
    }
    if !open_znodes.is_empty() {
        warnings.push(format!(
            "every task can write to these znodes of your own programs: {}. `mesostack ssh master-1 -- sudo {ZNODE_COMMAND} PATH` \
             admits only a new login to a znode, which its program then needs",
            first_few(&Vec::from_iter(open_znodes), MAX_NAMES)
        ));
    }
    if cluster.spec().ingress.is_some() {
        for master in endpoints.iter().take(masters.len()) {
            let report = nodes.ingress_report(master, deadline).await.ok();
            let Some(applications) = report.as_ref().and_then(IngressReport::applications) else { continue };
            for one in applications {
                warnings.extend(one.bypasses.iter().map(|bypass| format!("{}: {bypass}", one.id)));
            }
            break;
        }
    }
    Ok(Audit {
        remarks: remarks
            .into_iter()
            .map(|((cure, message), nodes)| Remark { nodes, message, cure })
            .collect(),
        warnings,
        protected: problems.is_empty(),
        nodes: endpoints.len() - not_checked.len(),
        problems,
        not_checked,
    })
}

/// Collects the facts about a node. Returns `None` if it does not answer.
async fn collect(
    nodes: &SshNodes,
    endpoint: &NodeEndpoint,
    scripts: [String; 3],
    deadline: Instant,
) -> Option<AuditFacts> {
    let until = deadline.min(Instant::now() + lengthened(TIMEOUT) / 3);
    let session = nodes.reach(endpoint, until).await.ok()?;
    let commands = scripts.map(|script| Command::new(script).as_root());
    let runs =
        commands.iter().map(|command| session.run_checked("collecting facts", command, until, |_, _| ()));
    let mut facts =
        String::from_iter(try_join_all(runs).await.ok()?.iter().map(|output| output.stdout_text()));
    if endpoint.node.role == Role::Master {
        let soon = deadline.min(Instant::now() + lengthened(ZOOKEEPER_TIMEOUT));
        facts += &match nodes.zookeeper_data(endpoint, soon).await {
            Ok(data) => data.audit_facts(soon).await,
            Err(_) => ZooKeeperData::NO_AUDIT_FACTS.to_owned(),
        };
    }
    Some(AuditFacts::parse(&facts))
}

/// Sends plain requests to the interfaces from this machine. A firewall on the way is no problem.
async fn outside(address: Ipv4Addr, protection: Protection) -> Vec<Weakness> {
    let mut problems = Vec::new();
    for (name, port) in [("Mesos", MESOS_PORT), ("Marathon", MARATHON_PORT)] {
        let Ok(Some(status)) = timeout(lengthened(REQUEST_TIMEOUT), plain_request(address, port)).await
        else {
            continue;
        };
        if status != "307" {
            let is_required = protection.required.tls;
            let cure = if is_required {
                "`mesostack apply` sets the gateways up again"
            } else {
                "`mesostack apply --secure` protects the services"
            };
            problems.push(Weakness {
                place: "outside".to_owned(),
                message: format!("the {name} interface answers without TLS"),
                cure: cure.to_owned(),
            });
        }
    }
    problems
}

/// Returns the status of the reply to a request without TLS.
async fn plain_request(address: Ipv4Addr, port: u16) -> Option<String> {
    let mut stream = TcpStream::connect((address, port)).await.ok()?;
    stream.write_all(format!("GET / HTTP/1.0\r\nHost: {address}:{port}\r\n\r\n").as_bytes()).await.ok()?;
    let mut start = [0; 64];
    let length = stream.read(&mut start).await.ok()?;
    let line = String::from_utf8_lossy(&start[..length]).into_owned();
    line.split(' ').nth(1).map(str::to_owned)
}

fn text(audit: &Audit) -> String {
    let mut text = match (audit.protected, counted(audit.nodes, "node")) {
        (true, nodes) => format!("{nodes} checked: protected as the file says"),
        (false, nodes) => format!("{nodes} checked:"),
    };
    for Weakness { place, message, cure } in &audit.problems {
        let _ = write!(text, "\n  ! {place}: {message}\n      {cure}");
    }
    text.extend(audit.warnings.iter().map(|warning| format!("\n  warning: {warning}")));
    for same in audit.remarks.chunk_by(|one, other| one.cure == other.cure) {
        text.extend(
            same.iter()
                .map(|one| format!("\n  remark: {}: {}", first_few(&one.nodes, MAX_NAMES), one.message)),
        );
        let _ = write!(text, "\n      {}", same[0].cure);
    }
    if !audit.not_checked.is_empty() {
        let _ = write!(
            text,
            "\nno answer from {}; `mesostack status` shows the reason",
            audit.not_checked.join(", ")
        );
    }
    text
}
