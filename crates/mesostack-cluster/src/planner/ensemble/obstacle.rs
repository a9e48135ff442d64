//! The texts of the obstacles to changes of the masters.

use std::collections::BTreeSet;

use mesostack_config::NodeName;
use mesostack_node::LOST_MASTERS_HELP;

use crate::state::Obstacle;

const KEY: &str = "cluster.masters";
const REPLACEMENT_HELP: &str = "a master can be replaced only while the other masters work: `mesostack apply` repairs \
     missing masters, and `mesostack plan` shows what else is needed";

/// The reason why the masters cannot change. Lists have the numbers of masters, and `from` is their present count.
#[derive(Debug, thiserror::Error)]
pub(super) enum EnsembleObstacle {
    #[error(
        "{} of {} masters and their data are lost ({}): new masters without data could elect a leader \
         among themselves, {left}",
        usize::from(*.masters) - .holders.len(), .masters, names(.gone), left = effect_on_data(.holders)
    )]
    LostMajority { masters: u16, gone: BTreeSet<u16>, holders: BTreeSet<u16> },
    #[error("{}: masters can be added only while all existing ones serve", not_serving(.absent))]
    GrowthWithAbsent { absent: Vec<u16>, from: u16 },
    #[error("{new} cannot be configured, so it cannot be added")]
    NewMasterBlocked { new: NodeName },
    #[error("{}: masters can be added only while all existing ones serve", not_manageable(.blocked))]
    GrowthWithBlocked { blocked: Vec<u16>, from: u16 },
    #[error("{replaced} and {other} cannot be replaced at the same time")]
    TwoReplacements { replaced: NodeName, other: NodeName },
    #[error("{replaced} is the only master: its data would be lost")]
    ReplacesOnlyMaster { replaced: NodeName },
    #[error("{replaced} is one of two masters: the quorum needs both")]
    ReplacesOneOfTwo { replaced: NodeName },
    #[error("{}: without {replaced} the quorum could be lost", not_serving(.absent))]
    ReplacementWithAbsent { replaced: NodeName, absent: Vec<u16> },
    #[error("{}: without {replaced} the quorum could be lost", not_manageable(.blocked))]
    ReplacementWithBlocked { replaced: NodeName, blocked: Vec<u16> },
    #[error("masters are being added: {replaced} can be replaced afterwards")]
    ReplacementDuringGrowth { replaced: NodeName },
    #[error("masters are being removed, and none can be replaced meanwhile")]
    ReplacementDuringRemoval,
    #[error("an earlier run began to remove {master}, and the removal cannot be undone")]
    RemovalHasBegun { master: NodeName },
    #[error("{}: masters can be removed only while all others serve", not_serving(.absent))]
    RemovalWithAbsent { absent: Vec<u16>, from: u16 },
    #[error(
        "{}: masters can be removed only while mesostack manages all of them",
        not_manageable(.unmanageable)
    )]
    RemovalWithUnmanageable { unmanageable: Vec<u16>, from: u16 },
}

impl From<EnsembleObstacle> for Obstacle {
    fn from(obstacle: EnsembleObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            EnsembleObstacle::LostMajority { .. } => {
                Self::new("cluster", message).with_help(LOST_MASTERS_HELP)
            }
            EnsembleObstacle::GrowthWithAbsent { from, .. } => Self::new(KEY, message).with_help(format!(
                "run `mesostack apply` with `masters = {from}` first, to repair the existing masters"
            )),
            EnsembleObstacle::NewMasterBlocked { .. } => Self::new(KEY, message).with_help(
                "the new master has no data yet: destroy its machine in the cloud, and `mesostack apply` \
                 creates the master again",
            ),
            EnsembleObstacle::GrowthWithBlocked { from, .. } => Self::new(KEY, message).with_help(format!(
                "set `masters = {from}` in the file: `mesostack plan` then shows the reason and the \
                 remedy"
            )),
            EnsembleObstacle::TwoReplacements { .. } => {
                Self::new(KEY, message).with_help("replace one after the other")
            }
            EnsembleObstacle::ReplacesOnlyMaster { .. } => {
                Self::new(KEY, message).with_help(REPLACEMENT_HELP)
            }
            EnsembleObstacle::ReplacesOneOfTwo { .. } => Self::new(KEY, message).with_help(REPLACEMENT_HELP),
            EnsembleObstacle::ReplacementWithAbsent { .. } => {
                Self::new(KEY, message).with_help(REPLACEMENT_HELP)
            }
            EnsembleObstacle::ReplacementWithBlocked { .. } => {
                Self::new(KEY, message).with_help(REPLACEMENT_HELP)
            }
            EnsembleObstacle::ReplacementDuringGrowth { .. } => {
                Self::new(KEY, message).with_help(REPLACEMENT_HELP)
            }
            EnsembleObstacle::ReplacementDuringRemoval => {
                Self::new(KEY, message).with_help("run `mesostack apply` first")
            }
            EnsembleObstacle::RemovalHasBegun { master } => Self::new(KEY, message).with_help(format!(
                "run `mesostack apply` with `masters = {}` first, to complete the removal",
                master.number - 1
            )),
            EnsembleObstacle::RemovalWithAbsent { from, .. } => Self::new(KEY, message).with_help(format!(
                "run `mesostack apply` with `masters = {from}` first, to repair the existing masters"
            )),
            EnsembleObstacle::RemovalWithUnmanageable { from, .. } => Self::new(KEY, message).with_help(
                format!("set `masters = {from}`: `mesostack plan` then shows the reason and the remedy"),
            ),
        }
    }
}

fn names<'a>(masters: impl IntoIterator<Item = &'a u16>) -> String {
    masters.into_iter().map(|number| NodeName::master(*number).to_string()).collect::<Vec<_>>().join(", ")
}

fn effect_on_data(holders: &BTreeSet<u16>) -> String {
    if holders.is_empty() {
        "and no master has the data".to_owned()
    } else {
        format!("and {} would adopt their empty data", names(holders))
    }
}

fn not_serving(masters: &[u16]) -> String {
    let do_not = if masters.len() == 1 { "does not" } else { "do not" };
    format!("{} {do_not} serve", names(masters))
}

fn not_manageable(masters: &[u16]) -> String {
    format!("{} cannot be configured", names(masters))
}
