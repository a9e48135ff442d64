//! A year of a cluster that cron looks after, while operators change the cluster, runs are killed, and machines and disks are lost.
//!
//! `calendar` draws the events, and `world` carries them out. After each command, `data`, `applications`, `access`, `storage`, `scaling` and `advice`
//! check their rules. The year ends with `lost_zone`.
//! `MESOSTACK_YEARS` sets the number of years, and `MESOSTACK_SEED` the first seed. With `MESOSTACK_NO_SHRINKING`, a failure
//! prints its whole sequence at once.

mod access;
mod advice;
mod applications;
mod calendar;
mod cloud;
mod coverage;
mod data;
mod event;
mod faults;
mod file;
mod lost_zone;
mod program;
mod scaling;
mod sequences;
mod storage;
mod world;

use std::panic::AssertUnwindSafe;

use futures::FutureExt;

use self::{event::Event, world::World};
use crate::{
    counts::note,
    sample::{environment_number, is_long, seed},
    shared_network::Filtering,
};

/// A promise that holds after each command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    LastCopyEndsOnlyOnRequest,
    DiskKeepsSnapshotToReturnTo,
    RestoreBringsChosenData,
    RestoreLeavesNothingBehind,
    BackupIsWhole,
    BackupAwaitsRunInRepository,
    NoVolumeIsUnsavedWithoutFinding,
    NoTaskEndsDuringSnapshot,
    KeptSnapshotsStay,
    NoMoreAccess,
    NoFewerPolicies,
    NoFewerAgents,
    SizeFollowsLoad,
    SteadyLoadKeepsSize,
    ProtectedClusterStays,
    AdviceLeadsToHealth,
    NothingPanics,
}

#[derive(Debug)]
struct Violation {
    rule: Rule,
    text: String,
}

type Checked = Result<(), Violation>;

impl Rule {
    fn broken(self, text: impl Into<String>) -> Checked {
        Err(Violation { rule: self, text: text.into() })
    }
}

/// A violation, with the events that have led to it.
struct Failure {
    violation: Violation,
    events: Vec<Event>,
    log: String,
}

/// Carries out the events on a new cluster, in the zone of a seed, and in an isolated network unless `shared` is given.
async fn play(seed: u64, shared: Option<Filtering>, events: &[Event]) -> Result<World, Failure> {
    let mut world = World::new(calendar::zone(seed), shared).await;
    for (index, event) in events.iter().enumerate() {
        let checked = AssertUnwindSafe(world.handle(event).boxed_local()).catch_unwind().await;
        if let Err(violation) = checked.unwrap_or_else(|_| Rule::NothingPanics.broken("see the panic above"))
        {
            return Err(Failure { violation, events: events[..=index].to_vec(), log: world.log });
        }
    }
    Ok(world)
}

/// Leaves out events as long as the same rule is broken. No single event of the result can be left out.
async fn shrink(seed: u64, shared: Option<Filtering>, mut failure: Failure) -> Failure {
    let mut length = failure.events.len().div_ceil(2);
    loop {
        let before = failure.events.len();
        let mut first = 0;
        while first + length < failure.events.len() {
            let mut fewer = failure.events.clone();
            fewer.drain(first..first + length);
            match play(seed, shared, &fewer).await {
                Err(shorter) if shorter.violation.rule == failure.violation.rule => failure = shorter,
                _ => first += length,
            }
        }
        if length == 1 && failure.events.len() == before {
            return failure;
        }
        length = length.div_ceil(2);
    }
}

impl Failure {
    fn text(&self) -> String {
        format!("{}\nbroken rule: {:?}: {}", self.log.trim_end(), self.violation.rule, self.violation.text)
    }
}

#[tokio::test(start_paused = true)]
async fn a_year_with_cron_loses_no_data_and_lets_nobody_back_in() {
    play_years(|_| None).await;
}

#[tokio::test(start_paused = true)]
async fn a_year_in_a_shared_network_loses_no_data_and_lets_nobody_back_in() {
    play_years(|seed| Some(if seed % 3 == 0 { Filtering::None } else { Filtering::SecurityGroups })).await;
}

async fn play_years(network_of: fn(u64) -> Option<Filtering>) {
    let years = environment_number("MESOSTACK_YEARS").unwrap_or(if is_long() { 20 } else { 1 });
    for seed in seed()..seed() + years {
        let shared = network_of(seed);
        match play(seed, shared, &calendar::year(seed)).await {
            Ok(mut world) => {
                note("commands in years with cron", world.commands);
                world.return_in_another_zone(seed, shared).boxed_local().await;
            }
            Err(failure) if std::env::var_os("MESOSTACK_NO_SHRINKING").is_some() => {
                panic!("seed {seed}:\n{}", failure.text())
            }
            Err(failure) => panic!("seed {seed}:\n{}", shrink(seed, shared, failure).await.text()),
        }
    }
    note("years with cron", years);
}
