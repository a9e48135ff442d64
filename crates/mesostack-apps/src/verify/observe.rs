//! Starts a probe, and observes it until its checks are decided.

use std::{io, net::Ipv4Addr, time::Duration};

use futures::future::join_all;
use mesos::{ChangeReply, Error, Executor};
use mesostack_config::{Ingress, lengthened};
use mesostack_messages::wait::Pace;
use mesostack_node::{ApplicationCause, ApplicationProblem, read_problems};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::OnceCell,
    time::{Instant, sleep, timeout_at},
};
use tokio_util::sync::CancellationToken;

use super::{
    Check, CheckName, CheckOutcome, Gateway,
    judge::{Failure, Judgement, Observation, judge},
    probe::Probe,
};

/// Pause before a request that changes something is repeated.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// Pause between two observations of a probe that takes long.
const LONGEST_INTERVAL: Duration = Duration::from_secs(20);
/// Time limit for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for a request to a task. A firewall may drop it.
const TASK_TIMEOUT: Duration = Duration::from_secs(5);
const STATUS: &str = "`mesostack status` shows the health of the cluster";

/// Applications that do not start. They are read once, for all probes that are not launched at the deadline.
pub(super) type Problems = OnceCell<Vec<ApplicationProblem>>;

/// Returns the deadline of a request that starts now.
pub(super) fn request_deadline() -> Instant {
    Instant::now() + lengthened(REQUEST_TIMEOUT)
}

/// Runs a probe until its checks are decided. The probe may exist afterwards.
pub(super) async fn check(
    gateway: &Gateway,
    probe: &Probe,
    deadline: Instant,
    stop: &CancellationToken,
    problems: &Problems,
) -> Vec<Check> {
    let mut seen = Observation::default();
    let mut verdicts = probe.checks.iter().map(|check| judge(*check, probe, &seen)).collect::<Vec<_>>();
    match create(gateway, probe, deadline, stop).await {
        Err(failure) => verdicts[0] = Judgement::Failed(failure),
        Ok(()) => {
            let watched = timeout_at(deadline, watch(gateway, probe, &mut seen, &mut verdicts));
            let is_late = matches!(stop.run_until_cancelled(watched).await, Some(Err(_)));
            if is_late
                && !seen.is_running()
                && let Some(failure) = launch_failure(gateway, probe, problems).await
            {
                verdicts[0] = Judgement::Failed(failure);
            }
        }
    }
    results(probe, verdicts)
}

/// Sends the definition until Marathon takes or refuses it. A request is never dropped, so that none arrives after the removal.
async fn create(
    gateway: &Gateway,
    probe: &Probe,
    deadline: Instant,
    stop: &CancellationToken,
) -> Result<(), Failure> {
    let kind = probe.kind.definition_kind();
    let definition = probe.definition();
    loop {
        let reason = match gateway.marathon.create(kind, &definition, request_deadline()).await {
            Ok(ChangeReply::Accepted | ChangeReply::Exists) => return Ok(()),
            Ok(ChangeReply::Busy { reason }) => reason,
            Err(ref error) if let Some(text) = error.refusal() => {
                let next_step = "`mesostack plan` shows whether Marathon has the settings of the file";
                return Err(Failure::new(format!("Marathon refuses the definition: {text}"), next_step));
            }
            Err(error) => error.to_string(),
        };
        if stop.run_until_cancelled(sleep(INTERVAL)).await.is_none() || Instant::now() >= deadline {
            return Err(Failure::new(format!("Marathon has not taken the definition: {reason}"), STATUS));
        }
    }
}

async fn watch(gateway: &Gateway, probe: &Probe, seen: &mut Observation, verdicts: &mut [Judgement]) {
    let is_waiting = |verdict: &Judgement| matches!(verdict, Judgement::Waiting(_));
    let mut executor = None;
    // Each observation is work for the agent, and a slow one needs its processor for the tasks.
    let mut pace = Pace::up_to(LONGEST_INTERVAL);
    while verdicts.iter().any(is_waiting) {
        sleep(pace.next_pause()).await;
        let unknown = match gateway
            .marathon
            .run_spec(probe.kind.definition_kind(), &probe.id(), request_deadline())
            .await
        {
            Ok(Some(spec)) => {
                seen.instance = spec.instances.into_iter().next();
                seen.failure = spec.last_failure.map(|failure| failure.message);
                observe_agent(gateway, probe, &mut executor, seen).await;
                None
            }
            Ok(None) => {
                let next_step = "run one `mesostack verify` at a time: each removes what others have made";
                Some(Judgement::Failed(Failure::new(
                    format!("somebody has removed {}", probe.id()),
                    next_step,
                )))
            }
            Err(error) => Some(Judgement::Waiting(Failure::new(error.to_string(), STATUS))),
        };
        for (check, verdict) in
            probe.checks.iter().zip(&mut *verdicts).filter(|(_, verdict)| is_waiting(verdict))
        {
            *verdict = unknown.clone().unwrap_or_else(|| judge(*check, probe, seen));
        }
    }
}

/// Reads the sandbox and the statistics, and sends a request to the task.
async fn observe_agent(
    gateway: &Gateway,
    probe: &Probe,
    executor: &mut Option<Executor>,
    seen: &mut Observation,
) {
    if seen.instance.is_none() && seen.failure.is_none() {
        return;
    }
    let agent = gateway.agent(probe.place.node.address);
    let read = async {
        // The state of an agent with many tasks is large, so it is read again only for a second task.
        if executor.is_none() || seen.instance.as_ref().is_some_and(|instance| instance.launches > Some(1)) {
            let name = format!("{}.", probe.name);
            *executor =
                agent.executors(request_deadline()).await?.into_iter().rfind(|one| one.id.contains(&name));
        }
        let Some(Executor { id, directory, .. }) = executor else { return Ok(()) };
        let stdout = format!("{directory}/stdout");
        let stderr = format!("{directory}/stderr");
        let (stdout, stderr) = tokio::try_join!(
            agent.read_file(&stdout, request_deadline()),
            agent.read_file(&stderr, request_deadline())
        )?;
        seen.stdout = stdout;
        seen.stderr = stderr;
        if probe.checks.contains(&CheckName::ProcessorLimit) && seen.printed(probe, "listens").is_some() {
            seen.throttled = Some(agent.throttled_periods(id, request_deadline()).await?.unwrap_or(0));
        }
        Ok::<_, Error>(())
    };
    seen.sandbox_error = read.await.err().map(|error| error.to_string());
    if let Some(port) = seen.instance.as_ref().filter(|one| one.is_running).and_then(|one| one.ports.first())
    {
        let reply = request(gateway, probe, probe.place.node.address, *port).await;
        seen.reply = Some(reply.map_err(|error| format!("port {port}: {error}")));
    }
    if seen.is_healthy()
        && let Some(route) = &probe.route
    {
        let replies = route.masters.iter().map(async |master| {
            let reply = request(gateway, probe, *master, Ingress::HTTP_PORT).await;
            (*master, reply.unwrap_or_else(|error| error.to_string()))
        });
        seen.routed = join_all(replies).await;
    }
}

/// Sends a request from the master to a task or to its route. The clients of `mesos` would send the operator's password along.
async fn request(gateway: &Gateway, probe: &Probe, address: Ipv4Addr, port: u16) -> io::Result<String> {
    let exchange = async {
        let mut stream = gateway.connect.connect(&address.to_string(), port).await?;
        stream
            .write_all(format!("GET / HTTP/1.0\r\nHost: {}\r\n\r\n", probe.route_host()).as_bytes())
            .await?;
        let mut reply = Vec::new();
        stream.take(4096).read_to_end(&mut reply).await?;
        Ok(String::from_utf8_lossy(&reply).into_owned())
    };
    timeout_at(Instant::now() + lengthened(TASK_TIMEOUT), exchange)
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

/// Asks Marathon why it has not launched a probe.
async fn launch_failure(gateway: &Gateway, probe: &Probe, problems: &Problems) -> Option<Failure> {
    let read = || async { read_problems(&gateway.marathon, request_deadline()).await.unwrap_or_default() };
    let cause = &problems.get_or_init(read).await.iter().find(|problem| problem.id == probe.id())?.cause;
    let next_step = match cause {
        ApplicationCause::NoFittingOffer(_) => {
            "a task needs 0.1 cpus and 32 MB, a pod twice that: free that much, or choose an agent with `--agent`"
                .to_owned()
        }
        ApplicationCause::NoOffer | ApplicationCause::MarathonStopped(_) => cause.next_step(),
        _ => return None,
    };
    Some(Failure::new(format!("no task was launched: {cause}"), next_step))
}

/// Turns verdicts into results. After a failure of the first check, the others that have not passed are not checked.
fn results(probe: &Probe, verdicts: Vec<Judgement>) -> Vec<Check> {
    let has_task = matches!(verdicts[0], Judgement::Passed(_));
    let results = probe.checks.iter().zip(verdicts).enumerate().map(|(index, (name, verdict))| {
        let check =
            |outcome, message, next_step| Check::of(*name, &probe.place.node, outcome, message, next_step);
        match verdict {
            Judgement::Passed(message) => check(CheckOutcome::Passed, message, None),
            _ if index > 0 && !has_task => {
                check(CheckOutcome::NotChecked, "it needs the task".to_owned(), None)
            }
            Judgement::Failed(Failure { message, next_step }) => {
                check(CheckOutcome::Failed, message, Some(next_step))
            }
            Judgement::Waiting(Failure { message, next_step }) => {
                let next_step = format!("{next_step}; `--deadline 15m` gives slow agents more time");
                check(CheckOutcome::Failed, format!("at the deadline, {message}"), Some(next_step))
            }
        }
    });
    results.collect()
}
