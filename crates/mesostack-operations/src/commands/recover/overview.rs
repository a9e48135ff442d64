//! The effects of a recovery, as they are shown before its question.

use std::path::PathBuf;

use mesostack_cluster::Observed;
use mesostack_node::protection::Secrets;
use serde::Serialize;

use crate::team_secrets;

/// Effects of a recovery, shown before the confirmation.
#[derive(Debug, Serialize)]
pub(super) struct RecoverOverview {
    /// Masters that still exist. They get new virtual machines too.
    pub(super) remaining: Vec<String>,
    /// Backup of the data that is left on them.
    pub(super) backup: Option<PathBuf>,
    /// True if an earlier recovery was interrupted.
    pub(super) continues: bool,
    /// The ways in which the new machines differ from the present machines.
    pub(super) differences: Vec<String>,
    /// The lines about passwords, named logins and secrets.
    #[serde(skip)]
    pub(super) secrets: String,
    /// The lines of the resources that are removed besides the masters, since the file does not have them.
    #[serde(skip)]
    pub(super) removed: Vec<String>,
}

impl RecoverOverview {
    pub(super) fn text(&self) -> String {
        let mut text = match self.remaining.as_slice() {
            [] => "no master is left\n".to_owned(),
            left => format!("left of the masters: {}\n", left.join(", ")),
        };
        text.push_str(if self.continues {
            "an interrupted recovery is continued\n"
        } else {
            "all masters get new virtual machines\n"
        });
        text.push_str(&match &self.backup {
            Some(file) => format!(
                "  comes back: ZooKeeper's data with Marathon's applications, as the remaining masters have it. It is saved in \
                 {}\n  lost: changes to it that only the lost masters had\n",
                file.display()
            ),
            None => "  lost: ZooKeeper's data with Marathon's applications. `mesostack restore FILE` brings back a backup\n"
                .to_owned(),
        });
        text.push_str(
            "  lost: quotas, weights and maintenance schedules of Mesos\n\
             \x20 tasks keep running, and the agents register again\n",
        );
        text.extend(self.removed.iter().map(|line| format!("  removed: {line}\n")));
        text.extend(self.differences.iter().map(|line| format!("  {line}\n")));
        text + &self.secrets
    }
}

/// Describes what becomes of the passwords, of the named logins and of the secrets of applications.
pub(super) fn secrets_text(observed: &Observed, kept: Option<&Secrets>, has_lost_masters: bool) -> String {
    let recorded = observed.protection();
    if recorded.accepted.is_empty() {
        return String::new();
    }
    let mut text = String::new();
    if let Some(kept) = kept {
        text += &format!("  comes back: {}, and the certificate authority\n", kept.totals());
    } else if recorded.task_secrets > 0 {
        text += "  comes back: the secrets of applications, if an agent is left that has them\n";
    }
    if team_secrets::may_exist(observed) {
        text += "  comes back: the secrets that teams have set, if a node is left that has them. If none is, \
                 `mesostack restore --secrets-only` takes them from a backup\n";
    }
    if recorded.logins.all > 0 && kept.is_none_or(|kept| kept.logins.iter().next().is_none()) {
        text += "  lost: any named logins, since no master with their last change is left. `mesostack credentials add` makes new logins\n";
    }
    if has_lost_masters {
        let new = if kept.is_some() { "password" } else { "password and certificate" };
        text += &format!(
            "  new: {new} for Mesos and Marathon. `mesostack credentials` prints the login, and `mesostack export` the files for \
             Prometheus\n"
        );
    }
    text
}
