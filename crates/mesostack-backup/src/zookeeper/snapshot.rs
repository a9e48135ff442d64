//! Snapshots: all sessions, access rights and nodes, with a checksum.

use std::io::{self, BufReader, Read, Write};

use super::{
    input::{Adler32, Input, invalid},
    tree::Tree,
};

/// Size of a checksum with the `/` after it.
const SEAL: usize = 13;
/// Largest part after the first checksum. It has a digest of the tree and, since 3.9, the last transaction.
const LARGEST_REST: u64 = 4096;

/// A reader that copies what it reads, and adds it to the checksum.
struct Copying<R, W> {
    from: R,
    to: W,
    checksum: Adler32,
}

impl<R: Read, W: Write> Read for Copying<R, W> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.from.read(buffer)?;
        self.checksum.update(&buffer[..length]);
        self.to.write_all(&buffer[..length])?;
        Ok(length)
    }
}

/// Creates the snapshot of a ZooKeeper 3.4 before its first transaction. Later versions refuse to start with logs alone.
pub(crate) fn empty_snapshot() -> Vec<u8> {
    /// Number that stands for the rights of everyone to everything.
    const OPEN: i64 = -1;
    let text = |text: &str| [&(text.len() as u32).to_be_bytes(), text.as_bytes()].concat();
    // The header with version and database id, no sessions, and no lists of access rights.
    let mut bytes = [&b"ZKSN"[..], &2_i32.to_be_bytes(), &(-1_i64).to_be_bytes(), &[0; 4], &[0; 4]].concat();
    for path in ["", "/zookeeper", "/zookeeper/quota"] {
        // A node has no data. Its transactions, times, versions and owner are 0.
        bytes.extend([&text(path)[..], &text(""), &OPEN.to_be_bytes(), &[0; 60]].concat());
    }
    bytes.extend(text("/"));
    let mut checksum = Adler32::NEW;
    checksum.update(&bytes);
    [&bytes[..], &checksum.value().to_be_bytes(), &text("/")].concat()
}

/// Reads a snapshot into `tree`, and copies it. Returns the latest transaction that changed one of its nodes.
pub(super) fn read(from: impl Read, to: impl Write, tree: &mut Tree) -> io::Result<u64> {
    let mut input = Input(Copying { from: BufReader::new(from), to, checksum: Adler32::NEW });
    if input.int()?.to_be_bytes() != *b"ZKSN" || input.int()? != 2 {
        return Err(invalid("it is no snapshot of a known version"));
    }
    input.long()?;
    for _ in 0..input.int()? {
        input.long()?;
        input.int()?;
    }
    for _ in 0..input.int()? {
        input.long()?;
        input.skip_acl()?;
    }
    let mut newest = 0;
    loop {
        let path = input.text()?;
        if path == "/" {
            break;
        }
        input.skip_buffer()?;
        input.long()?;
        let created = input.long()?;
        let modified = input.long()?;
        let _created_at = input.long()?;
        let _modified_at = input.long()?;
        let _data_version = input.int()?;
        let _children_version = input.int()?;
        let _acl_version = input.int()?;
        let owner = input.long()?;
        let children_modified = input.long()?;
        newest = newest.max(created).max(modified).max(children_modified);
        tree.add(path, owner)?;
    }
    check_seals(&mut input)?;
    input.0.to.flush()?;
    Ok(newest.cast_unsigned())
}

fn check_seals<R: Read, W: Write>(input: &mut Input<Copying<R, W>>) -> io::Result<()> {
    let wrong = || invalid("the snapshot has a wrong checksum");
    let expected = input.0.checksum.value();
    if input.long()? != expected || input.text()? != "/" {
        return Err(wrong());
    }
    let mut checksum = input.0.checksum;
    let mut rest = Vec::new();
    (&mut input.0).take(LARGEST_REST + 1).read_to_end(&mut rest)?;
    if rest.is_empty() {
        return Ok(());
    }
    if rest.len() as u64 > LARGEST_REST {
        return Err(invalid("the snapshot has more data after its end"));
    }
    let (data, seal) = rest.split_at_checked(rest.len().wrapping_sub(SEAL)).ok_or_else(wrong)?;
    checksum.update(data);
    let mut seal = Input(seal);
    if seal.long()? == checksum.value() && seal.text()? == "/" { Ok(()) } else { Err(wrong()) }
}
