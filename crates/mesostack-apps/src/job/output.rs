//! The bytes that a job's command has written to one output.
//!
//! `job.sh` writes these bytes between a start marker and an exit marker, into a file that agents do not rotate. An agent whose
//! disk is nearly full deletes the oldest bytes, and first writes their end into the start marker. So the reader checks that
//! marker after each reading.

use std::io::BufRead;

use futures::{StreamExt, stream};
use mesos::{Agent, Error};

use crate::{
    Stream,
    logs::{FilesOnAgent, JOB_FOLDER},
    rotated_output::{OutputFile, OutputFiles, OutputPart, Position},
};

/// Largest number of requests for the bytes of one reading, and the number of those that are sent at the same time.
const MAX_PARTS: usize = 32;
const PARALLEL_PARTS: usize = 8;
/// Length of the start marker's number with the end of its line. No exit code is longer.
const NUMBER_LENGTH: usize = 21;

/// The file that has the output.
#[derive(Debug)]
enum Source {
    /// The start marker has not been found yet.
    Unknown,
    /// The file with this path, which has the start marker at this offset.
    Marked { path: String, marker_at: u64 },
    /// The file with this path, which has lost its start marker.
    Unmarked { path: String, position: Position },
}

/// A reader of one output of a job.
#[derive(Debug)]
pub(super) struct OutputReader {
    pub(super) stream: Stream,
    start_marker: String,
    exit_marker: String,
    source: Source,
    offset: u64,
    /// Bytes that have been read, and that [`Self::take`] has not returned yet.
    pending: Vec<u8>,
    /// True if the agent is known to have unread bytes.
    pub(super) has_more: bool,
    pub(super) exit_code: Option<u8>,
    /// The reason for which bytes are missing, if some are.
    pub(super) loss: Option<&'static str>,
}

impl OutputReader {
    /// Creates a reader for the markers with this random id.
    pub(super) fn new(stream: Stream, id: &str) -> Self {
        Self {
            stream,
            start_marker: format!("~mesostack-start-{id} "),
            exit_marker: format!("~mesostack-exit-{id} "),
            source: Source::Unknown,
            offset: 0,
            pending: Vec::new(),
            has_more: false,
            exit_code: None,
            loss: None,
        }
    }

    /// Returns true if the command is known to have started.
    pub(super) fn has_started(&self) -> bool {
        !matches!(self.source, Source::Unknown)
    }

    /// Reads the next bytes from a sandbox, up to the exit marker. After an error, the next call asks for the same bytes.
    pub(super) async fn read(&mut self, agent: &Agent, sandbox: &str) -> Result<(), Error> {
        let files = |path: &str| FilesOnAgent { agent: agent.clone(), path: path.to_owned() };
        match &mut self.source {
            _ if self.exit_code.is_some() => {}
            Source::Unknown => {
                let name = self.stream.name();
                let own = files(&format!("{sandbox}/{JOB_FOLDER}/{name}"));
                match self.find_start(own, 0).await {
                    Err(Error::Status { status: 404, .. }) => {
                        self.find_start(files(&format!("{sandbox}/{name}")), self.offset).await?;
                    }
                    found => found?,
                }
            }
            Source::Marked { path, marker_at } => {
                let files = files(path);
                let marker_at = *marker_at;
                self.read_marked(files, marker_at).await?;
            }
            Source::Unmarked { path, position } => {
                let OutputPart { bytes, has_more } = position.read_next(&files(path)).await?;
                self.has_more = has_more;
                self.add(&bytes);
            }
        }
        Ok(())
    }

    /// Looks for the start marker in one part of a file. In the sandbox's own files, lines of Mesos precede the marker.
    async fn find_start(&mut self, files: FilesOnAgent, offset: u64) -> Result<(), Error> {
        let part = files.read(OutputFile::Present, offset, Agent::MAX_READ).await?;
        let length = (self.start_marker.len() + NUMBER_LENGTH) as u64;
        self.has_more = true;
        if let Some(Marker { at, .. }) = find_marker(&part, &self.start_marker) {
            let at = offset + at as u64;
            self.source = Source::Marked { path: files.path, marker_at: at };
            self.offset = at + length;
        } else if find_marker(&part, &self.exit_marker).is_some()
            || files.size(OutputFile::Rotated).await? > 0
        {
            self.continue_unmarked(files);
        } else if part.len() as u64 >= Agent::MAX_READ {
            self.offset += Agent::MAX_READ - length;
        } else {
            self.has_more = false;
        }
        Ok(())
    }

    async fn read_marked(&mut self, files: FilesOnAgent, marker_at: u64) -> Result<(), Error> {
        let size = files.size(OutputFile::Present).await?;
        self.has_more = size != self.offset;
        if !self.has_more {
            return Ok(());
        }
        let starts = (0..).map(|number| self.offset + number * Agent::MAX_READ).take(MAX_PARTS);
        let requests = starts
            .take_while(|start| *start < size)
            .map(|start| files.read(OutputFile::Present, start, Agent::MAX_READ.min(size - start)))
            .collect::<Vec<_>>();
        let mut parts = stream::iter(requests).buffered(PARALLEL_PARTS);
        let mut bytes = Vec::new();
        let mut end = self.offset;
        while let Some(part) = parts.next().await {
            match part {
                Err(_) if end > self.offset => break,
                part => bytes.append(&mut part?),
            }
            end = size.min(end + Agent::MAX_READ);
        }
        drop(parts);
        let length = (self.start_marker.len() + NUMBER_LENGTH) as u64;
        match find_marker(&files.read(OutputFile::Present, marker_at, length).await?, &self.start_marker) {
            Some(Marker { number: deleted, .. }) if deleted > self.offset => {
                self.loss = Some("the agent's disk was nearly full, so the agent has deleted unread bytes");
                self.offset = deleted;
            }
            Some(_) if size > self.offset => {
                if bytes.len() as u64 != end - self.offset {
                    self.loss = Some("the agent has changed bytes that are not UTF-8");
                }
                self.offset = end;
                self.has_more = end < size;
                self.add(&bytes);
            }
            _ => self.continue_unmarked(files),
        }
        Ok(())
    }

    fn continue_unmarked(&mut self, files: FilesOnAgent) {
        self.loss = Some("the command has emptied the file, or the agent has rotated the file");
        self.source = Source::Unmarked { path: files.path, position: Position::in_rotated_file(self.offset) };
    }

    fn add(&mut self, bytes: &[u8]) {
        self.pending.extend_from_slice(bytes);
        if let Some(Marker { at, number: code }) = find_marker(&self.pending, &self.exit_marker) {
            self.pending.truncate(at);
            self.exit_code = Some(u8::try_from(code).unwrap_or(u8::MAX));
            self.has_more = false;
        }
    }

    /// Takes the bytes that have been read. Without `is_last`, the possible start of the exit marker stays.
    pub(super) fn take(&mut self, is_last: bool) -> Vec<u8> {
        if is_last || self.exit_code.is_some() {
            return std::mem::take(&mut self.pending);
        }
        let marker = self.exit_marker.as_bytes();
        let all = self.pending.len();
        let end = (all.saturating_sub(marker.len() + NUMBER_LENGTH)..all)
            .find(|at| self.pending[*at..].iter().zip(marker).all(|(byte, wanted)| byte == wanted));
        let rest = self.pending.split_off(end.unwrap_or(all));
        std::mem::replace(&mut self.pending, rest)
    }
}

/// The offset of a marker, and the number at the end of its line.
struct Marker {
    at: usize,
    number: u64,
}

/// Finds a marker whose line is complete.
fn find_marker(bytes: &[u8], marker: &str) -> Option<Marker> {
    let (first, others) = marker.as_bytes().split_first()?;
    let mut rest = bytes;
    // `skip_until` is fast also in a build without optimisation.
    while !rest.is_empty() {
        rest.skip_until(*first).ok()?;
        if let Some(line) = rest.strip_prefix(others) {
            let digits = &line[..line.iter().position(|byte| *byte == b'\n')?];
            let number = str::from_utf8(digits).ok()?.parse().ok()?;
            return Some(Marker { at: bytes.len() - rest.len() - 1, number });
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_output_ends_at_the_exit_marker_wherever_the_parts_end(
            text in "(~|~mesostack-exit-|~mesostack-exit-b 1\n|\r|\n|\\x00|ü){0,12}", size in 1..40_usize, code: u8,
        ) {
            let mut reader = OutputReader::new(Stream::Stdout, "a");
            let mut read = Vec::new();
            for part in format!("{text}~mesostack-exit-a {code}\nlater").as_bytes().chunks(size) {
                if reader.exit_code.is_none() {
                    reader.add(part);
                }
                read.extend(reader.take(false));
            }
            prop_assert_eq!((read, reader.exit_code), (text.into_bytes(), Some(code)));
        }
    }
}
