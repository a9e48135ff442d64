//! Memory and processors that a machine sees: those of its service offering. The kernel would show the
//! host's. Files are therefore mounted over `/proc/meminfo`, `/proc/cpuinfo` and the lists of processors in
//! `/sys`.

use std::fmt::Write;
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};

use super::cgroup::MemoryUse;
use super::error::{At, Result};
use crate::driver::Machine;

/// Directory of the files in the machine, until its init script has mounted them.
const SEEN_AT: &str = "/run/devcloud";

/// Script that a machine runs as its first process. It mounts the files and then becomes the machine's init.
/// A file that can't be mounted is skipped.
pub(crate) const FIRST_PROCESS: &str = include_str!("scripts/first-process.sh");

/// Files of one machine.
#[derive(Debug)]
pub(crate) struct Hardware {
    directory: PathBuf,
}

impl Hardware {
    /// Uses the files in this directory of the host.
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self { directory }
    }

    /// Writes the files for a machine that is about to start.
    pub(crate) fn write(&self, machine: &Machine) -> Result<()> {
        fs::create_dir_all(&self.directory).at("make", &self.directory)?;
        let host = Path::new("/proc/cpuinfo");
        let host = fs::read_to_string(host).at("read", host)?;
        for (name, text) in [
            ("meminfo", meminfo(machine.memory_mib << 20, MemoryUse::default())),
            ("cpuinfo", cpuinfo(&host, machine.processors.max(1))),
            ("processors", processors(machine.processors.max(1))),
        ] {
            let path = self.directory.join(name);
            fs::write(&path, text).at("write", &path)?;
        }
        Ok(())
    }

    /// Updates the memory use that the running machine sees.
    pub(crate) fn refresh(&self, used: MemoryUse) -> Result<()> {
        let path = self.directory.join("meminfo");
        // Machines that an older program started have no such file.
        let Ok(before) = fs::read_to_string(&path) else { return Ok(()) };
        let Some(total) = total_of(&before) else { return Ok(()) };
        // The machine has this file mounted, so it is changed in place. Its length stays the same.
        let file = OpenOptions::new().write(true).open(&path).at("open", &path)?;
        std::os::unix::fs::FileExt::write_all_at(&file, meminfo(total, used).as_bytes(), 0).at("write", &path)
    }

    /// Returns the options for systemd-nspawn that mount the files and limit the number of processors.
    pub(crate) fn options(&self, machine: &Machine) -> Vec<String> {
        let mut options = vec![format!("--bind-ro={}:{SEEN_AT}", self.directory.display())];
        let allowed = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let chosen = affinity(&allowed, machine.processors.max(1), machine.id.as_u128());
        options.extend(chosen.map(|list| format!("--cpu-affinity={list}")));
        options
    }
}

/// Renders `/proc/meminfo` of a machine with this much memory. The length of the text doesn't depend on what is in use.
fn meminfo(total: u64, used: MemoryUse) -> String {
    let cached = used.cached.min(used.total);
    let free = total.saturating_sub(used.total);
    let mut text = String::new();
    for (name, bytes) in [
        ("MemTotal", total),
        ("MemFree", free),
        ("MemAvailable", free.saturating_add(cached).min(total)),
        ("Buffers", 0),
        ("Cached", cached),
        ("SwapCached", 0),
        ("Active", used.total.min(total)),
        ("Inactive", 0),
        ("SwapTotal", 0),
        ("SwapFree", 0),
        ("Shmem", 0),
        ("SReclaimable", 0),
    ] {
        // Writing to a string can't fail.
        let _ = writeln!(text, "{:<16}{:>12} kB", format!("{name}:"), bytes >> 10);
    }
    text
}

/// Reads the whole memory, in bytes, from a text that [`meminfo`] made.
fn total_of(meminfo: &str) -> Option<u64> {
    let kilobytes: u64 = meminfo.strip_prefix("MemTotal:")?.split_whitespace().next()?.parse().ok()?;
    Some(kilobytes << 10)
}

/// Renders `/proc/cpuinfo` for so many processors, each of them like one of the host's.
fn cpuinfo(host: &str, processors: u32) -> String {
    let blocks: Vec<&str> = host.split("\n\n").filter(|block| block.starts_with("processor")).collect();
    let mut text = String::new();
    for (number, block) in (0..processors).zip(blocks.iter().cycle()) {
        for line in block.lines() {
            let (name, _) = line.split_once(':').unwrap_or((line, ""));
            let own = match name.trim_end() {
                "processor" | "core id" | "apicid" | "initial apicid" => Some(number),
                "siblings" | "cpu cores" => Some(processors),
                _ => None,
            };
            let _ = match own {
                Some(own) => writeln!(text, "{name}: {own}"),
                None => writeln!(text, "{line}"),
            };
        }
        text.push('\n');
    }
    text
}

/// Renders the list of so many processors as the kernel writes it.
fn processors(count: u32) -> String {
    match count {
        0 | 1 => "0\n".to_owned(),
        _ => format!("0-{}\n", count - 1),
    }
}

/// Chooses so many of the host's processors, beginning at the `first`th, so that machines spread over them. Returns none
/// when the machine may use all there are. `status` is `/proc/self/status`.
fn affinity(status: &str, count: u32, first: u128) -> Option<String> {
    let list = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:"))?;
    let mut allowed: Vec<u32> = Vec::new();
    for range in list.trim().split(',') {
        let (from, to) = range.split_once('-').unwrap_or((range, range));
        let (from, to): (u32, u32) = (from.parse().ok()?, to.parse().ok()?);
        allowed.extend(from..=to);
    }
    let (available, count) = (allowed.len(), usize::try_from(count).ok()?);
    if count >= available {
        return None;
    }
    let first = usize::try_from(first % u128::try_from(available).ok()?).ok()?;
    let chosen = allowed.iter().cycle().skip(first).take(count).map(ToString::to_string);
    Some(chosen.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn meminfo_has_the_kernel_s_format_and_a_constant_length() {
        let gibibyte = 1 << 30;
        let idle = meminfo(gibibyte, MemoryUse::default());
        assert!(
            idle.starts_with("MemTotal:            1048576 kB\nMemFree:             1048576 kB\n"),
            "{idle}"
        );
        let busy = meminfo(gibibyte, MemoryUse { total: 768 << 20, cached: 256 << 20 });
        assert!(
            busy.contains("MemFree:              262144 kB\nMemAvailable:         524288 kB\n"),
            "{busy}"
        );
        assert_eq!((busy.len(), total_of(&busy)), (idle.len(), Some(gibibyte)));
    }

    #[test]
    fn processors_are_like_the_host_s_and_as_many_as_the_offering_says() {
        let host = "processor\t: 0\nmodel name\t: A: B\ncore id\t\t: 0\ncpu cores\t: 2\n\n\
                    processor\t: 1\nmodel name\t: A: B\ncore id\t\t: 1\ncpu cores\t: 2\n\n";
        let three = cpuinfo(host, 3);
        assert!(
            three.starts_with("processor\t: 0\nmodel name\t: A: B\ncore id\t\t: 0\ncpu cores\t: 3\n\n"),
            "{three}"
        );
        assert!(three.contains("processor\t: 2\n") && !three.contains("processor\t: 3\n"));
        assert_eq!((processors(1), processors(4)), ("0\n".to_owned(), "0-3\n".to_owned()));
    }

    #[test]
    fn a_machine_is_bound_to_as_many_processors_as_it_has() {
        let status = "Name:\tx\nCpus_allowed_list:\t0-2,8\n";
        assert_eq!(affinity(status, 2, 3).as_deref(), Some("8,0"));
        assert_eq!(affinity(status, 4, 1), None);
        assert_eq!(affinity("", 1, 0), None);
    }

    proptest! {
        #[test]
        fn the_length_of_meminfo_is_constant(
            // Only more memory than a kernel can have makes a longer text.
            total in 0..1_u64 << 48,
            used in 0..1_u64 << 48,
            cached: u64,
        ) {
            let text = meminfo(total, MemoryUse { total: used, cached });
            let idle = meminfo(total, MemoryUse::default());
            prop_assert_eq!(text.len(), idle.len());
        }
    }
}
