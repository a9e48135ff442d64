//! Local files with the OpenPGP key of a package source.

use std::{io, path::Path};

use mesostack_config::decode_unencrypted;

/// Reads a key as GnuPG takes it: a binary key as it is, and a key in ASCII armor as UTF-8 without a byte order mark.
pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let bytes = user_files::read_bytes(path, user_files::MAX_TEXT_SIZE)?;
    // The first byte of a public key's packet, in the old and the new format of RFC 4880.
    if matches!(bytes[..], [0x98..=0x9b | 0xc6, ..]) {
        return Ok(bytes);
    }
    decode_unencrypted(&bytes).map(String::into_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ARMOR: &str = "-----BEGIN PGP PUBLIC KEY BLOCK-----\n";

    fn read_saved(bytes: &[u8]) -> io::Result<Vec<u8>> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        read(file.path())
    }

    fn utf_16(text: &str) -> Vec<u8> {
        text.encode_utf16().flat_map(u16::to_le_bytes).collect()
    }

    #[test]
    fn a_binary_key_stays_as_it_is() {
        for key in [b"\x99\0\x02\x04\xff", b"\xc6\x03\x04\0\xff"] {
            assert_eq!(read_saved(key).unwrap(), key);
        }
    }

    #[test]
    fn a_key_in_armor_is_read_as_text() {
        let marked = format!("\u{feff}{ARMOR}");
        for bytes in [ARMOR.as_bytes(), marked.as_bytes(), &utf_16(&marked)] {
            assert_eq!(read_saved(bytes).unwrap(), ARMOR.as_bytes());
        }
        let error = read_saved(&utf_16(ARMOR)).unwrap_err();
        assert_eq!(error.to_string(), "line 1 is not UTF-8 text; save the file as UTF-8");
    }
}
