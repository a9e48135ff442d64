//! The choice of repairs for any damage: it ends, and never risks the quorum.

use std::{collections::BTreeMap, time::Duration};

use mesostack_config::{Role, majority};
use mesostack_node::{
    Cause, ExitReason, Exits, MasterStatus, Problem, Status, ZooKeeperRole, ZooKeeperStatus,
};
use proptest::prelude::*;
use tokio::time::Instant;

use super::*;

/// Repair that makes a node of the model work again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cure {
    /// No repair, since the node works.
    None,
    Time,
    Restart,
    Start,
    Create,
    Replace,
    /// No repair helps.
    Never,
}

/// A cluster of plain data.
#[derive(Clone, Debug)]
struct Model(BTreeMap<NodeName, Cure>);

impl Model {
    fn new(masters: &[Cure], agents: &[Cure]) -> Self {
        let nodes = |role, cures: &[Cure]| {
            let cures = cures.iter().copied().zip(1..);
            cures.map(move |(cure, number)| (NodeName { role, number }, cure)).collect::<Vec<_>>()
        };
        Self(nodes(Role::Master, masters).into_iter().chain(nodes(Role::Agent, agents)).collect())
    }

    fn faults(&self) -> BTreeMap<NodeName, NodeFault> {
        let fault = |name: &NodeName, cure: &Cure| {
            let unit = if name.role == Role::Master { Unit::ZooKeeper } else { Unit::MesosAgent };
            Some(match cure {
                Cure::None => return None,
                Cure::Time => NodeFault::Recovering([unit].into()),
                Cure::Restart | Cure::Replace | Cure::Never => NodeFault::Services([unit].into()),
                Cure::Start => NodeFault::Stopped,
                Cure::Create => NodeFault::Missing,
            })
        };
        self.0.iter().filter_map(|(name, cure)| Some((*name, fault(name, cure)?))).collect()
    }

    fn serving_masters(&self) -> usize {
        self.masters().filter(|(_, cure)| **cure == Cure::None).count()
    }

    fn masters(&self) -> impl Iterator<Item = (&NodeName, &Cure)> {
        self.0.iter().filter(|(name, _)| name.role == Role::Master)
    }

    fn needed(&self) -> usize {
        usize::from(majority(u16::try_from(self.masters().count()).expect("few")))
    }

    fn status(&self) -> Status {
        let leads = self.serving_masters() >= self.needed();
        let role = |cure: &Cure| match cure {
            Cure::None if leads => ZooKeeperRole::Follower,
            Cure::None => ZooKeeperRole::NotServing,
            Cure::Start | Cure::Create => ZooKeeperRole::Unreachable,
            _ => ZooKeeperRole::Down,
        };
        let zookeeper = self.masters().map(|(name, cure)| (name.to_string(), role(cure)));
        let masters = self.masters().map(|(name, cure)| MasterStatus {
            node: name.to_string(),
            answers: *cure == Cure::None,
            recovered: *cure == Cure::None,
            leading: false,
        });
        Status {
            zookeeper: zookeeper.map(|(node, role)| ZooKeeperStatus { node, role }).collect(),
            masters: masters.collect(),
            leading_master: leads.then(|| "master-1".to_owned()),
            ..Status::default()
        }
    }

    fn apply(&mut self, repair: &Repair) {
        for name in repair.nodes() {
            let cure = self.0.get_mut(&name).expect("a node");
            let helps = match repair {
                Repair::Start(_) => *cure == Cure::Start,
                Repair::Create(_) => *cure == Cure::Create,
                Repair::Restart(_) => matches!(cure, Cure::Restart | Cure::Time),
                Repair::Replace(_) => *cure != Cure::Never,
                Repair::SetUp(..) | Repair::AttachDisks(_) => false,
            };
            if helps {
                *cure = Cure::None;
            }
        }
    }
}

/// Repairs the model until nothing more is chosen. Checks each repair.
fn heal(model: &mut Model) -> Result<(Vec<Repair>, Next), TestCaseError> {
    heal_with(model, &[])
}

/// Repairs a model whose status always has these further problems.
fn heal_with(model: &mut Model, problems: &[Problem]) -> Result<(Vec<Repair>, Next), TestCaseError> {
    let mut history = History::default();
    let mut now = Instant::now();
    let mut repairs = Vec::new();
    for _ in 0..10_000 {
        let faults = model.faults();
        let mut status = model.status();
        status.add_problems(problems.to_vec());
        history.observe(&faults, now);
        match next(&Case { ailing: &faults, status: &status }, &history, now) {
            Next::Repair(repair) => {
                let nodes = repair.nodes();
                prop_assert!(
                    nodes.iter().all(|name| faults.contains_key(name)),
                    "{repair} of nodes that work"
                );
                let masters = nodes.iter().filter(|name| name.role == Role::Master).count();
                prop_assert!(
                    masters <= 1 || matches!(repair, Repair::Start(_)),
                    "two masters at once: {repair}"
                );
                if let (Repair::Replace(_), 1) = (&repair, masters) {
                    prop_assert!(model.serving_masters() >= model.needed(), "{repair} without a quorum");
                }
                history.note(&repair, now);
                model.apply(&repair);
                repairs.push(repair);
            }
            Next::Wait(_) => {}
            ended => return Ok((repairs, ended)),
        }
        now += Duration::from_secs(5);
    }
    Err(TestCaseError::fail(format!("it does not end: {model:?}")))
}

fn cures() -> impl Strategy<Value = Cure> {
    use Cure::*;
    prop_oneof![4 => Just(None), 3 => prop::sample::select(vec![Time, Restart, Start, Create, Replace, Never])]
}

proptest! {
    #[test]
    fn any_damage_is_repaired_or_given_up_without_risk_for_the_quorum(
        masters in prop::collection::vec(cures(), 1..6), agents in prop::collection::vec(cures(), 0..6),
    ) {
        let mut model = Model::new(&masters, &agents);
        let damaged = model.faults().len();
        let (repairs, ended) = heal(&mut model)?;
        prop_assert!(repairs.len() <= damaged * 5, "{} repairs of {damaged} nodes", repairs.len());
        prop_assert_eq!(ended == Next::Nothing, model.faults().is_empty());
        let curable = |cures: &[Cure]| !cures.contains(&Cure::Never) && !cures.contains(&Cure::Replace);
        if curable(&masters) && curable(&agents) {
            prop_assert!(model.faults().is_empty(), "{model:?} after {repairs:?}");
        }
    }
}

fn texts(repairs: &[Repair]) -> Vec<String> {
    repairs.iter().map(ToString::to_string).collect()
}

#[test]
fn a_healthy_cluster_is_not_repaired() {
    let (repairs, ended) = heal(&mut Model::new(&[Cure::None; 3], &[Cure::None; 3])).unwrap();
    assert_eq!((repairs, ended), (Vec::new(), Next::Nothing));
}

#[test]
fn the_steps_are_shown_in_their_order() {
    let model = Model::new(
        &[Cure::Restart, Cure::None, Cure::Create, Cure::None, Cure::None],
        &[Cure::Create, Cure::Restart, Cure::Start, Cure::Create],
    );
    let (repairs, given_up) = steps(&Case { ailing: &model.faults(), status: &model.status() });
    assert_eq!(
        texts(&repairs),
        [
            "start agent-3: stopped",
            "restart zookeeper.service on master-1",
            "create master-3 again: no virtual machine",
            "create agent-1, agent-4 again: no virtual machine",
            "restart mesos-agent.service on agent-2",
        ]
    );
    assert!(given_up.is_empty());
}

#[test]
fn a_node_that_stays_broken_is_replaced_once_and_then_given_up() {
    let mut model = Model::new(&[Cure::None; 3], &[Cure::Never, Cure::Replace]);
    let (repairs, ended) = heal(&mut model).unwrap();
    let replaced = repairs.iter().filter(|repair| matches!(repair, Repair::Replace(_))).count();
    assert_eq!(replaced, 2, "{repairs:?}");
    let Next::GivenUp(nodes) = ended else { panic!("{ended:?}") };
    let reasons = nodes.iter().map(|(name, reason)| format!("{name}: {reason}")).collect::<Vec<_>>();
    assert_eq!(reasons, ["agent-1: it is still broken with a new machine"]);
}

#[test]
fn no_master_is_replaced_for_a_cause_that_a_new_master_would_copy() {
    // The model's broken master lacks ZooKeeper.
    for (unit, reason, is_replaced) in [
        (Unit::ZooKeeper, ExitReason::Unknown, true),
        (Unit::ZooKeeper, ExitReason::FullHeap, false),
        (Unit::ZooKeeper, ExitReason::OnSeveralMasters, false),
        (Unit::Marathon, ExitReason::FullHeap, true),
    ] {
        let exits = Exits { unit: unit.name().to_owned(), count: 3, minutes: 3, log_line: None, reason };
        let problem = Problem { node: Some("master-1".to_owned()), cause: Cause::KeepsExiting(exits) };
        let mut model = Model::new(&[Cure::Never, Cure::None, Cure::None], &[]);
        let (repairs, ended) = heal_with(&mut model, &[problem]).unwrap();
        assert_eq!(
            repairs.iter().any(|repair| matches!(repair, Repair::Replace(_))),
            is_replaced,
            "{reason:?}"
        );
        assert!(matches!(ended, Next::GivenUp(_)), "{ended:?}");
    }
}

#[test]
fn a_zookeeper_that_exits_on_several_masters_explains_the_daemons_that_need_it() {
    let unit = Unit::ZooKeeper.name().to_owned();
    let exits = Exits { unit, count: 3, minutes: 3, log_line: None, reason: ExitReason::OnSeveralMasters };
    let mut status = Status::default();
    status.add_problems(vec![Problem::of("master-1", Cause::KeepsExiting(exits))]);
    for (other, may_replace) in [(Unit::Marathon, false), (Unit::MesosMaster, false), (Unit::Gateway, true)] {
        let fault = NodeFault::Services([Unit::ZooKeeper, other].into());
        assert_eq!(choice::check_cause_is_not_shared(&status, &fault).is_ok(), may_replace, "{other:?}");
    }
}

#[test]
fn new_machines_that_do_not_help_are_not_made_for_all_agents() {
    let mut model = Model::new(&[Cure::None; 3], &[Cure::Never; 40]);
    let (repairs, _) = heal(&mut model).unwrap();
    assert_eq!(repairs.iter().filter(|repair| matches!(repair, Repair::Replace(_))).count(), 2);
}

#[test]
fn nothing_is_repaired_while_no_master_can_be_reached() {
    let model = Model::new(&[Cure::Restart; 3], &[Cure::None; 2]);
    let mut status = model.status();
    status.zookeeper.iter_mut().for_each(|server| server.role = ZooKeeperRole::Unreachable);
    let history = History::default();
    let now = Instant::now();
    let chosen = next(&Case { ailing: &model.faults(), status: &status }, &history, now);
    assert_eq!(chosen, Next::Wait("no master can be reached from here".to_owned()));
}

#[test]
fn a_watching_run_lets_a_change_of_leader_pass() {
    let model = Model::new(&[Cure::Restart, Cure::None, Cure::None], &[]);
    let faults = model.faults();
    let status = model.status();
    let mut history = History::with_patience(Duration::from_secs(20));
    let now = Instant::now();
    let mut next_at = |seconds| {
        let now = now + Duration::from_secs(seconds);
        history.observe(&faults, now);
        next(&Case { ailing: &faults, status: &status }, &history, now)
    };
    assert!(matches!(next_at(0), Next::Wait(_)) && matches!(next_at(15), Next::Wait(_)));
    assert!(matches!(next_at(20), Next::Repair(Repair::Restart(_))));
}

#[test]
fn nothing_is_repaired_before_an_interrupted_restore_is_continued() {
    let faults = Model::new(&[Cure::Restart; 3], &[Cure::Create]).faults();
    let problems = vec![Problem::of("master-1", Cause::RestoreUnfinished)];
    let status = Status { problems, ..Status::default() };
    let Next::GivenUp(reasons) =
        next(&Case { ailing: &faults, status: &status }, &History::default(), Instant::now())
    else {
        panic!("a repair");
    };
    assert!(reasons.len() == 4 && reasons.values().all(|reason| reason.contains("mesostack restore")));
}

#[test]
fn nothing_is_repaired_after_the_loss_of_most_masters() {
    let model = Model::new(&[Cure::Replace, Cure::Create, Cure::Create], &[Cure::Start]);
    let mut status = model.status();
    status.problems = vec![Problem::of("master-2", Cause::MachineMissing)];
    status.explain_lost_masters();
    let case = Case { ailing: &model.faults(), status: &status };
    let Next::GivenUp(reasons) = next(&case, &History::default(), Instant::now()) else { panic!("a repair") };
    assert!(reasons.len() == 4 && reasons.values().all(|reason| reason.contains("`mesostack recover`")));
    assert_eq!(steps(&case), (Vec::new(), reasons));
}

#[test]
fn an_interrupted_set_up_is_left_to_apply() {
    let status = Model::new(&[Cure::None; 3], &[]).status();
    let history = History::default();
    let faults = [("agent-6".parse().unwrap(), NodeFault::NotSetUp)].into();
    let Next::GivenUp(reasons) = next(&Case { ailing: &faults, status: &status }, &history, Instant::now())
    else {
        panic!("a repair");
    };
    assert!(reasons.len() == 1 && reasons.values().all(|reason| reason.contains("`mesostack apply`")));
}

#[test]
fn a_refused_set_up_of_a_working_master_is_not_tried_again_at_once() {
    use mesostack_node::{Cause, Problem};
    let status =
        Status { problems: vec![Problem::of("master-1", Cause::LoginsOutdated)], ..Status::default() };
    let faults = BTreeMap::new();
    let mut history = History::default();
    let now = Instant::now();
    let case = Case { ailing: &faults, status: &status };
    let repair = Repair::SetUp("master-1".parse().unwrap(), SetUpReason::OutdatedLogins);
    assert_eq!(next(&case, &history, now), Next::Repair(repair.clone()));
    history.refuse(&repair, "an obstacle", now);
    history.observe(&faults, now);
    assert_eq!(next(&case, &history, now), Next::Nothing);
}

#[test]
fn a_node_with_a_new_root_disk_gets_a_restart_if_its_set_up_is_refused() {
    let model = Model::new(&[Cure::None; 3], &[Cure::Restart]);
    let status = Status { problems: vec![Problem::of("agent-1", Cause::Reinstalled)], ..model.status() };
    let case = Case { ailing: &model.faults(), status: &status };
    let mut history = History::default();
    let now = Instant::now();
    let set_up = Repair::SetUp("agent-1".parse().unwrap(), SetUpReason::NewRootDisk);
    assert_eq!(next(&case, &history, now), Next::Repair(set_up.clone()));
    history.refuse(&set_up, "an obstacle", now);
    assert!(matches!(next(&case, &history, now), Next::Repair(Repair::Restart(_))));
}
