//! The bytes of a task's output, which the agent can rotate at any moment.
//!
//! A rotation moves the start of `stdout` to `stdout.1`, in place of the earlier contents of that file. The agent notes in
//! `stdout.offsets` where both files then begin. Agents of 77f7ed69 do not, and a task can empty its own output. A reader notices
//! these changes because each request begins with the last bytes that the reader already has.

use mesos::{Agent, Error};
use serde::Deserialize;

/// Number of bytes that are read again.
const TAIL: usize = 256;
/// Largest number of requests that bring no new bytes, in one reading.
const MAX_STEPS: usize = 8;

/// A file of an output, which has two files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum OutputFile {
    #[default]
    Present,
    Rotated,
}

/// The places in the whole output at which its two files begin. `rotation/offsets.py` explains the fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub(super) struct Offsets {
    rotated: u64,
    present: u64,
    is_exact: bool,
    pub(super) is_changing: bool,
}

/// Access to the files of an output. A rotated file that does not exist is empty.
pub(super) trait OutputFiles: Sync {
    /// Waits for the end of a rotation. Returns `None` if the agent has noted no rotation.
    fn offsets(&self) -> impl Future<Output = Result<Option<Offsets>, Error>> + Send;
    fn size(&self, file: OutputFile) -> impl Future<Output = Result<u64, Error>> + Send;
    fn read(
        &self,
        file: OutputFile,
        offset: u64,
        length: u64,
    ) -> impl Future<Output = Result<Vec<u8>, Error>> + Send;
}

/// The bytes of one reading.
pub(super) struct OutputPart {
    pub(super) bytes: Vec<u8>,
    /// True if the files may have more bytes.
    pub(super) has_more: bool,
}

/// The place up to which an output has been read.
#[derive(Clone, Debug, Default)]
pub(super) struct Position {
    file: OutputFile,
    offset: u64,
    /// The bytes before that place. Near the start of the present file, the first of them are in the rotated file.
    tail: Vec<u8>,
    /// The size that the rotated file had when it was last seen. A task can also empty the present file, as `echo > /dev/stdout` does.
    rotated_size: u64,
    /// True if bytes were deleted before they were read.
    pub(super) has_gap: bool,
    /// True if the files have changed, and do not show whether bytes are missing.
    pub(super) may_have_gap: bool,
    /// The offsets that the files had at the last reading.
    offsets: Option<Offsets>,
}

impl Position {
    pub(super) fn in_rotated_file(offset: u64) -> Self {
        Self { file: OutputFile::Rotated, offset, ..Self::default() }
    }

    /// Reads backwards from the end of the output until `is_enough` says so of a part, and returns all parts in their order.
    /// After a rotation, the reading begins again with a new copy of `is_enough`.
    pub(super) async fn read_end(
        &mut self,
        files: &impl OutputFiles,
        is_enough: impl FnMut(&[u8]) -> bool + Clone,
    ) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        for _ in 0..MAX_STEPS {
            let offsets = files.offsets().await?;
            let size = files.size(OutputFile::Present).await?;
            let rotated_size = files.size(OutputFile::Rotated).await?;
            let mut file = OutputFile::Present;
            let mut start = size;
            let mut is_enough = is_enough.clone();
            bytes.clear();
            let mut is_done = false;
            while !is_done || bytes.len() < TAIL {
                if start == 0 && file == OutputFile::Present {
                    file = OutputFile::Rotated;
                    start = rotated_size;
                }
                let length = start.min(Agent::MAX_READ);
                if length == 0 {
                    break;
                }
                start -= length;
                let part = files.read(file, start, length).await?;
                is_done = is_enough(&part);
                bytes.splice(..0, part);
            }
            *self = Self {
                offset: size,
                rotated_size,
                tail: bytes[bytes.len().saturating_sub(TAIL)..].to_vec(),
                has_gap: !is_done && offsets.is_some_and(|offsets| offsets.rotated > 0),
                may_have_gap: file == OutputFile::Rotated
                    && offsets.map_or(!is_done && rotated_size > 0, |offsets| !offsets.is_exact),
                offsets,
                file: OutputFile::Present,
            };
            // A file that has become shorter was rotated meanwhile.
            if files.size(OutputFile::Present).await? >= size && files.offsets().await? == offsets {
                break;
            }
            self.may_have_gap = true;
        }
        Ok(bytes)
    }

    /// Reads the next bytes, and says whether there may be more. After an error, the position is unchanged.
    pub(super) async fn read_next(&mut self, files: &impl OutputFiles) -> Result<OutputPart, Error> {
        let mut next = self.clone();
        let read = next.read_after_tail(files).await?;
        if let Some(now) = files.offsets().await?.filter(|now| Some(*now) != self.offsets) {
            *self = self.after_rotation(now);
            return Ok(OutputPart { bytes: Vec::new(), has_more: true });
        }
        *self = Self { offsets: self.offsets, ..next };
        Ok(read)
    }

    /// Returns the same place in files that have other offsets now, or else the first place that these files have.
    fn after_rotation(&self, now: Offsets) -> Self {
        let before = self.offsets.unwrap_or_default();
        let start = match self.file {
            OutputFile::Present => Some(before.present),
            OutputFile::Rotated => self.offsets.map(|offsets| offsets.rotated),
        };
        // The offsets begin again after a task has deleted their file.
        let place = match start {
            Some(start) if now.present >= before.present => start.checked_add(self.offset),
            _ => None,
        };
        let kept = place.unwrap_or(0).max(now.rotated);
        let file = if kept >= now.present { OutputFile::Present } else { OutputFile::Rotated };
        let offset = match file {
            OutputFile::Present => kept - now.present,
            OutputFile::Rotated => kept - now.rotated,
        };
        Self {
            file,
            offset,
            tail: Vec::new(),
            rotated_size: now.present.saturating_sub(now.rotated),
            has_gap: self.has_gap || place != Some(kept),
            may_have_gap: self.may_have_gap || !now.is_exact,
            offsets: Some(now),
        }
    }

    /// Reads the bytes that follow the tail, in whichever file has the tail.
    async fn read_after_tail(&mut self, files: &impl OutputFiles) -> Result<OutputPart, Error> {
        for _ in 0..MAX_STEPS {
            let known = self.tail.len().min(usize::try_from(self.offset).unwrap_or(TAIL));
            let (earlier, own) = self.tail.split_at(self.tail.len() - known);
            let part = files.read(self.file, self.offset - known as u64, Agent::MAX_READ).await?;
            let mut is_same = part.starts_with(own);
            if is_same && self.file == OutputFile::Present && known < TAIL && part.len() > known {
                let size = files.size(OutputFile::Rotated).await?;
                let length = earlier.len() as u64;
                is_same = match length {
                    0 => size == self.rotated_size,
                    _ => {
                        files.read(OutputFile::Rotated, size.saturating_sub(length), length).await? == earlier
                    }
                };
            }
            if is_same {
                let bytes = part[known..].to_vec();
                let is_at_end = (part.len() as u64) < Agent::MAX_READ;
                self.offset += bytes.len() as u64;
                self.tail.extend(&bytes);
                self.tail.drain(..self.tail.len().saturating_sub(TAIL));
                let has_more = !is_at_end || self.file == OutputFile::Rotated;
                if is_at_end && has_more {
                    self.rotated_size = self.offset;
                    self.file = OutputFile::Present;
                    self.offset = 0;
                }
                if !bytes.is_empty() || !has_more {
                    return Ok(OutputPart { bytes, has_more });
                }
            } else if self.file == OutputFile::Present {
                // Without a tail, nothing shows whether the rotated file begins at this place.
                self.may_have_gap |= own.is_empty();
                self.file = OutputFile::Rotated;
                self.tail = own.to_vec();
            } else {
                match files.size(OutputFile::Rotated).await? {
                    // The rotation has left the last bytes in the present file.
                    size @ 1.. if size < self.offset => {
                        self.file = OutputFile::Present;
                        self.offset -= size;
                    }
                    // The task has emptied the present file, or a second rotation has kept as many bytes as the first.
                    size if size == self.rotated_size => {
                        *self = Self {
                            rotated_size: size,
                            has_gap: self.has_gap,
                            may_have_gap: true,
                            ..Self::default()
                        }
                    }
                    _ => *self = Self { file: OutputFile::Rotated, has_gap: true, ..Self::default() },
                }
            }
        }
        Ok(OutputPart { bytes: Vec::new(), has_more: true })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use futures::executor::block_on;
    use proptest::prelude::*;

    use super::*;

    /// An output whose task writes, and whose agent rotates, before each request.
    #[derive(Default)]
    struct Output(Mutex<Written>);

    #[derive(Default)]
    struct Written {
        all: Vec<u8>,
        /// The places in `all` at which the rotated and the present file begin.
        starts: (usize, usize),
        /// For each coming request, the number of new lines, and the number of bytes that a rotation leaves.
        events: Vec<(usize, Option<usize>)>,
        has_offsets: bool,
        /// True if all lines are the same.
        repeats: bool,
    }

    impl Written {
        fn write(&mut self, lines: usize) {
            for _ in 0..lines {
                self.all.extend(format!("{:09}\n", if self.repeats { 0 } else { self.all.len() }).bytes());
            }
        }

        fn rotate(&mut self, left: usize) {
            self.starts = (self.starts.1, self.all.len() - left);
        }
    }

    impl Output {
        fn contents(&self, file: OutputFile) -> Vec<u8> {
            let mut written = self.0.lock().unwrap();
            let (lines, left) = written.events.pop().unwrap_or_default();
            written.write(lines);
            if let Some(left) = left.filter(|_| written.all.len() - written.starts.1 > 20_000) {
                written.rotate(left);
            }
            let (rotated, present) = written.starts;
            written.all
                [if file == OutputFile::Present { present..written.all.len() } else { rotated..present }]
            .to_vec()
        }

        fn read_all(&self, position: &mut Position) -> Vec<u8> {
            let mut all = Vec::new();
            loop {
                let is_last = self.0.lock().unwrap().events.is_empty();
                let OutputPart { bytes, has_more } = block_on(position.read_next(self)).unwrap();
                all.extend(bytes);
                if is_last && !has_more {
                    return all;
                }
            }
        }
    }

    impl OutputFiles for Output {
        async fn offsets(&self) -> Result<Option<Offsets>, Error> {
            self.contents(OutputFile::Present);
            let written = self.0.lock().unwrap();
            let rotated = written.starts.0 as u64;
            let present = written.starts.1 as u64;
            let offsets = Offsets { rotated, present, is_exact: true, is_changing: false };
            Ok((written.has_offsets && present > 0).then_some(offsets))
        }

        async fn size(&self, file: OutputFile) -> Result<u64, Error> {
            Ok(self.contents(file).len() as u64)
        }

        async fn read(&self, file: OutputFile, offset: u64, length: u64) -> Result<Vec<u8>, Error> {
            let offset = usize::try_from(offset).unwrap();
            let length = usize::try_from(length).unwrap();
            Ok(self.contents(file).into_iter().skip(offset).take(length).collect())
        }
    }

    #[test]
    fn the_end_of_an_output_begins_in_the_rotated_file_and_is_continued() {
        for left in [0, 5, 4000] {
            let output = Output::default();
            let mut position = Position::default();
            output.0.lock().unwrap().write(20_000);
            output.0.lock().unwrap().rotate(left);
            let mut parts = 0;
            let mut read = block_on(position.read_end(&output, move |_| {
                parts += 1;
                parts > 1
            }))
            .unwrap();
            assert!(read.len() > 60_000 && read.len() < 140_000);
            output.0.lock().unwrap().write(3);
            read.extend(output.read_all(&mut position));
            assert!(output.0.lock().unwrap().all.ends_with(&read) && !position.has_gap);
        }
    }

    #[test]
    fn a_rotation_while_the_end_is_read_does_not_shorten_the_result() {
        for requests_before in 0..8 {
            let output = Output::default();
            output.0.lock().unwrap().write(30_000);
            output.0.lock().unwrap().events =
                [vec![(0, Some(100))], vec![(0, None); requests_before]].concat();
            let mut size = 0;
            let is_enough = move |part: &[u8]| {
                size += part.len();
                size > 150_000
            };
            let read = block_on(Position::default().read_end(&output, is_enough)).unwrap();
            assert!(
                read.len() > 150_000 && output.0.lock().unwrap().all.ends_with(&read),
                "{requests_before}"
            );
        }
    }

    #[test]
    fn a_reader_that_has_missed_two_rotations_says_so_and_continues_with_what_is_left() {
        for second in [500, 5000] {
            let output = Output::default();
            let mut position = Position::default();
            output.0.lock().unwrap().write(1000);
            output.read_all(&mut position);
            for lines in [3000, second] {
                output.0.lock().unwrap().write(lines);
                output.0.lock().unwrap().rotate(10);
            }
            let read = output.read_all(&mut position);
            assert!(position.has_gap && read == output.0.lock().unwrap().all[39_990..]);
        }
    }

    #[test]
    fn a_task_that_empties_its_output_does_not_bring_the_rotated_file_back() {
        let output = Output::default();
        let mut position = Position::default();
        output.0.lock().unwrap().write(3000);
        output.0.lock().unwrap().rotate(1000);
        block_on(position.read_end(&output, |_| true)).unwrap();
        for text in ["first\n", "other text\n"] {
            let mut written = output.0.lock().unwrap();
            written.all.truncate(29_000);
            written.all.extend(text.bytes());
            drop(written);
            assert!(output.read_all(&mut position) == text.as_bytes() && !position.has_gap);
        }
    }

    proptest! {
        #[test]
        fn a_gap_is_reported_exactly_if_bytes_are_missing_also_among_equal_lines(
            events in prop::collection::vec((prop_oneof![4 => 0..100_usize, 1 => 2000..4000_usize], prop::option::of(0..4000_usize)), 0..20),
            repeats: bool,
        ) {
            let output = Output(Mutex::new(Written { events, repeats, has_offsets: true, ..Written::default() }));
            let mut position = Position::default();
            let read = output.read_all(&mut position);
            prop_assert_eq!((position.has_gap, position.may_have_gap), (read != output.0.lock().unwrap().all, false));
        }

        /// A rotation needs 2,000 lines, and so at least 20 requests.
        #[test]
        fn a_reader_that_keeps_up_gets_each_byte_once(
            events in prop::collection::vec((0..100_usize, prop::option::of(prop_oneof![0..300_usize, 0..4000_usize])), 0..200),
        ) {
            let output = Output(Mutex::new(Written { events, ..Written::default() }));
            let mut position = Position::default();
            let read = output.read_all(&mut position);
            prop_assert!(read == output.0.lock().unwrap().all && !position.has_gap);
        }
    }
}
