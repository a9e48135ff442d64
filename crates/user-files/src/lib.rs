//! Reads the files that users name. Such a file can be huge, or a pipe or a device that never ends.
//!
//! The crate knows nothing of the files' contents.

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
        // A buffer that grows would leave copies of a key in freed memory.
        let size = usize::try_from(metadata.len().min(limit)).unwrap_or_default();
        return read_to_limit(File::open(path)?, limit, Vec::with_capacity(size + 1));
    }
    read_pipe(
        path,
        limit,
        WAITS.get().unwrap_or(&Waits { deadline: None, is_interrupted: Box::new(|| false) }),
    )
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
            read_to_limit(io::stdin(), limit, Vec::new())
        } else {
            read_to_limit(File::open(&path)?, limit, Vec::new())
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

fn read_to_limit(source: impl Read, limit: u64, mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    source.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it has more than {limit} bytes")));
    }
    Ok(bytes)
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
}
