//! Paths in the file: relative to its folder, with `~` and variables as in a shell, or as `file:` URLs.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use url::Url;

use super::misplaced_secrets::{HIDDEN_SECRET, looks_like_secret, without_age_keys};

/// The folder of the file, and the home that `~` means.
#[derive(Clone, Debug)]
pub(super) struct BasePath {
    pub(super) folder: PathBuf,
    pub(super) home: Option<PathBuf>,
}

/// Expands `~` and variables in a path from the command line, from the environment or from another program's file.
///
/// A relative path stays relative. A path that exists as it is written stays, and so does one that cannot be expanded.
/// A secret in the place of the path is replaced by a text that says so.
pub fn expand_path(path: impl AsRef<Path>) -> PathBuf {
    let base_path = BasePath { folder: PathBuf::new(), home: std::env::home_dir() };
    path.as_ref().to_str().map_or_else(|| path.as_ref().to_owned(), |text| base_path.resolve(text))
}

impl BasePath {
    /// Turns the name of a program into a path of this machine. A name without a slash stays, for the search in `PATH`.
    pub(super) fn resolve_program(&self, text: &str) -> String {
        let expanded = Self { folder: PathBuf::new(), ..self.clone() }.resolve(text);
        let is_name = !expanded.to_string_lossy().contains('/');
        if is_name { expanded } else { self.resolve(text) }.display().to_string()
    }

    /// Turns the path of a file to read into a path of this machine. A part that cannot be expanded stays, so that the error
    /// of reading shows it. A secret does not stay.
    pub(super) fn resolve(&self, text: &str) -> PathBuf {
        if self.is_secret(text) {
            HIDDEN_SECRET.into()
        } else {
            self.expand(text).unwrap_or_else(|_| self.folder.join(text))
        }
    }

    /// Turns a path as the file has it into a path of this machine. Fails with the reason if a part cannot be expanded.
    pub(super) fn try_resolve(&self, written: &str) -> Result<PathBuf, String> {
        if self.is_secret(written) {
            Err(format!("{HIDDEN_SECRET} is no path"))
        } else {
            self.expand(written)
        }
    }

    /// Returns true if the text, or the variable that it names, has a secret instead of a path. An existing file is no secret,
    /// unless its name is a private key.
    fn is_secret(&self, written: &str) -> bool {
        let is_private_key = || written.contains("PRIVATE KEY-") || without_age_keys(written) != written;
        looks_like_secret(expand_variables(written).as_deref().unwrap_or(written))
            && !self.expand(written).is_ok_and(|path| path.exists() && !is_private_key())
    }

    fn expand(&self, written: &str) -> Result<PathBuf, String> {
        let text = written.strip_prefix("file://").unwrap_or(written);
        let (first, rest) = text.split_once('/').unwrap_or((text, ""));
        let (start, text) = if ["~", "$HOME", "${HOME}"].contains(&first) {
            (self.home.clone().unwrap_or_else(|| self.folder.join(first)), rest)
        } else {
            (self.folder.clone(), text)
        };
        // A file can have a name with `$`, `%` or `~`.
        if start.join(text).exists() {
            return Ok(start.join(text));
        }
        if let Some(path) =
            written.starts_with("file:/").then(|| Url::parse(written).ok()?.to_file_path().ok()).flatten()
        {
            return Ok(path);
        }
        if first.len() > 2 && first.starts_with('%') && first[1..].contains('%') {
            return Err("`%…%` is a variable of Windows".to_owned());
        }
        match first.strip_prefix('~').filter(|user| !user.is_empty()) {
            Some(user) => Ok(home_of(user)
                .ok_or_else(|| format!("there is no user {user}"))?
                .join(expand_variables(rest)?)),
            None => Ok(start.join(expand_variables(text.strip_prefix("file:").unwrap_or(text))?)),
        }
    }
}

/// Returns a user's home. `getent` also knows users of a directory service, which a static program cannot ask.
fn home_of(user: &str) -> Option<PathBuf> {
    let entry = Command::new("getent").args(["passwd", "--", user]).output().ok()?.stdout;
    String::from_utf8(entry).ok()?.split(':').nth(5).map(PathBuf::from)
}

/// Replaces `$NAME` and `${NAME}` by the values of environment variables.
fn expand_variables(text: &str) -> Result<String, String> {
    let mut parts = text.split('$');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(|next: char| !next.is_ascii_alphanumeric() && next != '_').unwrap_or(part.len());
        let in_braces = part.strip_prefix('{').and_then(|inside| inside.split_once('}'));
        let (name, rest) = in_braces.unwrap_or_else(|| part.split_at(end));
        if name.is_empty() {
            expanded.extend(["$", part]);
            continue;
        }
        let value = std::env::var(name).ok().filter(|value| !value.is_empty());
        expanded.extend([&value.ok_or_else(|| format!("the variable {name} is not set"))?, rest]);
    }
    Ok(expanded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_relative_to_the_folder_and_a_tilde_is_the_home() {
        let base_path = BasePath { folder: "/srv/mesos".into(), home: Some("/home/ada".into()) };
        for (text, path) in [
            ("ca.pem", "/srv/mesos/ca.pem"),
            ("/etc/ca.pem", "/etc/ca.pem"),
            ("~/.ssh/mesostack", "/home/ada/.ssh/mesostack"),
            ("~", "/home/ada"),
            ("$HOME/.ssh/id_ed25519", "/home/ada/.ssh/id_ed25519"),
            ("${HOME}/key", "/home/ada/key"),
            ("$HOMER/key", "/srv/mesos/$HOMER/key"),
            ("file:///etc/ca.pem", "/etc/ca.pem"),
            ("file:/etc/my%20ca.pem", "/etc/my ca.pem"),
            ("file://localhost/etc/ca.pem", "/etc/ca.pem"),
            ("file:ca.pem", "/srv/mesos/ca.pem"),
            ("~root/mesostack.key", "/root/mesostack.key"),
            ("~/$CARGO_PKG_NAME/${CARGO_PKG_NAME}2$", "/home/ada/mesostack-config/mesostack-config2$"),
        ] {
            assert_eq!(base_path.resolve(text), PathBuf::from(path), "{text}");
        }
    }

    #[test]
    fn a_program_is_a_path_or_a_name_for_the_search() {
        let base_path = BasePath { folder: "/srv/mesos".into(), home: Some("/home/ada".into()) };
        for (text, program) in [
            ("pass", "pass"),
            ("$CARGO_PKG_NAME", "mesostack-config"),
            ("~/bin/keys", "/home/ada/bin/keys"),
            ("bin/keys", "/srv/mesos/bin/keys"),
            ("./Cargo.toml", "/srv/mesos/./Cargo.toml"),
        ] {
            assert_eq!(base_path.resolve_program(text), program);
        }
    }

    #[test]
    fn a_private_key_is_never_created_at_a_path_that_was_not_expanded() {
        for (text, reason) in [
            ("~no-such-user/key", "there is no user no-such-user"),
            ("$NO_SUCH_FOLDER/key", "the variable NO_SUCH_FOLDER is not set"),
            ("%USERPROFILE%/key", "a variable of Windows"),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let file =
                format!("cloud.zone = 'a'\naccess.allow = ['192.0.2.1']\naccess.private_key = '{text}'");
            let parse = || crate::Document::parse(&file, "mesostack.toml", folder.path());
            let problem = parse().unwrap_err().problems()[0].to_string();
            assert!(problem.contains(reason), "{problem}");
            let existing = folder.path().join(text);
            std::fs::create_dir(existing.parent().unwrap()).unwrap();
            std::fs::write(&existing, "").unwrap();
            assert_eq!(parse().unwrap().spec.access.private_key, existing, "a file has that name");
        }
    }
}
