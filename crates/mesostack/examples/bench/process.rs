//! Memory and processor time of a process, from Linux's /proc.

use std::{fs, time::Duration};

use crate::Outcome;

/// The memory of a process.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Status {
    /// The highest memory use so far, in KiB.
    most: u64,
}

impl Status {
    /// Reads the memory of this process.
    pub(crate) fn own() -> Outcome<Self> {
        Self::of("self")
    }

    /// Reads the memory of the process with this id. Returns an error if it does not exist.
    pub(crate) fn of(process: &str) -> Outcome<Self> {
        let status = fs::read_to_string(format!("/proc/{process}/status"))?;
        let most = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let most = most.and_then(|most| most.trim().strip_suffix(" kB")).ok_or("no VmHWM")?;
        Ok(Self { most: most.trim().parse()? })
    }

    /// The highest memory use so far, in MB.
    pub(crate) fn most_mb(self) -> u64 {
        self.most * 1024 / 1_000_000
    }
}

/// The processor time of this thread.
pub(crate) fn thread_time() -> Outcome<Duration> {
    nanoseconds("/proc/thread-self/schedstat")
}

/// The processor time of a process, without that of threads that have ended.
pub(crate) fn process_time(process: u32) -> Outcome<Duration> {
    let threads = fs::read_dir(format!("/proc/{process}/task"))?;
    threads.map(|thread| nanoseconds(&format!("{}/schedstat", thread?.path().display()))).sum()
}

fn nanoseconds(path: &str) -> Outcome<Duration> {
    let text = fs::read_to_string(path)?;
    let first = text.split_whitespace().next().ok_or("an empty schedstat")?;
    Ok(Duration::from_nanos(first.parse()?))
}

/// Returns the median processor time of five runs.
pub(crate) fn median_time<T>(work: impl Fn() -> T) -> Outcome<Duration> {
    const REPETITIONS: usize = 5;
    // The kernel updates a thread's time only at its ticks, and when the thread gives up the processor.
    let exact_time = || {
        std::thread::yield_now();
        thread_time()
    };
    let mut times = [Duration::ZERO; REPETITIONS];
    for time in &mut times {
        let started = exact_time()?;
        std::hint::black_box(work());
        *time = exact_time()?.saturating_sub(started);
    }
    times.sort_unstable();
    Ok(times[REPETITIONS / 2])
}
