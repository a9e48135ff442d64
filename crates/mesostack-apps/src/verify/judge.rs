//! Judgement of what a probe has done so far.

use std::net::Ipv4Addr;

use mesos::{Health, Instance};
use mesostack_node::one_line;

use super::{
    CheckName,
    probe::{Kind, MEMORY_MB, Probe, TAKEN_MB},
};

/// State of a probe, from Marathon, the agent and the task itself.
#[derive(Clone, Debug, Default)]
pub(super) struct Observation {
    pub(super) instance: Option<Instance>,
    /// Message of Mesos about a task that has failed.
    pub(super) failure: Option<String>,
    pub(super) stdout: String,
    pub(super) stderr: String,
    /// Reason why the sandbox was not read.
    pub(super) sandbox_error: Option<String>,
    /// Reply of the task's web server, or why there is none.
    pub(super) reply: Option<Result<String, String>>,
    /// Replies of each master's ingress to a request for the task's route, or why there are none.
    pub(super) routed: Vec<(Ipv4Addr, String)>,
    /// Number of periods in which CFS has throttled the task; `Some(0)` also if the agent does not count them.
    pub(super) throttled: Option<u64>,
}

/// Cause of a failed check, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) message: String,
    pub(super) next_step: String,
}

/// State of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Judgement {
    Passed(String),
    Failed(Failure),
    /// The check can still pass. It has this failure if the deadline comes first.
    Waiting(Failure),
}

/// Next step when agents do not do what `[tasks]` says.
const APPLY_TASKS: &str = "`mesostack plan` shows whether the agents have the settings of [tasks], and whether your own \
    flags override those settings";
/// Next step when the ingress does not serve a task.
const INGRESS: &str = "`mesostack logs master-1 --service ingress` shows what the ingress of a master did";
/// Parts of messages about an image that was not fetched, from Docker and from Mesos.
const PULL_FAILURES: [&str; 6] =
    [" pull ", "manifest", "'curl'", "Unexpected HTTP response", "blob", "registry"];

impl Failure {
    pub(super) fn new(message: impl Into<String>, next_step: impl Into<String>) -> Self {
        Self { message: message.into(), next_step: next_step.into() }
    }
}

impl Observation {
    pub(super) fn is_running(&self) -> bool {
        self.instance.as_ref().is_some_and(|instance| instance.is_running)
    }

    pub(super) fn is_healthy(&self) -> bool {
        self.instance.as_ref().is_some_and(|instance| instance.health == Some(Health::Passing))
    }

    /// Returns the rest of the line that starts with the probe's name and these words.
    /// Executors print the command too, but with `$TOKEN` in place of the name.
    pub(super) fn printed(&self, probe: &Probe, words: &str) -> Option<&str> {
        let start = format!("{} {words}", probe.name);
        self.stdout.lines().find_map(|line| line.strip_prefix(&start)).map(str::trim)
    }

    /// Returns the last line of stderr that is not an informational line of the executor, without the prefix of its log.
    fn last_complaint(&self) -> Option<String> {
        let line = self.stderr.lines().rev().find_map(|line| match log_line(line) {
            Some(LogLine { level, text }) => (level != 'I').then_some(text),
            None => (!line.trim().is_empty()).then_some(line),
        });
        line.map(one_line)
    }

    /// Returns the reason that the executor has logged for the last failed health check.
    fn health_failure(&self) -> Option<String> {
        let checks = self.stderr.lines().rev().filter(|line| line.contains("health check for task"));
        checks.filter_map(|line| line.split_once("' failed: ")).map(|(_, reason)| one_line(reason)).next()
    }
}

struct LogLine<'a> {
    level: char,
    text: &'a str,
}

/// Splits a line of Mesos' log, such as `W1225 18:21:36.1 7 executor.cpp:9] text`, into level and text.
fn log_line(line: &str) -> Option<LogLine<'_>> {
    let (head, text) = line.split_once("] ")?;
    let mut characters = head.chars();
    let level = characters.next().filter(|level| "IWEF".contains(*level))?;
    characters.take(4).all(|c| c.is_ascii_digit()).then_some(LogLine { level, text })
}

/// Judges one check of a probe.
pub(super) fn judge(check: CheckName, probe: &Probe, seen: &Observation) -> Judgement {
    if check == CheckName::MemoryLimit && is_ended_for_memory(probe, seen) {
        return Judgement::Passed(format!("a task with {MEMORY_MB} MB was ended when it took {TAKEN_MB} MB"));
    }
    if let Some(message) = &seen.failure {
        return Judgement::Failed(task_failure(probe, message, seen));
    }
    if !seen.is_running() {
        return Judgement::Waiting(not_running(probe, seen));
    }
    match check {
        CheckName::Task
        | CheckName::DockerHost
        | CheckName::DockerBridge
        | CheckName::MesosImage
        | CheckName::MesosBridge => reply(probe, seen),
        CheckName::HealthCheck => health(probe, seen, "a MESOS_HTTP check passes"),
        CheckName::Pod if !probe.checks_pod => {
            Judgement::Passed("a pod runs; ClusterD with limits cannot run command checks of pods".to_owned())
        }
        CheckName::Pod => health(probe, seen, "a pod runs, and its command check passes"),
        CheckName::Log => match seen.printed(probe, "user") {
            Some(_) => Judgement::Passed("the task's output can be read at the public address".to_owned()),
            None => no_output(probe, seen),
        },
        CheckName::User => match seen.printed(probe, "user") {
            Some(user) if Some(user) == probe.user.as_deref() => {
                Judgement::Passed(format!("the task runs as {user}"))
            }
            Some(user) => {
                let wanted = probe.user.as_deref().unwrap_or_default();
                let message = format!("the task runs as {}, not as {wanted}", one_line(user));
                Judgement::Failed(Failure::new(message, APPLY_TASKS))
            }
            None => no_output(probe, seen),
        },
        CheckName::ProcessorLimit => match seen.throttled {
            Some(0) => Judgement::Failed(Failure::new("a busy task was never throttled", APPLY_TASKS)),
            Some(_) => Judgement::Passed("a busy task was throttled".to_owned()),
            None => no_output(probe, seen),
        },
        CheckName::MemoryLimit => match seen.printed(probe, "has taken") {
            Some(_) => {
                let message = format!("a task with {MEMORY_MB} MB took {TAKEN_MB} MB, and was not ended");
                Judgement::Failed(Failure::new(message, APPLY_TASKS))
            }
            None => no_output(probe, seen),
        },
        CheckName::Route => route(probe, seen),
        CheckName::Name => match seen.printed(probe, "resolves to") {
            Some(address) if address == probe.place.node.address.to_string() => {
                Judgement::Passed("the task resolves its name in marathon.mesos".to_owned())
            }
            Some(address) => Judgement::Failed(Failure::new(
                format!("the task's name has the address {}", one_line(address)),
                INGRESS,
            )),
            None => Judgement::Waiting(Failure::new(
                "the task has not resolved its name in marathon.mesos",
                "names need nodes from an image that was built with [ingress]: `mesostack image build`, `mesostack upgrade`",
            )),
        },
        CheckName::Volume => match seen.printed(probe, "is kept") {
            Some(_) => Judgement::Passed("a second task has read what the first one wrote".to_owned()),
            None if seen.sandbox_error.is_some() => no_output(probe, seen),
            None => Judgement::Waiting(Failure::new(
                "no second task has read what the first one wrote",
                logs(probe),
            )),
        },
    }
}

/// The executor can report the kill by the kernel before the agent learns that the limit was the cause.
/// If the executor ends too, Mesos names no cause, and only the task's shell reports the kill.
fn is_ended_for_memory(probe: &Probe, seen: &Observation) -> bool {
    seen.failure.as_deref().is_some_and(|message| {
        let is_killed = message.contains("status 137")
            || message.contains("signal Killed")
            || seen.stderr.lines().any(|line| line == "Killed");
        message.contains("Memory limit exceeded") || is_killed && seen.printed(probe, "takes").is_some()
    })
}

fn logs(probe: &Probe) -> String {
    format!("`mesostack logs {} --service mesos-agent` shows what the agent did", probe.place.node.name())
}

fn task_failure(probe: &Probe, message: &str, seen: &Observation) -> Failure {
    let image = &probe.image;
    let message = one_line(message);
    if probe.kind.has_image() && PULL_FAILURES.iter().any(|part| message.contains(part)) {
        return Failure::new(format!("the image {image} could not be pulled: {message}"), other_image(probe));
    }
    let complaint = seen.last_complaint().map(|line| format!("; stderr: {line}")).unwrap_or_default();
    let is_not_set_up = ["unknown container", "Unsupported container image", "Unknown CNI network"];
    let next_step = if is_not_set_up.iter().any(|part| message.contains(part)) {
        APPLY_TASKS.to_owned()
    } else if probe.kind.has_image() && complaint.contains("httpd") {
        other_image(probe)
    } else if probe.kind == Kind::Pod && seen.stderr.contains("401 Unauthorized") {
        "the agent refuses the pod's executor: `mesostack apply` gives agents a key for executors".to_owned()
    } else {
        logs(probe)
    };
    Failure::new(format!("the task failed: {message}{complaint}"), next_step)
}

fn other_image(probe: &Probe) -> String {
    let format = if probe.kind == Kind::MesosImage { ", with a Docker manifest of schema 2" } else { "" };
    format!("`--image NAME` names a copy of BusyBox in a registry that the agents reach{format}")
}

fn not_running(probe: &Probe, seen: &Observation) -> Failure {
    match (&seen.instance, seen.last_complaint()) {
        (None, _) => Failure::new(
            "Marathon has launched no task",
            "`mesostack status` shows the health of the cluster",
        ),
        (Some(_), Some(line)) => {
            Failure::new(format!("the task has not started; stderr: {line}"), logs(probe))
        }
        (Some(_), None) if probe.kind.has_image() => {
            let message = format!("the task has not started, and the agent may still pull {}", probe.image);
            Failure::new(message, other_image(probe))
        }
        (Some(_), None) => Failure::new("the task has not started", logs(probe)),
    }
}

fn no_output(probe: &Probe, seen: &Observation) -> Judgement {
    let message = match &seen.sandbox_error {
        Some(error) => format!("the task's sandbox was not read: {error}"),
        None => "the task has not printed its line".to_owned(),
    };
    Judgement::Waiting(Failure::new(message, logs(probe)))
}

fn reply(probe: &Probe, seen: &Observation) -> Judgement {
    let reason = match &seen.reply {
        Some(Ok(reply)) if reply.contains(&probe.name) => {
            let task = if probe.kind.has_image() { &probe.image } else { "a web server" };
            return Judgement::Passed(format!("{task} answers a request from a master"));
        }
        Some(Ok(reply)) => format!("the reply is \"{}\"", one_line(reply)),
        Some(Err(error)) => error.clone(),
        None => "Marathon names no port".to_owned(),
    };
    let message = format!("the task runs, and does not answer a request from a master: {reason}");
    let next_step =
        format!("`mesostack ssh {} -- sudo nft list ruleset` shows its firewall", probe.place.node.name());
    Judgement::Waiting(Failure::new(message, next_step))
}

fn route(probe: &Probe, seen: &Observation) -> Judgement {
    let message = match seen.routed.iter().find(|(_, reply)| !reply.contains(&probe.name)) {
        _ if seen.routed.is_empty() => "the task is not healthy, so it has no route".to_owned(),
        None => return Judgement::Passed("the ingress of each master leads to the task".to_owned()),
        Some((master, reply)) => {
            format!("the ingress of {master} does not lead to the task: {}", one_line(reply))
        }
    };
    Judgement::Waiting(Failure::new(message, INGRESS))
}

fn health(probe: &Probe, seen: &Observation, passed: &str) -> Judgement {
    match seen.health_failure() {
        _ if seen.is_healthy() => Judgement::Passed(passed.to_owned()),
        Some(reason) if reason.contains("Failed to os::execvpe on path 'curl'") => {
            Judgement::Failed(Failure::new(
                "the agent has no curl, which Mesos calls for HTTP health checks",
                "`mesostack image build` makes an image with curl, and `mesostack upgrade` gives it to the agents",
            ))
        }
        Some(reason) => {
            Judgement::Waiting(Failure::new(format!("the health check fails: {reason}"), logs(probe)))
        }
        None => {
            Judgement::Waiting(Failure::new("the task runs, and its health check has no result", logs(probe)))
        }
    }
}

/// Messages and log lines are those of Mesos 1.11.0.
#[cfg(test)]
mod tests {
    use mesostack_config::{Node, Role};

    use super::{super::placement::Place, *};

    fn probe(kind: Kind) -> Probe {
        let node =
            Node { role: Role::Agent, number: 1, address: Ipv4Addr::LOCALHOST, ssh_port: None, group: None };
        let place = Place { node, host: "mesos-agent-1".to_owned(), gets_all: true };
        Probe { user: Some("nobody".to_owned()), ..Probe::new("0a0a0a", kind, &place, None, "busybox:1") }
    }

    /// Returns a running task that has printed these words after its name.
    fn running(probe: &Probe, words: &str) -> Observation {
        let instance = Some(Instance { is_running: true, ..Instance::default() });
        Observation { instance, stdout: format!("{} {words}\n", probe.name), ..Observation::default() }
    }

    #[track_caller]
    fn failure(check: CheckName, probe: &Probe, seen: &Observation) -> Failure {
        match judge(check, probe, seen) {
            Judgement::Failed(failure) => failure,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_missing_curl_fails_the_health_check_at_once_and_a_refused_connection_does_not() {
        let probe = probe(Kind::Web);
        let logged = |reason: &str| Observation {
            stderr: format!(
                "W1225 18:53:20.206509   774 health_checker.cpp:273] HTTP health check for task 'a._app.1' failed: {reason}\n\
                 I1225 18:53:20.206601   774 health_checker.cpp:299] Ignoring failure of HTTP health check for task 'a._app.1': \
                 still in grace period\n"
            ),
            ..running(&probe, "listens")
        };
        let missing = logged(
            "curl exited with status 2: E0000 00:00:00.000000 612 subprocess.hpp:309] RAW: EXIT with status 2: Failed to \
             os::execvpe on path 'curl': 2",
        );
        assert!(
            failure(CheckName::HealthCheck, &probe, &missing).message.starts_with("the agent has no curl")
        );
        let refused =
            logged("curl exited with status 7: curl: (7) Failed to connect to 127.0.0.1 port 31540");
        let verdict = judge(CheckName::HealthCheck, &probe, &refused);
        assert!(
            matches!(&verdict, Judgement::Waiting(failure) if failure.message.ends_with("port 31540")),
            "{verdict:?}"
        );
    }

    #[test]
    fn the_memory_limit_passes_only_if_the_task_was_killed_while_it_took_memory() {
        let probe = probe(Kind::Memory);
        let ended = |words, message: &str| Observation {
            failure: Some(message.to_owned()),
            ..running(&probe, words)
        };
        for message in
            ["Memory limit exceeded: Requested: 64MB Maximum Used: 64MB", "Command exited with status 137"]
        {
            assert!(matches!(
                judge(CheckName::MemoryLimit, &probe, &ended("takes", message)),
                Judgement::Passed(_)
            ));
        }
        // The sandbox of an ended task can be unreadable for a moment.
        let unread =
            judge(CheckName::MemoryLimit, &probe, &ended("", "Memory limit exceeded: Requested: 64MB"));
        assert!(matches!(unread, Judgement::Passed(_)));
        let killed = "Command exited with status 137";
        assert!(failure(CheckName::MemoryLimit, &probe, &ended("", killed)).message.contains(killed));
        failure(CheckName::MemoryLimit, &probe, &ended("takes", "Command exited with status 127"));
        assert!(
            failure(CheckName::MemoryLimit, &probe, &running(&probe, "has taken"))
                .message
                .ends_with("was not ended")
        );
    }

    #[test]
    fn an_executor_that_ends_passes_the_memory_limit_only_if_the_shell_has_reported_the_kill() {
        let probe = probe(Kind::Memory);
        let ended = |words, stderr: &str| Observation {
            failure: Some("Executor terminated".to_owned()),
            stderr: stderr.to_owned(),
            ..running(&probe, words)
        };
        let verdict = judge(CheckName::MemoryLimit, &probe, &ended("takes", "Killed\n"));
        assert!(matches!(verdict, Judgement::Passed(_)), "{verdict:?}");
        failure(CheckName::MemoryLimit, &probe, &ended("takes", ""));
        failure(CheckName::MemoryLimit, &probe, &ended("", "Killed\n"));
    }

    #[test]
    fn a_pod_has_no_command_check_where_the_agent_cannot_run_one() {
        let with = probe(Kind::Pod);
        assert!(matches!(judge(CheckName::Pod, &with, &running(&with, "")), Judgement::Waiting(_)));
        let without = Probe { checks_pod: false, ..with };
        assert!(without.definition()["containers"][0]["healthCheck"].is_null());
        assert!(matches!(judge(CheckName::Pod, &without, &running(&without, "")), Judgement::Passed(_)));
    }

    #[test]
    fn another_user_and_a_task_that_is_never_throttled_fail() {
        let probe = probe(Kind::Web);
        let seen = Observation { throttled: Some(0), ..running(&probe, "user root") };
        assert_eq!(failure(CheckName::User, &probe, &seen).message, "the task runs as root, not as nobody");
        assert_eq!(failure(CheckName::ProcessorLimit, &probe, &seen).next_step, APPLY_TASKS);
    }

    #[test]
    fn the_reply_of_another_server_does_not_pass() {
        let probe = probe(Kind::DockerBridge);
        let seen =
            Observation { reply: Some(Ok("HTTP/1.0 200 OK\r\n\r\nhello".to_owned())), ..running(&probe, "") };
        assert!(matches!(judge(CheckName::DockerBridge, &probe, &seen), Judgement::Waiting(_)));
    }

    #[test]
    fn a_failed_pull_differs_from_an_agent_without_docker() {
        let probe = probe(Kind::DockerHost);
        let next_step = |message: &str| {
            let seen = Observation { failure: Some(message.to_owned()), ..Observation::default() };
            failure(CheckName::DockerHost, &probe, &seen).next_step
        };
        let pulls = [
            "Failed to launch container: Failed to run 'docker -H unix:///var/run/docker.sock pull busybox:1': exited with status 1",
            "Failed to launch container: Failed to perform 'curl': curl: (6) Could not resolve host",
        ];
        for message in pulls {
            assert!(next_step(message).starts_with("`--image NAME`"), "{message}");
        }
        assert_eq!(next_step("Abnormal executor termination: unknown container"), APPLY_TASKS);
        assert_eq!(
            next_step("Failed to launch container: Unsupported container image type: DOCKER"),
            APPLY_TASKS
        );
    }
}
