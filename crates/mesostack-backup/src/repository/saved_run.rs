//! The cluster's own data in one run, and the backup that a new cluster is created from.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::File,
    io::{self, BufReader, Read},
    path::{Path, PathBuf},
};

use flate2::read::GzDecoder;
use jiff::Timestamp;
use mesostack_config::Store;
use mesostack_node::{
    protection::Secrets,
    repository::{
        InstanceCopy, OpenFolder, PACKAGES_FOLDER, RESTORING_NODE, SAVED_CERTIFICATES, SAVED_SECRETS,
        SAVED_TEAM_SECRETS, SavedInstance, parse_certificates, parse_team_secrets,
    },
    volume_changes::RECORDS_NODE,
};
use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;

use super::restic::{Restic, Snapshot};
use crate::{
    Backup, BackupFile, ClusterPart, Definitions, Error, Keys, Manifest, SavedSecrets, SecretsPart,
    ZooKeeperPart,
    archive::{self, NewFile},
    error::{local, unreadable},
    held::wanted_instances,
    layers::MAX_LAYER,
    servers::{Arriving, Fetched},
};

const FORMAT: u64 = 1;
const ARCHIVE: &str = "cluster.tar.gz.age";
const DESCRIPTION: &str = "cluster.json";
/// Largest file of a run besides ZooKeeper's.
const MAX_TEXT: u64 = 256 << 20;
/// Marathon's state names agents and volumes that a new cluster lacks. The restore sends the definitions in its place.
const EMPTIED_NODES: [&str; 2] = ["/marathon/state", RECORDS_NODE];

/// A run of a cluster.
#[derive(Debug)]
pub struct SavedRun<'a> {
    store: &'a Store,
    pub source: OpenFolder,
    snapshot: String,
    /// The time at which the run has saved the cluster's own data.
    pub time: Timestamp,
    pub cluster: String,
    pub zone: String,
    pub definitions: Definitions,
    /// The instances that a restore creates, and the stopped ones beyond their definitions' numbers.
    pub instances: Vec<SavedInstance>,
    pub spare_instances: Vec<SavedInstance>,
    part: ClusterPart,
    secrets: SavedSecrets,
    zookeeper: Fetched,
    /// The folder of all files of this value. Only its owner can enter it.
    folder: TempDir,
}

/// The contents of `cluster.json`.
#[derive(Deserialize)]
struct Description {
    cluster: String,
    zone: String,
    facts: ClusterPart,
    groups: Value,
    apps: Vec<Value>,
    pods: Vec<Value>,
    instances: Vec<SavedInstance>,
}

/// The contents of a run's archive.
struct Unpacked {
    description: Description,
    secrets: SavedSecrets,
    zookeeper: Fetched,
}

impl<'a> SavedRun<'a> {
    pub(super) async fn read(
        store: &'a Store,
        source: &OpenFolder,
        run: &Snapshot,
        keys: &Keys,
    ) -> Result<Self, Error> {
        let folder = tempfile::Builder::new()
            .prefix("mesostack-restore.")
            .tempdir()
            .map_err(local(std::env::temp_dir()))?;
        restrict(folder.path())?;
        restore(Restic { store, folder: source }, &run.id, &format!("/{ARCHIVE}"), folder.path()).await?;
        let name = PathBuf::from(format!("{}/{}", source.folder, &run.id[..run.id.len().min(8)]));
        let unpacking = {
            let name = name.clone();
            let folder = folder.path().to_owned();
            let keys = keys.clone();
            tokio::task::spawn_blocking(move || unpack(&folder, &keys, &name))
        };
        let Unpacked { description, secrets, zookeeper } =
            unpacking.await.map_err(|error| Error::Incomplete(error.to_string()))??;
        let Description { cluster, zone, facts, groups, apps, pods, instances } = description;
        let definitions = Definitions::of(&groups, apps, pods);
        if let Some(wrong) = definitions.invalid() {
            return Err(Error::Damaged {
                path: name,
                reason: format!("{} is no id of Marathon", wrong["id"]),
            });
        }
        let (instances, spare_instances) = split_off_spare(instances, &definitions);
        Ok(Self {
            store,
            source: source.clone(),
            snapshot: run.id.clone(),
            time: Timestamp::from_second(run.time.as_second()).unwrap_or(run.time),
            cluster,
            zone,
            definitions,
            instances,
            spare_instances,
            part: facts,
            secrets,
            zookeeper,
            folder,
        })
    }

    /// Lists the copies of an application's instances.
    pub fn copies_of(&self, application: &str) -> Vec<&InstanceCopy> {
        let own = self.instances.iter().filter(|instance| instance.application == application);
        own.filter_map(|instance| instance.copy.as_ref()).collect()
    }

    pub fn secrets(&self) -> &SavedSecrets {
        &self.secrets
    }

    /// Fetches the packages that the cluster's image has kept. Returns their folder, if the run has any.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn fetch_packages(&self) -> Result<Option<PathBuf>, Error> {
        let restic = Restic { store: self.store, folder: &self.source };
        restore(restic, &self.snapshot, PACKAGES_FOLDER, self.folder.path()).await?;
        Ok(Some(self.folder.path().join(PACKAGES_FOLDER.trim_start_matches('/')))
            .filter(|folder| folder.is_dir()))
    }

    /// Makes a backup with the secrets, and with ZooKeeper's data without Marathon's state. Adds its key to the `keys`.
    ///
    /// # Errors
    /// The temporary file cannot be written.
    pub fn backup_of_new_cluster(&self, keys: &mut Keys) -> Result<Backup, Error> {
        let path = self.folder.path().join("backup");
        let recipients = [keys.add_temporary()];
        let secrets = SecretsPart::new(&self.secrets, &recipients).map_err(local(&path))?;
        let mut files = self.zookeeper.files.clone();
        files.push(NewFile::Text { path: archive::SECRETS, text: secrets.encrypted.clone() });
        let mut manifest =
            Manifest::new(&self.cluster, self.time, ZooKeeperPart::of(&self.zookeeper.contents, None), None);
        manifest.of_cluster = ClusterPart { secrets: Some(secrets), ..self.part.clone() };
        archive::write(&path, manifest, &files, &[])?;
        Backup::of(&BackupFile::open(&path)?, keys)
    }
}

/// Leaves each definition its first instances, which are those that ran. With more volumes, Marathon could start a task on stale data.
pub(super) fn split_off_spare(
    instances: Vec<SavedInstance>,
    definitions: &Definitions,
) -> (Vec<SavedInstance>, Vec<SavedInstance>) {
    let mut counts = BTreeMap::<String, u64>::new();
    instances.into_iter().partition(|instance| {
        let count = counts.entry(instance.application.clone()).or_default();
        *count += 1;
        let wanted = definitions.find(&instance.application).map_or(0, wanted_instances);
        wanted == 0 || *count <= wanted
    })
}

fn restrict(folder: &Path) -> Result<(), Error> {
    std::fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))
        .map_err(local(folder))
}

async fn restore(restic: Restic<'_>, snapshot: &str, path: &str, target: &Path) -> Result<(), Error> {
    let words = ["restore", snapshot, "--include", path, "--target"].map(OsStr::new);
    Ok(restic.output(&[&words[..], &[target.as_os_str()]].concat()).await.map(drop)?)
}

/// Reads the archive in `folder`, and writes ZooKeeper's files there. Errors call the run `name`.
fn unpack(folder: &Path, keys: &Keys, name: &Path) -> Result<Unpacked, Error> {
    let failed = |error: io::Error| unreadable(name, &error);
    let damaged =
        |file: &str| Error::Damaged { path: name.to_owned(), reason: format!("its {file} cannot be read") };
    let encrypted = BufReader::new(File::open(folder.join(ARCHIVE)).map_err(failed)?);
    let plain = keys.decrypt(encrypted, name, "the operators that the cluster had at that time")?;
    let mut archive = tar::Archive::new(GzDecoder::new(plain).take(MAX_LAYER));
    let mut arriving = Arriving::in_folder(folder);
    let mut texts = BTreeMap::<String, SecretString>::new();
    for entry in archive.entries().map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        if let Some(file) = path.strip_prefix("zookeeper/") {
            arriving.add(file.to_owned(), entry)?;
        } else if [DESCRIPTION, SAVED_SECRETS, SAVED_TEAM_SECRETS, SAVED_CERTIFICATES]
            .contains(&path.as_str())
        {
            texts.insert(path, io::read_to_string(entry.take(MAX_TEXT)).map_err(failed)?.into());
        }
    }
    let text = |file: &str| texts.get(file).ok_or_else(|| damaged(file));
    let fields: Value =
        serde_json::from_str(text(DESCRIPTION)?.expose_secret()).map_err(|_| damaged(DESCRIPTION))?;
    if let Some(found) = fields["format"].as_u64().filter(|format| *format > FORMAT) {
        return Err(Error::Newer { path: name.to_owned(), found });
    }
    let description = serde_json::from_value(fields).map_err(|_| damaged(DESCRIPTION))?;
    let mut secrets = Secrets::parse(text(SAVED_SECRETS)?)
        .map_err(|error| damaged(&format!("{SAVED_SECRETS} ({error})")))?;
    let of_teams =
        parse_team_secrets(text(SAVED_TEAM_SECRETS)?).ok_or_else(|| damaged(SAVED_TEAM_SECRETS))?;
    secrets.of_tasks = of_teams.over(&secrets.of_tasks);
    // The passwords of the original stay the original's, and with them the key of its folder.
    let secrets = secrets.for_new_masters(mesostack_node::protection::Protection::none());
    let secrets = SavedSecrets { secrets, certificates: parse_certificates(text(SAVED_CERTIFICATES)?) };
    arriving.change_nodes(&EMPTIED_NODES, RESTORING_NODE)?;
    Ok(Unpacked { description, secrets, zookeeper: arriving.finish()? })
}
