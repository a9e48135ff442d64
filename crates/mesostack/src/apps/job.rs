//! A command that runs once, as an application of Marathon that exists for this one task.
//!
//! Marathon launches a task again when it ends, and sometimes after a change of leader. So the task lets Mesos fetch a ticket from
//! its agent's service `launches`, which succeeds only once. The task prints the command's exit code, and waits for its removal.

use std::time::Duration;

use jiff::Timestamp;
use mesos::{ChangeReply, DefinitionKind};
use miette::Result;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{Client, Definition, Line, LogReader, Stream, Task, client::soon};
use crate::{
    node::{JOB_LABEL, LAUNCHES_PORT, quote},
    operations::UserError,
};

/// The fields that a job takes from its application.
#[rustfmt::skip]
const FIELDS: [&str; 16] = [
    "acceptedResourceRoles", "constraints", "container", "cpus", "disk", "env", "fetch", "gpus", "mem", "networks",
    "resourceLimits", "role", "secrets", "taskKillGracePeriodSeconds", "uris", "user",
];
/// Time in seconds in which a ticket has to be used. It allows for a wrong clock of this computer.
const TICKET_SECONDS: i64 = 3600;
/// Time in which the removal of a job is tried again.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(60);

/// A job, and what has been read of its output.
#[derive(Debug)]
pub struct Job {
    pub definition: Definition,
    /// The text that precedes the exit code at the end of both outputs.
    marker: String,
    /// The readers of the outputs that have not shown the marker yet.
    readers: Vec<LogReader>,
    exit_code: Option<u8>,
}

/// The state of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobState {
    /// No task runs yet, or Marathon does not answer; with the reason if there is one.
    Waiting(Option<String>),
    Running,
    Exited(u8),
    /// The job has ended without an exit code, for this reason.
    Lost(String),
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
        let (id, marker) = (format!("{}-job-{}", of.id, &random[..8]), format!("mesostack-exit-{random} "));
        let command = command.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ");
        let mut json = json!({
            "id": id,
            // The first process of a container gets only the signals that it handles.
            "cmd": format!(
                "trap 'kill $!; wait $!; exit 143' TERM; (exec {command}) & wait $!; end='{marker}'$?; \
                 echo \"$end\"; echo \"$end\" >&2; sleep 300 & wait $!"
            ),
            "labels": { JOB_LABEL: limit.as_secs().to_string() },
            "backoffSeconds": 3600,
            "maxLaunchDelaySeconds": 3600,
            "unreachableStrategy": { "inactiveAfterSeconds": 300, "expungeAfterSeconds": 600 },
        });
        for (name, value) in FIELDS.iter().filter_map(|name| Some((name, of.json.get(name)?))) {
            json[name] = value.clone();
        }
        without_ports_and_volumes(&mut json);
        // The ticket is the last download, so that it is used only if the others have succeeded.
        let until = Timestamp::now().as_second() + TICKET_SECONDS;
        let ticket = format!("http://127.0.0.1:{LAUNCHES_PORT}/once/{until}-{random}");
        let (key, entry) = match json["uris"].is_array() {
            true => ("uris", json!(ticket)),
            false => ("fetch", json!({ "uri": ticket, "extract": false })),
        };
        json[key] = json[key].as_array().into_iter().flatten().cloned().chain([entry]).collect();
        let definition = Definition { kind: DefinitionKind::App, id, json };
        Ok(Self { definition, marker, readers: Vec::new(), exit_code: None })
    }

    /// Returns the new lines of the output, and the job's state. A request that fails is repeated by the next call.
    pub async fn observe(&mut self, client: &mut Client) -> (Vec<Line>, JobState) {
        let mut end = None;
        match client.gateway.marathon.run_spec(DefinitionKind::App, &self.definition.id, soon()).await {
            Err(error @ mesos::Error::Status { status: 401 | 403, .. }) => end = Some(error.to_string()),
            Err(error) => {
                client.reconnect().await;
                let problem = format!("Marathon does not answer, and is asked again: {error}");
                return (self.read(client, false).await.0, JobState::Waiting(Some(problem)));
            }
            Ok(None) => end = Some("Marathon does not have the job any more".to_owned()),
            Ok(Some(of)) => match self.own_task(client.tasks(&of).await.unwrap_or_default().0) {
                Some(task) if !task.on_agent.is_active => {
                    end = Some(format!("the task on {} has ended with {}", task.host, task.on_agent.state));
                }
                None if !self.has_found_task() => {
                    let problem = client.problem(&of).await.ok().flatten();
                    return (Vec::new(), JobState::Waiting(problem.map(|problem| problem.to_string())));
                }
                _ => {}
            },
        }
        let (lines, has_more) = self.read(client, end.is_some()).await;
        let state = match (self.exit_code, end.filter(|_| !has_more)) {
            (Some(code), end) if self.readers.is_empty() || end.is_some() => JobState::Exited(code),
            (_, Some(reason)) => JobState::Lost(reason),
            _ => JobState::Running,
        };
        (lines, state)
    }

    /// Returns true once a task's output is read. A reader is dropped only when it has shown the exit code.
    fn has_found_task(&self) -> bool {
        !self.readers.is_empty() || self.exit_code.is_some()
    }

    /// Finds the task whose output is read. That is the first task that runs, or else one that has ended while no other starts.
    fn own_task(&mut self, tasks: Vec<Task>) -> Option<Task> {
        if self.has_found_task() {
            let own = &self.readers.first()?.task.on_agent.id;
            return tasks.into_iter().find(|task| task.on_agent.id == *own);
        }
        let ended = tasks.first().filter(|_| tasks.iter().all(|task| !task.on_agent.is_active));
        let task = tasks.iter().find(|task| task.on_agent.state == "TASK_RUNNING").or(ended)?;
        self.readers =
            [Stream::Stdout, Stream::Stderr].map(|one| LogReader::new(task.clone(), one, None, false)).into();
        Some(task.clone())
    }

    /// Reads both outputs up to the marker. Also returns true if an output has more.
    async fn read(&mut self, client: &Client, is_last: bool) -> (Vec<Line>, bool) {
        let (mut all, mut has_more) = (Vec::new(), false);
        for mut reader in std::mem::take(&mut self.readers) {
            let (mut lines, more) = reader.read(client, is_last).await.unwrap_or_default();
            if reader.take_gap() {
                tracing::warn!("lines are missing here: the agent has deleted them before they were read");
            }
            match cut_at_marker(&mut lines, &self.marker) {
                None => self.readers.push(reader),
                code => self.exit_code = code,
            }
            has_more |= more;
            all.extend(lines);
        }
        (all, has_more)
    }

    /// Removes the job, which ends its task. Returns false if Marathon has not confirmed the removal in time.
    pub async fn remove(&self, client: &mut Client) -> bool {
        let deadline = Instant::now() + REMOVAL_TIMEOUT;
        while Instant::now() < deadline {
            match client
                .gateway
                .marathon
                .delete((DefinitionKind::App, &self.definition.id), true, soon())
                .await
            {
                Ok(ChangeReply::Accepted) | Err(mesos::Error::Status { status: 404, .. }) => return true,
                _ => client.reconnect().await,
            }
            sleep(Duration::from_secs(1)).await;
        }
        false
    }
}

/// Removes what only the application's own tasks can have: ports, persistent and external volumes, and their other paths.
fn without_ports_and_volumes(json: &mut Value) {
    let mut networks = json["networks"].as_array().into_iter().flatten();
    let mut has_own_network = networks.any(|network| network["mode"] != "host");
    if let Some(container) = json.get_mut("container").and_then(Value::as_object_mut) {
        container.remove("portMappings");
        if let Some(Value::Object(docker)) = container.get_mut("docker") {
            docker.remove("portMappings");
            has_own_network |= docker.get("network").is_some_and(|network| network != "HOST");
        }
        if let Some(Value::Array(volumes)) = container.get_mut("volumes") {
            volumes.retain(|one| {
                one.get("secret").is_some() || one["hostPath"].as_str().is_some_and(|it| it.starts_with('/'))
            });
        }
    }
    if !has_own_network {
        json["portDefinitions"] = json!([]);
    }
}

/// Removes the marker and all later lines. Returns the exit code if the lines have the marker.
fn cut_at_marker(lines: &mut Vec<Line>, marker: &str) -> Option<u8> {
    let (at, start, code) = lines.iter().enumerate().find_map(|(at, line)| {
        let (start, code) = line.text.rsplit_once(marker)?;
        Some((at, start.len(), code.parse().ok()?))
    })?;
    // The command's last line can lack its end.
    lines[at].text.truncate(start);
    lines.truncate(at + usize::from(start > 0));
    Some(code)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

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
            "instances": 3, "user": "shop", "env": { "A": "1" }, "args": ["serve"], "healthChecks": [{}], "requirePorts": true,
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
        for field in ["instances", "args", "healthChecks", "requirePorts", "portDefinitions"] {
            assert!(json.get(field).is_none(), "{field}");
        }
        let plain = job(json!({ "uris": ["http://a/b.tgz"] }), &["true"]).definition.json;
        assert!(
            plain["uris"][1].is_string() && plain.get("fetch").is_none() && plain.get("container").is_none()
        );
    }

    #[test]
    fn the_task_passes_each_word_on_and_both_outputs_end_with_the_exit_code() {
        for (command, stdout, code) in [
            (&["printf", "%s\\n%s", "a b", "'$HOME;"][..], &["a b", "'$HOME;"][..], 0),
            (&["sh", "-c", "echo a; exit 7"], &["a"], 7),
            (&["A=1"], &[], 127),
        ] {
            let job = job(json!({}), command);
            let script = job.definition.json["cmd"].as_str().unwrap().replace("sleep 300", "true");
            let output = Command::new("sh").args(["-c", &script]).output().unwrap();
            let [out, error] = [output.stdout, output.stderr].map(|bytes| {
                let line = |text: &str| Line {
                    task: "t".into(),
                    host: "h".into(),
                    stream: Stream::Stdout,
                    text: text.into(),
                };
                let mut lines = String::from_utf8(bytes).unwrap().lines().map(line).collect();
                (
                    cut_at_marker(&mut lines, &job.marker),
                    lines.into_iter().map(|line| line.text).collect::<Vec<_>>(),
                )
            });
            assert_eq!((out.0, error.0), (Some(code), Some(code)), "{command:?}");
            assert_eq!(out.1, stdout);
        }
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
