//! Recognizes by the first bytes what mesostack, a transfer or `age` has made of a backup.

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

/// A format that another program has to unpack.
struct Foreign {
    magic: &'static [u8],
    form: &'static str,
    command: &'static str,
}

const FOREIGN: [Foreign; 7] = [
    Foreign { magic: b"PK\x03\x04", form: "a zip archive", command: "unzip FILE" },
    Foreign { magic: b"7z\xbc\xaf", form: "a 7z archive", command: "7z x FILE" },
    Foreign { magic: b"\xfd7zXZ", form: "compressed with xz", command: "xz -dc FILE >NEW" },
    Foreign { magic: b"BZh", form: "compressed with bzip2", command: "bzip2 -dc FILE >NEW" },
    Foreign { magic: b"\x28\xb5\x2f\xfd", form: "compressed with zstd", command: "zstd -dc FILE >NEW" },
    Foreign { magic: b"\x04\x22\x4d\x18", form: "compressed with lz4", command: "lz4 -dc FILE >NEW" },
    Foreign { magic: b"-----BEGIN PGP MESSAGE", form: "encrypted with PGP", command: "gpg -d FILE >NEW" },
];

/// A format that mesostack reads.
#[derive(Clone, Copy, Debug)]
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
    /// Recognizes the result of [`read_head`]. An error says what else the file at `path` is.
    pub(super) fn of(head: &[u8], path: &Path) -> Result<Self, Error> {
        if head.starts_with(GZIP) {
            return Ok(Self::Gzip);
        }
        if head.starts_with(AGE) && !head.starts_with(b"age-encryption.org/v1\r") {
            return Ok(Self::Age);
        }
        let path = path.to_owned();
        if let Some(Foreign { form, command, .. }) =
            FOREIGN.iter().find(|foreign| head.starts_with(foreign.magic))
        {
            return Err(Error::Packed { path, form, command });
        }
        if head.starts_with(b"manifest.json\0") || head.get(257..262) == Some(b"ustar") {
            return Ok(Self::Tar);
        }
        if let Some(start) = start_of_base64(head) {
            return Ok(Self::Base64 { start });
        }
        if let Some(reason) = damage(head) {
            return Err(Error::Damaged { path, reason });
        }
        let reason =
            if head.is_empty() { "it is empty" } else { "it has none of the formats gzip, tar and age" };
        Err(Error::NotABackup { path, reason: reason.to_owned() })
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

/// Describes how a transfer has changed the beginning of a backup.
fn damage(head: &[u8]) -> Option<String> {
    let ascii = head.iter().copied().filter(|byte| (1..128).contains(byte)).collect::<Vec<_>>();
    if ascii.starts_with(AGE) || matches!(ascii[..], [0x1f, 8, ..] | [0x1f, _, 8, ..] | [0x1f, _, _, 8, ..]) {
        return Some("a transfer has treated it as text, as `ssh -t` and PowerShell's `>` do; copy it again as binary data".to_owned());
    }
    let start = find(head, AGE).or_else(|| find(head, GZIP))?;
    Some(format!(
        "it begins with {start} other bytes, such as a login's greeting; `tail -c +{} FILE` removes them",
        start + 1
    ))
}
