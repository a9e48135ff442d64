//! Sends the applications of a backup to the running Marathon. Nothing stops, and nothing is deleted.

use mesostack_backup::{Backup, Merge, merge};
use mesostack_cluster::Plan;
use mesostack_messages::events::Steps;
use miette::Result;
use serde::Serialize;

use super::{LONGEST, definitions::RunningMarathon};
use crate::{
    change::{Planned, Proposal, permit},
    operation::Operation,
};

/// The ids of the definitions that Marathon gets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Sent {
    /// Name of the cluster.
    pub cluster: String,
    pub created: Vec<String>,
    pub replaced: Vec<String>,
    /// Applications and pods that stay as they are, although the backup has another definition.
    pub kept: Vec<String>,
}

impl Sent {
    /// Returns a line for each definition.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for id in &self.created {
            text += &format!("+ {id}\n");
        }
        for id in &self.replaced {
            text += &format!("~ {id}\n");
        }
        for id in &self.kept {
            text += &format!("  {id} stays as it is; --replace changes it\n");
        }
        text
    }
}

/// Sends Marathon the definitions that it lacks, and with `replace` those that differ. Returns `None` if the user does not
/// want that.
///
/// # Errors
/// Marathon does not answer, or refuses a definition. The same restore continues.
pub async fn restore_applications(
    operation: &Operation<'_>,
    backup: &Backup,
    replace: bool,
) -> Result<Option<Sent>> {
    let restoring = operation.run(&permit::RESTORE_APPLICATIONS, async |operation| {
        let observed = operation.observe_existing().await?;
        permit::RESTORE_APPLICATIONS.check_state(&observed, &operation.source)?;
        let marathon = RunningMarathon::read(operation, &observed).await?;
        let wanted = marathon.accepted(&backup.definitions);
        let Merge { changes, kept } = merge(&marathon.present, &wanted, replace);
        let cluster = operation.desired.cluster().to_owned();
        let mut sent = Sent { cluster, created: Vec::new(), replaced: Vec::new(), kept };
        for change in &changes {
            if change.replaces {
                sent.replaced.push(change.id.clone());
            } else {
                sent.created.push(change.id.clone());
            }
        }
        if changes.is_empty() {
            return Ok(Proposal::Done(sent));
        }
        operation.show("restore", &sent, &sent.text())?;
        let planned = Planned::new(&operation.desired, observed, Plan::default());
        Ok(Proposal::ask("Send these applications to Marathon?", planned, async move |confirmed, _| {
            let sending = confirmed.with_journal(async |listener| {
                let steps = Steps { phase: "restore", listener };
                confirmed.operation.cancellable(LONGEST, marathon.send(&steps, &changes)).await?;
                confirmed.operation.cancellable(LONGEST, marathon.check_has(&wanted)).await
            });
            sending.await.map(|()| sent)
        }))
    });
    restoring.await
}
