//! The lines of a task's `stdout` and `stderr`, read from its sandbox.

use std::{collections::BTreeSet, time::Duration};

use mesos::{Agent, Error, RunSpec};
use mesostack_messages::wait::{Check, poll_in_task};
use mesostack_node::is_job;
use serde::Serialize;

use super::{
    Client, Task,
    client::soon,
    rotated_output::{Offsets, OutputFile, OutputFiles, OutputPart, Position},
};

/// The folder of a sandbox with the output of a job's command. The gateways of all releases let logins read below `tasks`.
pub(super) const JOB_FOLDER: &str = "tasks/mesostack-job";
/// Largest number of bytes in which the last lines are looked for, and the longest line.
const MAX_BYTES: usize = 4 << 20;
/// The source files that Mesos names in its lines of a task's stderr. A task can use the same library for its log.
const SOURCES_OF_MESOS: [&str; 9] = [
    "exec",
    "executor",
    "default_executor",
    "checker_process",
    "health_checker",
    "checker",
    "fetcher",
    "logging",
    "process",
];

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
    /// True to read the lines in which Mesos reports no problem too.
    with_mesos: bool,
    position: Position,
    has_gap: bool,
    /// True if the last bytes were the zeros of a hole in the file.
    is_in_hole: bool,
    /// The start of a line that has no end yet.
    unfinished: Vec<u8>,
}

impl LogReader {
    /// Creates a reader that begins with the `last` lines, or at the start.
    pub fn new(task: Task, stream: Stream, last: Option<usize>, with_mesos: bool) -> Self {
        Self {
            task,
            stream,
            last,
            with_mesos,
            position: Position::default(),
            has_gap: false,
            is_in_hole: false,
            unfinished: Vec::new(),
        }
    }

    /// Returns a second reader if the task belongs to a job, whose command has files of its own.
    pub fn for_command_of_job(&self, of: &RunSpec) -> Option<Self> {
        let mut task = self.task.clone();
        task.on_agent.directory += &format!("/{JOB_FOLDER}");
        is_job(of).then(|| Self::new(task, self.stream, self.last, true))
    }

    /// Returns the output that is read.
    pub fn stream(&self) -> Stream {
        self.stream
    }

    /// Reads new lines, and says whether the file has more. With `is_last`, a last line without an end counts too.
    ///
    /// # Errors
    /// The agent does not answer. A file that does not exist has no lines.
    pub async fn read(&mut self, client: &Client, is_last: bool) -> Result<(Vec<Line>, bool), Error> {
        let path = format!("{}/{}", self.task.on_agent.directory, self.stream.name());
        let agent = client.gateway.agent(self.task.address);
        let agent = if self.task.is_only_on_disk { agent.with_files_page("/output") } else { agent };
        let files = FilesOnAgent { agent, path };
        let last = self.last;
        let hides_mesos = !self.with_mesos && self.stream == Stream::Stderr;
        let shows = move |text: &str| !hides_mesos || level_of_mesos(text) != Some('I');
        let mut found = 0;
        let mut size = 0;
        let is_enough = move |part: &[u8]| {
            // The first line of a part can be incomplete.
            found += String::from_utf8_lossy(part).lines().skip(1).filter(|text| shows(text)).count();
            size += part.len();
            size >= MAX_BYTES || Some(found) > last
        };
        let read = match last {
            Some(_) => self
                .position
                .read_end(&files, is_enough)
                .await
                .map(|bytes| OutputPart { bytes, has_more: false }),
            None => self.position.read_next(&files).await,
        };
        let OutputPart { bytes, has_more } = match read {
            Err(Error::Status { status: 404, .. }) => {
                // Mesos deletes the sandbox of an ended task when the disk is nearly full.
                self.has_gap |= is_last && !self.task.on_agent.is_active && !files.path.contains(JOB_FOLDER);
                return Ok((Vec::new(), false));
            }
            read => read?,
        };
        self.last = None;
        // A file that its task has opened without O_APPEND begins with zeros after a rotation. Deleted output of a job is zeros too.
        let mut start = bytes.iter().position(|byte| *byte != 0).unwrap_or(bytes.len());
        let was_in_hole = std::mem::replace(&mut self.is_in_hole, start > 0);
        self.has_gap |= std::mem::take(&mut self.position.may_have_gap) || self.is_in_hole && !was_in_hole;
        if !(bytes.is_empty() && has_more) && std::mem::take(&mut self.position.has_gap) {
            // The lines on both sides of a gap are incomplete.
            self.has_gap = true;
            start = bytes.iter().position(|byte| *byte == b'\n').map_or(start, |at| at + 1);
            self.unfinished.clear();
        }
        let mut texts = split(&mut self.unfinished, &bytes[start..], is_last && !has_more);
        if hides_mesos {
            remove_process_trees(&mut texts);
        }
        texts.retain_mut(remove_exit_marker);
        texts.retain(|text| shows(text));
        self.has_gap |= bytes.len() >= MAX_BYTES && Some(texts.len()) <= last;
        texts.drain(..last.map_or(0, |last| texts.len().saturating_sub(last)));
        let line = |text| Line {
            task: self.task.name.clone(),
            host: self.task.host.clone(),
            stream: self.stream,
            text,
        };
        Ok((texts.into_iter().map(line).collect(), has_more))
    }

    /// Returns true if lines may be missing before those that were read since the last call.
    pub fn take_gap(&mut self) -> bool {
        std::mem::take(&mut self.has_gap)
    }
}

/// An agent, and the path of an output on that agent.
pub(super) struct FilesOnAgent {
    pub(super) agent: Agent,
    pub(super) path: String,
}

impl FilesOnAgent {
    /// Sends a request for a file. An agent that restarts has neither file for a moment, which is an error.
    async fn ask<T: Default, F: Future<Output = Result<T, Error>>>(
        &self,
        file: OutputFile,
        request: impl FnOnce(String) -> F,
    ) -> Result<T, Error> {
        let Self { agent, path } = self;
        match request(if file == OutputFile::Rotated { format!("{path}.1") } else { path.clone() }).await {
            Err(Error::Status { status: 404, .. }) if file == OutputFile::Rotated => {
                agent.file_size(path, soon()).await.map(|_| T::default())
            }
            answer => answer,
        }
    }
}

impl OutputFiles for FilesOnAgent {
    async fn offsets(&self) -> Result<Option<Offsets>, Error> {
        let path = &format!("{}.offsets", self.path);
        let deadline = soon();
        poll_in_task(|| async move {
            let offsets: Option<Offsets> = match self.agent.read_file(path, deadline).await {
                // The output is still readable if this file is absent or forbidden.
                Err(Error::Status { status: 403 | 404, .. }) => None,
                Err(error) => return Check::Done(Err(error)),
                Ok(text) => serde_json::from_str(&text).ok(),
            };
            if offsets.is_some_and(|offsets| offsets.is_changing) {
                Check::again(Duration::from_millis(100))
            } else {
                Check::Done(Ok(offsets))
            }
        })
        .await
    }

    async fn size(&self, file: OutputFile) -> Result<u64, Error> {
        self.ask(file, |path| async move { self.agent.file_size(&path, soon()).await }).await
    }

    async fn read(&self, file: OutputFile, offset: u64, length: u64) -> Result<Vec<u8>, Error> {
        self.ask(file, |path| async move { self.agent.read_part(&path, offset, length, soon()).await }).await
    }
}

/// The readers of outputs that are followed, while tasks end and agents come and go.
#[derive(Debug, Default)]
pub struct FollowedReaders {
    due: Vec<LogReader>,
    /// Readers of tasks that no list has had since their last reading. Their agents can return, as they do to a new leader.
    paused: Vec<LogReader>,
    /// The ids of the tasks of readers that the last list has lacked.
    unlisted: BTreeSet<String>,
}

impl FollowedReaders {
    /// Takes the states of the tasks from the result of [`Client::tasks`].
    pub fn note_tasks(&mut self, tasks: &[Task], silent: &[String]) {
        let listed =
            |reader: &LogReader| tasks.iter().find(|task| task.on_agent.id == reader.task.on_agent.id);
        self.due.extend(self.paused.extract_if(.., |reader| listed(reader).is_some()));
        self.unlisted.clear();
        for reader in self.due.iter_mut().filter(|reader| !silent.contains(&reader.task.host)) {
            let task = listed(reader);
            reader.task.on_agent.is_active = task.is_some_and(|task| task.on_agent.is_active);
            if task.is_none() {
                self.unlisted.insert(reader.task.on_agent.id.clone());
            }
        }
    }

    /// Takes the readers out that have to read now.
    pub fn take_due(&mut self) -> Vec<LogReader> {
        std::mem::take(&mut self.due)
    }

    /// Adds a new reader, or one that has read. A reader is dropped when it has read all of a task that is known to have ended.
    pub fn put(&mut self, reader: LogReader, has_more: bool) {
        if has_more || reader.task.on_agent.is_active {
            self.due.push(reader);
        } else if self.unlisted.contains(&reader.task.on_agent.id) {
            self.paused.push(reader);
        }
    }
}

impl Line {
    /// Returns true for a warning of Mesos' executor, such as one about a failed health check.
    pub fn is_warning_of_mesos(&self) -> bool {
        level_of_mesos(&self.text) == Some('W')
    }
}

/// Returns the first letter of a line of Mesos' executor or fetcher, such as `I1227 08:52:53.1 454 exec.cpp:164] Version`.
fn level_of_mesos(text: &str) -> Option<char> {
    let (head, _) = text.split_once(']')?;
    let file = head.rsplit(' ').next()?.split_once(".cpp:")?.0;
    let has_date = head.as_bytes().get(1).is_some_and(u8::is_ascii_digit);
    if has_date && SOURCES_OF_MESOS.contains(&file) { head.chars().next() } else { None }
}

/// Removes the lists of processes that Mesos' executor logs when it ends a task. Each run of a schedule ends in that way.
fn remove_process_trees(lines: &mut Vec<String>) {
    let mut is_in_tree = false;
    lines.retain(|line| {
        if level_of_mesos(line).is_some() {
            is_in_tree = line.ends_with("process trees:");
            return true;
        }
        let is_kept = !is_in_tree;
        is_in_tree &= line != "]";
        is_kept
    });
}

/// Removes the marker with which `job.sh` ends the output of a job. Returns false if the line has had nothing else.
fn remove_exit_marker(line: &mut String) -> bool {
    let Some((before, marker)) = line.rsplit_once("~mesostack-exit-") else { return true };
    if !marker.split_once(' ').is_some_and(|(id, code)| id.len() == 32 && code.parse::<u8>().is_ok()) {
        return true;
    }
    line.truncate(before.len());
    !line.is_empty()
}

/// Adds bytes to an unfinished line, and takes the lines that have ended.
fn split(unfinished: &mut Vec<u8>, bytes: &[u8], takes_rest: bool) -> Vec<String> {
    String::from_utf8_lossy(&ended_lines(unfinished, bytes, takes_rest)).lines().map(str::to_owned).collect()
}

/// Does the same as [`split`], and returns the lines as unchanged bytes.
pub(super) fn ended_lines(unfinished: &mut Vec<u8>, bytes: &[u8], takes_rest: bool) -> Vec<u8> {
    let before = unfinished.len();
    unfinished.extend(bytes);
    let end = if takes_rest || before >= MAX_BYTES {
        unfinished.len()
    } else {
        bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| before + at + 1)
    };
    unfinished.drain(..end).as_slice().to_vec()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn lines_of_mesos_are_told_from_those_of_programs_with_the_same_format() {
        let lines = [
            "I1227 09:08:42.750054   454 checker_process.cpp:1154] returned: 200",
            "I1227 09:08:42.7 1 server.cpp:7] started",
            "[1]",
        ];
        assert_eq!(lines.map(level_of_mesos), [Some('I'), None, None]);
    }

    #[test]
    fn a_followed_task_is_read_again_from_the_same_place_when_its_agent_returns() {
        let task = |is_active| Task {
            is_only_on_disk: false,
            name: "d44be01f.1".to_owned(),
            host: "agent-1".to_owned(),
            address: [172, 16, 0, 100].into(),
            on_agent: mesos::AgentTask {
                id: "web.1".to_owned(),
                state: String::new(),
                is_active,
                changed_at: 0.0,
                directory: String::new(),
                docker_container: None,
            },
        };
        let mut readers = FollowedReaders::default();
        readers.put(LogReader::new(task(true), Stream::Stdout, None, false), true);
        // Each reading advances by one byte. Returns the number of bytes before the round, if the round reads.
        let mut round = |tasks: &[Task], silent: &[String]| {
            readers.note_tasks(tasks, silent);
            let mut reader = readers.take_due().pop()?;
            let start = reader.unfinished.len();
            reader.unfinished.push(b'a');
            readers.put(reader, false);
            Some(start)
        };
        assert_eq!(round(&[task(true)], &[]), Some(0));
        assert_eq!(round(&[], &["agent-1".to_owned()]), Some(1), "the master lists the agent");
        assert_eq!([round(&[], &[]), round(&[], &[])], [Some(2), None], "a new leader lacks the agent");
        assert_eq!(round(&[task(true)], &[]), Some(3));
        assert_eq!([round(&[], &[]), round(&[], &[])], [Some(4), None]);
        assert_eq!(
            [round(&[task(false)], &[]), round(&[task(false)], &[])],
            [Some(5), None],
            "it has ended meanwhile"
        );
    }

    proptest! {
        #[test]
        fn the_lines_do_not_depend_on_where_the_parts_end(text in "[aü日\n]{0,40}", size in 1..9_usize) {
            let mut unfinished = Vec::new();
            let mut lines = text.as_bytes().chunks(size).flat_map(|part| split(&mut unfinished, part, false)).collect::<Vec<_>>();
            lines.extend(split(&mut unfinished, &[], true));
            prop_assert_eq!(lines, text.lines().collect::<Vec<_>>());
        }
    }

    #[test]
    fn the_exit_marker_is_no_output_of_a_run() {
        let marker = format!("~mesostack-exit-{} 7", "a".repeat(32));
        let mut lines =
            [String::new(), "~mesostack-exit- 7".to_owned(), format!("no end{marker}"), marker].to_vec();
        lines.retain_mut(remove_exit_marker);
        assert_eq!(lines, ["", "~mesostack-exit- 7", "no end"]);
    }

    #[test]
    fn the_executors_list_of_processes_is_no_output_of_the_task() {
        let of_mesos = "I0101 11:41:14.1 1203 executor.cpp:935] Sent SIGTERM to the following process trees:";
        let mut lines =
            ["[ ", of_mesos, "[ ", "--- 1212 sleep 300 ", "]", "goodbye"].map(str::to_owned).to_vec();
        remove_process_trees(&mut lines);
        assert_eq!(lines, ["[ ", of_mesos, "goodbye"]);
    }
}
