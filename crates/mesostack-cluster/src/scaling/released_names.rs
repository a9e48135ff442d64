//! The released form of the decision, whose load has no details for the forecast of placement.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use mesostack_config::NodeName;
use mesostack_node::{DetailedLoad, Load, placement::Details};

use super::{Decision, DetailedSituation};
use crate::{desired::Desired, state::Observed};

/// Input of [`decide`]. [`DetailedSituation`] describes the fields.
#[derive(Clone, Copy, Debug)]
pub struct Situation<'a> {
    pub desired: &'a Desired,
    pub observed: &'a Observed,
    pub load: Option<&'a Load>,
    pub unneeded_for: &'a BTreeMap<NodeName, Duration>,
    pub now: Timestamp,
}

/// Calls [`Decision::of`].
pub fn decide(situation: &Situation<'_>) -> Decision {
    let Situation { desired, observed, load, unneeded_for, now } = *situation;
    let load = load.map(|load| DetailedLoad { load: load.clone(), details: Details::default() });
    Decision::of(&DetailedSituation { desired, observed, load: load.as_ref(), unneeded_for, now })
}
