//! The limit for the memory that the JSON files of a backup need. A small object needs a hundred times the size of its text.

use std::io::{self, Read};

/// Largest memory for all JSON files of a backup together.
const MAX_MEMORY: u64 = 512 << 20;
/// Bytes of memory for an object, for a list, and for each further entry of these, as `serde_json` allocates them.
const OBJECT: u64 = 700;
const LIST: u64 = 180;
const ENTRY: u64 = 130;
/// Bytes of memory for each byte of a file: in the file's text, and in the parsed value.
const BYTE: u64 = 2;
/// Number of bytes that are read between two checks of the limit.
const PART: u64 = 64 << 10;

/// The estimated memory of the JSON files that were read so far.
#[derive(Debug, Default)]
pub(super) struct JsonBudget {
    used: u64,
    place: Place,
}

/// The place of a byte in a JSON text.
#[derive(Clone, Copy, Debug, Default)]
enum Place {
    #[default]
    Structure,
    String,
    AfterBackslash,
}

impl JsonBudget {
    /// Reads a JSON text. Fails with the kind `OutOfMemory` as soon as the limit is passed.
    pub(super) fn read(&mut self, mut from: impl Read) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        loop {
            let start = text.len();
            if from.by_ref().take(PART).read_to_end(&mut text)? == 0 {
                return Ok(text);
            }
            for byte in &text[start..] {
                self.count(*byte);
            }
            if self.used > MAX_MEMORY {
                let message =
                    format!("its JSON needs more than the limit of {} MiB of memory", MAX_MEMORY >> 20);
                return Err(io::Error::new(io::ErrorKind::OutOfMemory, message));
            }
        }
    }

    fn count(&mut self, byte: u8) {
        self.used += BYTE;
        match (self.place, byte) {
            (Place::Structure, b'{') => self.used += OBJECT,
            (Place::Structure, b'[') => self.used += LIST,
            (Place::Structure, b',') => self.used += ENTRY,
            (Place::Structure, b'"') | (Place::AfterBackslash, _) => self.place = Place::String,
            (Place::String, b'"') => self.place = Place::Structure,
            (Place::String, b'\\') => self.place = Place::AfterBackslash,
            _ => {}
        }
    }
}
