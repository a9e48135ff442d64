//! The record of an unfinished `mesostack restore --app`, and the names of its temporary disks.

use cloudstack::{Id, resource::Volume};
use jiff::Timestamp;

use super::{AppRestore, Tag, TagKind, VolumeSwitch, data_disks::is_deleted};

/// Text between the name of the cluster and the id of the snapshot, in the name of a temporary disk.
const DISK_INFIX: &str = "-temporary-copy-of-";

impl AppRestore {
    /// The length of the longest id of an application that fits into the tag.
    pub const LONGEST_APPLICATION: usize = 220;

    /// Returns the id of a restore that begins at this time.
    pub fn run_at(time: Timestamp) -> String {
        time.strftime("%Y%m%dT%H%M%SZ").to_string()
    }

    pub fn began(&self) -> Option<Timestamp> {
        self.run.parse().ok()
    }

    pub(crate) fn tags(&self) -> Vec<Tag> {
        let Self { run, request, application, switch } = self;
        let mut tags = vec![(TagKind::AppRestore.key(), format!("{run} {request} {application}"))];
        if let Some(VolumeSwitch { instances, volumes }) = switch {
            tags.push((TagKind::VolumeSwitch.key_for(run), format!("{instances} {volumes}")));
        }
        tags
    }

    pub(super) fn read(value: &str) -> Option<Self> {
        let [run, request, application] = value.split(' ').collect::<Vec<_>>()[..] else { return None };
        // The id becomes a part of paths on agents.
        if run.is_empty() || !run.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return None;
        }
        Some(Self {
            run: run.to_owned(),
            request: request.to_owned(),
            application: application.to_owned(),
            switch: None,
        })
    }
}

impl VolumeSwitch {
    pub(super) fn read(value: &str) -> Option<Self> {
        let (instances, volumes) = value.split_once(' ')?;
        Some(Self { instances: instances.parse().ok()?, volumes: volumes.parse().ok()? })
    }
}

pub(crate) fn name_of_temporary_disk(cluster: &str, snapshot: &Id) -> String {
    format!("{cluster}{DISK_INFIX}{snapshot}")
}

/// Returns true if a volume is a temporary disk of any cluster.
pub(crate) fn is_temporary_disk(volume: &Volume) -> bool {
    volume
        .name
        .split_once(DISK_INFIX)
        .is_some_and(|(cluster, _)| source_of_temporary_disk(cluster, volume).is_some())
}

/// Returns the id of the snapshot from which a volume was made, if the volume is a temporary disk of this cluster.
pub(crate) fn source_of_temporary_disk(cluster: &str, volume: &Volume) -> Option<Id> {
    if !volume.tags.is_empty() || is_deleted(volume) {
        return None;
    }
    volume.name.strip_prefix(cluster)?.strip_prefix(DISK_INFIX).map(Id::from)
}
