//! The reader of files that users write: UTF-8, and UTF-16 with a byte order mark.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
    sync::mpsc,
    thread,
    time::Duration,
};

use encoding_rs::UTF_8;

use super::EncryptionTool;

/// The largest text file in bytes, where no other limit applies.
const MAX_TEXT_SIZE: u64 = 4 << 20;
/// Time limit for a pipe or a device. The program that writes to it may ask for a passphrase first.
const PIPE_TIMEOUT: Duration = Duration::from_secs(60);

/// Reads a text file of at most 4 MiB, like [`decode_unencrypted`].
///
/// # Errors
/// The file cannot be read, is too large, is encrypted, or has another encoding.
pub fn read_text(path: &Path) -> io::Result<String> {
    decode_unencrypted(&read_bytes(path, MAX_TEXT_SIZE)?)
}

/// Reads a file of at most `limit` bytes. It can be a pipe or a device, whose size is not known before.
pub fn read_bytes(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    if path.metadata()?.is_file() {
        read_to_limit(File::open(path)?, limit)
    } else {
        read_pipe(path, limit, PIPE_TIMEOUT)
    }
}

/// Returns true for a path of standard input. Such a path cannot be opened if the input is a socket, or a pipe of another user.
pub fn is_standard_input(path: &Path) -> bool {
    ["/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"].map(Path::new).contains(&path)
}

/// Reads in another thread, since a pipe without a writer blocks for ever. The thread stays after a timeout.
fn read_pipe(path: &Path, limit: u64, timeout: Duration) -> io::Result<Vec<u8>> {
    let path = path.to_owned();
    let (sender, receiver) = mpsc::channel();
    let read = move || {
        if is_standard_input(&path) {
            read_to_limit(io::stdin(), limit)
        } else {
            read_to_limit(File::open(&path)?, limit)
        }
    };
    thread::Builder::new().spawn(move || sender.send(read()))?;
    receiver.recv_timeout(timeout).unwrap_or_else(|_| {
        let message = format!(
            "it is a pipe or a device that did not end within {} s; start the program that writes to it, or name a regular file",
            timeout.as_secs()
        );
        Err(io::Error::new(io::ErrorKind::TimedOut, message))
    })
}

fn read_to_limit(source: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it has more than {limit} bytes")));
    }
    Ok(bytes)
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

    #[test]
    fn a_pipe_is_read_if_it_has_a_writer_and_refused_if_none_comes() {
        let folder = tempfile::tempdir().expect("a folder");
        let pipe = folder.path().join("pipe");
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().expect("mkfifo").success());
        thread::scope(|scope| {
            scope.spawn(|| std::fs::write(&pipe, "text").expect("a reader"));
            assert_eq!(read_text(&pipe).expect("a writer"), "text");
        });
        let error = read_pipe(&pipe, 100, Duration::from_millis(10)).expect_err("no writer");
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }

    #[test]
    fn a_file_without_an_end_is_refused() {
        let error = read_bytes(Path::new("/dev/zero"), 100).expect_err("too large");
        assert_eq!(error.to_string(), "it has more than 100 bytes");
    }
}
