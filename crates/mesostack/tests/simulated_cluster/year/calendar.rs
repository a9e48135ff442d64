//! The events of a year, as a pure function of a seed.
//!
//! The cron entries run in the nights that follow an incident. The clock jumps over the other nights, which would only repeat these.

use std::time::Duration;

use devcloud::{Limits, ZoneConfig};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{
    event::{Computer, Disturbance, Event, Run},
    faults::{Fault, SNAPSHOT_LIMIT},
    file::Edit,
    scaling, storage,
};
use crate::test_cluster::stock_settings;

const GUIDE: &str = include_str!("../../../../../docs/guides/cron.md");
pub(super) const WATCH: &str = "heal --watch --yes";
const DAYS_OF_MONTHS: [u32; 12] = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
const AGENTS: [&str; 4] = ["agent-1", "agent-1", "agent-2", "agent-3"];
const NODES: [&str; 5] = ["master-1", "master-3", "agent-1", "agent-2", "agent-3"];

/// The operators' work, each with the commands that follow one another. Without `--yes`, the operator reads the plan and confirms.
pub(super) const WORK: &[&[&str]] = &[
    &["adopt --yes"],
    &["apply --yes --prune"],
    &["apply --yes --secure"],
    &["apply --yes --delete-data-disks"],
    &["apply --yes --delete-snapshots"],
    &["backup backups/"],
    &["backup --snapshots --keep 1 backups/"],
    &["credentials add ci --yes", "credentials remove ci --yes"],
    &["credentials add ci --yes"],
    &["credentials remove ci --yes"],
    &["destroy --yes", "restore BACKUP --yes"],
    &["destroy --yes --delete-data-disks", "restore BACKUP --yes"],
    &["destroy --yes --delete-data-disks", "apply --yes"],
    &["destroy --yes --delete-data-disks --delete-snapshots --destroy-volumes"],
    &["heal --yes"],
    &["recover --yes --without-data"],
    &["repair-tags --yes"],
    &["replace NODE --yes"],
    &["replace NODE"],
    &["restore BACKUP --yes"],
    &["restore BACKUP --yes --apps-only"],
    &["restore BACKUP --yes --secrets-only --replace"],
    &["restore --start --yes"],
    &["restore --app /db --yes", "restore --app /db --yes --undo RESTORE"],
    &["restore --app /db --yes --before NOW", "restore --app /db --yes --delete-replaced"],
    &["restore --app /db --yes --snapshot SNAPSHOT", "restore --app /db --yes --cancel"],
    &["restore --app /db --into /copy --volume VOLUME"],
    &["restore --disk AGENT --yes"],
    &["restore --disk AGENT --yes --empty"],
    &["restore --disk AGENT --yes --snapshot SNAPSHOT", "apply --yes --delete-snapshots"],
    &["restore --disk AGENT --yes --snapshot SNAPSHOT", "restore --disk AGENT --yes --kept-disk KEPT"],
    &["rotate --yes --all"],
    &["rotate --yes --revoke"],
    &["secrets set token --user nobody --yes"],
    &["secrets remove token --user nobody --yes"],
    &["stop --yes", "start --yes"],
    &["stop --yes --force"],
    &["upgrade"],
];

/// Returns the arguments of the guide's cron entry for a command.
pub(super) fn cron_line(command: &str) -> String {
    let (_, entry) = GUIDE.split_once(&format!("&& mesostack {command} ")).expect("an entry");
    let options = entry.split(['&', '>', '\n']).next().expect("options");
    format!("{command} {}", options.trim())
}

pub(super) fn zone(seed: u64) -> ZoneConfig {
    let limits = Limits {
        snapshots: SNAPSHOT_LIMIT,
        secondary_storage_gib: storage::secondary_storage_gib(seed),
        ..Limits::NONE
    };
    ZoneConfig { users_may_expunge: seed.is_multiple_of(2), limits, ..stock_settings() }
}

pub(super) fn year(seed: u64) -> Vec<Event> {
    let mut calendar = Calendar { random: StdRng::seed_from_u64(seed), events: Vec::new() };
    for days in DAYS_OF_MONTHS {
        calendar.add_month(days);
    }
    scaling::add_days(seed, storage::add_incidents(seed, calendar.events))
}

/// Draws a moment of a run.
pub(super) fn moment(random: &mut StdRng) -> Duration {
    Duration::from_secs_f64(1.5_f64.powf(random.random_range(0.0..12.0)))
}

struct Calendar {
    random: StdRng,
    events: Vec<Event>,
}

impl Calendar {
    fn choose<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.random.random_range(0..all.len())]
    }

    fn add_month(&mut self, days: u32) {
        let busy_days = self.random.random_range(2..=3);
        for _ in 0..busy_days {
            self.add_incident();
            if self.random.random_bool(0.3) {
                self.add_incident();
            }
            self.events.push(Event::Run(Run::by_cron(WATCH)));
            self.events.push(Event::Nights(1));
            self.add_run(Run::by_cron(&cron_line("backup")));
        }
        if self.random.random_bool(0.7) {
            self.events.push(Event::FollowAdvice);
        }
        if self.random.random_bool(0.25) {
            self.events.push(Event::CopyFile);
        }
        self.events.push(Event::Nights(days - busy_days));
        if self.random.random_bool(0.2) {
            self.events.push(Event::Fault(Fault::NewImage));
        }
        self.add_run(Run::by_cron(&cron_line("upgrade")));
    }

    fn add_incident(&mut self) {
        match self.random.random_range(0..4) {
            0 => self.add_edits(),
            1 => self.add_fault(),
            _ => self.add_work(),
        }
    }

    fn add_edits(&mut self) {
        for _ in 0..2 {
            let edit = match self.random.random_range(0..7) {
                0 => Edit::Agents(self.random.random_range(1..=2)),
                1 => Edit::DbAgents(self.random.random_range(0..=1)),
                2 => Edit::Daily(self.random.random_range(0..=2)),
                3 => Edit::AllowOffice(self.random.random_bool(0.3)),
                4 => Edit::ListEve(self.random.random_bool(0.4)),
                5 => Edit::Repository(self.random.random_bool(0.7)),
                _ => Edit::PreventDestroy(self.random.random_bool(0.4)),
            };
            self.events.push(Event::Edit(edit));
        }
        self.add_run(Run::by_operator("apply --yes"));
    }

    fn add_fault(&mut self) {
        let node = self.choose(&NODES);
        let agent = self.choose(&AGENTS);
        let fault = self.choose(&[
            Fault::MachineLost(node),
            Fault::MachineStopped(node),
            Fault::DiskLost(agent),
            Fault::AgentAndDiskLost(agent),
            Fault::DiskDetached(agent),
            Fault::MostMastersLost,
            Fault::SnapshotLimitReached,
            Fault::VolumeLimitReached,
            Fault::TagsDeleted,
        ]);
        if let Fault::SnapshotLimitReached = fault {
            self.events.extend(vec![Event::Run(Run::by_operator("backup --snapshots backups/")); 2]);
        }
        self.events.push(Event::Fault(fault));
        if let Fault::MostMastersLost = fault {
            if self.random.random_bool(0.3) {
                self.events.push(Event::Run(
                    Run::by_operator("recover --yes").disturbed(Disturbance::KilledAtStep("await health")),
                ))
            } else {
                self.add_operators_run("recover --yes")
            }
        }
    }

    fn add_work(&mut self) {
        let node = self.choose(&NODES);
        let agent = self.choose(&AGENTS);
        for line in self.choose(WORK) {
            self.add_operators_run(&line.replace("NODE", node).replace("AGENT", agent));
        }
    }

    fn add_operators_run(&mut self, line: &str) {
        let computer = if self.random.random_bool(0.25) { Computer::Cron } else { Computer::Operator };
        self.add_run(Run { computer, ..Run::by_operator(line) });
    }

    fn add_run(&mut self, mut run: Run) {
        let after = moment(&mut self.random);
        run.disturbance = match self.random.random_range(0..16) {
            0..3 => Some(Disturbance::KilledAfter(after)),
            3 => Some(Disturbance::KilledAtStep(self.choose(&[
                "await health",
                "set up",
                "write tags",
                "copy",
            ]))),
            4 => Some(Disturbance::Deadline(after)),
            5 => Some(Disturbance::NodeAway { node: self.choose(&NODES), after }),
            6 => Some(Disturbance::Watcher),
            _ => None,
        };
        self.events.push(Event::Run(run));
    }
}
