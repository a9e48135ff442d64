//! Small downloads with limits of size and time, through the proxy that the environment names.

use std::{fmt, time::Duration};

use cloudstack::{HttpSettings, HttpTransport, Proxy};
use mesostack_config::without_passwords;
use tokio::time::{Instant, timeout_at};
use url::Url;

/// Time limit for all requests of one check.
const TIME_LIMIT: Duration = Duration::from_secs(8);
/// Size limit of a reply, and of an unpacked list of packages, in bytes.
pub(super) const SIZE_LIMIT: usize = 16 << 20;
const MAX_REDIRECTS: usize = 5;

/// The HTTP method of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Method {
    Get,
    Head,
}

/// A request without the wanted reply.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) url: String,
    pub(super) cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The server itself says that it has no such file. The build machine would get the same answer.
    Missing,
    /// The server wants a login. The text is its header `WWW-Authenticate`.
    Login(String),
    /// Any other reason. It can lie with this computer, and need not affect the build machine.
    Other(String),
}

impl Failure {
    pub(super) fn other(url: &str, reason: impl Into<String>) -> Self {
        Self { url: url.to_owned(), cause: Cause::Other(reason.into()) }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let url = without_passwords(&self.url);
        match &self.cause {
            Cause::Missing => write!(f, "{url} does not exist"),
            Cause::Login(_) => write!(f, "{url} wants a login"),
            Cause::Other(reason) => write!(f, "{url}: {reason}"),
        }
    }
}

/// The requests of one check. They share a deadline.
#[derive(Clone, Copy, Debug)]
pub(super) struct Web {
    pub(super) deadline: Instant,
}

impl Web {
    pub(super) fn new() -> Self {
        Self { deadline: Instant::now() + TIME_LIMIT }
    }

    /// Downloads a file.
    pub(super) async fn get(self, url: &str) -> Result<Vec<u8>, Failure> {
        self.ask(url, Method::Get, &[]).await
    }

    /// Asks whether a file exists.
    pub(super) async fn head(self, url: &str, headers: &[(&str, &str)]) -> Result<(), Failure> {
        self.ask(url, Method::Head, headers).await.map(drop)
    }

    async fn ask(self, url: &str, method: Method, headers: &[(&str, &str)]) -> Result<Vec<u8>, Failure> {
        let outcome = timeout_at(self.deadline, follow(url, method, headers)).await;
        let outcome = outcome.unwrap_or_else(|_| Err(Cause::Other("no answer in time".to_owned())));
        outcome.map_err(|cause| Failure { url: url.to_owned(), cause })
    }
}

/// Sends a request, and follows redirects. Each server has its own proxy.
async fn follow(url: &str, method: Method, headers: &[(&str, &str)]) -> Result<Vec<u8>, Cause> {
    let mut url = Url::parse(url).map_err(innermost)?;
    let first = url.origin();
    for _ in 0..=MAX_REDIRECTS {
        let server = Url::parse(&url.origin().ascii_serialization()).map_err(innermost)?;
        let transport = HttpTransport::new(server, &HttpSettings::default()).map_err(innermost)?;
        let http = transport.http();
        let mut request = match method {
            Method::Get => http.get(url.clone()),
            Method::Head => http.head(url.clone()),
        };
        for &(name, value) in headers {
            if name != "authorization" || url.origin() == first {
                request = request.header(name, value);
            }
        }
        let mut reply = request.send().await.map_err(|error| innermost(error.without_url()))?;
        let header = |name| reply.headers().get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
        // Without TLS, a proxy's own answer looks like that of the server.
        let may_be_proxy = url.scheme() == "http" && matches!(Proxy::of_environment(&url), Ok(Some(_)));
        match reply.status().as_u16() {
            200 => {
                let mut body = Vec::new();
                while let Some(part) = reply.chunk().await.map_err(|error| innermost(error.without_url()))? {
                    if body.len() + part.len() > SIZE_LIMIT {
                        return Err(Cause::Other(format!("the reply has over {} MiB", SIZE_LIMIT >> 20)));
                    }
                    body.extend_from_slice(&part);
                }
                return Ok(body);
            }
            301..=303 | 307 | 308 => url = url.join(header("location")).map_err(innermost)?,
            401 => return Err(Cause::Login(header("www-authenticate").to_owned())),
            status if may_be_proxy => {
                return Err(Cause::Other(format!("the server or the proxy answers with status {status}")));
            }
            429 => {
                return Err(Cause::Other(
                    "the server's limit of requests or pulls is reached (status 429)".to_owned(),
                ));
            }
            404 | 410 => return Err(Cause::Missing),
            status => return Err(Cause::Other(format!("the server answers with status {status}"))),
        }
    }
    Err(Cause::Other("too many redirects".to_owned()))
}

/// Returns the last cause of an error. The others only say that a request failed.
fn innermost(error: impl std::error::Error) -> Cause {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    Cause::Other(causes.last().map_or_else(|| error.to_string(), ToString::to_string))
}
