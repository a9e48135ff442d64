//! Paths in users' files. They start at another folder than those in `mesostack.toml`.

use std::path::{Component, Path, PathBuf};

/// Returns the absolute path for a text in a file whose paths start at `folder`. Paths in the home folder stay as they are.
pub(super) fn absolute(text: &str, folder: &Path) -> String {
    if text.starts_with(['~', '/', '$']) {
        return text.to_owned();
    }
    plain(&folder.join(text)).display().to_string()
}

/// Returns the absolute path without `.` and `..`.
fn plain(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => {
                plain.pop();
            }
            other => plain.push(other),
        }
    }
    plain
}

/// Returns a path relative to `folder` if it is inside, as `mesostack.toml` in that folder has it.
pub(super) fn relative(text: &str, folder: &Path) -> String {
    let folder = plain(if folder.as_os_str().is_empty() { Path::new(".") } else { folder });
    let inside = Path::new(text).strip_prefix(folder).ok();
    inside.map_or_else(|| text.to_owned(), |inside| inside.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_moved_to_another_folder() {
        for (text, path) in [
            ("./ubuntu.pem", "/srv/tf/ubuntu.pem"),
            ("../keys/a", "/srv/keys/a"),
            ("~/.ssh/a", "~/.ssh/a"),
            ("/etc/a", "/etc/a"),
            ("$HOME/a", "$HOME/a"),
        ] {
            assert_eq!(absolute(text, Path::new("/srv/tf")), path);
        }
        assert_eq!(relative("/srv/tf/a.pem", Path::new("/srv")), "tf/a.pem");
        assert_eq!(relative("/etc/a", Path::new("/srv")), "/etc/a");
        assert_eq!(relative("~/.ssh/a", Path::new("/srv")), "~/.ssh/a");
    }
}
