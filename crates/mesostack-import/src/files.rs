//! Reads the files that users give: in any usual encoding, within limits of size and number.

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use mesostack_config::decode_unencrypted;

use super::error::Error;

/// The largest file, in bytes.
const MAX_FILE_SIZE: u64 = 1_000_000;
/// The largest number of files of an import.
const MAX_FILES: usize = 100;

/// A text file. Its text can contain keys, so it cannot be printed.
pub(super) struct SourceFile {
    /// Path of the file, as messages show it.
    pub(super) name: String,
    /// Folder of the file.
    pub(super) folder: PathBuf,
    /// Text with `\n` as line end.
    pub(super) text: String,
}

impl SourceFile {
    /// Returns the name of the file without its folder.
    pub(super) fn short_name(&self) -> &str {
        self.name.rsplit('/').next().unwrap_or(&self.name)
    }
}

/// Reads files, and counts them.
#[derive(Debug, Default)]
pub(super) struct Reader {
    count: usize,
}

impl Reader {
    /// Reads a file.
    pub(super) fn file(&mut self, path: &Path) -> Result<SourceFile, Error> {
        self.count += 1;
        if self.count > MAX_FILES {
            return Err(Error::TooMany { most: MAX_FILES, path: path.to_owned() });
        }
        let unreadable = |source| Error::Unreadable { path: path.to_owned(), source };
        // A pipe or a device could block, or never end.
        let size = std::fs::metadata(path).map_err(unreadable)?;
        if !size.is_file() {
            return Err(unreadable(io::Error::new(io::ErrorKind::InvalidInput, "it is not a file")));
        }
        let mut bytes = Vec::new();
        if size.len() <= MAX_FILE_SIZE {
            let file = File::open(path).map_err(unreadable)?;
            file.take(MAX_FILE_SIZE + 1).read_to_end(&mut bytes).map_err(unreadable)?;
        }
        if size.len() > MAX_FILE_SIZE || bytes.len() as u64 > MAX_FILE_SIZE {
            return Err(Error::TooLarge { path: path.to_owned(), most: MAX_FILE_SIZE });
        }
        let text = decode_unencrypted(&bytes).map_err(unreadable)?;
        Ok(SourceFile {
            name: path.strip_prefix(".").unwrap_or(path).display().to_string(),
            folder: path.parent().unwrap_or(Path::new("")).to_owned(),
            text: text.replace("\r\n", "\n"),
        })
    }

    /// Reads the files of a folder whose name is `wanted`, sorted by name. Hidden files and backups of editors are left out.
    pub(super) fn folder(
        &mut self,
        folder: &Path,
        wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<SourceFile>, Error> {
        names(folder, wanted)?.into_iter().map(|name| self.file(&folder.join(name))).collect()
    }
}

/// Lists the names of the files of a folder for which `wanted` is true, sorted.
pub(super) fn names(folder: &Path, wanted: impl Fn(&str) -> bool) -> Result<Vec<String>, Error> {
    let unreadable = |source| Error::Unreadable { path: folder.to_owned(), source };
    let here = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let mut names = Vec::new();
    for entry in std::fs::read_dir(here).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        if !name.starts_with(['.', '#']) && wanted(&name) && entry.path().is_file() {
            names.push(name);
        }
    }
    names.sort_unstable();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_read_in_their_encodings_with_one_kind_of_line_ends() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.tf");
        let utf_16 = "\u{feff}a = 1\r\nb = 2".encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for bytes in [b"a = 1\r\nb = 2".to_vec(), b"\xef\xbb\xbfa = 1\nb = 2".to_vec(), utf_16] {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(Reader::default().file(&path).unwrap().text, "a = 1\nb = 2");
        }
    }

    #[test]
    fn large_files_many_files_and_other_things_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.tf");
        File::create(&path).unwrap().set_len(MAX_FILE_SIZE + 1).unwrap();
        let refused = |path: &Path| match Reader::default().file(path) {
            Ok(_) => panic!("{} was read", path.display()),
            Err(error) => error.to_string(),
        };
        assert!(refused(&path).contains("1 MB"), "{}", refused(&path));
        assert!(refused(folder.path()).contains("not a file"));
        for number in 0..=MAX_FILES {
            std::fs::write(folder.path().join(format!("{number}.tfvars")), "").unwrap();
        }
        let all = Reader::default().folder(folder.path(), |name| name.ends_with(".tfvars"));
        assert!(matches!(all, Err(Error::TooMany { .. })));
    }
}
