//! Recognizes by the first bytes the formats that docs/reference/backup-files.md offers for a backup.

use std::{
    io::{self, Read},
    path::Path,
};

use super::Error;

/// Number of bytes by which a format is recognized.
const HEAD: u64 = 4096;
pub(super) const GZIP: &[u8] = b"\x1f\x8b\x08";
const AGE: &[u8] = b"age-encryption.org/";
/// The first line of `age --armor`, without its spaces.
const ARMOR: &[u8] = b"-----BEGINAGEENCRYPTEDFILE-----";
/// The beginnings of gzip, of age and of its armor in Base64.
const BASE64: [&[u8]; 3] = [b"H4sI", b"YWdlLWVuY3J5cHRpb24u", b"LS0tLS1CRUdJTiBBR0Ug"];

/// A format that mesostack reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Tar,
    Gzip,
    Age,
    /// Base64 from this byte on.
    Base64 {
        start: usize,
    },
}

pub(super) fn read_head(from: impl Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    from.take(HEAD).read_to_end(&mut head)?;
    Ok(head)
}

pub(super) fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|part| part == wanted)
}

impl Format {
    /// Recognizes the result of [`read_head`] for the file at `path`.
    pub(super) fn of(head: &[u8], path: &Path) -> Result<Self, Error> {
        if head.is_empty() {
            return Err(Error::NotABackup { path: path.to_owned(), reason: "it is empty".to_owned() });
        }
        if head.starts_with(GZIP) {
            return Ok(Self::Gzip);
        }
        if head.starts_with(AGE) {
            return Ok(Self::Age);
        }
        if head.starts_with(b"manifest.json\0") || head.get(257..262) == Some(b"ustar") {
            return Ok(Self::Tar);
        }
        let start = start_of_base64(head).ok_or_else(|| Error::UnknownFormat { path: path.to_owned() })?;
        Ok(Self::Base64 { start })
    }
}

/// Finds the Base64 in a text with any line ends, in UTF-8 or UTF-16.
fn start_of_base64(head: &[u8]) -> Option<usize> {
    let letters = head.iter().copied().filter(u8::is_ascii_graphic).collect::<Vec<_>>();
    if BASE64.iter().any(|start| letters.starts_with(start)) {
        return Some(0);
    }
    let letters_before = find(&letters, ARMOR)? + ARMOR.len();
    (0..head.len()).filter(|at| head[*at].is_ascii_graphic()).nth(letters_before)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format_of(head: &[u8]) -> Result<Format, Error> {
        Format::of(head, Path::new("file"))
    }

    #[test]
    fn each_format_of_the_manual_is_recognized() {
        let armor = "\u{feff}-----BEGIN AGE ENCRYPTED FILE-----\r\nYWdl";
        let utf_16 = armor.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for (head, format) in [
            (&b"\x1f\x8b\x08\0"[..], Format::Gzip),
            (b"age-encryption.org/v1\n", Format::Age),
            (b"manifest.json\0", Format::Tar),
            (b"H4sIAAAA\n", Format::Base64 { start: 0 }),
            (armor.as_bytes(), Format::Base64 { start: 39 }),
            (&utf_16, Format::Base64 { start: 74 }),
        ] {
            assert_eq!(format_of(head).unwrap(), format);
        }
    }

    #[test]
    fn an_empty_file_is_called_empty() {
        assert_eq!(format_of(b"").unwrap_err().to_string(), "file is not a backup: it is empty");
    }

    #[test]
    fn all_other_formats_get_one_error() {
        for head in [&b"PK\x03\x04"[..], b"\xfd7zXZ", b"Welcome\n\x1f\x8b\x08"] {
            assert_eq!(
                format_of(head).unwrap_err().to_string(),
                "file is not a backup: it has none of the formats gzip, tar, age and Base64"
            );
        }
    }
}
