//! Removes the compression, the encryption and the encodings around the tar archive of a backup, in any order.

use std::{
    io::{self, BufRead, BufReader, Cursor, Read},
    path::Path,
};

use base64::{prelude::BASE64_STANDARD, read::DecoderReader};
use flate2::bufread::GzDecoder;

use super::{
    Error, Keys, MAX_BYTES,
    error::unreadable,
    format::{Format, GZIP, read_head},
};

/// Largest size of a layer, with room for the manifest. A small file can become a large one, and nothing after this limit is unpacked.
pub(super) const MAX_LAYER: u64 = MAX_BYTES + (32 << 20);
/// Largest number of layers around the archive.
const MAX_LAYERS: usize = 8;

/// Returns the tar archive of the backup at `path`.
pub(super) fn open<'a>(from: impl Read + 'a, keys: &Keys, path: &Path) -> Result<Box<dyn Read + 'a>, Error> {
    let mut layer: Box<dyn Read + 'a> = Box::new(from);
    for _ in 0..=MAX_LAYERS {
        let mut head = read_head(&mut layer).map_err(|error| unreadable(path, &error))?;
        let format = Format::of(&head, path)?;
        if let Format::Base64 { start } = format {
            head.drain(..start);
        }
        let whole = BufReader::new(Cursor::new(head).chain(layer).take(MAX_LAYER));
        layer = match format {
            Format::Tar => return Ok(Box::new(whole)),
            Format::Gzip => Box::new(GzipMembers(Some(GzDecoder::new(whole)))),
            Format::Age => Box::new(keys.decrypt(whole, path, "other keys")?),
            Format::Base64 { .. } => Box::new(DecoderReader::new(Base64Letters(whole), &BASE64_STANDARD)),
        };
    }
    let reason = format!("it is compressed, encoded or encrypted more than {MAX_LAYERS} times");
    Err(Error::OverLimit { path: path.to_owned(), reason })
}

/// A reader of all members of a gzip file. Unlike flate2's own, it ignores what follows them, such as the padding of a tape.
struct GzipMembers<R>(Option<GzDecoder<R>>);

impl<R: BufRead> Read for GzipMembers<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let length = member.read(buffer)?;
            if length > 0 || buffer.is_empty() || member.get_mut().fill_buf()?.first() != GZIP.first() {
                return Ok(length);
            }
            self.0 = self.0.take().map(|member| GzDecoder::new(member.into_inner()));
        }
        Ok(0)
    }
}

/// A reader of a text's visible ASCII characters. It ends at the first `-`, which begins the last line of age's armor.
struct Base64Letters<R>(R);

impl<R: BufRead> Read for Base64Letters<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut length = 0;
        while length < buffer.len() {
            let Some(&byte) = self.0.fill_buf()?.first().filter(|byte| **byte != b'-') else { break };
            self.0.consume(1);
            if byte.is_ascii_graphic() {
                buffer[length] = byte;
                length += 1;
            }
        }
        Ok(length)
    }
}
