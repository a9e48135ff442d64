//! Choice of the next repair.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{NodeName, Role};
use mesostack_node::{Cause, ExitReason, Exits, Problem, Status, Unit, ZooKeeperRole};
use tokio::time::Instant;

use super::{History, NodeFault, Repair, SetUpReason};

/// Largest number of restarts before a node counts as broken.
const MAX_RESTARTS: u32 = 2;
/// Largest number of attempts to start or create a machine.
const MAX_MACHINES: u32 = 2;
/// Number of nodes that stay broken with a new machine, after which no other node gets one. The cause is elsewhere then.
const MAX_FAILED_REPLACEMENTS: usize = 2;

/// Reason for leaving a cluster alone that has lost most masters with their data.
pub(crate) const LOST_MASTERS: &str =
    "most masters and their data are lost: `mesostack recover` creates new masters";

/// Input of the choice.
#[derive(Clone, Copy, Debug)]
pub struct Case<'a> {
    pub ailing: &'a BTreeMap<NodeName, NodeFault>,
    pub status: &'a Status,
}

/// Next action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// All nodes work.
    Nothing,
    /// Waits, for this reason.
    Wait(String),
    Repair(Repair),
    /// Broken nodes for which no repair is left, with the reasons.
    GivenUp(BTreeMap<NodeName, String>),
}

/// Chooses the next repair.
///
/// Does nothing after the loss of most masters, and while the last repaired nodes recover. Starts what does not run first,
/// masters before agents.
/// A machine is replaced only after restarts did not help: one at a time, and a master only if the quorum survives.
pub fn next(case: &Case<'_>, history: &History, now: Instant) -> Next {
    let Case { ailing: faults, status } = *case;
    let outdated = status.problems.iter().filter(|problem| problem.cause == Cause::LoginsOutdated);
    let mut outdated = outdated.filter_map(Problem::node_name);
    let is_due = |name: &NodeName| !history.attempts(*name).set_ups.contains(&SetUpReason::OutdatedLogins);
    // A master is set up only while all masters work. A start or a new machine sets it up too.
    if all_masters_work(case)
        && let Some(name) = outdated.find(is_due)
    {
        return Next::Repair(Repair::SetUp(name, SetUpReason::OutdatedLogins));
    }
    if faults.is_empty() {
        // Services that are no daemons come last, get one attempt, and are no reason for a new machine.
        let stopped = status.with_stopped_services().filter(|name| !history.attempts(*name).started_services);
        let stopped = stopped.map(|name| (name, BTreeSet::new())).collect::<BTreeMap<_, _>>();
        return if stopped.is_empty() { Next::Nothing } else { Next::Repair(Repair::Restart(stopped)) };
    }
    if status.has_unfinished_restore() {
        let reason =
            "a restore has not finished: if it was interrupted, run the same `mesostack restore` again";
        return Next::GivenUp(faults.keys().map(|name| (*name, reason.to_owned())).collect());
    }
    if status.has_lost_masters() {
        return Next::GivenUp(faults.keys().map(|name| (*name, LOST_MASTERS.to_owned())).collect());
    }
    let changing = faults.iter().find(|(_, fault)| **fault == NodeFault::Changing);
    if let Some((name, _)) = changing {
        return Next::Wait(format!("the cloud is changing the machine of {name}"));
    }
    let is_allowed = |name: NodeName| history.refusal(name, now).is_none();
    let settling = faults.keys().find(|name| is_allowed(**name) && history.is_settling(**name, now));
    if let Some(name) = settling {
        return Next::Wait(format!("{name} gets time to recover"));
    }
    repair_without_replacement(case, history, now).unwrap_or_else(|| replacement(case, history, now))
}

fn all_masters_work(case: &Case<'_>) -> bool {
    case.ailing.keys().all(|name| name.role == Role::Agent)
}

/// Chooses a start, a set-up, a restart or a creation, or the wait before such a repair. Returns `None` if no such repair is left.
fn repair_without_replacement(case: &Case<'_>, history: &History, now: Instant) -> Option<Next> {
    let Case { ailing: faults, status } = *case;
    let is_allowed = |name: NodeName| history.refusal(name, now).is_none();
    let has_attempts = |name: NodeName| is_allowed(name) && history.attempts(name).machines < MAX_MACHINES;
    let stopped = nodes(faults, |name, fault| *fault == NodeFault::Stopped && has_attempts(name));
    if !stopped.is_empty() {
        return Some(Next::Repair(Repair::Start(stopped)));
    }
    let detached = nodes(faults, |name, fault| *fault == NodeFault::DiskDetached && has_attempts(name));
    if !detached.is_empty() {
        return Some(Next::Repair(Repair::AttachDisks(detached)));
    }
    if is_cut_off(case) {
        return Some(Next::Wait("no master can be reached from here".to_owned()));
    }
    let mut restarts =
        services(faults, |name, fault| is_allowed(name) && !history.may_recover(name, fault, now));
    // A reinstalled machine has no services to restart.
    let needs_set_up = |name: &&NodeName| {
        status.has_problem(&name.to_string(), &Cause::Reinstalled)
            && !history.attempts(**name).set_ups.contains(&SetUpReason::NewRootDisk)
    };
    if let Some(name) = restarts.keys().find(needs_set_up) {
        return Some(Next::Repair(Repair::SetUp(*name, SetUpReason::NewRootDisk)));
    }
    restarts.retain(|name, _| history.attempts(*name).restarts < MAX_RESTARTS);
    let (masters, agents): (BTreeMap<_, _>, BTreeMap<_, _>) =
        restarts.into_iter().partition(|(name, _)| name.role == Role::Master);
    if let Some(master) = masters.into_iter().next() {
        return Some(Next::Repair(Repair::Restart([master].into())));
    }
    let missing = nodes(faults, |name, fault| *fault == NodeFault::Missing && has_attempts(name));
    let (masters, missing): (BTreeSet<_>, BTreeSet<_>) =
        missing.into_iter().partition(|name| name.role == Role::Master);
    if let Some(master) = masters.into_iter().next() {
        return Some(Next::Repair(Repair::Create([master].into())));
    }
    let leads = status.leading_master.is_some();
    if !missing.is_empty() && leads {
        return Some(Next::Repair(Repair::Create(missing)));
    }
    if !leads && all_masters_work(case) {
        return Some(Next::Wait("the masters have to elect a leader".to_owned()));
    }
    if !agents.is_empty() {
        return Some(Next::Repair(Repair::Restart(agents)));
    }
    None
}

/// Chooses the first node that may get a new machine. Otherwise waits for a node that may recover, or gives up.
fn replacement(case: &Case<'_>, history: &History, now: Instant) -> Next {
    let mut given_up = BTreeMap::new();
    let mut waiting = None;
    for (name, fault) in case.ailing {
        if history.may_recover(*name, fault, now) {
            waiting.get_or_insert(*name);
            continue;
        }
        match may_replace(case, history, now, *name, fault) {
            Ok(()) => return Next::Repair(Repair::Replace(*name)),
            Err(reason) => {
                given_up.insert(*name, reason);
            }
        }
    }
    match waiting {
        Some(name) => Next::Wait(format!("{name} may recover by itself")),
        None => Next::GivenUp(given_up),
    }
}

/// Returns the repairs in their order, if each of them helps at once.
pub fn steps(case: &Case<'_>) -> (Vec<Repair>, BTreeMap<NodeName, String>) {
    let mut faults = case.ailing.clone();
    faults.retain(|_, fault| !matches!(fault, NodeFault::Changing | NodeFault::Recovering(_)));
    let mut history = History::default();
    let now = Instant::now();
    let mut repairs = Vec::new();
    loop {
        match next(&Case { ailing: &faults, status: case.status }, &history, now) {
            Next::Repair(repair) => {
                faults.retain(|name, _| !repair.nodes().contains(name));
                history.note(&repair, now);
                repairs.push(repair);
            }
            Next::GivenUp(reasons) => return (repairs, reasons),
            Next::Wait(reason) => {
                return (repairs, faults.into_keys().map(|name| (name, reason.clone())).collect());
            }
            Next::Nothing => return (repairs, BTreeMap::new()),
        }
    }
}

fn nodes(
    faults: &BTreeMap<NodeName, NodeFault>,
    judge: impl Fn(NodeName, &NodeFault) -> bool,
) -> BTreeSet<NodeName> {
    faults.iter().filter(|(name, fault)| judge(**name, fault)).map(|(name, _)| *name).collect()
}

fn services(
    faults: &BTreeMap<NodeName, NodeFault>,
    judge: impl Fn(NodeName, &NodeFault) -> bool,
) -> BTreeMap<NodeName, BTreeSet<Unit>> {
    let broken = faults.iter().filter(|(name, fault)| judge(**name, fault));
    let broken = broken.filter_map(|(name, fault)| match fault {
        NodeFault::Services(units) | NodeFault::Recovering(units) => Some((*name, units.clone())),
        _ => None,
    });
    broken.collect()
}

/// Returns true if no running master answers anything. The connection from here is broken then, or all masters are: in
/// both cases a repair of single nodes does harm.
fn is_cut_off(Case { ailing: faults, status }: &Case<'_>) -> bool {
    let runs = |node: &str| {
        let name = node.parse().ok();
        name.and_then(|name: NodeName| faults.get(&name))
            .is_none_or(|fault| !matches!(fault, NodeFault::Missing | NodeFault::Stopped))
    };
    let mut running = status.zookeeper.iter().filter(|server| runs(&server.node)).peekable();
    running.peek().is_some()
        && running.all(|server| {
            let answers = status.masters.iter().any(|master| master.node == server.node && master.answers);
            server.role == ZooKeeperRole::Unreachable && !answers
        })
}

/// Checks that the cause of a master's fault can lie on its machine. A new master would copy the data that all masters share.
pub(super) fn check_cause_is_not_shared(status: &Status, fault: &NodeFault) -> Result<(), String> {
    let (NodeFault::Services(units) | NodeFault::Recovering(units)) = fault else { return Ok(()) };
    let explains = |exits: &Exits, unit: &Unit| {
        let needs_zookeeper = matches!(unit, Unit::MesosMaster | Unit::Marathon);
        exits.unit == unit.name() || (needs_zookeeper && exits.unit == Unit::ZooKeeper.name())
    };
    let mut shared = status.exiting_services().filter(|exits| exits.reason.is_in_shared_data());
    if let Some(exits) = shared.find(|exits| units.iter().any(|unit| explains(exits, unit))) {
        return Err(format!(
            "{} exits for the data that all masters share: `mesostack status` has the next step",
            exits.unit
        ));
    }
    let exits_elsewhere = |unit: &Unit| {
        status
            .exiting_services()
            .any(|exits| explains(exits, unit) && exits.reason == ExitReason::OnSeveralMasters)
    };
    if units.iter().all(exits_elsewhere) {
        return Err(
            "the same service keeps exiting on several masters: `mesostack status` has its last error"
                .to_owned(),
        );
    }
    Ok(())
}

/// Checks whether a node that stays broken may get a new machine.
///
/// # Errors
/// The reason why not.
fn may_replace(
    Case { ailing: faults, status }: &Case<'_>,
    history: &History,
    now: Instant,
    name: NodeName,
    fault: &NodeFault,
) -> Result<(), String> {
    if let Some(reason) = history.refusal(name, now) {
        return Err(reason.to_owned());
    }
    let attempts = history.attempts(name);
    if attempts.replacements > 0 {
        return Err("it is still broken with a new machine".to_owned());
    }
    match fault {
        NodeFault::Missing if attempts.machines < MAX_MACHINES => {
            return Err("no master leads, so a new agent could not register".to_owned());
        }
        NodeFault::Missing | NodeFault::Stopped => return Err("its machine does not start".to_owned()),
        NodeFault::DiskDetached => return Err("its data disk could not be attached".to_owned()),
        // Only a repair of this run may have created it. An interrupted `apply` continues with the same machine.
        NodeFault::NotSetUp if attempts.machines == 0 => {
            return Err("it was not set up completely: `mesostack apply` continues the set-up".to_owned());
        }
        _ => {}
    }
    let failed = faults.keys().filter(|name| history.attempts(**name).replacements > 0).count();
    if failed >= MAX_FAILED_REPLACEMENTS {
        return Err("new machines did not help other nodes either".to_owned());
    }
    if name.role == Role::Master {
        check_cause_is_not_shared(status, fault)?;
        return status.survives_without(&name.to_string());
    }
    match status.leading_master {
        Some(_) => Ok(()),
        None => Err("no master leads, so it could not be drained".to_owned()),
    }
}
