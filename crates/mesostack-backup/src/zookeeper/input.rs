//! ZooKeeper's encoding of numbers, texts and buffers.

use std::io::{self, ErrorKind, Read};

/// Largest buffer. ZooKeeper refuses more than about 1 MB by default (`jute.maxbuffer`).
const LARGEST: u64 = 256 << 20;

pub(super) fn invalid(reason: &'static str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}

/// Reads encoded values.
#[derive(Debug)]
pub(super) struct Input<R>(pub(super) R);

impl<R: Read> Input<R> {
    fn bytes<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.0.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    pub(super) fn byte(&mut self) -> io::Result<u8> {
        self.bytes().map(|[byte]| byte)
    }

    pub(super) fn int(&mut self) -> io::Result<i32> {
        self.bytes().map(i32::from_be_bytes)
    }

    pub(super) fn long(&mut self) -> io::Result<i64> {
        self.bytes().map(i64::from_be_bytes)
    }

    /// Reads the length of a buffer or a list. Missing ones have the length -1.
    pub(super) fn length(&mut self) -> io::Result<u64> {
        match self.int()? {
            -1 => Ok(0),
            length => u64::try_from(length)
                .ok()
                .filter(|length| *length <= LARGEST)
                .ok_or_else(|| invalid("a length is out of range")),
        }
    }

    pub(super) fn buffer(&mut self) -> io::Result<Vec<u8>> {
        let length = self.length()?;
        // The memory grows with what is there, whatever length is claimed.
        let mut buffer = Vec::new();
        (&mut self.0).take(length).read_to_end(&mut buffer)?;
        if buffer.len() as u64 == length { Ok(buffer) } else { Err(ErrorKind::UnexpectedEof.into()) }
    }

    pub(super) fn skip_buffer(&mut self) -> io::Result<()> {
        let length = self.length()?;
        let skipped = io::copy(&mut (&mut self.0).take(length), &mut io::sink())?;
        if skipped == length { Ok(()) } else { Err(ErrorKind::UnexpectedEof.into()) }
    }

    pub(super) fn text(&mut self) -> io::Result<String> {
        String::from_utf8(self.buffer()?).map_err(|_| invalid("a text is not UTF-8"))
    }

    /// Skips a list of access rights.
    pub(super) fn skip_acl(&mut self) -> io::Result<()> {
        for _ in 0..self.length()? {
            self.int()?;
            self.skip_buffer()?;
            self.skip_buffer()?;
        }
        Ok(())
    }
}

/// Checksum of snapshots and transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Adler32 {
    sum: u32,
    sum_of_sums: u32,
}

impl Adler32 {
    pub(super) const NEW: Self = Self { sum: 1, sum_of_sums: 0 };

    pub(super) fn update(&mut self, bytes: &[u8]) {
        const PRIME: u32 = 65_521;
        // The largest number of bytes after which the sums still fit.
        for part in bytes.chunks(5552) {
            for byte in part {
                self.sum += u32::from(*byte);
                self.sum_of_sums += self.sum;
            }
            self.sum %= PRIME;
            self.sum_of_sums %= PRIME;
        }
    }

    pub(super) fn value(self) -> i64 {
        i64::from(self.sum_of_sums << 16 | self.sum)
    }
}
