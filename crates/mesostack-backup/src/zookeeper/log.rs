//! Transaction logs: records with a checksum, and zeros after the last one.

use std::io::{self, BufReader, ErrorKind, Read, Write};

use super::{
    input::{Adler32, Input, invalid},
    tree::kind,
};

/// Last byte of a record.
const END_OF_RECORD: u8 = b'B';
/// First half of the header, with the version of the format.
const MAGIC: &[u8; 8] = b"ZKLG\0\0\0\x02";
/// Size of the header.
const HEADER: u64 = 16;

/// End of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// After a complete record, or within one that was being written.
    AfterARecord,
    /// A record does not match its checksum. ZooKeeper refuses to start with such a log.
    WrongChecksum,
}

/// The part of a log that was copied.
pub(super) struct Copied {
    /// 0 for a log without any record.
    pub(super) bytes: u64,
    pub(super) end: End,
}

/// A record, with the checksum that the log has for it.
struct Entry {
    checksum: i64,
    record: Vec<u8>,
}

/// Reads a log, and copies it up to its last valid record. `on_record` gets each transaction's number and its bytes.
pub(super) fn read(
    from: impl Read,
    mut to: impl Write,
    mut on_record: impl FnMut(u64, &[u8]) -> io::Result<()>,
) -> io::Result<Copied> {
    let mut input = Input(BufReader::new(from));
    let mut header = [0; HEADER as usize];
    if let Err(error) = input.0.read_exact(&mut header) {
        return if error.kind() == ErrorKind::UnexpectedEof {
            Ok(Copied { bytes: 0, end: End::AfterARecord })
        } else {
            Err(error)
        };
    }
    if header[..8] != *MAGIC {
        return Err(invalid("it is no transaction log of a known version"));
    }
    let mut bytes = 0;
    let end = loop {
        let Entry { checksum, record } = match next(&mut input) {
            Ok(Some(next)) => next,
            Ok(None) => break End::AfterARecord,
            Err(error) if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::InvalidData) => {
                break End::AfterARecord;
            }
            Err(error) => return Err(error),
        };
        let mut own = Adler32::NEW;
        own.update(&record);
        if own.value() != checksum {
            break End::WrongChecksum;
        }
        on_record(transaction(&record)?, &record)?;
        if bytes == 0 {
            to.write_all(&header)?;
            bytes = HEADER;
        }
        write_record(&mut to, checksum, &record)?;
        bytes += 8 + 4 + record.len() as u64 + 1;
    };
    to.flush()?;
    // The sender has to get rid of the rest.
    io::copy(&mut input.0, &mut io::sink())?;
    Ok(Copied { bytes, end })
}

/// A transaction that mesostack adds to a copy.
#[derive(Clone, Copy, Debug)]
pub(super) enum Transaction<'a> {
    /// Ends a session. Without a list of nodes, ZooKeeper deletes all nodes of the session.
    EndSession(i64),
    Delete(&'a str),
    /// Creates an empty node that everybody may read.
    Create(&'a str),
}

/// Writes a log with these transactions. The first transaction has the number `first`.
pub(super) fn write<'a>(
    mut to: impl Write,
    transactions: impl IntoIterator<Item = Transaction<'a>>,
    first: u64,
) -> io::Result<()> {
    let text = |text: &str| [&(text.len() as u32).to_be_bytes(), text.as_bytes()].concat();
    to.write_all(&[*MAGIC, [0; 8]].concat())?;
    for (transaction, number) in transactions.into_iter().zip(first..) {
        let (session, kind, body) = match transaction {
            Transaction::EndSession(session) => (session, kind::CLOSE_SESSION, Vec::new()),
            Transaction::Delete(path) => (0, kind::DELETE, text(path)),
            Transaction::Create(path) => {
                let one_right_to_read = [1_i32, 1].map(i32::to_be_bytes).concat();
                let access = [one_right_to_read, text("world"), text("anyone")].concat();
                // The node is not ephemeral, and ZooKeeper counts the changes of its parent by itself.
                (
                    0,
                    kind::CREATE,
                    [text(path), text(""), access, vec![0], (-1_i32).to_be_bytes().into()].concat(),
                )
            }
        };
        // The zeros are the request's number and the time.
        let record =
            [&session.to_be_bytes()[..], &[0; 4], &number.to_be_bytes(), &[0; 8], &kind.to_be_bytes(), &body]
                .concat();
        let mut checksum = Adler32::NEW;
        checksum.update(&record);
        write_record(&mut to, checksum.value(), &record)?;
    }
    Ok(())
}

fn write_record(to: &mut impl Write, checksum: i64, record: &[u8]) -> io::Result<()> {
    to.write_all(&checksum.to_be_bytes())?;
    to.write_all(&(record.len() as u32).to_be_bytes())?;
    to.write_all(record)?;
    to.write_all(&[END_OF_RECORD])
}

/// Reads a record with its checksum. Returns `None` at the zeros after the last one.
fn next(input: &mut Input<impl Read>) -> io::Result<Option<Entry>> {
    let checksum = input.long()?;
    let record = input.buffer()?;
    if record.is_empty() || input.byte()? != END_OF_RECORD {
        Ok(None)
    } else {
        Ok(Some(Entry { checksum, record }))
    }
}

/// Returns the number of a record's transaction, which is after the session and its request.
fn transaction(record: &[u8]) -> io::Result<u64> {
    let mut input = Input(record);
    input.long()?;
    input.int()?;
    input.long().map(i64::cast_unsigned)
}
