//! Errors of backups and restores.

use std::{
    io,
    path::{Path, PathBuf},
};

use miette::Diagnostic;

use super::manifest;

/// Error of taking, reading or restoring a backup.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum Error {
    /// A file of this machine cannot be read or written.
    #[error("{}: {source}", path.display())]
    Local { path: PathBuf, source: io::Error },
    /// The file is something else.
    #[error("{} is not a backup: {reason}", path.display())]
    #[diagnostic(help("`mesostack backup` writes one"))]
    NotABackup { path: PathBuf, reason: String },
    /// The file has none of the formats that mesostack reads.
    #[error("{} is not a backup: it has none of the formats gzip, tar, age and Base64", path.display())]
    #[diagnostic(help(
        "unpack or decrypt the file if another program has packed it, or copy the backup again as binary data; nothing was changed"
    ))]
    UnknownFormat { path: PathBuf },
    /// A new backup would overwrite something else.
    #[error("{} exists, and is not recognized as a backup", path.display())]
    #[diagnostic(help("choose another name; nothing was written"))]
    WouldOverwrite { path: PathBuf },
    /// The file has a newer format.
    #[error(
        "{} has version {found} of the format, and this mesostack reads up to version {}",
        path.display(),
        manifest::VERSION
    )]
    #[diagnostic(help("use a newer mesostack; nothing was changed"))]
    Newer { path: PathBuf, found: u64 },
    /// The file was changed, or is incomplete.
    #[error("{} is damaged: {reason}", path.display())]
    #[diagnostic(help("use another backup; nothing was changed"))]
    Damaged { path: PathBuf, reason: String },
    /// No private key decrypts the backup or its secrets.
    #[error("no key on this computer decrypts {}, which is encrypted to {recipients}", path.display())]
    #[diagnostic(help(
        "name the file of a recipient's private key with --identity; a key in ssh-agent cannot decrypt. Nothing was changed"
    ))]
    WrongKey { path: PathBuf, recipients: String },
    /// The data is larger than any ZooKeeper can hold.
    #[error("{} is too large: its data has over {} GB", path.display(), super::MAX_BYTES >> 30)]
    TooLarge { path: PathBuf },
    /// A part of the file would need too much memory.
    #[error("{} is too large: {reason}", path.display())]
    #[diagnostic(help(
        "use another backup, or remove unused data from the cluster before a new backup; nothing was changed"
    ))]
    OverLimit { path: PathBuf, reason: String },
    /// Another program has to unpack or decrypt the file first.
    #[error("{} cannot be read, since it is {form}", path.display())]
    #[diagnostic(help("`{command}` gives the backup in a form that mesostack reads; nothing was changed"))]
    Packed { path: PathBuf, form: &'static str, command: &'static str },
    /// A new backup would replace a pipe, a device or a folder.
    #[error("no backup can be written to {}, since it is no regular file", path.display())]
    #[diagnostic(help("write the backup to a file, and then copy that file"))]
    NoRegularFile { path: PathBuf },
    /// No ZooKeeper server leads.
    #[error("ZooKeeper has no leader, so no server is known to be in sync")]
    #[diagnostic(help("`mesostack status` shows what is wrong"))]
    NoLeader,
    /// The copied files do not fit together.
    #[error("the copy of ZooKeeper's data is incomplete: {0}")]
    #[diagnostic(help("run the command again; `mesostack logs master-1 --service zookeeper` may say more"))]
    Incomplete(String),
    /// The repository cannot be read, or lacks the wanted copy.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Repository(#[from] super::repository::Refusal),
    /// A node refused, or could not do, a part of the work.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Transfer(#[from] mesostack_node::transfer::Error),
    /// A node is not reached.
    #[error(transparent)]
    Node(#[from] mesostack_node::Error),
    /// A daemon does not answer, or refuses.
    #[error(transparent)]
    Daemon(#[from] mesos::Error),
    /// A daemon did not do its part in time.
    #[error("still waiting for {what} after {} s", waited.as_secs())]
    #[diagnostic(help("`mesostack status` shows what is wrong"))]
    Late { what: String, waited: std::time::Duration },
}

/// Makes the error for a file of this machine.
pub(super) fn local(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Error {
    let path = path.into();
    move |source| Error::Local { path, source }
}

/// Makes the error for a backup whose contents cannot be read. The kind `OutOfMemory` stands for a limit.
pub(super) fn unreadable(path: &Path, error: &io::Error) -> Error {
    let path = path.to_owned();
    let reason = error.to_string();
    match error.kind() {
        io::ErrorKind::OutOfMemory => Error::OverLimit { path, reason },
        _ => Error::Damaged { path, reason },
    }
}
