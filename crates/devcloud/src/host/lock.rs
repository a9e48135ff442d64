//! Locks between processes. The kernel holds them for the process that has the file open, and releases them
//! when it ends.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Seek, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};

use super::{At, Result};

/// Lock that this process holds.
#[derive(Debug)]
pub(super) struct FileLock {
    file: File,
    path: PathBuf,
}

/// Takes the lock if it is free.
pub(super) fn try_lock(path: &Path) -> Result<Option<FileLock>> {
    loop {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)
            .at("open", path)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(None),
            Err(TryLockError::Error(error)) => return Err(error).at("lock", path),
        }
        // The last holder may have removed the file in the meantime. Then this lock is on a deleted file, and
        // nobody else would find it.
        let this = file.metadata().at("read the metadata of", path)?;
        if std::fs::metadata(path)
            .is_ok_and(|current| current.ino() == this.ino() && current.dev() == this.dev())
        {
            return Ok(Some(FileLock { file, path: path.to_owned() }));
        }
    }
}

/// Waits for the lock. Returns `None` if it is not free within `timeout`.
pub(super) async fn lock_within(path: &Path, timeout: Duration) -> Result<Option<FileLock>> {
    const RETRY_INTERVAL: Duration = Duration::from_millis(50);
    let deadline = tokio::time::Instant::now() + timeout;
    loop {
        if let Some(held) = try_lock(path)? {
            return Ok(Some(held));
        }
        if tokio::time::Instant::now() >= deadline {
            return Ok(None);
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

impl FileLock {
    /// Writes the id of this process into the lock file.
    pub(super) fn write_process_id(&mut self) -> Result<()> {
        let text = format!("{}\n", std::process::id());
        self.write(&text)
    }

    /// Removes the process id from the lock file.
    pub(super) fn clear_process_id(&mut self) -> Result<()> {
        self.write("")
    }

    fn write(&mut self, text: &str) -> Result<()> {
        self.file
            .set_len(0)
            .and_then(|()| self.file.rewind())
            .and_then(|()| self.file.write_all(text.as_bytes()))
            .at("write", &self.path)
    }

    /// Releases the lock and removes its file.
    pub(super) fn remove(self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Returns the id of the process that holds the lock, if it has written one.
pub(super) fn holder_process(path: &Path) -> Option<u32> {
    let mut file = File::open(path).ok()?;
    if !matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)) {
        return None;
    }
    let mut text = String::new();
    file.read_to_string(&mut text).ok()?;
    let process: u32 = text.trim().parse().ok()?;
    // A new holder has the lock before it writes its id. Until then the file names the process that was killed.
    let probe = test_kill_process(Pid::from_raw(process.try_into().ok()?)?);
    (probe != Err(Errno::SRCH)).then_some(process)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_has_one_holder_and_names_its_process() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("lock");
        assert_eq!(holder_process(&path), None);
        let mut held = try_lock(&path).expect("no error").expect("free");
        held.write_process_id().expect("signed");
        assert!(try_lock(&path).expect("no error").is_none());
        assert_eq!(holder_process(&path), Some(std::process::id()));
        held.remove();
        assert!(!path.exists());
        assert!(try_lock(&path).expect("no error").is_some());
    }

    #[test]
    fn a_killed_holder_is_not_named_while_the_next_one_starts() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("lock");
        let mut ended = std::process::Command::new("true").spawn().expect("a process");
        ended.wait().expect("it ends");
        std::fs::write(&path, format!("{}\n", ended.id())).expect("written");
        let _held = try_lock(&path).expect("no error").expect("free");
        assert_eq!(holder_process(&path), None);
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_for_a_lock_times_out() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("lock");
        let _held = try_lock(&path).expect("no error").expect("free");
        assert!(lock_within(&path, Duration::from_secs(60)).await.expect("no error").is_none());
    }
}
