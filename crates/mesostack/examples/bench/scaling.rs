//! The processor time of one decision about the number of agents.

use std::{collections::BTreeMap, ops::RangeInclusive, time::Duration};

use jiff::Timestamp;
use mesos::{
    Address, AgentCapacity, Amounts, Capacity, Constraint, CountedQueue, DefinitionKind, Instance, Needs,
    Queue, QueueEntry, RegisteredAgent, RunSpec,
};
use mesostack_cluster::{
    Desired,
    scaling::{Decision, Situation, SizeChange},
};
use mesostack_config::{Node, Role};
use mesostack_node::{AGENT_PORT, nodes::Load};

use crate::{
    Outcome,
    process::median_time,
    rehearsal::{Rehearsal, file},
    table::{head, row},
    times::Times,
};

const APPLICATIONS_FOR_AGENT: usize = 10;
/// The running instances of each application. Each takes one processor and one port.
const INSTANCES: u32 = 2;
const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

struct Case {
    name: &'static str,
    unused_processors: f64,
    /// The waiting instances of each application.
    waiting: u32,
}

const CASES: [Case; 3] = [
    Case { name: "full agents", unused_processors: 0.0, waiting: 0 },
    Case { name: "half-full agents", unused_processors: 20.0, waiting: 0 },
    Case { name: "all applications wait", unused_processors: 0.0, waiting: 1 },
];

/// Prints the table.
pub(crate) async fn run() -> Outcome {
    head("One decision of scaling", "result");
    for agents in [100, 200, 400] {
        let text = file(1, agents, "agents = 'bastion'", "range = '10.0.0.0/16'") + "max_agents = 1000\n";
        let mut rehearsal = Rehearsal::open(&Times::SLOW.zone(), &text).await?;
        rehearsal.desired = rehearsal.desired.with_ranges_of_file();
        rehearsal.apply().await?;
        let mut spec = rehearsal.desired.spec().clone();
        spec.agent_ranges.values_mut().for_each(|range| range.min = 1);
        rehearsal.desired = Desired::of(&spec, rehearsal.desired.key().cloned()).with_ranges_of_file();
        rehearsal.apply().await?;
        let (_, observed) = &rehearsal.plan().await?;
        let desired = &rehearsal.desired;
        let nodes =
            Vec::from_iter((1..=agents).filter_map(|number| desired.spec().node(Role::Agent, number)));
        for case in &CASES {
            let answer = case.load(&nodes);
            let situation = Situation {
                desired,
                observed,
                load: Some(&answer),
                unneeded_for: &BTreeMap::new(),
                now: NOW,
            };
            let decision = Decision::new(&situation);
            let took = median_time(|| Decision::new(&situation))?;
            let result = match &decision.change {
                Some(SizeChange::Add(added)) => format!("{} new agents", added.len()),
                _ => format!("{} unneeded agents", decision.unneeded.len()),
            };
            let what = format!("{agents} agents, {} applications, {}", answer.run_specs.len(), case.name);
            row(what, format!("{} ms", took.as_millis()), result);
        }
    }
    Ok(())
}

impl Case {
    fn load(&self, nodes: &[Node]) -> Load {
        let used = APPLICATIONS_FOR_AGENT as f64 * f64::from(INSTANCES);
        let numbers = 0..nodes.len() * APPLICATIONS_FOR_AGENT;
        let run_specs = Vec::from_iter(numbers.map(|number| self.application(number, nodes)));
        let mut launches =
            CountedQueue { queue: Queue { read_at: NOW, entries: Vec::new() }, counts: BTreeMap::new() };
        for spec in &run_specs {
            if self.waiting > 0 {
                launches.counts.insert(spec.id.clone(), self.waiting);
                launches.queue.entries.push(QueueEntry {
                    id: spec.id.clone(),
                    constraints: Vec::new(),
                    waits_since: Timestamp::UNIX_EPOCH,
                    delay: Duration::ZERO,
                    declined: Vec::new(),
                });
            }
        }
        let agents = nodes.iter().map(|node| agent(node, used, self.unused_processors)).collect();
        Load {
            capacity: Capacity { agents, expects_agents: false },
            empty_agents: nodes.iter().map(|node| agent(node, 0.0, used + self.unused_processors)).collect(),
            volumes: Vec::new(),
            run_specs,
            launches,
            quotas: BTreeMap::new(),
        }
    }

    /// Returns an application. Every second application has at most one instance on an agent.
    fn application(&self, number: usize, nodes: &[Node]) -> RunSpec {
        let instances = (0..INSTANCES as usize).map(|index| Instance {
            id: format!("{number}.{index}"),
            agent_id: nodes[(number + index) % nodes.len()].name(),
            is_active: true,
            is_ready: true,
            ..Instance::default()
        });
        let unique =
            Constraint { field: "hostname".to_owned(), operator: "UNIQUE".to_owned(), value: String::new() };
        RunSpec {
            kind: DefinitionKind::App,
            id: format!("/{number}"),
            labels: BTreeMap::new(),
            wanted: INSTANCES + self.waiting,
            instances: instances.collect(),
            is_deploying: self.waiting > 0,
            changed_at: None,
            last_failure: None,
            versions: Default::default(),
            needs: Needs {
                amounts: Amounts::of("cpus", 1.0),
                constraints: Vec::from_iter(number.is_multiple_of(2).then_some(unique)),
                roles: vec!["*".to_owned()],
                dynamic_ports: 1,
                ..Needs::default()
            },
        }
    }
}

fn agent(node: &Node, used: f64, unused: f64) -> AgentCapacity {
    AgentCapacity {
        agent: RegisteredAgent {
            id: node.name(),
            hostname: node.name(),
            address: Some(Address::new(node.address.to_string(), AGENT_PORT)),
            active: true,
            deactivated: false,
            version: "1.11.0".to_owned(),
        },
        attributes: BTreeMap::new(),
        unused: [("*".to_owned(), Amounts::of("cpus", unused))].into(),
        used: Amounts::of("cpus", used),
        ports: vec![RangeInclusive::new(31000, 32000)],
        used_ports: (31000..).step_by(10).take(used as usize).map(|port| port..=port).collect(),
        ..AgentCapacity::default()
    }
}
