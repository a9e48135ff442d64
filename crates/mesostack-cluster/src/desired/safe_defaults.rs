//! The defaults that depend on the cluster's record and on the account's limits.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::resource::LimitOwner;
use mesostack_config::{AwaitedDisks, DEFAULT_DAILY_SNAPSHOTS, Node, SafeDefault, SnapshotInterval};
use mesostack_node::host_name;

use super::Desired;
use crate::state::{Observed, SnapshotOrigin, identity};

/// The least number of each disk's snapshots that are left to backups, as for `backup --keep 2`.
const SNAPSHOTS_OF_BACKUPS: u64 = 2;

impl Desired {
    /// Requests that an existing cluster gets these defaults.
    #[must_use]
    pub fn adding_safe_defaults(mut self, defaults: BTreeSet<SafeDefault>) -> Self {
        self.changes.safe_defaults.extend(defaults);
        self
    }

    /// Returns the cluster with the safe defaults that it has, and with those that the command adds.
    #[must_use]
    pub fn with_safe_defaults(mut self, observed: &Observed) -> Self {
        let agents = self.agents(observed);
        self.choose_safe_defaults(&agents, observed);
        self
    }

    /// Sets the safe defaults of a cluster that is to have these agents.
    ///
    /// A restored cluster has the defaults of its backup, so that its applications keep their user, and its logins their rights.
    pub(super) fn choose_safe_defaults(&mut self, agents: &[Node], observed: &Observed) {
        let mut defaults = match &self.restore().cluster {
            Some(restore) => restore.safe_defaults.clone(),
            None if observed.is_new_cluster() && !self.changes.recovers => SafeDefault::of_new_cluster(),
            None => observed.record().safe_defaults.clone(),
        };
        defaults.extend(&self.changes.safe_defaults);
        let has_earlier_teams = observed.record().teams.is_some() || self.restore().cluster.is_some();
        if !self.spec.teams.is_empty() && !has_earlier_teams {
            defaults.insert(SafeDefault::SeparatedTeams);
        }
        self.spec.safe_defaults = defaults;
        self.spec.awaited_disks = self.awaited_disks(agents, observed);
    }

    /// Removes the defaults that a line of `[risks]` ends.
    pub(super) fn end_safe_defaults(&mut self, observed: &Observed) {
        // A plan for some of the nodes can come from an outdated file.
        let stays = |default: &SafeDefault| {
            self.changes.only.is_some() && observed.record().safe_defaults.contains(default)
        };
        let is_ended =
            |default: &SafeDefault| default.ending_risk().is_some_and(|risk| self.spec.accepts(risk));
        let kept = self.spec.safe_defaults.iter().filter(|default| stays(default) || !is_ended(default));
        self.spec.safe_defaults = kept.copied().collect();
    }

    fn awaited_disks(&self, agents: &[Node], observed: &Observed) -> AwaitedDisks {
        let due_disks = agents.iter().filter(|agent| self.data_disk_gib(agent).is_some());
        let (host_names, others): (Vec<_>, Vec<_>) = due_disks
            .map(|agent| host_name(&self.spec, agent))
            .partition(|name| observed.was_set_up(name) && observed.record().node(name).data_disk.is_none());
        AwaitedDisks { are_all_disks: !host_names.is_empty() && others.is_empty(), host_names }
    }

    /// Returns true if the command fits the default number of snapshots to the account's limits. Other commands keep an applied number.
    pub(crate) fn refits_snapshots(&self) -> bool {
        self.spec.has_default_snapshots && self.request().applies_ranges()
    }

    /// Chooses the number of daily snapshots, if the file has none.
    pub(super) fn choose_snapshots(&mut self, observed: &Observed) {
        let has_disks = || self.machines.iter().any(|wanted| self.gets_data_disk(wanted, observed));
        if !self.spec.has_default_snapshots || !has_disks() {
            return;
        }
        let applied = observed.applied_policies().and_then(|all| all.get(&SnapshotInterval::Daily).copied());
        let room = self.room_for_daily_snapshots(observed).filter(|room| *room > 0);
        let keep = if self.refits_snapshots() { room.or(applied) } else { applied.or(room) };
        let keep = keep.unwrap_or(DEFAULT_DAILY_SNAPSHOTS).min(DEFAULT_DAILY_SNAPSHOTS);
        self.spec.snapshots = [(SnapshotInterval::Daily, keep)].into();
    }

    /// Returns how many daily snapshots each data disk can keep beside those of backups. Returns `None` if the limits were not read.
    pub(crate) fn room_for_daily_snapshots(&self, observed: &Observed) -> Option<u32> {
        let owners = &observed.snapshots.limits.known()?.owners;
        let agents = self.machines.iter().filter(|wanted| self.gets_data_disk(wanted, observed));
        let sizes = Vec::from_iter(agents.map(|wanted| self.next_disk_gib(wanted, observed).unwrap_or(1)));
        let usage = self.snapshot_usage(observed);
        let of_backups = usage.most_of_backups.max(SNAPSHOTS_OF_BACKUPS);

        let counts = owners.iter().filter_map(LimitOwner::snapshots);
        let free = counts
            .map(|(limit, used)| limit.saturating_sub(used.saturating_sub(usage.own) + usage.promised))
            .min();
        // A disk gets its new snapshot before it loses the oldest.
        let by_count =
            free.unwrap_or(u64::MAX).checked_div(sizes.len() as u64)?.saturating_sub(of_backups + 1);

        let storage = owners.iter().filter_map(LimitOwner::secondary_storage_gib);
        let free_gib =
            storage.map(|(limit, used)| limit.saturating_sub(used.saturating_sub(usage.own_gib))).min();
        let free_gib = free_gib.filter(|_| !observed.snapshots.stay_on_primary_storage()).unwrap_or(u64::MAX);
        // The cloud asks for room for a whole disk before each snapshot, and the disks can fill up.
        let of_full_disks = free_gib.saturating_sub(*sizes.iter().max()?).checked_div(sizes.iter().sum())?;
        // Disks are seldom full, so they get one snapshot anyway, unless that could stop existing backups.
        let by_storage = of_full_disks.saturating_sub(of_backups).max(u64::from(usage.most_of_backups == 0));

        Some(u32::try_from(by_count.min(by_storage)).unwrap_or(u32::MAX))
    }

    fn snapshot_usage(&self, observed: &Observed) -> SnapshotUsage {
        // The snapshots of a lost cluster make way for those of the restored cluster.
        let is_restore = self.restore().cluster.is_some();
        let own_disks = BTreeSet::from_iter(observed.all_data_disks().map(|(_, disk)| &disk.reference.id));
        let mut usage = SnapshotUsage::default();
        let mut of_other_disks = BTreeMap::<_, u64>::new();
        for (agent, all) in &observed.snapshots.by_agent {
            let is_own = identity::is_node_name(self.cluster(), agent);
            let disk = observed.data_disks.by_agent.get(agent).map(|disk| &disk.reference.id);
            let mut of_backups = 0;
            for snapshot in
                all.iter().filter(|one| matches!(one.origin, SnapshotOrigin::Policy | SnapshotOrigin::Backup))
            {
                if is_own && (is_restore || Some(&snapshot.volume) == disk) {
                    usage.own += 1;
                    usage.own_gib += snapshot.size_gib;
                    of_backups += u64::from(snapshot.origin == SnapshotOrigin::Backup);
                } else {
                    *of_other_disks.entry(&snapshot.volume).or_default() += 1;
                }
            }
            usage.most_of_backups = usage.most_of_backups.max(of_backups);
        }
        for (disk, policies) in observed.snapshots.policies.known().into_iter().flatten() {
            let of_mesostack = policies.iter().filter(|policy| policy.own_since.is_some());
            let kept = of_mesostack.map(|policy| u64::from(policy.keep)).sum::<u64>();
            if kept > 0 && !own_disks.contains(disk) {
                let taken = of_other_disks.get(disk).copied().unwrap_or_default();
                usage.promised += (kept + SNAPSHOTS_OF_BACKUPS + 1).saturating_sub(taken);
            }
        }
        usage
    }
}

#[derive(Default)]
struct SnapshotUsage {
    /// The number of the cluster's snapshots that later ones replace.
    own: u64,
    /// The most storage that these snapshots can take.
    own_gib: u64,
    /// The most snapshots of backups that one of the cluster's disks has.
    most_of_backups: u64,
    /// The snapshots that the policies and the backups of the account's other clusters have not taken yet.
    promised: u64,
}
