//! The lines of a task's `stdout` and `stderr`, read from its sandbox.

use mesos::{Agent, Error};
use serde::Serialize;

use super::{Client, Task, client::soon};

/// Largest number of bytes in which the last lines are looked for, and the longest line.
const MAX_BYTES: usize = 4 << 20;

/// An output of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Stream {
    Stdout,
    Stderr,
}

impl Stream {
    /// Returns the name of its file.
    pub fn name(self) -> &'static str {
        if self == Self::Stdout { "stdout" } else { "stderr" }
    }
}

/// A line of a task's output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Line {
    pub task: String,
    pub host: String,
    pub stream: Stream,
    pub text: String,
}

/// A reader of one output, which continues where it has stopped.
#[derive(Debug)]
pub struct LogReader {
    pub task: Task,
    stream: Stream,
    /// The number of last lines with which the first reading begins. `None` reads from the start.
    last: Option<usize>,
    offset: u64,
    /// The start of a line that has no end yet.
    unfinished: Vec<u8>,
}

impl LogReader {
    /// Creates a reader that begins with the `last` lines, or at the start.
    pub fn new(task: Task, stream: Stream, last: Option<usize>) -> Self {
        Self { task, stream, last, offset: 0, unfinished: Vec::new() }
    }

    /// Reads new lines, and says whether the file has more. With `is_last`, a last line without an end counts too.
    ///
    /// # Errors
    /// The agent does not answer. A file that does not exist has no lines.
    pub async fn read(&mut self, client: &Client, is_last: bool) -> Result<(Vec<Line>, bool), Error> {
        let (agent, path) = (
            client.gateway.agent(self.task.address),
            format!("{}/{}", self.task.on_agent.directory, self.stream.name()),
        );
        let size = match agent.file_size(&path, soon()).await {
            Err(Error::Status { status: 404, .. }) => return Ok((Vec::new(), false)),
            size => size?,
        };
        let (mut bytes, last) = (Vec::new(), self.last);
        if let Some(last) = last {
            let mut start = size;
            while start > 0
                && bytes.len() < MAX_BYTES
                && bytes.iter().filter(|byte| **byte == b'\n').count() <= last
            {
                let length = start.min(Agent::MAX_READ);
                start -= length;
                bytes.splice(..0, agent.read_part(&path, start, length, soon()).await?);
            }
            (self.offset, self.last) = (size, None);
        } else {
            // A file that has become shorter was rotated.
            let start = if size < self.offset { 0 } else { self.offset };
            let length = (size - start).min(Agent::MAX_READ);
            if length > 0 {
                bytes = agent.read_part(&path, start, length, soon()).await?;
            }
            self.offset = start + length;
        }
        let has_more = self.offset < size;
        let mut texts = split(&mut self.unfinished, &bytes, is_last && !has_more);
        texts.drain(..last.map_or(0, |last| texts.len().saturating_sub(last)));
        let line = |text| Line {
            task: self.task.name.clone(),
            host: self.task.host.clone(),
            stream: self.stream,
            text,
        };
        Ok((texts.into_iter().map(line).collect(), has_more))
    }
}

impl Line {
    /// Returns true for a line in which Mesos' executor or fetcher reports no error, such as `I1227 08:52:53.1 exec.cpp:164] Version`.
    pub fn is_from_mesos(&self) -> bool {
        let head = self.text.split_once(']').map_or("", |(head, _)| head);
        head.starts_with(['I', 'W'])
            && head.as_bytes().get(1).is_some_and(u8::is_ascii_digit)
            && head.contains("pp:")
    }
}

/// Adds bytes to an unfinished line, and takes the lines that have ended.
fn split(unfinished: &mut Vec<u8>, bytes: &[u8], takes_rest: bool) -> Vec<String> {
    let before = unfinished.len();
    unfinished.extend(bytes);
    let end = match takes_rest || before >= MAX_BYTES {
        true => unfinished.len(),
        false => bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| before + at + 1),
    };
    String::from_utf8_lossy(unfinished.drain(..end).as_slice()).lines().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_lines_do_not_depend_on_where_the_parts_end(text in "[aü日\n]{0,40}", size in 1..9_usize) {
            let mut unfinished = Vec::new();
            let mut lines = text.as_bytes().chunks(size).flat_map(|part| split(&mut unfinished, part, false)).collect::<Vec<_>>();
            lines.extend(split(&mut unfinished, &[], true));
            prop_assert_eq!(lines, text.lines().collect::<Vec<_>>());
        }
    }
}
