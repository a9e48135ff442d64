//! The findings of `status` about snapshots. None of them makes a cluster unhealthy.

use mesostack_cluster::Observed;
use mesostack_messages::first_few;
use mesostack_node::{Cause, Problem, host_name};

use crate::{Inventory, Services};

impl Inventory<'_> {
    /// Lists the agents whose disks lack the snapshot of the file's shortest interval.
    pub fn overdue_snapshots(self) -> Vec<Problem> {
        let (spec, known) = (&self.desired.spec, &self.observed.snapshots);
        let Some(interval) = spec.snapshots.keys().next().filter(|_| !known.is_forbidden) else {
            return Vec::new();
        };
        let overdue = self.desired.agents(self.observed).into_iter().filter_map(|agent| {
            let name = host_name(spec, &agent);
            let disk = self
                .observed
                .mounted_data_disk(&name)
                .filter(|disk| known.is_overdue((&name, disk), *interval))?;
            let newest = known.of(&name).iter().find(|one| one.volume == disk.reference.id);
            Some(Problem::of(
                &agent.name(),
                Cause::SnapshotOverdue(newest.map(|one| known.time_and_age(one))),
            ))
        });
        overdue.collect()
    }

    /// Says that a restore has not finished, or that the file's snapshots could not be checked.
    pub fn notes_on_restores(self) -> impl Iterator<Item = String> {
        let Observed { snapshots, data_disks, .. } = self.observed;
        let is_unknown = !self.desired.spec.snapshots.is_empty()
            && !data_disks.by_agent.is_empty()
            && (snapshots.read_at.is_none() || snapshots.is_forbidden);
        let unknown = is_unknown.then(|| {
            "the cloud has not listed the snapshots or their policies, so a snapshot may be overdue"
                .to_owned()
        });
        let unfinished = self.observed.interrupted_restore().map(|backup| {
            format!("the restore from the backup of {backup} has not finished. If it was interrupted, run the same `mesostack restore` again")
        });
        unfinished.into_iter().chain(unknown)
    }

    /// Names the agents whose persistent volumes have no snapshot, and will get none.
    pub async fn volumes_without_snapshots(self, nodes: &dyn Services) -> Option<String> {
        let is_covered = |name: &String| {
            self.observed.mounted_data_disk(name).is_some()
                && !(self.desired.spec.snapshots.is_empty()
                    && self.observed.snapshots.read_at.is_some()
                    && !self.observed.snapshots.may_exist_for(name))
        };
        let agents = nodes.registered_volumes(&self.masters_in_service()).await?.into_iter();
        let names = agents.filter(|one| !one.volumes.is_empty()).map(|one| one.agent.hostname);
        let mut names = names
            .filter(|name| !is_covered(name) && self.observed.lost_data_disk(name).is_none())
            .collect::<Vec<_>>();
        names.sort();
        (!names.is_empty()).then(|| format!(
            "the persistent volumes on {} have no snapshots. With data disks and `daily = 3` in [snapshots], the cloud takes some",
            first_few(&names, 5).escape_debug()
        ))
    }
}
