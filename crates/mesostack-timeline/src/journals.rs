//! Stores the journals of a cluster's last runs: a numbered file for each run, readable only by the user.

use std::{
    fs::{DirBuilder, File, OpenOptions, TryLockError},
    io,
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use jiff::Timestamp;

use super::{journal_writer::JournalWriter, recorded_run::RecordedRun};

/// Number of runs that are kept.
pub(crate) const RUNS_KEPT: usize = 20;

/// The journals of one cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Journals {
    folder: PathBuf,
}

impl Journals {
    /// Returns the journals in the user's state folder. Returns `None` if the user has none.
    pub fn of(cluster: &str) -> Option<Self> {
        let named =
            |variable| std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
        let state = named("XDG_STATE_HOME").or_else(|| Some(named("HOME")?.join(".local/state")))?;
        Some(Self::in_folder(&state.join("mesostack"), cluster))
    }

    /// Returns the journals in a folder within `base`.
    pub fn in_folder(base: &Path, cluster: &str) -> Self {
        Self { folder: base.join(cluster.replace(['/', '\0'], "-").trim_start_matches('.')) }
    }

    /// Starts the journal of a new run, and deletes the oldest ones.
    ///
    /// # Errors
    /// The file or its folder cannot be created.
    pub fn start(&self) -> io::Result<JournalWriter> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        let mut number = self.numbers()?.last().map_or(1, |last| last + 1);
        let file = loop {
            match self.create(number) {
                Ok(file) => break file,
                // Another run started at the same time.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
                Err(error) => return Err(error),
            }
        };
        // The lock ends with the process, so that a run without an end is known to be running or killed.
        let _ = file.try_lock();
        let numbers = self.numbers()?;
        for old in &numbers[..numbers.len().saturating_sub(RUNS_KEPT)] {
            let _ = std::fs::remove_file(self.path(*old));
        }
        Ok(JournalWriter::new(file, Timestamp::now()))
    }

    fn create(&self, number: u64) -> io::Result<File> {
        OpenOptions::new().append(true).create_new(true).mode(0o600).open(self.path(number))
    }

    /// Lists the numbers of the runs, the oldest first.
    ///
    /// # Errors
    /// The folder cannot be read. A missing folder is not an error.
    pub fn numbers(&self) -> io::Result<Vec<u64>> {
        let entries = match std::fs::read_dir(&self.folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        let number = |entry: io::Result<std::fs::DirEntry>| {
            entry.ok()?.file_name().to_str()?.strip_suffix(".jsonl")?.parse().ok()
        };
        let mut numbers: Vec<u64> = entries.filter_map(number).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// Reads a run. Returns `None` if its journal has no readable line.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn read(&self, number: u64) -> io::Result<Option<RecordedRun>> {
        let bytes = std::fs::read(self.path(number))?;
        Ok(RecordedRun::read(&String::from_utf8_lossy(&bytes)))
    }

    /// Returns whether the process of a run still writes its journal.
    pub fn is_running(&self, number: u64) -> bool {
        let journal = File::open(self.path(number));
        journal.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    /// Reads the newest runs for estimates: at most 5 runs and 32 MiB, to be fast.
    pub fn recent(&self) -> Vec<RecordedRun> {
        const RUNS: usize = 5;
        const BYTES: u64 = 32 << 20;
        let mut left = BYTES;
        let numbers = self.numbers().unwrap_or_default().into_iter().rev();
        let fits = |number: &u64| {
            let size = std::fs::metadata(self.path(*number)).map_or(0, |file| file.len());
            left = left.saturating_sub(size);
            left > 0
        };
        numbers.take_while(fits).filter_map(|number| self.read(number).ok()?).take(RUNS).collect()
    }

    /// Reads all readable runs, the oldest first.
    pub fn all(&self) -> Vec<(u64, RecordedRun)> {
        let numbers = self.numbers().unwrap_or_default();
        numbers.into_iter().filter_map(|number| Some((number, self.read(number).ok()??))).collect()
    }

    fn path(&self, number: u64) -> PathBuf {
        self.folder.join(format!("{number:06}.jsonl"))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use mesostack_messages::events::{Event, Listener, RunInfo, Work};

    use super::*;

    #[test]
    fn the_last_runs_are_kept_and_private() {
        let base = tempfile::tempdir().unwrap();
        let journals = Journals::in_folder(base.path(), "mesos");
        assert_eq!(journals.all(), []);
        for number in 1..=RUNS_KEPT + 5 {
            let recorder = journals.start().unwrap();
            let command = format!("apply {number}");
            recorder.on_event(Event::RunStarted { run: RunInfo { command, ..RunInfo::default() } });
        }
        let kept = journals.all();
        assert_eq!(kept.len(), RUNS_KEPT);
        assert_eq!((kept[0].0, &*kept[0].1.run.command), (6, "apply 6"));
        let mode = |path: &Path| std::fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode(&journals.path(25)), 0o600);
        assert_eq!(mode(&journals.folder), 0o700);
    }

    #[test]
    fn a_run_is_running_until_its_recorder_is_gone() {
        let base = tempfile::tempdir().unwrap();
        let journals = Journals::in_folder(base.path(), "mesos");
        let recorder = journals.start().unwrap();
        assert!(journals.is_running(1));
        drop(recorder);
        // A child of another test has the lock too, until it starts its program.
        let has_ended = |_| {
            std::thread::sleep(std::time::Duration::from_millis(10));
            !journals.is_running(1)
        };
        assert!((0..1000).any(has_ended));
    }

    #[test]
    fn journals_have_no_output_of_machines() {
        let base = tempfile::tempdir().unwrap();
        let journals = Journals::in_folder(base.path(), "../../mesos");
        let recorder = journals.start().unwrap();
        recorder.on_event(Event::Output { work: Work::new("x"), line: "hunter2".into() });
        recorder.on_event(Event::Warning { message: "seen".into() });
        let text = std::fs::read_to_string(journals.path(1)).unwrap();
        assert!(text.contains("seen") && !text.contains("hunter2"), "{text}");
        assert!(journals.folder.starts_with(base.path()));
        assert!(!journals.folder.components().any(|part| part.as_os_str() == ".."));
    }
}
