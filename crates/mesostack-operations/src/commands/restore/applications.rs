//! Sends the applications of a backup to the running Marathon. Nothing stops, and nothing is deleted.

use futures::FutureExt;
use mesos::Marathon;
use mesostack_backup::{self as backup, Backup, Change, Definitions, Merge, compare, merge};
use mesostack_cluster::Plan;
use mesostack_config::lengthened;
use mesostack_messages::{ErrorContext, UserError, events::Steps};
use mesostack_node::NodeEndpoint;
use miette::Result;
use serde::Serialize;
use tokio::time::Instant;

use super::{LONGEST, MARATHON_TIMEOUT};
use crate::{
    change::{Planned, Proposal, permit},
    node_requests::Services,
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

/// The leading Marathon, with what it has now.
struct RunningMarathon {
    marathon: Marathon,
    role: Option<String>,
    present: Definitions,
}

impl RunningMarathon {
    async fn read(nodes: &dyn Services, masters: &[NodeEndpoint]) -> Result<Self> {
        let soon = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let marathon = nodes.marathon(masters, soon).await;
        let help = "`mesostack status` shows what is wrong";
        let marathon = marathon.ok_or_else(|| UserError::new("Marathon does not answer", help))?;
        let present = Definitions::read(&marathon, soon).await;
        let role = marathon.role(soon).await.context("could not read Marathon's role")?;
        Ok(Self { marathon, role, present: present.context("could not read Marathon's applications")? })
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
        let masters = operation.inventory(&observed).masters()?;
        let nodes = operation.nodes()?;
        let asking = RunningMarathon::read(&*nodes, &masters);
        let RunningMarathon { marathon, role, present } = operation.cancellable(LONGEST, asking).await?;
        let saved = &backup.definitions;
        let wanted = role.map_or_else(|| saved.clone(), |role| saved.accepted_by(&role, &present));
        let Merge { changes, kept } = merge(&present, &wanted, replace);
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
                confirmed.operation.cancellable(LONGEST, send(&steps, &marathon, &changes, &wanted)).await
            });
            sending.await.map(|()| sent)
        }))
    });
    restoring.await
}

/// Sends the changes, and checks that Marathon then has all `wanted` definitions.
async fn send(steps: &Steps, marathon: &Marathon, changes: &[Change], wanted: &Definitions) -> Result<()> {
    for change in changes {
        let step = format!("send {}", change.id);
        let sent = steps.run(&step, backup::send(marathon, change).boxed_local(), |()| None).await;
        sent.context(format!("Marathon did not take {}; the same command continues", change.id))?;
    }
    let present = Definitions::read(marathon, Instant::now() + lengthened(MARATHON_TIMEOUT)).await;
    let missing = compare(&present.context("could not read Marathon's applications")?, wanted).missing;
    if missing.is_empty() {
        return Ok(());
    }
    let message = format!("Marathon accepted the applications, and still lacks {}", missing.join(", "));
    Err(UserError::new(message, "run the same command again").into())
}
