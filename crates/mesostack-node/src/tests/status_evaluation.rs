//! Evaluation of the masters' answers.

use std::collections::BTreeMap;

use mesos::{
    Address, AgentList, Drain, Ping, RecoveredAgent, RegisteredAgent, Registry,
    zookeeper::{MntrReply, Mode},
};
use mesostack_config::{Node, Spec};

use super::spec;
use crate::status::{
    cluster::{Absence, AgentState, Status, ZooKeeperRole},
    condition::Condition,
    masters::{
        answers::{Answers, GatewayAnswer, MasterState, NoAnswer},
        evaluate::evaluate as judge,
        watch_report::WatchReport,
    },
};

fn monitor(mode: Mode, synced_followers: Option<u32>) -> MntrReply {
    MntrReply { mode, version: None, synced_followers, quorum_size: None, connections: None }
}

fn agent(node: &Node) -> RegisteredAgent {
    RegisteredAgent {
        id: format!("S{}", node.number),
        hostname: format!("mesos-{}", node.name()),
        address: Some(Address::new(node.address.to_string(), 5051)),
        active: true,
        deactivated: false,
        version: "1.11.0".to_owned(),
    }
}

fn list(registered: Vec<RegisteredAgent>) -> AgentList {
    AgentList { registered, ..AgentList::default() }
}

fn evaluate(agents: &[Node], answers: &[Answers]) -> Status {
    judge(agents, answers, &BTreeMap::new())
}

fn texts(status: &Status) -> Vec<String> {
    status.problems.iter().map(ToString::to_string).collect()
}

/// Answers of healthy masters. The second one leads everything.
fn healthy_answers(spec: &Spec) -> Vec<Answers> {
    spec.masters()
        .into_iter()
        .map(|node| {
            let leads = node.number == 2;
            Answers {
                zookeeper: Ok(if leads {
                    monitor(Mode::Leader, Some(2))
                } else {
                    monitor(Mode::Follower, None)
                }),
                master: Ok(MasterState { elected: leads, recovered: true }),
                agents: leads.then(|| list(spec.agents().iter().map(agent).collect())),
                gateway: Some(Ok(GatewayAnswer { mesos: true, marathon: true })),
                marathon: Ok(if leads { Ping::Leading } else { Ping::Proxied { via: "x".to_owned() } }),
                watch: WatchReport::default(),
                node,
            }
        })
        .collect()
}

fn only_problem(status: &Status) -> String {
    assert!(!status.healthy);
    assert_eq!(status.problems.len(), 1, "{:?}", status.problems);
    assert_eq!(status.causes(&status.problems), status.problems, "a single problem is never hidden");
    status.problems[0].to_string()
}

#[test]
fn a_cluster_without_problems_is_healthy() {
    let spec = spec(3, 2);
    let status = evaluate(&spec.agents(), &healthy_answers(&spec));
    assert_eq!(status.problems, []);
    assert!(status.healthy);
    assert_eq!(status.leading_master.as_deref(), Some("master-2"));
    assert_eq!(status.leading_marathon.as_deref(), Some("master-2"));
    assert!(status.agents.iter().all(|agent| agent.registered && agent.active));
    let json = serde_json::to_value(&status).unwrap();
    assert_eq!(json["zookeeper"][1]["role"], "leader");
}

#[test]
fn a_lost_master_is_a_problem_though_the_rest_goes_on() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    answers[0].zookeeper = Err(NoAnswer::NotAsked("no route".to_owned()));
    answers[0].master = Err("no route".to_owned());
    answers[0].marathon = Err("no route".to_owned());
    answers[1].zookeeper = Ok(monitor(Mode::Leader, Some(1)));
    let status = evaluate(&spec.agents(), &answers);
    assert!(!status.healthy);
    assert_eq!(status.zookeeper[0].role, ZooKeeperRole::Unreachable);
    assert!(!status.masters[0].answers && !status.marathon[0].answers);
    assert_eq!(status.leading_master.as_deref(), Some("master-2"));
    assert_eq!(status.problems.len(), 4, "{:?}", status.problems);
}

/// Returns the status of three masters, of which the first `count` in the order 1, 3, 2 are frozen.
fn with_frozen_masters(count: usize, absent: &[&str]) -> Status {
    let spec = spec(3, 2);
    let reason = || "timed out".to_owned();
    let mut answers = healthy_answers(&spec);
    answers[1].zookeeper = Ok(monitor(Mode::Leader, Some(1)));
    if count > 1 {
        let last = &mut answers[1];
        last.zookeeper = Ok(monitor(Mode::NotServing, None));
        last.agents = None;
        last.master = Ok(MasterState::default());
        last.marathon = Err(reason());
    }
    for at in [0, 2, 1].into_iter().take(count) {
        let frozen = &mut answers[at];
        // A request to the gateway either times out, or finds no route.
        let gateway = if at == 0 { Ok(GatewayAnswer::default()) } else { Err(reason()) };
        frozen.zookeeper = Err(NoAnswer::NotAsked(reason()));
        frozen.master = Err(reason());
        frozen.marathon = Err(reason());
        frozen.gateway = Some(gateway);
    }
    judge(
        &spec.agents(),
        &answers,
        &absent.iter().map(|node| ((*node).to_owned(), Absence::Stopped)).collect(),
    )
}

fn causes(status: &Status) -> Vec<String> {
    status.causes(&status.problems).iter().map(ToString::to_string).collect()
}

#[test]
fn frozen_masters_are_one_cause() {
    let expected = [
        "master-1 does not answer, although the cloud says that its machine runs",
        "the majority of the masters is missing: 2 of 3 do not answer (master-1, master-3). Applications keep running, but no task can \
         be started or replaced",
        "no master answers, so the cluster's state is unknown: timed out",
    ];
    for (count, cause) in (1..).zip(expected) {
        assert_eq!(causes(&with_frozen_masters(count, &[])), [cause]);
    }
    assert_eq!(causes(&with_frozen_masters(1, &["master-1"])), ["master-1 is stopped"]);
    assert_eq!(causes(&with_frozen_masters(2, &["master-1"])), [expected[1], "master-1 is stopped"]);
    assert_eq!(causes(&with_frozen_masters(3, &["master-1"])), [expected[2], "master-1 is stopped"]);
    let all_stopped = causes(&with_frozen_masters(3, &["master-1", "master-2", "master-3"]));
    assert!(
        all_stopped.len() == 4 && all_stopped[0].starts_with("none of the 3 masters works"),
        "{all_stopped:?}"
    );
}

#[test]
fn a_common_cause_keeps_the_advice_for_lost_masters_and_for_unfinished_set_ups() {
    let mut lost = with_frozen_masters(2, &[]);
    let mut unfinished = lost.clone();
    lost.explain_lost_masters();
    assert!(lost.causes(&lost.problems)[0].next_step().starts_with("most masters and their data are lost"));
    unfinished.explain_unfinished_set_ups(&["master-1".to_owned(), "master-3".to_owned()].into());
    assert_eq!(
        causes(&unfinished),
        ["master-1 was not set up completely", "master-3 was not set up completely"]
    );
}

#[test]
fn a_master_that_answers_has_no_vote_before_it_has_caught_up() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    answers[0].master = Ok(MasterState { elected: false, recovered: false });
    answers[2].zookeeper = Err(NoAnswer::Down("refused".to_owned()));
    let status = evaluate(&spec.agents(), &answers);
    assert!(status.masters[0].answers && !status.masters[0].recovered);
    assert_eq!(status.zookeeper[2].role, ZooKeeperRole::Down);
    assert_eq!(
        texts(&status),
        [
            "ZooKeeper of master-3 does not run: refused",
            "the Mesos master on master-1 has not copied the other masters' state yet",
        ]
    );
    assert!(status.survives_without("master-3").is_err());
}

#[test]
fn missing_and_unexpected_agents_are_named() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    let unexpected = Node { address: [172, 16, 9, 9].into(), ..spec.agents()[1].clone() };
    answers[1].agents = Some(list(vec![agent(&spec.agents()[0]), agent(&unexpected)]));
    let status = evaluate(&spec.agents(), &answers);
    assert_eq!(only_problem(&status), "agent-2 is not registered");
    assert_eq!(status.unexpected_agents, ["mesos-agent-2"]);
}

#[test]
fn a_disconnected_or_deactivated_agent_is_a_problem() {
    let spec = spec(3, 1);
    let mut answers = healthy_answers(&spec);
    let mut gone = agent(&spec.agents()[0]);
    gone.active = false;
    answers[1].agents = Some(list(vec![gone.clone()]));
    assert_eq!(only_problem(&evaluate(&spec.agents(), &answers)), "agent-1 is registered but disconnected");
    gone.deactivated = true;
    answers[1].agents = Some(list(vec![gone]));
    assert_eq!(only_problem(&evaluate(&spec.agents(), &answers)), "agent-1 is deactivated");
}

#[test]
fn a_cluster_without_a_leader_reports_what_is_unknown() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    answers[1].master = Ok(MasterState { elected: false, recovered: true });
    answers[1].agents = None;
    let status = evaluate(&spec.agents(), &answers);
    assert_eq!(status.leading_master, None);
    assert_eq!(texts(&status), ["no Mesos master leads", "no leading master reports the registered agents"]);
}

#[test]
fn two_masters_that_claim_to_lead_are_a_problem() {
    let spec = spec(3, 1);
    let mut answers = healthy_answers(&spec);
    answers[0].master = Ok(MasterState { elected: true, recovered: true });
    let status = evaluate(&spec.agents(), &answers);
    assert_eq!(only_problem(&status), "more than one Mesos master claims to lead: master-1, master-2");
}

#[test]
fn a_server_outside_the_ensemble_or_behind_is_a_problem() {
    let spec = spec(3, 1);
    let mut answers = healthy_answers(&spec);
    answers[0].zookeeper = Ok(monitor(Mode::Standalone, None));
    assert_eq!(
        only_problem(&evaluate(&spec.agents(), &answers)),
        "ZooKeeper of master-1 runs alone, not in the ensemble"
    );
    answers[0].zookeeper = Ok(monitor(Mode::NotServing, None));
    assert_eq!(only_problem(&evaluate(&spec.agents(), &answers)), "ZooKeeper of master-1 has no quorum");
    answers[0].zookeeper = Ok(monitor(Mode::Follower, None));
    answers[1].zookeeper = Ok(monitor(Mode::Leader, Some(1)));
    assert_eq!(
        only_problem(&evaluate(&spec.agents(), &answers)),
        "only 1 of 2 ZooKeeper followers are in sync with master-2"
    );
}

#[test]
fn a_cluster_of_one_master_is_healthy_on_its_own() {
    let spec = spec(1, 1);
    let mut answers = healthy_answers(&spec);
    answers[0].zookeeper = Ok(monitor(Mode::Standalone, None));
    answers[0].master = Ok(MasterState { elected: true, recovered: true });
    answers[0].agents = Some(list(vec![agent(&spec.agents()[0])]));
    answers[0].marathon = Ok(Ping::Leading);
    assert!(evaluate(&spec.agents(), &answers).healthy);
}

#[test]
fn a_node_without_a_running_machine_has_that_problem_only() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    answers[0].zookeeper = Err(NoAnswer::NotAsked("no route".to_owned()));
    answers[0].master = Err("no route".to_owned());
    answers[0].marathon = Err("no route".to_owned());
    answers[0].gateway = None;
    answers[1].agents = Some(list(vec![agent(&spec.agents()[0])]));
    let absent = [("master-1".to_owned(), Absence::Stopped), ("agent-2".to_owned(), Absence::Missing)].into();
    let status = judge(&spec.agents(), &answers, &absent);
    assert_eq!(texts(&status), ["agent-2 has no virtual machine", "master-1 is stopped"]);
    assert!(!status.masters[0].answers && status.survives_without("master-2").is_err());
}

#[test]
fn agents_that_operators_or_masters_took_out_of_service_have_their_own_next_steps() {
    let spec = spec(3, 4);
    let mut answers = healthy_answers(&spec);
    let mut agents = spec.agents().iter().map(agent).collect::<Vec<_>>();
    agents.iter_mut().for_each(|agent| {
        agent.active = false;
        agent.deactivated = true;
    });
    agents.truncate(3);
    let drains = [("S1".to_owned(), Drain::Draining), ("S2".to_owned(), Drain::Drained)].into();
    let recovered = vec![RecoveredAgent { id: "S4".to_owned(), hostname: "mesos-agent-4".to_owned() }];
    answers[1].agents = Some(AgentList { registered: agents, drains, recovered });
    let status = evaluate(&spec.agents(), &answers);
    assert_eq!(
        texts(&status),
        [
            "agent-1 is draining",
            "agent-2 is drained",
            "agent-3 is deactivated",
            "agent-4 has not registered with the new leader yet"
        ]
    );
    assert!(status.problems[2].next_step().contains("REACTIVATE_AGENT for S3"));
    let failing = status.failing_services().into_iter().map(|(node, _)| node).collect::<Vec<_>>();
    assert_eq!(failing, ["agent-4"], "the others stopped working on purpose");
}

#[test]
fn an_interrupted_restore_is_named_in_place_of_the_services_that_it_stopped() {
    let spec = spec(3, 1);
    let mut answers = healthy_answers(&spec);
    for answer in &mut answers {
        answer.zookeeper = Err(NoAnswer::Down("refused".to_owned()));
        answer.master = Err("refused".to_owned());
        answer.marathon = Err("refused".to_owned());
        answer.agents = None;
    }
    let condition = |node: &str| Condition {
        node: node.to_owned(),
        free_mb: 1,
        size_mb: 1,
        clock_ahead_ms: (0, 0),
        agent_id: None,
        certificate_days_left: None,
        unreachable_peers: Vec::new(),
        has_unfinished_restore: node != "master-3",
    };
    let mut status = evaluate(&spec.agents(), &answers);
    status.explain_unfinished_restore(&["master-1", "master-2", "master-3"].map(condition));
    assert_eq!(
        texts(&status)[..3],
        [
            "a restore has stopped the services of master-1, and has not finished",
            "a restore has stopped the services of master-2, and has not finished",
            "ZooKeeper of master-3 does not run: refused",
        ]
    );
    assert!(status.problems[0].next_step().contains("run the same `mesostack restore` again"));
    let mut healthy = evaluate(&spec.agents(), &healthy_answers(&spec));
    healthy.explain_unfinished_restore(&[condition("master-1")]);
    assert!(healthy.healthy && healthy.problems.is_empty(), "only its last step is missing");
}

#[test]
fn the_registry_says_why_an_agent_is_missing() {
    let spec = spec(3, 4);
    let mut answers = healthy_answers(&spec);
    let earlier = RecoveredAgent { id: "S0".to_owned(), hostname: "mesos-agent-4".to_owned() };
    answers[1].agents = Some(AgentList { recovered: vec![earlier], ..list(Vec::new()) });
    let mut status = evaluate(&spec.agents(), &answers);
    assert!(status.misses_agents());
    let condition = |node: &str, id: &str| Condition {
        node: node.to_owned(),
        free_mb: 1,
        size_mb: 1,
        clock_ahead_ms: (0, 0),
        agent_id: Some(id.to_owned()),
        certificate_days_left: None,
        unreachable_peers: Vec::new(),
        has_unfinished_restore: false,
    };
    let conditions = [1, 2, 3, 4].map(|number| condition(&format!("agent-{number}"), &format!("S{number}")));
    let gone = ["S2".to_owned(), "S4".to_owned()].into();
    let registry = Registry { unreachable: ["S1".to_owned()].into(), gone };
    status.explain_missing_agents(&conditions, &registry);
    assert_eq!(
        texts(&status),
        [
            "agent-1 is unreachable for the masters",
            "agent-2 was marked as gone",
            "agent-3 is not registered",
            "agent-4 was marked as gone"
        ]
    );
    let states = status.agents.iter().map(|agent| agent.state).collect::<Vec<_>>();
    assert_eq!(states, [AgentState::Unreachable, AgentState::Gone, AgentState::Missing, AgentState::Gone]);
}

#[test]
fn a_gateway_has_to_find_the_leaders_that_there_are() {
    let spec = spec(3, 1);
    let mut answers = healthy_answers(&spec);
    answers[0].gateway = Some(Err("refused".to_owned()));
    assert_eq!(
        only_problem(&evaluate(&spec.agents(), &answers)),
        "the gateway of master-1 does not answer: refused"
    );
    answers[0].gateway = Some(Ok(GatewayAnswer { mesos: true, marathon: false }));
    assert_eq!(
        only_problem(&evaluate(&spec.agents(), &answers)),
        "the gateway of master-1 does not find the leading Marathon"
    );
    answers[1].marathon = Ok(Ping::NoLeader);
    let without_marathon = texts(&evaluate(&spec.agents(), &answers));
    assert_eq!(without_marathon, ["Marathon of master-2 knows no leader", "no Marathon leads"]);
}

#[test]
fn after_the_loss_of_most_masters_a_recovery_is_the_next_step() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    for answer in &mut answers {
        answer.zookeeper = Err(NoAnswer::NotAsked("no route".to_owned()));
        answer.master = Err("no route".to_owned());
        answer.marathon = Err("no route".to_owned());
        answer.agents = None;
        answer.gateway = None;
    }
    let absent =
        [("agent-1", Absence::Stopped), ("master-2", Absence::Missing), ("master-3", Absence::Missing)];
    let absent = absent.map(|(node, absence)| (node.to_owned(), absence)).into();
    let mut status = judge(&spec.agents(), &answers, &absent);
    let before = texts(&status);
    assert!(!status.has_lost_masters());
    status.explain_lost_masters();
    assert!(status.has_lost_masters());
    assert_eq!(texts(&status), before, "only the next steps change");
    for problem in &status.problems {
        let next_step = problem.next_step();
        let command = if problem.node.as_deref() == Some("agent-1") { "heal" } else { "recover" };
        assert!(next_step.contains(&format!("`mesostack {command}`")), "{problem}: {next_step}");
    }
}

#[test]
fn a_reinstalled_agent_is_named_in_each_state_of_mesos_and_still_counts_as_silent() {
    use crate::Cause::*;
    let spec = spec(3, 1);
    for cause in [AgentMissing, AgentDisconnected, AgentUnreachable, AgentReturning] {
        let mut status = evaluate(&spec.agents(), &healthy_answers(&spec));
        status.problems = vec![crate::Problem::of("agent-1", cause)];
        status.explain_new_root_disks(&["agent-1".to_owned()].into());
        assert_eq!(status.problems, [crate::Problem::of("agent-1", Reinstalled)]);
        assert_eq!(status.silent_nodes(), ["agent-1"].into());
    }
}

#[test]
fn a_reinstalled_master_is_left_to_a_set_up_only_beside_a_majority() {
    let spec = spec(3, 1);
    for (reinstalled, is_named) in [(&[2][..], true), (&[0, 2], false)] {
        let mut answers = healthy_answers(&spec);
        let names = reinstalled.iter().map(|at| format!("master-{}", at + 1)).collect();
        for (at, answer) in answers.iter_mut().enumerate() {
            // A leader without followers stops serving.
            if reinstalled.contains(&at) || !is_named {
                answer.zookeeper = Err(NoAnswer::Down("refused".to_owned()));
            }
        }
        let mut status = evaluate(&spec.agents(), &answers);
        status.explain_new_root_disks(&names);
        assert_eq!(
            status.problems.iter().any(|problem| problem.cause == crate::Cause::Reinstalled),
            is_named
        );
    }
}

#[test]
fn an_interrupted_set_up_is_named_in_place_of_the_services_that_do_not_run_yet() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    answers[1].agents = Some(list(vec![agent(&spec.agents()[0])]));
    answers[2].zookeeper = Err(NoAnswer::Down("refused".to_owned()));
    answers[2].master = Err("refused".to_owned());
    answers[2].marathon = Err("refused".to_owned());
    answers[0].marathon = Err("refused".to_owned());
    let mut status = evaluate(&spec.agents(), &answers);
    status.explain_unfinished_set_ups(&["agent-2", "master-1", "master-3"].map(str::to_owned).into());
    let texts = texts(&status);
    assert_eq!(texts[..2], ["agent-2 was not set up completely", "master-3 was not set up completely"]);
    assert!(texts.contains(&"Marathon of master-1 does not answer: refused".to_owned()), "{texts:?}");
    assert!(
        !texts[2..].iter().any(|text| text.contains("master-3") || text.contains("agent-2")),
        "{texts:?}"
    );
    assert_eq!(status.problems[0].next_step(), "`mesostack apply` continues the set-up");
    assert_eq!(
        ["agent-2", "master-1"].map(|node| status.has_problem(node, &crate::Cause::SetUpUnfinished)),
        [true, false]
    );
}

#[test]
fn an_agent_that_loses_packets_is_named_once_and_an_unknown_address_is_not() {
    let spec = spec(3, 2);
    let mut answers = healthy_answers(&spec);
    for (answer, percent) in answers.iter_mut().zip([48, 51]) {
        let lossy = serde_json::json!({ spec.agents()[1].address.to_string(): percent, "192.0.2.1": 9 });
        answer.watch =
            serde_json::from_value(serde_json::json!({ "refusing": {}, "lossy_agents": lossy })).unwrap();
    }
    assert_eq!(
        only_problem(&evaluate(&spec.agents(), &answers)),
        "agent-2 loses packets: 51 % of its messages to the masters get no answer"
    );
}

#[test]
fn a_master_that_fails_or_refuses_requests_makes_the_cluster_unhealthy() {
    let spec = spec(3, 1);
    let status = |report: &str| {
        let mut answers = healthy_answers(&spec);
        answers[0].watch = serde_json::from_str(report).unwrap();
        evaluate(&spec.agents(), &answers)
    };
    assert!(status(r#"{"refusing": {}, "ingress": {"answers": true, "unreachable_routes": 0}}"#).healthy);
    assert!(status(r#"{"refusing": {}, "lost_percent": 2}"#).healthy);
    for (report, problem) in [
        (
            r#"{"refusing": {}, "ingress": {"answers": false, "unreachable_routes": 0}}"#,
            "the ingress of master-1 does not answer",
        ),
        (
            r#"{"refusing": {}, "ingress": {"answers": true, "unreachable_routes": 2}}"#,
            "the ingress of master-1 reaches no task of 2 of its routes",
        ),
        (
            r#"{"refusing": {"mesos": "it loses packets"}}"#,
            "master-1 refuses connections for Mesos: it loses packets",
        ),
        (
            r#"{"refusing": {}, "lost_percent": 3}"#,
            "master-1 loses packets: 3 % of its messages to the other masters get no answer",
        ),
    ] {
        assert_eq!(only_problem(&status(report)), problem);
    }
}

#[test]
fn a_new_root_disk_is_named_once_in_place_of_its_host_key() {
    use crate::{Cause::*, Problem};
    let spec = spec(3, 2);
    let mut status = evaluate(&spec.agents(), &healthy_answers(&spec));
    let refused = ["agent-1", "agent-2"].map(|node| Problem::of(node, HostKeyChanged));
    let explained =
        |status: &Status| status.explain_refused_logins(refused.to_vec(), &["agent-1".to_owned()].into());
    assert_eq!(explained(&status), [Problem::of("agent-1", Reinstalled), refused[1].clone()]);
    let other_key = vec![Problem::of("agent-1", KeyRefused)];
    assert_eq!(status.explain_refused_logins(other_key.clone(), &["agent-1".to_owned()].into()), other_key);
    status.problems.push(Problem::of("agent-1", Reinstalled));
    assert_eq!(explained(&status), refused[1..]);
    status.zookeeper.clear();
    assert_eq!(explained(&status), refused, "a set-up is not advised without a majority");
}
