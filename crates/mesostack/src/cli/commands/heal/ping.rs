//! The calls of a watcher to a dead man's switch, which raises an alarm when the calls end or report a failure.
//!
//! The calls have the form that Healthchecks.io and Better Stack take. Another receiver does not know the path of a failure, so it
//! misses its call, and raises the alarm too.

use std::time::Duration;

use cloudstack::{HttpSettings, HttpTransport};
use mesostack_operations::commands::heal::WatcherReport;
use secrecy::{ExposeSecret as _, SecretString};
use tokio::{
    sync::watch,
    time::{Instant, timeout, timeout_at},
};
use url::Url;

use crate::cli::{
    terminal::report::{ErrorContext, UserError},
    usage::environment::{PING_URL, value},
};

/// Interval of the calls while the cluster's state stays the same.
const INTERVAL: Duration = Duration::from_secs(60);
/// Time for which a problem has to last before it is reported. A change of leader takes less.
const PATIENCE: Duration = Duration::from_secs(30);
/// Time limit for one call.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Largest number of characters in the reason of a failure.
const MAX_REASON: usize = 2000;
/// The answers with which Healthchecks.io ignores a call although their status is 200, each with its meaning.
const IGNORED_CALLS: [(&str, &str); 2] = [
    ("OK (not found)", "it knows no check with that address"),
    ("OK (rate limited)", "it ignores the call, since the check gets too many"),
];

/// The receiver of the calls. Whoever knows its address can silence the alarm, so no text has the address.
pub(super) struct Receiver {
    transport: HttpTransport,
    success: SecretString,
    failure: SecretString,
}

impl Receiver {
    /// Returns the receiver that the environment names, if it names one.
    pub(super) fn of_environment() -> miette::Result<Option<Self>> {
        value(PING_URL.name).map(|address| Self::new(&address)).transpose()
    }

    fn new(address: &str) -> miette::Result<Self> {
        let invalid = || {
            let message = format!("the variable {} is no address with http:// or https://", PING_URL.name);
            UserError::new(message, "copy the address of the check from your monitoring service")
        };
        let success = Url::parse(address).map_err(|_| invalid())?;
        if !matches!(success.scheme(), "http" | "https") || address.contains(char::is_whitespace) {
            return Err(invalid().into());
        }
        let mut failure = success.clone();
        failure.path_segments_mut().map_err(|()| invalid())?.pop_if_empty().push("fail");
        let origin = Url::parse(&success.origin().ascii_serialization()).map_err(|_| invalid())?;
        let mut settings = HttpSettings::default();
        settings.call_timeout = TIMEOUT;
        // The client of the cloud's API has the same needs: the authorities and the proxy of this computer, and no redirects.
        let transport = HttpTransport::new(origin, &settings)
            .context(format!("could not set up the calls to {}", PING_URL.name))?;
        Ok(Self { transport, success: success.as_str().into(), failure: failure.as_str().into() })
    }

    /// Makes one call. The error says why the receiver has not taken it.
    async fn call(&self, problem: Option<String>) -> Result<(), String> {
        let http = self.transport.http();
        let request = match problem {
            None => http.get(self.success.expose_secret()),
            Some(reason) => http
                .post(self.failure.expose_secret())
                .header("content-type", "text/plain; charset=utf-8")
                .body(String::from_iter(reason.chars().take(MAX_REASON))),
        };
        // The texts of the library's errors can have parts of the address.
        match request.send().await {
            Ok(mut reply) if reply.status().is_success() => {
                let start = reply.chunk().await.ok().flatten().unwrap_or_default();
                let ignored = IGNORED_CALLS.into_iter().find(|(text, _)| start.starts_with(text.as_bytes()));
                ignored.map_or(Ok(()), |(_, reason)| Err(reason.to_owned()))
            }
            Ok(reply) => Err(format!("it answers {}", reply.status())),
            Err(error) if error.is_timeout() => {
                Err(format!("it does not answer within {} s", TIMEOUT.as_secs()))
            }
            Err(error) if error.is_connect() => {
                Err("its name is unknown, it takes no connection, or its certificate is not trusted"
                    .to_owned())
            }
            Err(_) => Err("the connection has ended without an answer".to_owned()),
        }
    }

    /// Calls the receiver until the watcher ends. Warns once of each new reason for a failed call.
    pub(super) async fn follow(self, reports: watch::Receiver<Option<WatcherReport>>, warn: impl Fn(String)) {
        repeat_calls(reports, |problem| self.call(problem), warn).await;
    }
}

/// Calls at the interval, and also when a problem has lasted or has ended.
async fn repeat_calls<F: Future<Output = Result<(), String>>>(
    mut reports: watch::Receiver<Option<WatcherReport>>,
    call: impl Fn(Option<String>) -> F,
    warn: impl Fn(String),
) {
    let problem_of = |report: Option<&WatcherReport>| report?.problem.clone();
    let mut was_well = true;
    let mut last_error = None;
    loop {
        if reports.wait_for(Option::is_some).await.is_err() {
            return;
        }
        if was_well
            && let Ok(Err(_)) =
                timeout(PATIENCE, reports.wait_for(|report| problem_of(report.as_ref()).is_none())).await
        {
            return;
        }
        let problem = problem_of(reports.borrow().as_ref());
        was_well = problem.is_none();
        let due = Instant::now() + INTERVAL;
        let error = call(problem).await.err();
        if let Some(reason) = error.as_ref().filter(|_| error != last_error) {
            warn(format!(
                "could not call the address in {}: {reason}. The watcher tries again",
                PING_URL.name
            ));
        }
        last_error = error;
        let changed = reports.wait_for(|report| problem_of(report.as_ref()).is_none() != was_well);
        if let Ok(Err(_)) = timeout_at(due, changed).await {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
        time::sleep,
    };

    use super::*;

    fn report(problem: Option<&str>) -> Option<WatcherReport> {
        let mut report = WatcherReport::default();
        report.problem = problem.map(str::to_owned);
        Some(report)
    }

    #[tokio::test(start_paused = true)]
    async fn the_calls_are_regular_and_report_each_problem_that_lasts() {
        let (sender, reports) = watch::channel(None);
        let started = Instant::now();
        let calls = RefCell::new(Vec::new());
        let warnings = RefCell::new(Vec::new());
        let call = |problem: Option<String>| {
            calls.borrow_mut().push((started.elapsed().as_secs(), problem.unwrap_or_default()));
            std::future::ready(Err("it answers 404".to_owned()))
        };
        let watcher = async move {
            for (pause, problem) in
                [(5, None), (65, Some("brief")), (15, None), (15, Some("a")), (45, Some("b")), (60, None)]
            {
                sleep(Duration::from_secs(pause)).await;
                sender.send_replace(report(problem));
            }
            sleep(Duration::from_secs(1)).await;
        };
        tokio::join!(watcher, repeat_calls(reports, call, |text| warnings.borrow_mut().push(text)));
        let expected = [(5, ""), (65, ""), (85, ""), (130, "a"), (190, "b"), (205, "")];
        assert_eq!(calls.take(), expected.map(|(second, text)| (second, text.to_owned())));
        assert_eq!(warnings.take().len(), 1);
    }

    /// Makes a call to a server that gives this reply. Returns the request, and the result of the call.
    async fn exchange(problem: Option<&str>, reply: &str) -> (String, Result<(), String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let receiver =
            Receiver::new(&format!("http://{}/sesame/?key=sesame", listener.local_addr().unwrap())).unwrap();
        let server = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = String::new();
            while !request.ends_with(&format!("\r\n\r\n{}", problem.unwrap_or_default())) {
                request.push(stream.read_u8().await.unwrap().into());
            }
            stream.write_all(reply.as_bytes()).await.unwrap();
            request
        };
        tokio::join!(server, receiver.call(problem.map(str::to_owned)))
    }

    #[tokio::test]
    async fn a_failure_has_its_own_path_and_its_reason() {
        let taken = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
        let (request, result) = exchange(None, taken).await;
        assert!(request.starts_with("GET /sesame/?key=sesame ") && result.is_ok(), "{request}");
        let (request, result) = exchange(Some("agent-1 is stopped"), taken).await;
        assert!(request.starts_with("POST /sesame/fail?key=sesame ") && result.is_ok(), "{request}");
    }

    #[tokio::test]
    async fn a_call_that_the_receiver_ignores_has_failed() {
        for (text, is_taken) in [("OK", true), ("OK (not found)", false), ("OK (rate limited)", false)] {
            let reply = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{text}", text.len());
            assert_eq!(exchange(None, &reply).await.1.is_ok(), is_taken, "{text}");
        }
    }

    #[tokio::test]
    async fn no_error_has_the_address() {
        for reply in ["HTTP/1.1 302 Found\r\nlocation: /sesame\r\ncontent-length: 0\r\n\r\n", "sesame", ""] {
            let error = exchange(None, reply).await.1.unwrap_err();
            assert!(!error.contains("sesame"), "{error}");
        }
        for address in ["sesame", "ftp://sesame", "mailto:sesame", "https://", "https://a.example/sesame b"] {
            let error = format!("{:?}", Receiver::new(address).err().expect(address));
            assert!(error.contains("no address") && !error.contains("sesame"), "{error}");
        }
    }
}
