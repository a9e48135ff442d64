//! The check that the build machine's file system has grown with its disk. cloud-init grows it before it installs the keys.

/// Prints the size of the root file system in bytes, and its device.
pub(super) const QUESTION: &str = "findmnt --bytes --noheadings --output SIZE,SOURCE /";

/// Returns a warning if the file system has less than 60 % of the disk. Stock images have up to 1 GB in other partitions.
pub(super) fn warning(answer: &str, disk_gib: u64) -> Option<String> {
    let mut words = answer.split_whitespace();
    let mib = words.next()?.parse::<u64>().ok()? >> 20;
    let device = words.next()?;
    // A container's root is on no disk of its own.
    (device.starts_with("/dev/") && mib < disk_gib.saturating_mul(1024 * 60) / 100).then(|| {
        format!(
            "the root file system has only {mib} MiB of the disk's {disk_gib}GB, and will not grow on nodes either: cloud-init \
             grows it only with growpart (package cloud-guest-utils), in the last partition and without LVM; choose such a base"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_system_that_leaves_much_of_its_disk_unused_gets_a_warning() {
        let warned = warning("1932735283 /dev/mapper/vg-root\n", 8).expect("a warning");
        assert!(warned.contains("only 1843 MiB of the disk's 8GB"), "{warned}");
        for (answer, gib) in
            [("7203201024 /dev/vda1\n", 8), ("1932735283 overlay\n", 8), ("", 8), ("1 /dev/vda1", 0)]
        {
            assert_eq!(warning(answer, gib), None, "{answer}");
        }
    }
}
