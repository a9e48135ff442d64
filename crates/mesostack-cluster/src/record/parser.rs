//! Parses the tags of a network into its record.
//!
//! A tag of mesostack that cannot be parsed is listed as unreadable. A later version has probably written it.

use cloudstack::{Id, resource};
use mesostack_config::{HostName, Routine, RoutineInterval, SafeDefault};

use super::{
    AppRestore, Decline, GrowthPause, MoveRecord, NodeRecord, Published, Record, RecordedKey,
    RecordedKeyPair, RecordedPolicies, RecordedRemoval, SetUpMark, Soak, TagKind, Tags, Target, VolumeSwitch,
    earlier_forms,
    entry::read_protection,
    kind::PREFIX,
    ranges::{read_group, read_range},
    shared_network::read_admitted_source,
    snapshots::read_policies,
};

impl Record {
    /// Parses the tags of a network as the API lists it.
    pub fn of_network(network: &resource::Network) -> Self {
        Self::of(network.tags.iter().map(|tag| (tag.key.clone(), tag.value.clone())).collect())
    }

    pub fn of(tags: Tags) -> Self {
        // The tags about nodes are checked against the cluster's name.
        let cluster = TagKind::WITH_CLUSTER_NAME.into_iter().find_map(|kind| tags.get(&kind.key()));
        let mut record = Self { cluster: cluster.cloned(), ..Self::default() };
        for (key, value) in tags.iter().filter(|(key, _)| key.starts_with(PREFIX)) {
            let added = match earlier_forms::convert(key, value) {
                Some((converted_key, converted_value)) => record.add(key, &converted_key, &converted_value),
                None => record.add(key, key, value),
            };
            if added.is_none() {
                record.unreadable.push(key.clone());
            }
        }
        record.admitted_sources.values_mut().for_each(|sources| sources.sort());
        Self { tags, ..record }
    }

    /// Adds the fact of a tag, which the cloud has under `stored_key`. Returns `None` if the tag cannot be read.
    fn add(&mut self, stored_key: &str, key: &str, value: &str) -> Option<()> {
        let (kind, subject) = TagKind::of(key)?;
        let text = || Some(value.to_owned());
        let id = || Some(Id::from(value));
        match kind {
            TagKind::Cluster => {}
            TagKind::AdoptedCluster => self.is_adopted = true,
            TagKind::GuestCluster => self.is_existing = true,
            TagKind::AdoptedAddress => self.adopted_address = id(),
            TagKind::OwnAddress => self.own_address = Some(value.parse().ok()?),
            TagKind::KeyPair | TagKind::FurtherKeyPair => {
                self.key_pairs.push(RecordedKeyPair::read(stored_key, value));
            }
            TagKind::ClusterId => self.cluster_id = id(),
            TagKind::NodesRange => self.nodes_range = Some(value.parse().ok()?),
            TagKind::AdmittedSource => {
                let (port, source) = read_admitted_source(subject)?;
                self.admitted_sources.entry(port).or_default().push(source);
            }

            TagKind::Masters => {
                self.master_counts.insert(subject.parse().ok()?);
            }
            TagKind::Initializer => {
                self.own_host_name(subject)?;
                self.initializers.insert(subject.to_owned(), Id::from(value));
            }
            TagKind::ReconfiguringMasters => self.is_reconfiguring_masters = true,
            TagKind::Move => self.moves.push(MoveRecord::read(subject, value)?),

            TagKind::Protection => self.protections.push(read_protection(subject, value)?),
            TagKind::ZooKeeperLogins => self.requires_zookeeper_logins = true,
            TagKind::Revoking => self.is_revoking = true,
            TagKind::RemovedOperator => self.has_removed_operator = true,
            TagKind::Operator => {
                self.operators.0.insert(subject.to_owned(), value.to_owned());
            }
            TagKind::Peers => self.published_peers = Some(Published::read(value)?),

            TagKind::RotatesOutput => self.rotates_output = true,
            TagKind::SafeDefault => {
                self.safe_defaults.insert(SafeDefault::named(subject)?);
            }
            TagKind::PreventsDestroy => self.prevents_destroy = true,
            TagKind::Teams => self.teams = text(),
            TagKind::TeamSecrets => self.has_had_teams = true,
            TagKind::TeamLabel => {
                self.team_labels.insert(subject.to_owned(), value.parse().ok()?);
            }
            TagKind::ExpectedRoutine => {
                let routine = Routine::ALL.into_iter().find(|routine| routine.name() == subject)?;
                self.expected_routines.insert(routine, RoutineInterval { seconds: value.parse().ok()? });
            }
            TagKind::SnapshotPolicies => {
                let known = read_policies(value).map(RecordedPolicies::Known);
                // The key alone says that disks can have policies.
                self.policies = RecordedPolicies::WithoutNumbers;
                self.policies = known.or_else(|| earlier_forms::read_policies(value))?;
            }

            TagKind::Range => {
                self.agent_ranges.insert(read_group(subject), read_range(value)?);
            }
            TagKind::GrowthPause => {
                self.growth_pauses.insert(read_group(subject), GrowthPause::read(value)?);
            }
            TagKind::Decline => {
                self.declines.insert(stored_key.to_owned(), Decline::read(subject, value)?);
            }

            TagKind::Target => {
                self.targets.insert(subject.parse().ok()?, Target::read(value)?);
            }
            TagKind::Soak => {
                self.unfinished_soaks.insert(Id::from(subject), Soak::read(value)?);
            }
            TagKind::MarathonStopped => self.is_marathon_stopped = true,

            TagKind::Stopped => self.stopped_since = text(),
            TagKind::Recovering => self.interrupted_recovery = text(),
            TagKind::Restoring => self.interrupted_restore = text(),
            TagKind::DataRestored => self.has_restored_data = true,
            TagKind::AppRestore => self.app_restore = Some(AppRestore::read(value)?),
            TagKind::VolumeSwitch => {
                let switch = VolumeSwitch::read(value)?;
                // The keys are sorted, so the restore was read before.
                if let Some(restore) = self.app_restore.as_mut().filter(|restore| restore.run == subject) {
                    restore.switch = Some(switch);
                }
            }

            // A host key that cannot be read keeps only its node from being reached, and `replace` corrects that.
            TagKind::HostKey => self.node_mut(subject)?.host_key = text(),
            TagKind::SecondHostKey => self.node_mut(subject)?.second_host_key = text(),
            TagKind::OwnHostKey => self.node_mut(subject)?.own_host_keys[0] = text(),
            TagKind::OtherOwnHostKey => self.node_mut(subject)?.own_host_keys[1] = text(),
            TagKind::SetUp => {
                let role = self.own_host_name(subject)?.node.role;
                let mut words = value.split(' ');
                self.node_mut(subject)?.set_up_mark = Some(SetUpMark::read(role, &mut words)?);
                // A mark with further words still gives `status` and `ssh` the node's machine.
                if words.next().is_some() {
                    return None;
                }
            }
            TagKind::Removal => {
                let removal = RecordedRemoval::read(value).or_else(|| earlier_forms::read_removal(value));
                self.node_mut(subject)?.removal = Some(removal?);
            }
            TagKind::Group => self.node_mut(subject)?.group = text(),
            TagKind::DataDisk => self.node_mut(subject)?.data_disk = id(),
            TagKind::DiskSource => self.node_mut(subject)?.disk_source = id(),
            TagKind::ExtraAgent => self.node_mut(subject)?.is_extra = true,
            TagKind::ScaledAgent => self.node_mut(subject)?.is_scaled = true,
            TagKind::OutdatedLogins => self.node_mut(subject)?.has_outdated_logins = true,
            TagKind::AdmittedOperators => self.node_mut(subject)?.operators_digest = text(),
            TagKind::Hosts => self.node_mut(subject)?.hosts_digest = text(),
            TagKind::EvenKey | TagKind::OddKey => {
                self.node_mut(subject)?.wireguard_keys.push(RecordedKey::read(value)?);
            }
            TagKind::MachineAddress => self.node_mut(subject)?.machine_address = Some(value.parse().ok()?),
        }
        Some(())
    }

    /// Parses the host name of a node of the cluster. A killed run can leave tags about nodes without the cluster's name.
    fn own_host_name<'a>(&self, text: &'a str) -> Option<HostName<'a>> {
        let host_name = HostName::parse(text)?;
        self.cluster.as_ref().is_none_or(|cluster| cluster == host_name.cluster).then_some(host_name)
    }

    fn node_mut(&mut self, host_name: &str) -> Option<&mut NodeRecord> {
        self.own_host_name(host_name)?;
        Some(self.nodes.entry(host_name.to_owned()).or_default())
    }
}
