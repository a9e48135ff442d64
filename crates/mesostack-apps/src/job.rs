//! A command that runs once, as an application of Marathon that exists for this one task.
//!
//! Marathon launches a task again when it ends, and sometimes after a change of leader. So the task lets Mesos fetch a ticket from
//! its agent's service `launches`, which succeeds only once. The task's script `job.sh` keeps the command's output and exit code
//! on the agent, and waits for its removal.
//!
//! ZooKeeper grants the ticket. No setting keeps Marathon from launching a second task, and a framework for jobs would
//! need its own scheduler. The output stays in files on the agent, since the command has to continue without its
//! client.

mod definition;
mod output;

use std::time::Duration;

use jiff::Timestamp;
use mesos::{AgentTask, ChangeReply, DefinitionKind, Error, RunSpec};
use mesostack_config::lengthened;
use mesostack_messages::{
    UserError,
    wait::{Check, poll},
};
use mesostack_node::{ApplicationCause, JOB_LABEL, LAUNCHES_PORT, Script, job_script, one_line};
use miette::Result;
use serde_json::{Value, json};
use tokio::time::Instant;

use self::output::OutputReader;
use super::{
    Client, Definition, Line, LogReader, PlannedCalls, Stream, Task,
    client::soon,
    defaults::Predecessor,
    logs::{JOB_FOLDER, ended_lines},
    tasks::AGENT_TIMEOUT,
};

/// Time in seconds in which a ticket has to be used. It allows for a wrong clock of this computer.
const TICKET_SECONDS: i64 = 3600;
/// Time in which the removal of a job is tried again.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(60);
const REMOVAL_PAUSE: Duration = Duration::from_secs(1);
/// Time in which the unread output of an ended task is asked for again, as during a change of leader.
const READ_TIMEOUT: Duration = Duration::from_secs(120);

/// A job, and what has been read of its output.
#[derive(Debug)]
pub struct Job {
    pub definition: Definition,
    /// The id of its application.
    application: String,
    /// The `disk` of its application.
    disk: Option<Value>,
    /// The task whose output is read.
    task: Option<Task>,
    readers: [OutputReader; 2],
    /// For each output, the start of a line that has no end yet.
    unfinished: [Vec<u8>; 2],
    /// The time since which each reading has failed.
    failing_since: Option<Instant>,
}

/// A part of one output of a job.
#[derive(Debug)]
pub struct JobOutput {
    pub task: Task,
    pub stream: Stream,
    pub bytes: Vec<u8>,
}

impl JobOutput {
    /// Splits the part into lines of text. Returns the bytes of each line too.
    pub fn lines(&self) -> impl Iterator<Item = (Line, &[u8])> {
        self.bytes.split_inclusive(|byte| *byte == b'\n').map(|bytes| {
            let text = String::from_utf8_lossy(bytes).lines().collect();
            (
                Line {
                    task: self.task.name.clone(),
                    host: self.task.host.clone(),
                    stream: self.stream,
                    text,
                },
                bytes,
            )
        })
    }
}

/// The state of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobState {
    /// No task runs yet, or Marathon or the agent does not answer; with the reason if there is one.
    Waiting(Option<String>),
    Running,
    Exited(u8),
    /// The job has ended without an exit code, for this reason.
    Lost(String),
}

/// Plans a job's deployment. In a team's group, the job has its application's `disk`, since it has a limit without that field too.
///
/// # Errors
/// Marathon does not answer, or the job exceeds the limits of this login.
pub async fn plan_job(client: &Client, job: &Job) -> Result<PlannedCalls> {
    let mut definition = job.definition.clone();
    if let Some(disk) = &job.disk
        && client.teams().await?.have(&definition.id)
    {
        definition.json["disk"] = disk.clone();
    }
    client.plan_with_predecessor(vec![definition], Predecessor::OfJob(&job.application), false).await
}

impl Job {
    /// Makes the job for the only application of a file, or for the one with this id.
    ///
    /// # Errors
    /// The file has no such application.
    pub fn new(
        file: &[Definition],
        id: Option<&str>,
        command: &[String],
        limit: Duration,
    ) -> Result<Self, UserError> {
        let mut all = file.iter().flat_map(Definition::members).collect::<Vec<_>>();
        all.retain(|one| {
            one.kind == DefinitionKind::App && id.is_none_or(|id| one.id == super::client::absolute(id))
        });
        let [of] = &all[..] else {
            let named = id.map(|id| format!(" with the id {id:?}")).unwrap_or_default();
            let help = "a job takes its settings from one application, and not from a pod; --id chooses among several";
            return Err(UserError::new(format!("the file has {} applications{named}", all.len()), help));
        };
        let random = format!("{:032x}", rand::random::<u128>());
        let id = format!("{}-job-{}", of.id, &random[..8]);
        let script = Script::default()
            .command(["set", "--"].into_iter().chain(command.iter().map(String::as_str)))
            .variables(&[
                ("mesostack_id", &random),
                ("mesostack_seconds", ""),
                ("mesostack_folder", JOB_FOLDER),
            ])
            .text(&job_script());
        let until = Timestamp::now().as_second() + TICKET_SECONDS;
        let ticket_url = format!("http://127.0.0.1:{LAUNCHES_PORT}/once/{until}-{random}");
        let mut json = definition::of_application(&of.json, &ticket_url);
        json["id"] = json!(id);
        json["cmd"] = json!(script.into_text());
        json["labels"] = json!({ JOB_LABEL: limit.as_secs().to_string() });
        json["unreachableStrategy"] = json!({ "inactiveAfterSeconds": 300, "expungeAfterSeconds": 600 });
        let definition = Definition { kind: DefinitionKind::App, id, json };
        let readers = [Stream::Stdout, Stream::Stderr].map(|stream| OutputReader::new(stream, &random));
        let disk = of.json.get("disk").cloned();
        Ok(Self {
            definition,
            application: of.id.clone(),
            disk,
            task: None,
            readers,
            unfinished: Default::default(),
            failing_since: None,
        })
    }

    /// Returns the next few megabytes of the output, and the job's state. A request that fails is repeated by the next call.
    ///
    /// `needs_lines` says whether the parts of an output have to end where a line ends. [`Self::losses`] says what is missing.
    pub async fn observe(
        &mut self,
        client: &mut Client,
        needs_lines: impl Fn(Stream) -> bool,
    ) -> (Vec<JobOutput>, JobState) {
        let state = self.advance(client).await;
        let Some(task) = &self.task else { return (Vec::new(), state) };
        let is_last = matches!(state, JobState::Exited(_) | JobState::Lost(_));
        let mut parts = Vec::new();
        for (reader, unfinished) in self.readers.iter_mut().zip(&mut self.unfinished) {
            let stream = reader.stream;
            let mut bytes = ended_lines(unfinished, &reader.take(is_last), is_last || !needs_lines(stream));
            if is_last && reader.exit_code.is_none() {
                reader.loss = Some("the task has ended, and the agent has not sent the end");
            }
            if is_last && stream == Stream::Stderr && !reader.has_started() {
                // Mesos says there why the command has not started.
                let read = LogReader::new(task.clone(), stream, Some(200), false).read(client, true).await;
                bytes.extend(
                    read.unwrap_or_default().0.into_iter().flat_map(|line| (line.text + "\n").into_bytes()),
                );
            }
            if !bytes.is_empty() {
                parts.push(JobOutput { task: task.clone(), stream, bytes });
            }
        }
        (parts, state)
    }

    /// Lists the outputs that may lack bytes, each with the reason.
    pub fn losses(&self) -> Vec<(Stream, &'static str)> {
        self.readers.iter().filter_map(|reader| Some((reader.stream, reader.loss?))).collect()
    }

    /// Returns true if the command is known to have started.
    pub fn has_started(&self) -> bool {
        self.readers.iter().any(OutputReader::has_started)
    }

    /// Returns true if the next observation needs no pause, since the agent answers and has unread output.
    pub fn has_more(&self) -> bool {
        self.failing_since.is_none() && self.readers.iter().any(|reader| reader.has_more)
    }

    /// Asks for the task's state unless output is waiting, and then reads. So the output of an ended task is read to its end.
    async fn advance(&mut self, client: &mut Client) -> JobState {
        let mut end = None;
        let mut problem = None;
        let mut of = None;
        let asks = !self.has_more();
        if asks {
            match client.gateway.marathon.run_spec(DefinitionKind::App, &self.definition.id, soon()).await {
                Err(error @ Error::Status { status: 401 | 403, .. }) => end = Some(error.to_string()),
                Err(error) => {
                    client.reconnect().await;
                    problem = Some(format!("Marathon does not answer, and is asked again: {error}"));
                }
                Ok(None) => end = Some("Marathon does not have the job any more".to_owned()),
                Ok(found) => of = found,
            }
        }
        if self.task.is_none()
            && let Some(of) = &of
        {
            self.task = own_task(&client.tasks(of).await.unwrap_or_default().0).cloned();
            if self.task.is_none() {
                let found = client.problem(of).await.ok().flatten();
                problem =
                    found.filter(|one| one.cause != ApplicationCause::Starting).map(|one| one.to_string());
            }
        }
        let Some(task) = &self.task else { return end.map_or(JobState::Waiting(problem), JobState::Lost) };
        let agent = client.gateway.agent(task.address);
        let on_agent =
            if asks { agent.tasks(Instant::now() + lengthened(AGENT_TIMEOUT)).await.ok() } else { None };
        let [stdout, stderr] = &mut self.readers;
        let sandbox = &task.on_agent.directory;
        let (of_stdout, of_stderr) = tokio::join!(stdout.read(&agent, sandbox), stderr.read(&agent, sandbox));
        let error = of_stdout.and(of_stderr).err();
        if let Some(code) = stdout.exit_code
            && stderr.exit_code.is_some()
        {
            return JobState::Exited(code);
        }
        if error.is_none() {
            self.failing_since = None;
        } else if self.failing_since.is_none() {
            self.failing_since = Some(Instant::now());
        }
        let lacks_file = on_agent.is_some() && matches!(error, Some(Error::Status { status: 404, .. }));
        let expects_more = (stdout.has_more || stderr.has_more || error.is_some() && on_agent.is_some())
            && !lacks_file
            && self.failing_since.is_none_or(|since| since.elapsed() < lengthened(READ_TIMEOUT));
        match end.or_else(|| end_of_task(task, of.as_ref(), on_agent.as_deref(), error.as_ref())) {
            Some(reason) if !expects_more => {
                stdout.exit_code.or(stderr.exit_code).map_or(JobState::Lost(reason), JobState::Exited)
            }
            _ if problem.is_some() => JobState::Waiting(problem),
            _ if asks && error.is_some() && on_agent.is_none() => {
                JobState::Waiting(Some(format!("{} does not answer, and is asked again", task.host)))
            }
            _ => JobState::Running,
        }
    }

    /// Removes the job, which ends its task. Returns false if Marathon has not confirmed the removal in time.
    pub async fn remove(&self, client: &mut Client) -> bool {
        let deadline = Instant::now() + lengthened(REMOVAL_TIMEOUT);
        let definition = (DefinitionKind::App, self.definition.id.as_str());
        poll(async || match client.gateway.marathon.delete(definition, true, soon()).await {
            Ok(ChangeReply::Accepted) | Err(Error::Status { status: 404, .. }) => Check::Done(true),
            _ => {
                client.reconnect().await;
                Check::again_until(REMOVAL_PAUSE, deadline - REMOVAL_PAUSE, false)
            }
        })
        .await
    }
}

/// Chooses the task whose output is read. That is the first task that runs, or else one that has ended while no other starts.
fn own_task(tasks: &[Task]) -> Option<&Task> {
    let ended = if tasks.iter().any(|task| task.on_agent.is_active) { None } else { tasks.first() };
    tasks.iter().find(|task| task.on_agent.state == "TASK_RUNNING").or(ended)
}

/// Returns how a task has ended, if that is known. `of` and `on_agent` are the answers of Marathon and the agent, and `error` is
/// that of the reading. A new leader or a restarting agent can lack a running task, so a task is gone only if two answers agree.
fn end_of_task(
    task: &Task,
    of: Option<&RunSpec>,
    on_agent: Option<&[AgentTask]>,
    error: Option<&Error>,
) -> Option<String> {
    let id = &task.on_agent.id;
    let host = &task.host;
    if let Some(own) = on_agent.into_iter().flatten().find(|one| one.id == *id) {
        let failure = of.and_then(|of| of.last_failure.as_ref());
        let message = failure.map(|one| one_line(&one.message));
        let cause = message.map(|message| format!("; Marathon's last failure is: {message}"));
        return (!own.is_active).then(|| {
            format!("the task on {host} has ended with {}{}", own.state, cause.unwrap_or_default())
        });
    }
    let is_given_up = of.is_some_and(|of| {
        !of.instances.iter().any(|one| one.id == *id && (one.is_active || one.is_unreachable))
    });
    let is_gone = match on_agent {
        Some(_) => is_given_up || matches!(error, Some(Error::Status { status: 404, .. })),
        None => is_given_up && error.is_some(),
    };
    is_gone.then(|| format!("the task was lost with its agent {host}"))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn job(json: Value, command: &[&str]) -> Job {
        let file = [Definition { kind: DefinitionKind::App, id: "/shop/web".to_owned(), json }];
        let command = command.iter().map(ToString::to_string).collect::<Vec<_>>();
        Job::new(&file, None, &command, Duration::from_secs(90)).unwrap()
    }

    #[test]
    fn a_job_has_the_settings_of_its_application_and_no_route_port_check_or_persistent_volume() {
        let secrets =
            json!({ "containerPath": "/secrets", "hostPath": "/etc/task-secrets/shop", "mode": "RO" });
        let volumes = json!([secrets, { "containerPath": "d", "persistent": {} }, { "containerPath": "/d", "hostPath": "d" }]);
        let application = json!({
            "instances": 3, "disk": 50, "user": "shop", "env": { "A": "1" }, "args": ["serve"], "healthChecks": [{}], "requirePorts": true,
            "labels": { "HAPROXY_GROUP": "external" }, "fetch": [{ "uri": "http://a/b.tgz" }],
            "networks": [{ "mode": "container/bridge" }],
            "container": { "docker": { "image": "web" }, "portMappings": [{ "hostPort": 80 }], "volumes": volumes },
        });
        let Definition { id, json, .. } = job(application, &["true"]).definition;
        assert!(id.starts_with("/shop/web-job-"), "{id}");
        assert_eq!((&json["user"], &json["env"]["A"]), (&json!("shop"), &json!("1")));
        assert_eq!(json["container"], json!({ "docker": { "image": "web" }, "volumes": [secrets] }));
        assert_eq!(json["labels"], json!({ JOB_LABEL: "90" }));
        assert!(json["fetch"][1]["uri"].as_str().unwrap().contains("/once/"), "{json}");
        for field in ["instances", "disk", "args", "healthChecks", "requirePorts", "portDefinitions"] {
            assert!(json.get(field).is_none(), "{field}");
        }
        let plain = job(json!({ "uris": ["http://a/b.tgz"] }), &["true"]).definition.json;
        assert!(
            plain["uris"][1].is_string() && plain.get("fetch").is_none() && plain.get("container").is_none()
        );
    }

    #[test]
    fn a_job_needs_exactly_one_application() {
        let one = |kind, id: &str| Definition { kind, id: id.to_owned(), json: json!({}) };
        let file =
            [one(DefinitionKind::App, "/a"), one(DefinitionKind::App, "/b"), one(DefinitionKind::Pod, "/p")];
        let works = |id| Job::new(&file, id, &[], Duration::ZERO).is_ok();
        assert_eq!([None, Some("p"), Some("b")].map(works), [false, false, true]);
    }
}
