//! Single decisions. Whole runs are in `tests/simulated_cluster/scaling/`.

use std::{ops::RangeInclusive, time::Duration};

use jiff::{SignedDuration, Timestamp};
use mesos::{
    Address, AgentCapacity, AgentVolumes, Amounts, Capacity, Constraint, CountedQueue, DefinitionKind,
    Health, Instance, Needs, Queue, QueueEntry, RegisteredAgent, RunSpec, TaskFailure,
};
use mesostack_config::AgentRange;
use mesostack_node::{
    JOB_LABEL,
    nodes::Load,
    placement::release_quota,
    volume_placement::{CACHE, VOLUMES_LABEL},
};

use super::*;
use crate::{
    desired::Desired,
    record::{Entry, MoveRecord, Tag, ranges::range_tag},
    state::Observed,
    test_model::{complete_cluster, desired_from_toml},
};

const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);
const TEN_MINUTES: Duration = Duration::from_secs(600);
const LARGE_GROUP: &str = "[[cluster.group]]\nname = 'large'\nagents = 1";

/// A cluster whose groups without data disks have the range 1 to 5. Agents without a group have 4 processors, and the others 16.
struct Case {
    desired: Desired,
    observed: Observed,
    load: Load,
}

fn cpus(amount: f64) -> Amounts {
    Amounts::of("cpus", amount)
}

fn constraint(field: &str, operator: &str, value: &str) -> Vec<Constraint> {
    vec![Constraint { field: field.to_owned(), operator: operator.to_owned(), value: value.to_owned() }]
}

impl Case {
    fn new(agents: u16, groups: &str) -> Self {
        let desired = desired_from_toml(&format!("agents = {agents}\n{groups}"), "'10.0.0.0/8'");
        let agents = Vec::from_iter(desired.spec.agents().into_iter().map(|node| AgentCapacity {
            agent: RegisteredAgent {
                id: node.name(),
                hostname: format!("mesos-{}", node.name()),
                address: Some(Address::new(node.address.to_string(), 5051)),
                active: true,
                deactivated: false,
                version: "1.11.0".to_owned(),
            },
            unused: [("*".to_owned(), cpus(if node.group.is_some() { 16.0 } else { 4.0 }))].into(),
            attributes: node.group.map(|name| ("group".to_owned(), name)).into_iter().collect(),
            used: Amounts::default(),
            ports: vec![RangeInclusive::new(31000, 32000)],
            used_ports: Vec::new(),
            ..AgentCapacity::default()
        }));
        let load = Load {
            capacity: Capacity { agents: agents.clone(), expects_agents: false },
            empty_agents: agents,
            volumes: Vec::new(),
            run_specs: Vec::new(),
            launches: CountedQueue {
                queue: Queue { read_at: NOW, entries: Vec::new() },
                counts: BTreeMap::new(),
            },
            quotas: Default::default(),
        };
        let mut case = Self { observed: complete_cluster(&desired), desired: desired.clone(), load };
        for (group, _) in desired.spec.cluster.agent_counts() {
            if desired.spec.cluster.agent_data_disk_of(group).1.is_none() {
                case.write(range_tag(group, AgentRange { min: 1, max: 5, shrink_after: Some(TEN_MINUTES) }));
            }
        }
        case
    }

    fn write(&mut self, tag: Tag) {
        self.observed.network.as_mut().unwrap().change_record(&[tag], &[]);
    }

    fn use_processors(&mut self, agent: usize, processors: f64) {
        let agent = &mut self.load.capacity.agents[agent - 1];
        agent.used = agent.used + cpus(processors);
        agent.unused.insert("*".to_owned(), agent.unused["*"] - cpus(processors));
    }

    fn instance(&mut self, id: &str) -> &mut Instance {
        let mut instances = self.load.run_specs.iter_mut().flat_map(|spec| &mut spec.instances);
        instances.find(|one| one.id == id).expect("an instance")
    }

    /// Adds an application with a ready instance on each of these agents, and with instances that have waited for a minute.
    fn with(mut self, id: &str, processors: f64, agents: &[usize], waiting: u32) -> Self {
        let mut instances = Vec::new();
        for agent in agents {
            self.use_processors(*agent, processors);
            let agent_id = format!("agent-{agent}");
            let task = format!("{id}.{}", instances.len());
            instances.push(Instance {
                started_at: Some(NOW - SignedDuration::from_mins(1)),
                id: task,
                agent_id,
                is_active: true,
                is_running: true,
                is_ready: true,
                launches: Some(1),
                ..Instance::default()
            });
        }
        if waiting > 0 {
            self.load.launches.counts.insert(id.to_owned(), waiting);
            self.load.launches.queue.entries.push(QueueEntry {
                id: id.to_owned(),
                constraints: Vec::new(),
                waits_since: NOW - SignedDuration::from_mins(1),
                delay: Duration::ZERO,
                declined: Vec::new(),
            });
        }
        self.load.run_specs.push(RunSpec {
            kind: DefinitionKind::App,
            id: id.to_owned(),
            labels: BTreeMap::new(),
            wanted: u32::try_from(agents.len()).unwrap() + waiting,
            instances,
            is_deploying: waiting > 0,
            changed_at: None,
            last_failure: None,
            versions: Default::default(),
            needs: Needs { amounts: cpus(processors), roles: vec!["*".to_owned()], ..Needs::default() },
        });
        self
    }

    fn changed(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// Returns the application that was added last.
    fn spec(&mut self) -> &mut RunSpec {
        self.load.run_specs.last_mut().unwrap()
    }

    fn entry(&mut self) -> &mut QueueEntry {
        self.load.launches.queue.entries.last_mut().unwrap()
    }

    fn add_resources(&mut self, agent: usize, amounts: Amounts) {
        for agents in [&mut self.load.capacity.agents, &mut self.load.empty_agents] {
            let unused = agents[agent - 1].unused.get_mut("*").unwrap();
            *unused = *unused + amounts;
        }
    }

    fn add_volume(&mut self, size: u64) {
        self.spec().needs.is_resident = true;
        self.spec().needs.volumes = vec![Default::default()];
        self.spec().needs.volumes[0].size = size;
    }

    fn make_job(&mut self) {
        self.spec().labels.insert(JOB_LABEL.to_owned(), "60".to_owned());
    }

    /// Returns the decision after this load has lasted for some time.
    fn decide_after(&self, time: Duration) -> Decision {
        let Self { desired, observed, load } = self;
        let first =
            Situation { desired, observed, load: Some(load), unneeded_for: &BTreeMap::new(), now: NOW };
        let unneeded_for = &Decision::new(&first).unneeded.into_iter().map(|agent| (agent, time)).collect();
        Decision::new(&Situation { unneeded_for, ..first })
    }

    /// Asserts the change after ten minutes, such as `+3 +4large` or `-2`, and a part of the verdicts.
    #[track_caller]
    fn expect(&self, change: &str, words: &str) {
        let decision = self.decide_after(TEN_MINUTES);
        let changes = match &decision.change {
            None => Vec::new(),
            Some(SizeChange::Add(agents)) => agents
                .iter()
                .map(|(agent, group)| format!("+{}{}", agent.number, group.as_deref().unwrap_or_default()))
                .collect(),
            Some(SizeChange::Remove(agents)) => {
                agents.iter().map(|agent| format!("-{}", agent.number)).collect()
            }
            Some(SizeChange::Keep(agents)) => {
                agents.iter().map(|agent| format!("={}", agent.number)).collect()
            }
        };
        let text = decision.verdicts.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
        assert_eq!(changes.join(" "), change, "{text}");
        assert!(text.contains(words), "{text}");
    }
}

/// Returns a cluster with one full agent.
fn full(waiting: u32) -> Case {
    Case::new(1, "").with("/web", 2.0, &[1, 1], waiting)
}

#[test]
fn all_needed_agents_come_in_one_step_up_to_the_maximum() {
    full(0).expect("", "1 agent (1 to 5), stays: that is the minimum");
    full(2).expect("+2", "grows: instances of /web wait for room, so `heal --watch` adds 1 agent");
    full(5).expect("+2 +3 +4", "adds 3 agents");
    full(1_000_000).expect("+2 +3 +4 +5", "adds 4 agents");
    full(1).with("/small", 1.0, &[], 2).expect("+2", "");
    full(0).with("/job", 1.0, &[], 1).changed(Case::make_job).expect("+2", "/job");
    Case::new(5, "").with("/web", 4.0, &[1, 2, 3, 4, 5], 1).expect("", "max_agents allows no further agent");
}

#[test]
fn the_group_with_the_smallest_agents_that_fit_grows() {
    let both_full = || Case::new(1, LARGE_GROUP).with("/base", 4.0, &[1, 2, 2, 2, 2], 0);
    both_full().with("/web", 1.0, &[], 1).expect("+3", "");
    both_full().with("/web", 8.0, &[], 1).with("/small", 1.0, &[], 8).expect("+3large", "");
    both_full().with("/web", 4.0, &[], 5).expect("+3 +4 +5 +6 +7large", "");
    let bound = |case: &mut Case| case.spec().needs.constraints = constraint("group", "IS", "large");
    both_full().with("/web", 1.0, &[], 1).changed(bound).expect("+3large", "");
}

#[test]
fn a_constraint_for_one_instance_on_each_agent_adds_an_agent_for_each_instance() {
    let unique = |case: &mut Case| case.spec().needs.constraints = constraint("hostname", "UNIQUE", "");
    Case::new(1, "").with("/web", 0.1, &[1], 2).changed(unique).expect("+2 +3", "");
}

#[test]
fn a_task_that_no_new_agent_could_take_adds_no_agent_and_keeps_no_agent() {
    let changes: [fn(&mut Needs); 5] = [
        |needs| needs.amounts = cpus(1000.0),
        |needs| needs.host_ports = vec![80],
        |needs| needs.roles = vec!["other".to_owned()],
        |needs| needs.constraints = constraint("rack", "IS", "r9"),
        |needs| needs.constraints = constraint("hostname", "IS", "mesos-agent-1"),
    ];
    for change in changes {
        full(1).changed(|case| change(&mut case.spec().needs)).expect("", "no new agent would have");
    }
    Case::new(2, "").with("/huge", 1000.0, &[], 1).expect("-2", "constraints of /huge");
}

#[test]
fn a_new_agent_has_only_the_attributes_that_the_file_gives() {
    let needing = |name: &str, value: &str, of_file: &str| {
        let mut case =
            Case::new(1, &format!("[mesos.agent]\nattributes = '{of_file}'")).with("/web", 4.0, &[1], 1);
        for agent in case.load.capacity.agents.iter_mut().chain(&mut case.load.empty_agents) {
            agent.attributes.insert(name.to_owned(), value.to_owned());
        }
        case.spec().needs.constraints = constraint(name, "IS", value);
        case
    };
    needing("rack", "r1", "rack:r1").expect("+2", "");
    needing("row", "7", "row:7.0").expect("+2", "");
    needing("image", "first", "rack:r1").expect("+2", "");
    let unlike = |case: &mut Case| case.spec().needs.constraints = constraint("rack", "UNLIKE", "r.*");
    needing("rack", "r1", "rack:r2").changed(unlike).expect("", "no new agent would have");
    for outdated in ["rack:r2", "row:7"] {
        let case = needing("rack", "r1", outdated);
        case.expect("", "no new agent would have");
        assert!(case.decide_after(TEN_MINUTES).depends_on_file());
    }
}

#[test]
fn an_interrupted_removal_is_finished_if_mesos_no_longer_lists_the_agent() {
    let mut case = Case::new(2, "");
    let machine = case.observed.machine("mesos-agent-2").unwrap().clone();
    case.write(Entry::Removal("mesos-agent-2", &machine.reference.id).tag());
    case.write(MoveRecord::Deactivated(machine.address.unwrap()).tag());
    case.load.capacity.agents[1].agent.deactivated = true;
    case.expect("=2", "");
    case.load.capacity.agents.pop();
    case.load.empty_agents.pop();
    case.expect("-2", "");
}

#[test]
fn only_an_election_makes_a_decision_worth_waiting_for() {
    let awaits = |case: Case| case.decide_after(TEN_MINUTES).awaits_election();
    assert!(awaits(full(2).changed(|case| case.load.capacity.expects_agents = true)));
    assert!(!awaits(full(2)));
    assert!(!awaits(full(2).changed(|case| case.write(Entry::Stopped(NOW).tag()))));
    let Case { desired, observed, .. } = &full(2);
    let leaderless = Situation { desired, observed, load: None, unneeded_for: &BTreeMap::new(), now: NOW };
    assert!(Decision::new(&leaderless).awaits_election());
}

#[test]
fn a_task_that_keeps_failing_adds_no_agent() {
    let failure = || Some(TaskFailure { at: NOW, host: None, message: "exit 1".to_owned() });
    let mut case = full(1);
    case.spec().last_failure = failure();
    case.expect("+2", "");
    case.spec().instances[0].launches = Some(3);
    case.expect("", "/web, whose tasks keep failing");
    case.spec().last_failure = None;
    case.expect("+2", "");
    case.spec().instances[0].is_ready = false;
    case.expect("", "keep failing");
    full(1).changed(|case| case.entry().delay = TEN_MINUTES).expect("", "keep failing");
    let mut unhealthy = full(1);
    for instance in &mut unhealthy.spec().instances {
        instance.is_ready = false;
        instance.health = Some(Health::Failing);
    }
    unhealthy.expect("", "keep failing");
}

#[test]
fn a_failure_holds_no_agent_back_while_another_instance_runs_steadily() {
    let mut case = full(1);
    case.spec().last_failure = Some(TaskFailure { at: NOW, host: None, message: "exit 1".to_owned() });
    case.spec().instances.iter_mut().for_each(|instance| instance.launches = Some(3));
    case.instance("/web.1").started_at = Some(NOW - TEN_MINUTES);
    case.expect("+2", "");
}

#[test]
fn an_instance_that_waits_for_something_else_than_room_adds_no_agent() {
    Case::new(2, "").with("/web", 4.0, &[1], 1).expect("", "has yet to launch instances of /web");
    full(1).changed(|case| case.entry().waits_since = NOW).expect("", "has yet to launch");
    let ended = |case: &mut Case| case.spec().instances.push(Instance::default());
    full(1).changed(ended).changed(|case| case.spec().needs.is_resident = true).expect("", "");
    full(0).with("/job", 1.0, &[], 1).changed(Case::make_job).changed(ended).expect("", "");
}

#[test]
fn a_restart_gets_agents_only_while_it_makes_no_progress() {
    let restart = full(2).changed(|case| case.spec().wanted = 2);
    restart.expect("+2", "");
    restart.changed(|case| case.spec().instances[0].is_ready = false).expect("", "");
}

#[test]
fn the_emptiest_agents_leave_after_their_time_if_their_tasks_fit_together() {
    let case = Case::new(4, "").with("/web", 1.0, &[1, 2, 2, 3, 4, 4], 0);
    case.expect("-1 -3", "shrinks: `heal --watch` removes agent-1, agent-3 once all tasks have fitted on the other agents for 10m");
    assert_eq!(case.decide_after(Duration::from_secs(599)).change, None);
    Case::new(2, "").with("/web", 3.0, &[1, 2], 0).expect("", "agent-2 runs /web (no room elsewhere)");
}

#[test]
fn two_agents_that_cannot_leave_together_keep_no_further_agent() {
    let mut case = Case::new(4, "").with("/web", 1.0, &[3, 4, 4], 0).with("/pair", 0.5, &[1, 2], 0);
    case.spec().needs.constraints = constraint("hostname", "LIKE", "mesos-agent-[12]");
    case.expect("-2 -3 -4", "");
    case.write(range_tag(None, AgentRange { min: 2, max: 5, shrink_after: Some(TEN_MINUTES) }));
    case.expect("-2 -3", "");
}

#[test]
fn an_agent_stays_for_whatever_cannot_move_without_a_loss() {
    let case =
        || Case::new(2, "").with("/bound", 2.0, &[1], 0).changed(Case::make_job).with("/web", 1.0, &[2], 0);
    case().expect("-2", "");
    case().changed(Case::make_job).expect("", "agent-2 runs the job /web");
    case().changed(|case| case.use_processors(2, 0.1)).expect("", "agent-2 runs a task of another framework");
    case().changed(|case| case.spec().is_deploying = true).expect("", "agent-2 runs /web (being deployed)");
    case()
        .changed(|case| case.spec().needs.forbids_extra_instances = true)
        .expect("", "allows no extra instance");
    case().changed(|case| case.spec().instances[0].is_ready = false).expect("", "lacks healthy instances");
    let mut with_volume = case();
    let agent = with_volume.load.capacity.agents[1].agent.clone();
    with_volume.load.volumes.push(AgentVolumes { agent, volumes: vec!["data".to_owned()] });
    with_volume.expect("", "agent-2 has a persistent volume");
}

#[test]
fn an_agent_out_of_service_does_not_count_for_the_minimum() {
    Case::new(2, "")
        .changed(|case| case.load.capacity.agents[0].agent.deactivated = true)
        .expect("", "agent-1 is out of service");
}

#[test]
fn no_size_changes_after_an_election_or_during_a_stop() {
    let cases: [fn() -> Case; 2] = [|| full(2), || Case::new(3, "")];
    for case in cases {
        case().changed(|case| case.load.capacity.expects_agents = true).expect("", "have yet to register");
        case().changed(|case| case.write(Entry::Stopped(NOW).tag())).expect("", "the cluster is stopped");
    }
}

#[test]
fn instances_of_an_earlier_version_do_not_count_for_constraints() {
    let mut case = Case::new(2, "").with("/web", 3.0, &[1, 2], 2);
    case.spec().wanted = 2;
    case.spec().needs.constraints = constraint("hostname", "GROUP_BY", "2");
    case.expect("", "no new agent would have");
    case.spec().versions.outdated_instances = ["/web.0", "/web.1"].map(str::to_owned).into();
    case.expect("+3 +4", "");
}

#[test]
fn instances_beyond_the_quota_add_no_agent_and_keep_no_agent() {
    let limited = |agents, limit| {
        let mut case = Case::new(agents, "").with("/web", 3.0, &[1], 2);
        case.spec().needs.role = Some("marathon".to_owned());
        let quota = case.load.quotas.entry("marathon".to_owned()).or_default();
        quota.limit = cpus(limit);
        quota.consumed = cpus(3.0);
        case
    };
    limited(1, 3.2).expect("", "/web, whose role's quota allows no further instance");
    limited(1, 6.0).expect("+2", "quota");
    limited(3, 3.2).expect("-2 -3", "quota");
    assert!(limited(3, 3.2).decide_after(TEN_MINUTES).getting_room.is_empty());
}

#[test]
fn the_end_of_an_instance_frees_no_quota_for_its_reserved_resources() {
    let mut case =
        Case::new(2, "").with("/bound", 1.0, &[1], 0).changed(Case::make_job).with("/web", 1.0, &[2], 0);
    case.spec().needs.role = Some("team".to_owned());
    case.spec().needs.accepts_default_roles = true;
    let quota = case.load.quotas.entry("team".to_owned()).or_default();
    quota.limit = cpus(1.0);
    quota.consumed = cpus(1.0);
    case.expect("", "quota");
    let agent = &mut case.load.capacity.agents[1];
    agent.used_reservations.insert("team".to_owned(), cpus(1.0));
    case.expect("", "agent-2 runs /web (no room elsewhere)");
}

#[test]
fn agents_stay_for_the_guarantee_of_another_role() {
    let guaranteed = |amount| {
        let mut case = Case::new(3, "").with("/web", 3.0, &[1], 0);
        case.load.quotas.entry("other".to_owned()).or_default().guarantee = cpus(amount);
        case
    };
    guaranteed(1.0).expect("-2 -3", "");
    guaranteed(5.0).expect("-3", "");
    guaranteed(8.0).expect("", "is needed for the guarantee of a quota");
}

#[test]
fn a_growth_also_covers_the_guarantee_of_another_role() {
    let guaranteed = |amount| {
        let mut case = full(1);
        case.load.quotas.entry("other".to_owned()).or_default().guarantee = cpus(amount);
        case
    };
    guaranteed(2.0).expect("+2", "");
    guaranteed(3.0).expect("+2 +3", "");
    guaranteed(14.0).expect("+2 +3 +4 +5", "");
    guaranteed(15.0).expect("", "max_agents allows too few further agents");
    guaranteed(3.0)
        .changed(|case| case.spec().needs.amounts = cpus(5.0))
        .expect("", "no new agent would have");
}

#[test]
fn a_volume_needs_its_size_on_the_disk() {
    let with_volumes = |size, instances| {
        let mut case = Case::new(2, "").with("/db", 0.1, &[], instances);
        case.add_resources(1, Amounts::of("disk", 1000.0));
        case.add_resources(2, Amounts::of("disk", 1000.0));
        case.changed(|case| case.add_volume(size))
    };
    with_volumes(600, 3).expect("+3", "");
    with_volumes(1001, 1).expect("-2", "no new agent would have");
}

#[test]
fn an_agent_with_gpus_is_room_only_if_marathon_uses_it() {
    let with_flags = |flags: &str, agents: &[usize], waiting| {
        let case = Case::new(2, &format!("{LARGE_GROUP}\n[marathon]\n{flags}"));
        case.with("/web", 4.0, agents, waiting)
            .changed(|case| case.add_resources(3, Amounts::of("gpus", 1.0)))
    };
    for flags in ["", "enable_features = 'gpu_resources'"] {
        with_flags(flags, &[1, 2], 1).expect("+4", "");
        with_flags(flags, &[1, 2], 0).expect("", "no room elsewhere");
    }
    let unrestricted = "enable_features = 'gpu_resources'\ngpu_scheduling_behavior = 'unrestricted'";
    with_flags(unrestricted, &[1, 2], 1).expect("", "has yet to launch");
}

#[test]
fn beside_data_disks_only_a_cache_gets_an_agent_for_its_volume() {
    let database = |keys: &str| {
        let case = Case::new(1, &format!("{LARGE_GROUP}\n{keys}")).with("/base", 4.0, &[1, 2, 2, 2, 2], 0);
        case.with("/db", 1.0, &[], 1).changed(|case| case.add_volume(0))
    };
    database("").expect("+3", "");
    let mut case = database("data_disk = '10GB'");
    case.write(Entry::DataDisk("mesos-agent-2", &"disk".into()).tag());
    case.expect("", "no agent is added for /db, since a new agent has no data disk");
    case.add_resources(1, cpus(1.0));
    case.expect("", "since a new agent has no data disk");
    case.use_processors(1, 1.0);
    case.spec().labels.insert(VOLUMES_LABEL.to_owned(), CACHE.to_owned());
    case.expect("+3", "");
}

#[test]
fn a_volume_gets_an_agent_unless_the_plugin_would_decline_that_agent() {
    let database = |flags: &str| {
        let case = Case::new(1, &format!("{LARGE_GROUP}\ndata_disk = '10GB'\n[marathon]\n{flags}"));
        let mut case = case.with("/base", 4.0, &[1, 2, 2, 2, 2], 0).with("/db", 1.0, &[], 1);
        case.write(Entry::DataDisk("mesos-agent-2", &"disk".into()).tag());
        case.changed(|case| case.add_volume(0))
    };
    database("plugin_dir = '/opt/plugins'\nplugin_conf = '/opt/plugins.json'").expect("+3", "");
    assert!(database("").decide_after(TEN_MINUTES).depends_on_file());
}

#[test]
fn a_short_job_postpones_a_removal_and_keeps_the_time() {
    let second = NodeName::agent(2);
    let stays_unneeded = |Case { desired, observed, load }: &Case| {
        let unneeded_for = &[(second, TEN_MINUTES)].into();
        let decision =
            Decision::new(&Situation { desired, observed, load: Some(load), unneeded_for, now: NOW });
        assert_eq!(decision.change, None);
        decision.unneeded.contains(&second)
    };
    let job = |processors, agents: &[usize], waiting| {
        let case = Case::new(2, "").with("/web", 2.0, &[1], 0).with("/job", processors, agents, waiting);
        case.changed(Case::make_job).changed(|case| case.spec().is_deploying = true)
    };
    assert!(stays_unneeded(&job(1.0, &[], 1)), "the job waits");
    assert!(stays_unneeded(&job(1.0, &[2], 0)), "the job runs");
    assert!(!stays_unneeded(&job(3.0, &[2], 0)), "the next run needs the agent");
    let mut long = job(1.0, &[2], 0);
    long.instance("/job.0").started_at = Some(NOW - 2 * TEN_MINUTES);
    assert!(!stays_unneeded(&long));
}

#[test]
fn an_agent_counts_as_declined_only_after_marathon_has_had_its_time() {
    let after = |registered, waited| {
        let mut case = Case::new(2, "").with("/web", 4.0, &[1], 2);
        case.entry().waits_since = NOW - SignedDuration::from_mins(waited);
        let agent = &mut case.load.capacity.agents[1];
        agent.registered_at = Some(NOW - SignedDuration::from_mins(registered));
        case
    };
    after(1, 9).expect("+3", "");
    after(9, 1).expect("+3", "");
    after(2, 2).expect("-2", "has not launched on an empty agent (Marathon has no offer for it)");
}

#[test]
fn a_range_that_never_shrinks_still_grows() {
    let never = || {
        let case = Case::new(2, "max_agents = 5\nshrink_after = 'never'");
        case.changed(|case| {
            case.write(range_tag(None, AgentRange { min: 1, ..case.desired.spec.agent_ranges[&None] }))
        })
    };
    never().expect("", "stays: shrink_after is \"never\"");
    never().with("/web", 4.0, &[1, 2], 1).expect("+3", "");
}

#[test]
fn group_by_divides_the_present_number_after_the_first_new_instance() {
    let mut case = Case::new(2, "").with("/full", 3.0, &[2], 0).with("/web", 1.0, &[1, 2], 2);
    case.spec().needs.constraints = constraint("hostname", "GROUP_BY", "2");
    case.spec().versions.wanted_at_launch = ["/web.0", "/web.1"].map(|id| (id.to_owned(), 10)).into();
    case.expect("", "no new agent would have");
}

#[test]
fn the_end_of_a_job_frees_no_quota_for_its_reserved_resources() {
    let mut case = Case::new(1, "").with("/job", 3.0, &[1], 0);
    case.spec().needs.role = Some("team".to_owned());
    let job = case.spec().clone();
    let Load { quotas, capacity, .. } = &mut case.load;
    quotas.entry("team".to_owned()).or_default().consumed = cpus(3.0);
    capacity.agents[0].used_reservations.insert("team".to_owned(), cpus(2.0));
    release_quota(quotas, &capacity.agents, &job, &job.instances[0]);
    assert_eq!(quotas["team"].consumed, cpus(2.0));
}
