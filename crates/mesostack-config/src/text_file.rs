//! The reader of files that users write: UTF-8, and UTF-16 with a byte order mark.

use std::{io, path::Path};

use user_files::{MAX_TEXT_SIZE, decode_text, read_bytes};

use super::EncryptionTool;

/// Reads a text file of at most 4 MiB, like [`decode_unencrypted`].
///
/// # Errors
/// The file cannot be read, is too large, is encrypted, or has another encoding.
pub fn read_text(path: &Path) -> io::Result<String> {
    decode_unencrypted(&read_bytes(path, MAX_TEXT_SIZE)?)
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
