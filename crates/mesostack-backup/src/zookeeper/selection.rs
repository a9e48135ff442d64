//! Selection of the files of a data directory that make an exact copy.

/// A file of a data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DataFile {
    pub(crate) name: String,
    /// Last five bytes in hexadecimal. Those of a complete snapshot are always the same.
    pub(crate) end: String,
}

/// End of a complete snapshot: the text `/` with its length.
const SEALED: &str = "000000012f";

/// Returns the number in a file's name: the transaction before a snapshot, or the first one of a log.
pub(crate) fn transaction_in(name: &str, kind: &str) -> Option<u64> {
    let number = name.strip_prefix(kind)?.strip_prefix('.')?;
    let is_plain = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_plain { u64::from_str_radix(number, 16).ok() } else { None }
}

/// Selects the last complete snapshot, and the logs with all transactions after it, in their order.
///
/// ZooKeeper 3.4 writes its first snapshot after 50,000 transactions or more. Until then, its logs alone are selected. Returns `None`
/// if the files cannot make a copy.
pub(crate) fn select(files: &[DataFile]) -> Option<Vec<&str>> {
    let of_kind = |kind| {
        let files = files.iter().filter_map(move |file| Some((transaction_in(&file.name, kind)?, file)));
        let mut files = files.collect::<Vec<_>>();
        files.sort_by_key(|(transaction, _)| *transaction);
        files
    };
    let snapshots = of_kind("snapshot");
    let logs = of_kind("log");
    if snapshots.is_empty() {
        // The lower half of a transaction counts from 1 in each epoch.
        let has_beginning = logs.first().is_some_and(|(first, _)| first & 0xffff_ffff == 1);
        return has_beginning.then(|| logs.iter().map(|(_, log)| log.name.as_str()).collect());
    }
    let (snapshot, file) = snapshots.iter().rev().find(|(_, file)| file.end == SEALED)?;
    // The log before can go on after the snapshot.
    let first = logs.iter().rposition(|(first, _)| first <= snapshot).unwrap_or(0);
    let logs = logs[first..].iter().map(|(_, log)| log.name.as_str());
    Some(std::iter::once(file.name.as_str()).chain(logs).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(names: &[&str]) -> Vec<DataFile> {
        let file = |name: &&str| match name.strip_suffix('~') {
            Some(unfinished) => DataFile { name: unfinished.to_owned(), end: "0000000000".to_owned() },
            None => DataFile { name: (*name).to_owned(), end: SEALED.to_owned() },
        };
        names.iter().map(file).collect()
    }

    #[test]
    fn the_last_complete_snapshot_and_the_logs_from_its_transaction_on_are_selected() {
        let names = [
            "log.1",
            "snapshot.0",
            "log.100000001",
            "snapshot.1000000ff",
            "log.200000001",
            "acceptedEpoch",
            "snapshot.200000050~",
            "log.200000051",
            "snapshot.x",
        ];
        let all = files(&names);
        let expected = ["snapshot.1000000ff", "log.100000001", "log.200000001", "log.200000051"];
        assert_eq!(select(&all).unwrap(), expected);
    }

    #[test]
    fn without_any_snapshot_all_logs_are_selected_if_they_have_their_beginning() {
        assert_eq!(
            select(&files(&["log.200000001", "log.100000001"])).unwrap(),
            ["log.100000001", "log.200000001"]
        );
        assert_eq!(select(&files(&["log.1"])).unwrap(), ["log.1"]);
        assert_eq!(select(&files(&["log.100000051"])), None);
        assert_eq!(select(&[]), None);
    }

    #[test]
    fn numbers_are_compared_as_numbers() {
        let all = files(&["snapshot.9", "snapshot.10", "log.a", "log.2"]);
        assert_eq!(select(&all).unwrap(), ["snapshot.10", "log.a"]);
        assert_eq!(select(&files(&["snapshot.0"])).unwrap(), ["snapshot.0"]);
        assert_eq!(select(&files(&["snapshot.0~", "log.1"])), None);
    }
}
