//! Reads the copies that clusters have saved in a repository. docs/formats.md describes its folders.
//!
//! This computer only reads, and takes no lock. So a restore changes nothing in the folders of its original.

mod choice;
mod refusal;
mod restic;
mod saved_run;
#[cfg(test)]
mod tests;

use std::{io::Read, path::Path};

use futures::future::try_join_all;
use jiff::Timestamp;
use mesostack_config::Store;
use mesostack_node::repository::{KEYS_FOLDER, KEYS_PASSWORD, OpenFolder};

use self::{
    choice::Folder,
    restic::{Restic, Snapshot},
};
pub use self::{refusal::Refusal, saved_run::SavedRun};
use super::{Error, Keys};

/// The user's choice among the runs in a store.
#[derive(Clone, Copy, Debug)]
pub struct WantedRun<'a> {
    /// The name of a cluster, or of one of its folders.
    pub source: &'a str,
    /// The latest time that the copies may have.
    pub before: Option<Timestamp>,
    /// The application whose volumes the run has to have.
    pub application: Option<&'a str>,
}

/// Finds the newest run that fits, and reads the cluster's data in that run.
///
/// # Errors
/// The store does not answer, no key fits, or no single run fits.
pub async fn open_run<'a>(
    store: &'a Store,
    keys: &Keys,
    wanted: WantedRun<'_>,
) -> Result<SavedRun<'a>, Error> {
    let of_keys = OpenFolder { folder: KEYS_FOLDER.to_owned(), key: KEYS_PASSWORD.into() };
    let restic = Restic { store, folder: &of_keys };
    let shared_keys = restic.few_snapshots().await?;
    let names = choice::folders_to_read(&shared_keys, wanted.source)?;
    let folders =
        try_join_all(names.into_iter().map(|name| read_folder(restic, &shared_keys, name, keys))).await?;
    let (folder, run) = choice::run(&folders, wanted)?;
    SavedRun::read(store, folder, run, keys).await
}

/// Lists a folder's snapshots, with the newest of its shared keys that one of the `keys` decrypts.
async fn read_folder(
    of_keys: Restic<'_>,
    shared_keys: &[Snapshot],
    name: &str,
    keys: &Keys,
) -> Result<Folder, Error> {
    let mut own = Vec::from_iter(shared_keys.iter().filter(|one| one.tag("folder") == Some(name)));
    own.sort_by_key(|one| std::cmp::Reverse(one.time));
    let follows = own.iter().find_map(|one| one.tag("follows")).map(str::to_owned);
    let is_restored = own.iter().any(|one| one.tag("begins") == Some("restore"));
    for shared in own {
        let encrypted = of_keys.output(&["dump", "--", &shared.id, "/key.age"]).await?;
        let mut key = String::new();
        if let Ok(plain) = keys.decrypt(&encrypted[..], Path::new(name), "")
            && plain.take(1024).read_to_string(&mut key).is_ok()
        {
            let open = OpenFolder { folder: name.to_owned(), key: key.into() };
            let snapshots = match (Restic { store: of_keys.store, folder: &open }).snapshots().await {
                // The user has deleted the folder, or its cluster has ended before its first run.
                Err(Refusal::Empty { .. }) => Vec::new(),
                listed => listed?,
            };
            return Ok(Folder { name: name.to_owned(), follows, is_restored, open: Some(open), snapshots });
        }
    }
    Ok(Folder { name: name.to_owned(), follows, is_restored, open: None, snapshots: Vec::new() })
}
