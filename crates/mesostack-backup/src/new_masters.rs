//! Gives new masters the data of a backup before their first start, so that their services start only once.

use std::path::Path;

use futures::{FutureExt, future::try_join_all};
use mesostack_node::{NodeEndpoint, ZOOKEEPER_DATA, daemon_variables};
use tokio::time::Instant;

use super::{
    BackupFile, Error, Keys, RestoreTarget,
    error::local,
    restore::{open, unpack},
    servers::SCRIPT_TIMEOUT,
};

impl RestoreTarget<'_> {
    /// Gives the data to each master that is not set up, if an earlier run has begun that or if this run `may_begin`.
    /// Returns false if the masters need [`Self::replace`] after their set-up instead.
    ///
    /// # Errors
    /// A master does not get the data. No master may be set up then.
    pub async fn fill_new_masters(&self, file: &Path, keys: Keys, may_begin: bool) -> Result<bool, Error> {
        self.fill_new_masters_from(open(file).await?, keys, may_begin).await
    }

    /// Gives the data like [`Self::fill_new_masters`], from bytes that were read before.
    ///
    /// # Errors
    /// Those of [`Self::fill_new_masters`].
    pub async fn fill_new_masters_from(
        &self,
        file: BackupFile,
        keys: Keys,
        may_begin: bool,
    ) -> Result<bool, Error> {
        let soon = || Instant::now() + SCRIPT_TIMEOUT;
        let run = async |at: &NodeEndpoint, function: &str| {
            let script = daemon_variables()
                .variable("DATA", ZOOKEEPER_DATA)
                .text(include_str!("scripts/new-master.sh"));
            self.nodes
                .run_script(
                    at,
                    "giving ZooKeeper its first data",
                    &script.command([function]).into_text(),
                    soon(),
                )
                .await
        };
        let states = try_join_all(self.masters.iter().map(|at| run(at, "print_state"))).await?;
        let any_is = |wanted| states.iter().any(|state| state.trim() == wanted);
        if !any_is("filled") && (any_is("started") || !may_begin) {
            return Ok(false);
        }
        let (backup, folder) = unpack(file, keys, &[]).await?;
        backup.contents.end_sessions(folder.path()).map_err(local(folder.path()))?;
        let empty = self.masters.iter().zip(&states).filter(|(_, state)| state.trim() == "empty");
        let filling = try_join_all(empty.map(async |(at, _)| {
            self.nodes.upload(at, folder.path(), &format!("{ZOOKEEPER_DATA}/restored"), soon()).await?;
            run(at, "fill").await
        }));
        self.steps()
            .run("copy the data to the new masters", filling.boxed_local(), |_| None)
            .await
            .map(|_| true)
    }
}
