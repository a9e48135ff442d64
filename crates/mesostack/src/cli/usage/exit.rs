//! Exit codes.

use std::process::ExitCode;

/// The result of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    /// Success: done, nothing to do, or healthy.
    Done,
    /// Something failed.
    Failed,
    /// `plan` and a dry run: there are changes.
    Changes,
    /// `status`: the cluster is not healthy. `verify`: a check failed. `backup`: the backup lacks a part.
    Unhealthy,
    /// Another run has the lease of the cluster.
    Held,
    /// The command line is wrong.
    Usage,
    /// Interrupted by Ctrl-C.
    Interrupted,
    /// `ssh NODE -- command`, `apps exec` and `apps run`: the exit status of that command.
    Command(u8),
}

impl Exit {
    /// Returns the result of a command that only shows changes.
    pub(crate) fn of_preview(has_changes: bool) -> Self {
        if has_changes { Self::Changes } else { Self::Done }
    }

    /// Returns the exit code.
    pub(crate) fn code(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Failed => 1,
            Self::Changes => 2,
            Self::Unhealthy => 3,
            Self::Held => 4,
            Self::Usage => 64,
            Self::Interrupted => 130,
            Self::Command(status) => status,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.code())
    }
}

/// Codes and their meanings, for the help.
pub(crate) const MEANINGS: &[(u8, &str)] = &[
    (0, "success; plan: no changes; status: healthy"),
    (1, "failed, completely or in part; the message gives the reason and the next step"),
    (2, "plan, --dry-run (except with adopt): there are changes"),
    (3, "status, heal, verify, apps, restore: not healthy; audit: not protected; backup: lacks a part"),
    (4, "another run has the lease of the cluster; nothing was changed"),
    (64, "wrong command line"),
    (130, "interrupted"),
];
