//! Snapshots and logs as ZooKeeper writes them, made by hand.

use proptest::prelude::*;

use super::{input::Adler32, *};

/// Encodes values as ZooKeeper does.
#[derive(Clone, Default)]
struct Output(Vec<u8>);

impl Output {
    fn int(mut self, value: i32) -> Self {
        self.0.extend(value.to_be_bytes());
        self
    }

    fn long(mut self, value: i64) -> Self {
        self.0.extend(value.to_be_bytes());
        self
    }

    fn buffer(mut self, value: &[u8]) -> Self {
        self = self.int(value.len() as i32);
        self.0.extend(value);
        self
    }

    /// The access rights of everyone.
    fn acl(self) -> Self {
        self.int(1).int(31).buffer(b"world").buffer(b"anyone")
    }

    fn seal(self) -> Self {
        let checksum = checksum(&self.0);
        self.long(checksum).buffer(b"/")
    }
}

fn checksum(bytes: &[u8]) -> i64 {
    let mut checksum = Adler32::NEW;
    checksum.update(bytes);
    checksum.value()
}

/// A snapshot with these nodes: path, session and the transaction that created it.
fn snapshot(nodes: &[(&str, i64, i64)]) -> Vec<u8> {
    let mut output = Output(b"ZKSN".to_vec()).int(2).long(-1).int(1).long(7).int(10_000).int(1).long(1).acl();
    for (path, session, transaction) in [&[("", 0, 0)], nodes].concat() {
        output = output.buffer(path.as_bytes()).buffer(b"data").long(1);
        output = output.long(transaction).long(transaction).long(0).long(0).int(0).int(0).int(0);
        output = output.long(session).long(transaction);
    }
    // ZooKeeper 3.6 and later add a digest.
    output.buffer(b"/").seal().long(9).int(2).long(12_345).seal().0
}

fn transaction(number: i64, session: i64, kind: i32) -> Output {
    Output::default().long(session).int(1).long(number).long(0).int(kind)
}

fn creation(path: &str, is_ephemeral: bool) -> Output {
    let mut output = Output::default().buffer(path.as_bytes()).buffer(b"").acl();
    output.0.push(is_ephemeral.into());
    output.int(1)
}

fn with(mut transaction: Output, data: &Output) -> Vec<u8> {
    transaction.0.extend(&data.0);
    transaction.0
}

fn log(records: &[Vec<u8>]) -> Vec<u8> {
    let mut output = Output(b"ZKLG".to_vec()).int(2).long(0);
    for record in records {
        output = output.long(checksum(record)).buffer(record);
        output.0.push(b'B');
    }
    output.0
}

/// A snapshot that was started after transaction 3 and has a part of transaction 5, and the log from transaction 2 on.
pub(crate) fn sample() -> [(&'static str, Vec<u8>); 2] {
    let nodes =
        [("/zookeeper", 0, 0), ("/zookeeper/config", 0, 0), ("/a", 0, 3), ("/a/late", 0, 5), ("/e", 7, 2)];
    let delete = |path: &str| Output::default().buffer(path.as_bytes());
    let part = |kind, data: &Output| Output::default().int(kind).buffer(&data.0);
    let failed = with(Output::default().int(2), &part(1, &creation("/never", false)));
    let failed = with(Output(failed), &part(-1, &Output::default().int(-101)));
    let both = with(Output::default().int(2), &part(1, &creation("/m", false)));
    let both = with(Output(both), &part(2, &delete("/a/b")));
    let records = [
        with(transaction(2, 7, 1), &creation("/e", true)),
        with(transaction(3, 7, 1), &creation("/a", false)),
        with(transaction(4, 7, 1), &creation("/a/b", false)),
        with(transaction(5, 7, 1), &creation("/a/late", false)),
        with(transaction(6, 8, 15), &creation("/f", true)),
        with(transaction(7, 8, 14), &Output(failed)),
        with(transaction(8, 8, 14), &Output(both)),
        transaction(9, 7, -11).0,
        with(transaction(10, 8, 19), &creation("/container", false)),
    ];
    [("snapshot.3", snapshot(&nodes)), ("log.2", log(&records))]
}

fn replayed(logs: &[&[u8]]) -> Result<Contents, String> {
    let [(_, snapshot), _] = sample();
    let mut replay = Replay::of_snapshot(3, &snapshot[..], io::sink()).unwrap();
    for log in logs {
        replay.log(*log, io::sink()).map_err(|error| error.to_string())?;
    }
    replay.finish()
}

#[test]
fn transactions_after_the_snapshot_complete_it() {
    let [_, (_, log)] = sample();
    let contents = replayed(&[&log]).unwrap();
    assert_eq!(contents.last_transaction, 10);
    assert_eq!((contents.nodes, contents.ephemeral_nodes), (6, 1), "/f lives, /e has ended with its session");
    let paths = contents.paths.iter().map(|(path, nodes)| format!("{path} {nodes}")).collect::<Vec<_>>();
    assert_eq!(paths, ["/a 2", "/container 1", "/m 1", "/zookeeper 2"]);
    // The server counts the root twice.
    assert!(contents.is_in(NodeCounts { nodes: 9, ephemeral: 1 }));
    assert!(!contents.is_in(NodeCounts { nodes: 10, ephemeral: 1 }));
}

#[test]
fn a_further_log_ends_all_sessions_and_keeps_the_other_nodes() {
    let [_, (_, log)] = sample();
    let folder = tempfile::tempdir().unwrap();
    replayed(&[&log]).unwrap().end_sessions(folder.path()).unwrap();
    let contents = replayed(&[&log, &std::fs::read(folder.path().join("log.b")).unwrap()]).unwrap();
    assert_eq!((contents.last_transaction, contents.nodes, contents.ephemeral_nodes), (11, 6, 0));
}

#[test]
fn logs_that_end_before_the_snapshot_does_are_refused() {
    let [_, (_, log)] = sample();
    let error = replayed(&[]).unwrap_err();
    assert!(error.contains("transaction 5") && error.contains("end at 3"), "{error}");
    let half = &log[..log.len() / 2];
    assert!(replayed(&[half]).is_ok() || replayed(&[half]).unwrap_err().contains("logs end at"));
}

#[test]
fn a_log_is_copied_up_to_its_last_complete_record() {
    let [(_, snapshot), (_, log)] = sample();
    let copy = |log: &[u8]| {
        let mut replay = Replay::of_snapshot(3, &snapshot[..], io::sink()).unwrap();
        let mut copy = Vec::new();
        let bytes = replay.log(log, &mut copy).unwrap();
        assert_eq!(bytes, copy.len() as u64);
        copy
    };
    let zeros = [&log[..], &[0; 5000]].concat();
    assert_eq!(copy(&zeros), log, "the file is longer than its records");
    let being_written = [&log[..], &log[16..60]].concat();
    assert_eq!(copy(&being_written), log);
    assert_eq!(copy(&[0; 0]), [0; 0], "a new log has not even a header");
    assert_eq!(copy(&zeros[..16]), [0; 0]);
}

#[test]
fn a_wrong_checksum_is_only_possible_in_the_last_record_of_all() {
    let [_, (_, log)] = sample();
    let mut wrong = log.clone();
    *wrong.last_mut().unwrap() = b'B';
    let last = wrong.len() - 2;
    wrong[last] ^= 1;
    assert_eq!(replayed(&[&wrong]).unwrap().last_transaction, 9, "it was being written");
    assert!(replayed(&[&wrong, &log]).unwrap_err().contains("wrong checksum"));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3000))]
    #[test]
    fn changed_files_are_read_or_refused(at: prop::sample::Index, bytes: [u8; 4], in_log: bool) {
        let [(_, mut snapshot), (_, mut log)] = sample();
        let changed = if in_log { &mut log } else { &mut snapshot };
        let at = at.index(changed.len() - 4);
        let is_same = changed[at..at + 4] == bytes;
        changed[at..at + 4].copy_from_slice(&bytes);
        let replay = Replay::of_snapshot(3, &snapshot[..], io::sink());
        if !in_log {
            prop_assert_eq!(replay.is_ok(), is_same, "a snapshot has a checksum");
        }
        if let Ok(mut replay) = replay {
            let _ = replay.log(&log[..], io::sink());
            let _ = replay.finish();
        }
    }
}
