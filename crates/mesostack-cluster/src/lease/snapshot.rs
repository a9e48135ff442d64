//! Contents of a lease's groups at one moment, and the decision that follows from them. Pure functions.

use std::{collections::BTreeMap, time::Duration};

use cloudstack::{Id, resource::AffinityGroup};
use jiff::Timestamp;

use super::{
    HeldLease,
    descriptions::{GroupKind, GroupNames, LeaseRecord, RenewalRecord, RunId},
    period::has_expired,
};

/// Parsed list of a lease's groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct LeaseSnapshot {
    /// The group `CLUSTER.lease`.
    pub(super) lease: Option<LeaseGroup>,
    /// Renewals and closings by run and number.
    pub(super) renewals: BTreeMap<Version, RenewalGroup>,
    /// Groups that were created to read the server's time.
    pub(super) time_probes: Vec<Id>,
}

/// The group `CLUSTER.lease`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LeaseGroup {
    pub(super) id: Id,
    /// The content of the description, if that can be parsed.
    pub(super) record: Option<LeaseRecord>,
}

/// The group of a renewal or of a closing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RenewalGroup {
    pub(super) id: Id,
    pub(super) record: RenewalRecord,
}

/// A run's lease after a number of renewals. Versions are ordered by run, and then by number.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version {
    pub(super) run: RunId,
    number: u32,
}

/// Next action of a waiting run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    /// No run has the lease.
    Free,
    /// The lease's group has another purpose.
    NotALease,
    /// Another run has the lease.
    HeldByOther(HeldLease),
    /// The lease has expired, but its holder may not know. Close it by creating the renewal with this number.
    Close { run: RunId, number: u32, held: HeldLease },
    /// The lease is closed. Delete it, then the other groups of its run.
    RemoveClosed { run: RunId, lease: Id },
}

impl LeaseSnapshot {
    pub(super) fn of(names: &GroupNames, groups: Vec<AffinityGroup>) -> Self {
        let mut snapshot = Self::default();
        for group in groups {
            let description = group.description.unwrap_or_default();
            match names.kind(&group.name) {
                Some(GroupKind::Lease) => {
                    snapshot.lease =
                        Some(LeaseGroup { id: group.id, record: LeaseRecord::parse(&description) })
                }
                Some(GroupKind::Renewal { run, number }) => {
                    let renewal = RenewalGroup { id: group.id, record: RenewalRecord::parse(&description) };
                    snapshot.renewals.insert(Version { run, number }, renewal);
                }
                Some(GroupKind::TimeProbe) => snapshot.time_probes.push(group.id),
                None => {}
            }
        }
        snapshot
    }

    /// Returns true if the lease belongs to that run.
    pub(super) fn belongs_to(&self, run: &RunId) -> bool {
        let record = self.lease.as_ref().and_then(|lease| lease.record.as_ref());
        record.is_some_and(|record| record.run == *run)
    }

    /// Returns a run's renewals and closings in order.
    pub(super) fn renewals_of(&self, run: &RunId) -> impl Iterator<Item = &RenewalGroup> {
        self.renewals.iter().filter(move |(version, _)| version.run == *run).map(|(_, group)| group)
    }

    pub(super) fn renewal(&self, run: &RunId, number: u32) -> Option<&RenewalGroup> {
        self.renewals.get(&Version { run: run.clone(), number })
    }

    /// Returns the number of a run's last renewal or closing; 0 before the first.
    fn last_number(&self, run: &RunId) -> u32 {
        self.renewals.keys().rfind(|version| version.run == *run).map_or(0, |version| version.number)
    }

    /// Returns the run and the number of its last renewal. They change with every action of the holder.
    pub(super) fn version(&self) -> Option<Version> {
        let run = &self.lease.as_ref()?.record.as_ref()?.run;
        Some(Version { run: run.clone(), number: self.last_number(run) })
    }

    /// Decides what to do. `now` is a lower bound of the server's time, and `watched` is how long the lease
    /// has been unchanged.
    pub(super) fn next_step(&self, now: Timestamp, watched: Duration) -> NextStep {
        let Some(LeaseGroup { id, record }) = &self.lease else { return NextStep::Free };
        let Some(LeaseRecord { run, holder, since, until, length }) = record else {
            return NextStep::NotALease;
        };
        let number = self.last_number(run);
        let last = match self.renewal(run, number) {
            Some(renewal) => renewal.record,
            None => RenewalRecord::Until(*until),
        };
        let RenewalRecord::Until(until) = last else {
            return NextStep::RemoveClosed { run: run.clone(), lease: id.clone() };
        };
        let held = HeldLease { holder: holder.clone(), since: *since, until };
        if has_expired(until, *length, now, watched) {
            NextStep::Close { run: run.clone(), number: number + 1, held }
        } else {
            NextStep::HeldByOther(held)
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rand::{SeedableRng, rngs::StdRng};

    use super::*;
    use crate::lease::descriptions::{Holder, later};

    fn time(seconds: u64) -> Timestamp {
        later(Timestamp::from_second(1_790_000_000).unwrap(), Duration::from_secs(seconds))
    }

    fn run(seed: u64) -> RunId {
        RunId::random(&mut StdRng::seed_from_u64(seed))
    }

    fn record(run: RunId, since: u64, length: u64) -> LeaseRecord {
        LeaseRecord {
            run,
            holder: Holder::new("anna@laptop", 7),
            since: time(since),
            until: time(since + length),
            length: Duration::from_secs(length),
        }
    }

    fn group(name: String, description: impl ToString) -> AffinityGroup {
        AffinityGroup {
            id: Id::from(name.as_str()),
            name,
            description: Some(description.to_string()),
            ..AffinityGroup::default()
        }
    }

    fn names() -> GroupNames {
        GroupNames::of("mesos")
    }

    #[test]
    fn only_the_holders_last_renewal_counts() {
        let groups = vec![
            group("mesos-masters".into(), "theirs"),
            group("mesos.lease".into(), record(run(1), 0, 60)),
            group(names().renewal(&run(1), 2), RenewalRecord::Until(time(120))),
            group(names().renewal(&run(1), 10), RenewalRecord::Until(time(600))),
            group(names().renewal(&run(2), 90), RenewalRecord::Closed),
            group(names().time_probe(&run(3)), ""),
        ];
        let snapshot = LeaseSnapshot::of(&names(), groups);
        assert_eq!(snapshot.version(), Some(Version { run: run(1), number: 10 }));
        let verdict = snapshot.next_step(time(500), Duration::ZERO);
        assert!(matches!(verdict, NextStep::HeldByOther(held) if held.until == time(600)));
        let verdict = snapshot.next_step(time(603), Duration::ZERO);
        assert!(matches!(verdict, NextStep::Close { number: 11, .. }), "{verdict:?}");
        assert_eq!(snapshot.time_probes.len(), 1);
    }

    #[test]
    fn closed_leases_are_removed_and_other_groups_are_kept() {
        let lease = group("mesos.lease".into(), record(run(1), 0, 60));
        let id = lease.id.clone();
        let closed = group(names().renewal(&run(1), 1), RenewalRecord::Closed);
        let snapshot = LeaseSnapshot::of(&names(), vec![lease, closed]);
        assert_eq!(
            snapshot.next_step(time(0), Duration::ZERO),
            NextStep::RemoveClosed { run: run(1), lease: id }
        );
        let foreign = LeaseSnapshot::of(&names(), vec![group("mesos.lease".into(), "keep apart")]);
        assert_eq!(foreign.next_step(time(9_999_999), Duration::MAX), NextStep::NotALease);
        assert_eq!(LeaseSnapshot::default().next_step(time(0), Duration::ZERO), NextStep::Free);
    }

    proptest! {
        #[test]
        fn lease_is_closed_only_after_its_end_or_its_whole_duration(
            since in 0_u64..10_000, length in 15_u64..600, renewals in prop::collection::vec(1_u64..600, 0..4),
            now in 0_u64..20_000, watched in 0_u64..1_000,
        ) {
            let mut groups = vec![group("mesos.lease".into(), record(run(1), since, length))];
            let mut end = since + length;
            for (at, more) in renewals.iter().enumerate() {
                end += more;
                let number = u32::try_from(at).unwrap() + 1;
                groups.push(group(names().renewal(&run(1), number), RenewalRecord::Until(time(end))));
            }
            groups.reverse();
            let snapshot = LeaseSnapshot::of(&names(), groups);
            let over = now > end + 2 || watched > length + 2;
            match snapshot.next_step(time(now), Duration::from_secs(watched)) {
                NextStep::HeldByOther(held) => prop_assert!(!over && held.until == time(end)),
                NextStep::Close { number, .. } => prop_assert!(over && usize::try_from(number).unwrap() == renewals.len() + 1),
                other => prop_assert!(false, "{other:?}"),
            }
        }
    }
}
