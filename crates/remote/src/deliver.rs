//! File transfer as root. Each file is replaced atomically, with its mode and owner.

use std::fmt;

use tokio::time::Instant;

use crate::{Command, Error, Session, command::shell_quote};

/// A file to write on a machine.
#[derive(Clone, PartialEq, Eq)]
pub struct RemoteFile {
    /// Absolute path without `.` and `..`. Missing directories are created with mode 0755 and owner root.
    pub path: String,
    /// Permissions, such as `0o644`.
    pub mode: u32,
    /// Owner and group, such as `root:root`.
    pub owner: String,
    pub contents: Vec<u8>,
}

impl fmt::Debug for RemoteFile {
    /// Omits the contents, because they may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:04o} {} ({} bytes)", self.path, self.mode, self.owner, self.contents.len())
    }
}

impl Session {
    /// Writes files as root. All files are transferred first and then renamed one after another. Readers
    /// therefore never see half a file, and a broken transfer changes nothing.
    ///
    /// # Errors
    /// [`Error::InvalidPath`] before anything is sent. [`Error::Delivery`] with the machine's message if a
    /// file cannot be written. Otherwise the errors of [`Session::run`].
    ///
    /// # Example
    ///
    /// ```no_run
    /// # async fn example(session: remote::Session) -> Result<(), remote::Error> {
    /// use std::time::Duration;
    ///
    /// let file = remote::RemoteFile {
    ///     path: "/etc/motd".to_owned(),
    ///     mode: 0o644,
    ///     owner: "root:root".to_owned(),
    ///     contents: b"Welcome\n".to_vec(),
    /// };
    /// let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
    /// session.deliver(&[file], deadline).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn deliver(&self, files: &[RemoteFile], deadline: Instant) -> Result<(), Error> {
        if files.is_empty() {
            return Ok(());
        }
        for file in files {
            check_path(&file.path)?;
        }
        let target = self.target().to_string();
        let broken = |detail: String| Error::Delivery { target: target.clone(), detail };
        let suffix = format!(".{:016x}", rand::random::<u64>());
        let archive = archive(files, &suffix).map_err(|source| broken(source.to_string()))?;
        let command = Command::new(script(files, &suffix)).as_root().stdin(archive);
        let output = self.run(&command, deadline, |_, _| ()).await?;
        if output.status.success() {
            Ok(())
        } else {
            Err(broken(format!("{} ({})", output.last_lines(), output.status)))
        }
    }
}

fn check_path(path: &str) -> Result<(), Error> {
    let plain = path
        .strip_prefix('/')
        .is_some_and(|rest| rest.split('/').all(|part| !matches!(part, "" | "." | "..")))
        && !path.contains(['\0', '\n']);
    if plain { Ok(()) } else { Err(Error::InvalidPath { path: path.to_owned() }) }
}

/// Temporary path of a file during the transfer. It is in the same directory, because a rename is only atomic
/// within one file system.
fn staging_path(path: &str, suffix: &str) -> String {
    match path.rsplit_once('/') {
        Some((directory, name)) => format!("{directory}/.{name}{suffix}"),
        None => format!(".{path}{suffix}"),
    }
}

fn archive(files: &[RemoteFile], suffix: &str) -> std::io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    for file in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(file.contents.len() as u64);
        // The final permissions are set after the final owner. Until then only root can read the file.
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(0);
        let name = staging_path(&file.path, suffix);
        archive.append_data(&mut header, name.trim_start_matches('/'), file.contents.as_slice())?;
    }
    archive.into_inner()
}

fn script(files: &[RemoteFile], suffix: &str) -> String {
    let array = |name: &str, word: &dyn Fn(&RemoteFile) -> String| {
        let words: Vec<String> = files.iter().map(|file| shell_quote(&word(file))).collect();
        format!("{name}=({})\n", words.join(" "))
    };
    let arrays = [
        array("TARGETS", &|file| file.path.clone()),
        array("STAGED", &|file| staging_path(&file.path, suffix)),
        array("OWNERS", &|file| file.owner.clone()),
        array("MODES", &|file| format!("{:04o}", file.mode)),
    ];
    arrays.concat() + include_str!("scripts/deliver.sh")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_absolute_plain_paths_are_accepted() {
        for good in ["/etc/hosts", "/a", "/etc/mesostack/zoo keeper.cfg", "/it's"] {
            assert!(check_path(good).is_ok(), "{good}");
        }
        for bad in ["", "/", "etc/hosts", "/etc/", "/etc//hosts", "/etc/../root", "/./a", "/a\nb", "/a\0b"] {
            assert!(check_path(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_file_is_staged_as_a_hidden_file_in_its_directory() {
        assert_eq!(staging_path("/etc/zoo.cfg", ".7"), "/etc/.zoo.cfg.7");
        assert_eq!(staging_path("/top", ".7"), "/.top.7");
    }

    #[test]
    fn contents_are_not_shown() {
        let file = RemoteFile {
            path: "/etc/key".to_owned(),
            mode: 0o600,
            owner: "root:root".to_owned(),
            contents: b"hunter2".to_vec(),
        };
        assert_eq!(format!("{file:?}"), "/etc/key 0600 root:root (7 bytes)");
    }
}
