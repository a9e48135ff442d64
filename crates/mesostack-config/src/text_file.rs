//! The reader of files that users write: UTF-8, and UTF-16 with a byte order mark.

use std::{io, path::Path};

use encoding_rs::UTF_8;
use user_files::{MAX_TEXT_SIZE, read_bytes};

use super::EncryptionTool;

/// Reads a text file of at most 4 MiB, like [`decode_unencrypted`].
///
/// # Errors
/// The file cannot be read, is too large, is encrypted, or has another encoding.
pub fn read_text(path: &Path) -> io::Result<String> {
    decode_unencrypted(&read_bytes(path, MAX_TEXT_SIZE)?)
}

/// Decodes a file's bytes, and removes a byte order mark.
///
/// # Errors
/// The bytes are neither UTF-8 nor UTF-16 with a byte order mark. The error names the first line with other bytes.
pub fn decode_text(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, has_errors) = UTF_8.decode(bytes);
    // UTF-16 without its mark can be valid UTF-8, with NUL beside each letter.
    if !has_errors && !text.contains('\0') {
        return Ok(text.into_owned());
    }
    let valid = text.chars().take_while(|c| !matches!(*c, '\0' | char::REPLACEMENT_CHARACTER));
    let line = 1 + valid.filter(|c| *c == '\n').count();
    let message = format!("line {line} is not {} text; save the file as UTF-8", encoding.name());
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

/// Decodes a file's bytes like [`decode_text`], unless the file is encrypted.
///
/// # Errors
/// Those of [`decode_text`]. The error for an encrypted file names the command that decrypts it.
pub fn decode_unencrypted(bytes: &[u8]) -> io::Result<String> {
    let Some(tool) = EncryptionTool::of_file(bytes) else { return decode_text(bytes) };
    let message = format!("it is still encrypted with {tool}; decrypt it first, with `{}`", tool.command());
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

/// Returns a text as nodes get it: with the line ends of Unix, without outer white space, and with a last line end.
pub(super) fn for_nodes(text: &str) -> String {
    format!("{}\n", text.replace("\r\n", "\n").trim())
}

/// Reads a file whose text goes to the nodes. An error names the file.
pub(super) fn read_for_nodes(path: &Path, limit: u64) -> Result<String, String> {
    let text = read_bytes(path, limit).and_then(|bytes| decode_unencrypted(&bytes));
    text.map(|text| for_nodes(&text)).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf_16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    #[test]
    fn a_file_reads_the_same_in_each_encoding() {
        let text = "zone = \"zürich\"\n";
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.as_bytes(),
            marked.as_bytes(),
            &utf_16(&marked, u16::to_le_bytes),
            &utf_16(&marked, u16::to_be_bytes),
        ] {
            assert_eq!(decode_text(bytes).expect("text"), text);
        }
    }

    #[test]
    fn another_encoding_is_refused() {
        for (bytes, cause) in [
            (&b"[cloud]\nzone = \"z\xfcrich\""[..], "line 2 is not UTF-8 text"),
            (&utf_16("[cloud]\n", u16::to_le_bytes), "line 1 is not UTF-8 text"),
            (&utf_16("[cloud]\n", u16::to_be_bytes), "line 1 is not UTF-8 text"),
            // UTF-32 begins with the mark of UTF-16.
            (b"\xff\xfe\0\0a\0\0\0", "line 1 is not UTF-16LE text"),
        ] {
            let error = decode_text(bytes).expect_err(cause);
            assert_eq!(error.to_string(), format!("{cause}; save the file as UTF-8"));
        }
    }
}
