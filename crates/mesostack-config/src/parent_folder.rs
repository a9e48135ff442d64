//! The folder of a path.

use std::path::Path;

/// Returns the folder that a file is in. For a name alone, that is the current one.
pub fn parent_folder(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_alone_is_in_the_current_folder() {
        assert_eq!(parent_folder(Path::new("a.toml")), Path::new("."));
        assert_eq!(parent_folder(Path::new("b/a.toml")), Path::new("b"));
        assert_eq!(parent_folder(Path::new("/a.toml")), Path::new("/"));
    }
}
