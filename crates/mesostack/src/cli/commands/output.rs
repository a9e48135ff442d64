//! `mesostack output`: prints the addresses of the cluster.

use std::{collections::BTreeMap, fmt::Write, net::Ipv4Addr, time::Duration};

use mesostack_cluster::{self as cluster, Entrance, Output};
use mesostack_config::{MARATHON_PORT, MESOS_PORT, Spec};
use mesostack_node::quote as shell_quote;

use crate::cli::{cluster::Cluster, run::Run, usage::exit::Exit};

/// Time limit for the calls to the cloud.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn output(run: &Run) -> miette::Result<Exit> {
    let (cluster, observed) = run.within(TIMEOUT, Cluster::open_existing(run)).await?;
    let output = cluster::output::output(&cluster.desired, &observed).ok_or_else(|| cluster.no_address())?;
    let machines = cluster::output::machine_addresses(&observed);
    let addresses = Entrance::of_clients(&observed);
    let mut answer = serde_json::json!(output);
    answer["frameworks_url"] = output.frameworks_url().into();
    answer["public_addresses"] = serde_json::json!(addresses);
    answer["machine_addresses"] = serde_json::json!(machines);
    run.print_answer(&answer, || {
        let mut text = text(&output, &machines, &cluster.spec().access.private_key.display().to_string());
        if !machines.is_empty() || !cluster.spec().public_names.is_empty() {
            text += &advice_for_dns(cluster.spec(), &addresses);
        }
        text + &cluster.openssh_remark().map(|remark| format!("\n{remark}\n")).unwrap_or_default()
    })?;
    Ok(Exit::Done)
}

/// Reads the addresses of the file's cluster, for `demo`.
#[cfg(feature = "devcloud")]
pub(super) async fn read_output(run: &Run) -> miette::Result<(Output, Cluster)> {
    let (cluster, observed) = Cluster::open_existing(run).await?;
    Ok((cluster::output::output(&cluster.desired, &observed).ok_or_else(|| cluster.no_address())?, cluster))
}

/// Says what the user enters into DNS or into a balancer.
fn advice_for_dns(spec: &Spec, addresses: &[Ipv4Addr]) -> String {
    let addresses = addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let of_ingress = spec.ingress.iter().flat_map(|ingress| ingress.public_ports());
    let ports = [MESOS_PORT, MARATHON_PORT].into_iter().chain(of_ingress).map(|port| port.to_string());
    let ports = ports.collect::<Vec<_>>().join(", ");
    let names = spec.public_names.iter().map(String::as_str).filter(|name| name.parse::<Ipv4Addr>().is_err());
    let names = match names.collect::<Vec<_>>().as_slice() {
        [] => "a name in `network.public_names`".to_owned(),
        names => names.join(", "),
    };
    format!(
        "\nEnter {addresses} as the A records of {names}, or as the servers of your balancer for the TCP ports {ports}.\n"
    )
}

/// The addresses, and a command for each node. ssh offers a key of another name than its own only with `-i`, and `-J` would
/// not take it along.
fn text(output: &Output, machines: &BTreeMap<String, Ipv4Addr>, key: &str) -> String {
    let key = format!("-i {}", shell_quote(key));
    let mut text = format!(
        "public_ip  {}\nMesos      {}\nMarathon   {}\nframeworks {}\n",
        output.public_ip,
        output.mesos_url,
        output.marathon_url,
        output.frameworks_url()
    );
    let groups = output.agents.iter().filter_map(|agent| Some(agent.group.as_ref()?.len() + 2));
    let width = groups.max().unwrap_or_default();
    let jump = output.masters.iter().find_map(|master| master.ssh_port);
    for node in output.masters.iter().chain(&output.agents) {
        let user = &node.user;
        let public = output.public_ip;
        let ssh = match (node.ssh_port, jump) {
            _ if !machines.is_empty() => match machines.get(&node.host_name) {
                Some(address) => format!("ssh {key} {user}@{address}"),
                None => "no machine".to_owned(),
            },
            (Some(port), _) => format!("ssh {key} -p {port} {user}@{public}"),
            (None, Some(jump)) => {
                let proxy = format!("ProxyCommand=ssh {key} -p {jump} -W %h:%p {user}@{public}");
                format!("ssh {key} -o {} {user}@{}", shell_quote(&proxy), node.address)
            }
            (None, None) => "no master to reach it through".to_owned(),
        };
        let group = node.group.as_deref().unwrap_or_default();
        let _ = writeln!(text, "{:9}  {group:width$}{:15}  {ssh}", node.name, node.address);
    }
    text
}
