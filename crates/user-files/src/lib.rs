//! Reads the files that users name. Such a file can be huge, or a pipe or a device that never ends.
//!
//! The crate knows the encodings of text, and nothing else of the files' contents.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
    sync::{OnceLock, mpsc},
    thread,
    time::{Duration, Instant},
};

/// The largest text file in bytes, where no other limit applies.
pub const MAX_TEXT_SIZE: u64 = 4 << 20;
/// Time limit for a pipe or a device. The program that writes to it may ask for a passphrase first.
const PIPE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

static WAITS: OnceLock<Waits> = OnceLock::new();

/// The limits of each wait for a pipe in this process.
pub struct Waits {
    /// The end of the program's time, which shortens the usual minute.
    pub deadline: Option<Instant>,
    pub is_interrupted: Box<dyn Fn() -> bool + Send + Sync>,
}

impl std::fmt::Debug for Waits {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Waits").field("deadline", &self.deadline).finish_non_exhaustive()
    }
}

impl Waits {
    /// Applies the limits to all later reads. Only the first call counts.
    pub fn install(self) {
        WAITS.get_or_init(|| self);
    }
}

/// Reads a file of at most `limit` bytes.
///
/// # Errors
/// The file cannot be read, is too large, or does not end in time.
pub fn read_bytes(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let metadata = path.metadata()?;
    if metadata.is_file() {
        if metadata.len() > limit {
            return Err(too_large(limit));
        }
        // A buffer that grows would leave copies of a key in freed memory.
        let size = usize::try_from(metadata.len()).unwrap_or_default();
        return read_to_limit(File::open(path)?, limit, Vec::with_capacity(size + 1));
    }
    read_pipe(
        path,
        limit,
        WAITS.get().unwrap_or(&Waits { deadline: None, is_interrupted: Box::new(|| false) }),
    )
}

/// Decodes a file's bytes, and removes a byte order mark.
///
/// # Errors
/// The bytes are neither UTF-8 nor UTF-16 with a byte order mark. The error names the first line with other bytes.
pub fn decode_text(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, has_errors) = encoding_rs::UTF_8.decode(bytes);
    // UTF-16 without its mark can be valid UTF-8, with NUL beside each letter.
    if !has_errors && !text.contains('\0') {
        return Ok(text.into_owned());
    }
    let valid = text.chars().take_while(|c| !matches!(*c, '\0' | char::REPLACEMENT_CHARACTER));
    let line = 1 + valid.filter(|c| *c == '\n').count();
    let message = format!("line {line} is not {} text; save the file as UTF-8", encoding.name());
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

/// Returns true for a path of standard input. Such a path cannot be opened if the input is a socket, or a pipe of another user.
pub fn is_standard_input(path: &Path) -> bool {
    ["/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"].map(Path::new).contains(&path)
}

/// Reads in another thread, since a pipe without a writer blocks for ever. The thread stays after a timeout.
fn read_pipe(path: &Path, limit: u64, waits: &Waits) -> io::Result<Vec<u8>> {
    let path = path.to_owned();
    let (sender, receiver) = mpsc::channel();
    let read = move || {
        if is_standard_input(&path) {
            read_stream(io::stdin(), limit)
        } else {
            read_stream(File::open(&path)?, limit)
        }
    };
    thread::Builder::new().spawn(move || sender.send(read()))?;
    let began = Instant::now();
    let timeout = waits.deadline.map_or(PIPE_TIMEOUT, |deadline| PIPE_TIMEOUT.min(deadline - began));
    while began.elapsed() <= timeout.max(POLL_INTERVAL) {
        if let Ok(result) = receiver.recv_timeout(POLL_INTERVAL) {
            return result;
        }
        if (waits.is_interrupted)() {
            return Err(io::Error::other("it is a pipe or a device that has not ended yet"));
        }
    }
    let message = format!(
        "it is a pipe or a device that did not end within {} s; start the program that writes to it, or name a regular file",
        timeout.as_secs_f64().round()
    );
    Err(io::Error::new(io::ErrorKind::TimedOut, message))
}

/// Reads a stream of at most `limit` bytes, without a time limit.
///
/// # Errors
/// The stream cannot be read, or is too long.
pub fn read_stream(source: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    read_to_limit(source, limit, Vec::new())
}

fn read_to_limit(source: impl Read, limit: u64, mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    source.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(too_large(limit));
    }
    Ok(bytes)
}

fn too_large(limit: u64) -> io::Error {
    io::Error::new(io::ErrorKind::FileTooLarge, format!("it has more than {limit} bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_is_read_to_its_end_or_until_the_time_limit_or_an_interruption() {
        let folder = tempfile::tempdir().expect("a folder");
        let pipe = folder.path().join("pipe");
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().expect("mkfifo").success());
        thread::scope(|scope| {
            scope.spawn(|| std::fs::write(&pipe, "text").expect("a reader"));
            assert_eq!(read_bytes(&pipe, 100).expect("a writer"), b"text");
        });
        let limited = Waits { deadline: Some(Instant::now()), is_interrupted: Box::new(|| false) };
        assert_eq!(read_pipe(&pipe, 100, &limited).expect_err("no writer").kind(), io::ErrorKind::TimedOut);
        let interrupted = Waits { deadline: None, is_interrupted: Box::new(|| true) };
        assert_eq!(read_pipe(&pipe, 100, &interrupted).expect_err("no writer").kind(), io::ErrorKind::Other);
    }

    #[test]
    fn a_file_without_an_end_is_refused() {
        let error = read_bytes(Path::new("/dev/zero"), 100).expect_err("too large");
        assert_eq!(error.to_string(), "it has more than 100 bytes");
    }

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
