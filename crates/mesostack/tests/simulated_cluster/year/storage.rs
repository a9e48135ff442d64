//! The storage of a year's zone, its incidents, and the rules about slow snapshots and about snapshots that end with their disks.

use devcloud::{ImageStore, SnapshotFault, SnapshotMethod, Storage, simulator::Latency};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{
    Checked, Rule,
    cloud::{Cloud, field},
    event::Event,
    faults::Fault,
    program::Exit,
    world::Finished,
};
use crate::storage::{drain_log::Drain, zone::MINUTE};

fn has_little_room(seed: u64) -> bool {
    seed % 3 == 1
}

/// Returns the account's limit. With little room, the snapshots of all disks cannot book their sizes at the same time.
pub(super) fn secondary_storage_gib(seed: u64) -> i64 {
    if has_little_room(seed) { 25 } else { -1 }
}

fn of_seed(seed: u64) -> Storage {
    Storage {
        copy: Latency::Uniform { from: MINUTE, to: 4 * MINUTE },
        snapshot_method: if seed.is_multiple_of(3) { SnapshotMethod::Staged } else { SnapshotMethod::Direct },
        image_store: if seed % 5 == 3 { ImageStore::Region } else { ImageStore::Zone },
        backup_to_secondary: seed % 5 != 2,
        snapshot_percent: has_little_room(seed).then_some(1),
        migrates_disks: seed.is_multiple_of(4),
        ..Storage::default()
    }
}

/// Adds the seed's storage to the events, with snapshots right before changes of machines, and with nights of bad snapshots.
pub(super) fn add_incidents(seed: u64, events: Vec<Event>) -> Vec<Event> {
    let mut random = StdRng::seed_from_u64(seed);
    let usual = of_seed(seed);
    let bad_nights = [
        Storage { snapshot_fault: Some(SnapshotFault::Error), ..usual },
        Storage { snapshot_fault: Some(SnapshotFault::Stuck), ..usual },
        Storage { copy: Latency::Fixed(70 * MINUTE), ..usual },
    ];
    let mut all = vec![Event::Fault(Fault::Storage(usual))];
    let mut events = events.into_iter();
    while let Some(event) = events.next() {
        match &event {
            Event::Nights(1) if random.random_bool(0.08) => {
                let bad = bad_nights[random.random_range(0..bad_nights.len())];
                let backup = events.next().expect("the night's backup");
                all.extend([Event::Fault(Fault::Storage(bad)), event, backup]);
                if bad.snapshot_fault == Some(SnapshotFault::Stuck) {
                    all.push(Event::Fault(Fault::ServerRestarted));
                }
                all.push(Event::Fault(Fault::Storage(usual)));
            }
            Event::Fault(Fault::NewImage) => {
                all.extend([event, Event::Fault(Fault::SlowSnapshotBegun("agent-1"))])
            }
            Event::Run(run) if ["replace", "stop"].contains(&run.word(0)) || run.has("--disk") => {
                all.extend([Event::Fault(Fault::SlowSnapshotBegun("agent-1")), event]);
            }
            _ => all.push(event),
        }
    }
    all
}

impl Finished<'_> {
    /// Returns true if the plan has said that the snapshots of this disk end with the disk.
    pub(super) fn announces_end_of_snapshots(&self, disk: &str) -> bool {
        self.output.text.contains(&format!("together with the data disk {disk}"))
    }

    pub(super) fn check_drains(&self, drains: &[Drain]) -> Checked {
        let Self { before, after, .. } = self;
        // An agent that only gets a new id needs no job of its machine.
        let keeps_machine = |agent: &str| {
            after.serving_machine(agent).is_some()
                && before.tag_of("hostkey", agent) == after.tag_of("hostkey", agent)
        };
        match drains.iter().find(|drain| drain.was_blocked && !keeps_machine(&drain.agent)) {
            Some(drain) => Rule::NoTaskEndsDuringSnapshot.broken(format!("{drain:?}")),
            None => Ok(()),
        }
    }

    pub(super) fn check_kept_snapshots(&self) -> Checked {
        let Self { run, output, before, after } = self;
        for disk in before.disks.iter().map(|disk| field(disk, "id")) {
            let has_snapshots = |cloud: &Cloud| cloud.snapshots.iter().any(|one| one["volumeid"] == disk);
            if after.disk(disk).is_some() || !has_snapshots(before) || has_snapshots(after) {
                continue;
            }
            let is_promised =
                output.text.lines().any(|line| line.contains(disk) && line.contains("the writes since"));
            if is_promised || !run.has("--delete-snapshots") && !self.announces_end_of_snapshots(disk) {
                return Rule::KeptSnapshotsStay.broken(format!("snapshots have ended with the disk {disk}"));
            }
        }
        let promised = output
            .text
            .split("kept: ")
            .skip(1)
            .find_map(|rest| rest.split_once(" snapshot")?.0.parse::<usize>().ok());
        let left = after.snapshots.len() - after.snapshots_of_others().count();
        if output.exit == Exit::Done && promised > Some(left) {
            return Rule::KeptSnapshotsStay.broken(format!("{left} of {promised:?} kept snapshots are left"));
        }
        Ok(())
    }
}
