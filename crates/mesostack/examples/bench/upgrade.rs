//! An upgrade of 3 + 1,000 nodes in the slow zone, compared with a formula for its shortest time.

use std::{cmp::Reverse, collections::BinaryHeap, time::Duration};

use cloudstack::resource::{ListTemplates, RegisterTemplate, TemplateFilter};
use mesos::{Address, AgentResources, RegisteredAgent};
use mesostack_config::Node;
use mesostack_node::{MarathonStatus, MasterStatus, NodeEndpoint, Status, ZooKeeperRole, ZooKeeperStatus};
use mesostack_operations::commands::upgrade::{MaxUnavailable, Options, UpgradeRequest, upgrade};
use tokio::time::sleep;

use crate::{
    Outcome,
    rehearsal::{Model, Rehearsal, file},
    table::{head, row},
    times::Times,
};

const AGENTS: u16 = 1_000;
/// Agents that are away at the same time: 5 %.
const AWAY: usize = 50;

/// The slow zone's times with a faster router, which alone would otherwise need longer than the agents.
const TIMES: Times =
    Times { router: Duration::ZERO, router_change: Duration::from_millis(400), ..Times::SLOW };

/// The time in which an agent's tasks move: 10 to 50 s.
pub(crate) fn drain_time(agent: u16) -> Duration {
    Duration::from_secs(10 + u64::from(agent) * 37 % 41)
}

/// The status of healthy masters. The first one leads.
pub(crate) fn healthy(masters: &[NodeEndpoint]) -> Status {
    let names = || masters.iter().map(|at| at.node.name());
    let leader = names().next();
    let leads = |name: &String| Some(name) == leader.as_ref();
    let role = |name: &String| if leads(name) { ZooKeeperRole::Leader } else { ZooKeeperRole::Follower };
    Status {
        healthy: true,
        zookeeper: names().map(|node| ZooKeeperStatus { role: role(&node), node }).collect(),
        masters: names()
            .map(|node| MasterStatus { answers: true, recovered: true, leading: leads(&node), node })
            .collect(),
        leading_master: leader.clone(),
        marathon: names().map(|node| MarathonStatus { answers: true, leading: leads(&node), node }).collect(),
        leading_marathon: leader.clone(),
        ..Status::default()
    }
}

/// The resources of an agent without tasks.
pub(crate) fn idle(node: &Node) -> AgentResources {
    let agent = RegisteredAgent {
        id: node.name(),
        hostname: node.name(),
        address: Some(Address::new(node.address.to_string(), 5051)),
        active: true,
        deactivated: false,
        version: "1.11.0".to_owned(),
    };
    AgentResources {
        agent,
        attributes: Default::default(),
        total: Default::default(),
        used: Default::default(),
    }
}

/// Registers the newest image. Its description marks it as one of mesostack's, and the simulator fetches nothing.
async fn register_image(rehearsal: &Rehearsal) -> Outcome {
    let templates = rehearsal.client.list(&ListTemplates::new(TemplateFilter::Executable)).await?;
    let base = templates.first().ok_or("no template")?;
    let url = "http://images.invalid/mesos.qcow2";
    let register =
        RegisterTemplate::new("Debian 12", "QCOW2", &base.hypervisor, url, &base.os_type_id, &base.zone_id)
            .display_text("mesos from Debian 12, by mesostack 0");
    rehearsal.client.call(&register).await?;
    // It is ready after its download.
    sleep(Duration::from_secs(600)).await;
    Ok(())
}

/// The shortest time of a node's replacement: six calls, five of them with a job, and its machine, set-up and health check.
fn node_time() -> Duration {
    TIMES.round_trip * 6 + TIMES.record * 4 + TIMES.machine + TIMES.node + TIMES.health_check
}

/// The shortest time of an agent's replacement, with its drain.
fn replacement_time(agent: u16) -> Duration {
    drain_time(agent) + node_time()
}

/// The shortest time for all nodes: an agent, the masters one after another, then the other agents, of which the next one leaves
/// when another is back.
fn shortest_time() -> Duration {
    let mut away = BinaryHeap::from(vec![Reverse(Duration::ZERO); AWAY]);
    let mut end = Duration::ZERO;
    for agent in 2..=AGENTS {
        let Reverse(leaves) = away.pop().unwrap_or_default();
        end = end.max(leaves + replacement_time(agent));
        away.push(Reverse(leaves + replacement_time(agent)));
    }
    replacement_time(1) + node_time() * 3 + end
}

/// Prints the table.
pub(crate) async fn run() -> Outcome {
    head(
        "An upgrade of 3 + 1,000 behind the masters in the slow zone; tasks need 10 to 50 s to move",
        "shortest time, by a formula",
    );
    let file = file(3, AGENTS, "agents = 'bastion'", "range = '10.0.0.0/16'");
    // Commands refuse machines whose hypervisor is the simulator.
    let rehearsal = Rehearsal::open(&Model { hypervisor: "KVM", ..TIMES.zone() }, &file).await?;
    register_image(&rehearsal).await?;
    rehearsal.apply().await?;
    register_image(&rehearsal).await?;
    let options = Options { only: None, canary: 1, max_unavailable: MaxUnavailable::Percent(5), soak: None };
    let request = UpgradeRequest { options, destroy_volumes: false };
    let operation = rehearsal.operation("upgrade");
    let work = async { Ok(Box::pin(upgrade(&operation, request)).await?) };
    let (taken, _) = rehearsal.measure(work).await?;
    rehearsal.assert_no_changes().await?;
    let least = shortest_time().as_secs_f64();
    let took = taken.time.as_secs_f64();
    let measured = format!("{took:.0} s, {:.3} times as long; {} calls", took / least, taken.total());
    row("upgrade, 50 agents away", measured, format!("{least:.0} s"));
    Ok(())
}
