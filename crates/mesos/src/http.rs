//! HTTP/1.1 requests, each on a new stream and with a deadline. Redirects are not followed: the address in a
//! follower's redirect is the information that callers need.

use std::fmt;
use std::sync::Arc;

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONNECTION, CONTENT_TYPE, FROM, HOST, UPGRADE};
use hyper::http::request::Builder;
use hyper::upgrade::OnUpgrade;
use hyper::{HeaderMap, Request, StatusCode};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout_at};

use crate::error::excerpt;
use crate::{Address, BasicCredentials, Connect, Error, Peer, Service, Stream};

/// Maximum size of a reply. The state of 10,000 agents has about 20 MB.
const LARGEST_REPLY: usize = 64 << 20;

/// An HTTP daemon, with the way to connect to it.
#[derive(Clone)]
pub(crate) struct Daemon {
    connect: Arc<dyn Connect>,
    peer: Peer,
    credentials: Option<BasicCredentials>,
}

impl fmt::Debug for Daemon {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Daemon").field(&self.peer).finish()
    }
}

/// A reply, with the daemon and the request.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) peer: Peer,
    pub(crate) question: String,
    /// User whose credentials were sent.
    user: Option<String>,
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    /// The connection, if the daemon has switched it to another protocol.
    upgrade: Option<OnUpgrade>,
}

impl Daemon {
    pub(crate) fn new(service: Service, connect: Arc<dyn Connect>, address: Address) -> Self {
        Self { connect, peer: Peer { service, address }, credentials: None }
    }

    pub(crate) fn with_credentials(self, credentials: BasicCredentials) -> Self {
        Self { credentials: Some(credentials), ..self }
    }

    pub(crate) fn address(&self) -> &Address {
        &self.peer.address
    }

    /// Sends `GET path`; `path` may include a query.
    pub(crate) async fn get(&self, path: &str, deadline: Instant) -> Result<Answer, Error> {
        self.ask(Request::get(path), Bytes::new(), format!("GET {path}"), deadline).await
    }

    /// Sends `body` as JSON to `path`. Errors contain `what` in the name of the request.
    pub(crate) async fn post(
        &self,
        path: &str,
        body: &serde_json::Value,
        what: &str,
        deadline: Instant,
    ) -> Result<Answer, Error> {
        // A Mesos master answers 415 for another content type, and 400 for none.
        let request = Request::post(path).header(CONTENT_TYPE, "application/json");
        self.ask(request, body.to_string().into(), format!("POST {path} {what}"), deadline).await
    }

    /// Sends `body` as JSON with `PUT` to `path`.
    pub(crate) async fn put(
        &self,
        path: &str,
        body: &serde_json::Value,
        deadline: Instant,
    ) -> Result<Answer, Error> {
        let request = Request::put(path).header(CONTENT_TYPE, "application/json");
        self.ask(request, body.to_string().into(), format!("PUT {path}"), deadline).await
    }

    /// Sends `body` as JSON with `PATCH` to `path`.
    pub(crate) async fn patch(
        &self,
        path: &str,
        body: &serde_json::Value,
        deadline: Instant,
    ) -> Result<Answer, Error> {
        let request = Request::patch(path).header(CONTENT_TYPE, "application/json");
        self.ask(request, body.to_string().into(), format!("PATCH {path}"), deadline).await
    }

    /// Sends `DELETE path`; `path` may include a query.
    pub(crate) async fn delete(&self, path: &str, deadline: Instant) -> Result<Answer, Error> {
        self.ask(Request::delete(path), Bytes::new(), format!("DELETE {path}"), deadline).await
    }

    /// Sends `GET path`, and returns the connection once the daemon has switched it to `protocol`.
    pub(crate) async fn upgrade(
        &self,
        path: &str,
        protocol: &str,
        deadline: Instant,
    ) -> Result<Box<dyn Stream>, Error> {
        let request = Request::get(path).header(UPGRADE, protocol);
        // The path can have a ticket.
        let question = format!("the request for a connection with {protocol}");
        let mut answer = self.ask(request, Bytes::new(), question.clone(), deadline).await?;
        let Some(upgrade) = answer.upgrade.take() else { return Err(answer.explained()) };
        let upgraded = upgrade.await.map_err(|error| self.broken(&question, error))?;
        Ok(Box::new(TokioIo::new(upgraded)))
    }

    async fn ask(
        &self,
        request: Builder,
        body: Bytes,
        question: String,
        deadline: Instant,
    ) -> Result<Answer, Error> {
        match timeout_at(deadline, self.authenticated_exchange(request, body, &question)).await {
            Ok(result) => result,
            Err(_) => Err(Error::Deadline { peer: self.peer.clone(), question }),
        }
    }

    /// Sends a request, and once more if its credentials were refused and there are newer ones.
    async fn authenticated_exchange(
        &self,
        request: Builder,
        body: Bytes,
        question: &str,
    ) -> Result<Answer, Error> {
        let upgrades = request.headers_ref().is_some_and(|headers| headers.contains_key(UPGRADE));
        let request = self
            .connect
            .sender()
            .into_iter()
            .fold(request, |request, name| request.header(FROM, name))
            .header(HOST, self.peer.address.to_string())
            .header(ACCEPT, "application/json, text/plain;q=0.5, */*;q=0.1")
            .header(CONNECTION, if upgrades { "upgrade" } else { "close" })
            .body(Full::new(body))
            .map_err(|error| self.broken(question, error))?;
        if let Some(own) = &self.credentials {
            return self.exchange(request, Some(own), question).await;
        }
        let credentials = self.connect.credentials();
        let answer = self.exchange(request.clone(), credentials.as_ref(), question).await?;
        if answer.status == StatusCode::UNAUTHORIZED
            && self.connect.renew_credentials(credentials.as_ref()).await
        {
            return self.exchange(request, self.connect.credentials().as_ref(), question).await;
        }
        Ok(answer)
    }

    async fn exchange(
        &self,
        mut request: Request<Full<Bytes>>,
        credentials: Option<&BasicCredentials>,
        question: &str,
    ) -> Result<Answer, Error> {
        let Address { host, port } = &self.peer.address;
        let stream = self.connect.connect(host, *port).await.map_err(|source| Error::Connect {
            peer: self.peer.clone(),
            question: question.to_owned(),
            source,
        })?;
        if let Some(value) = credentials.and_then(BasicCredentials::header) {
            request.headers_mut().insert(AUTHORIZATION, value);
        }
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream))
            .await
            .map_err(|error| self.broken(question, error))?;
        let exchange =
            async {
                let response =
                    sender.send_request(request).await.map_err(|error| self.broken(question, error))?;
                let (mut head, body) = response.into_parts();
                let body = Limited::new(body, LARGEST_REPLY).collect().await.map_err(|source| {
                    Error::Broken { peer: self.peer.clone(), question: question.to_owned(), source }
                })?;
                Ok(Answer {
                    peer: self.peer.clone(),
                    question: question.to_owned(),
                    user: credentials.map(|credentials| credentials.user.clone()),
                    status: head.status,
                    upgrade: head.extensions.remove(),
                    headers: head.headers,
                    body: body.to_bytes(),
                })
            };
        // The connection makes progress only while it is polled. When it ends first (`Connection: close`), the rest
        // of the reply is already buffered. Its error, if any, reaches the exchange.
        let connection = connection.with_upgrades();
        tokio::pin!(exchange, connection);
        let mut connected = true;
        loop {
            tokio::select! {
                answer = &mut exchange => {
                    // The connection hands itself over, without a further byte of the daemon.
                    if connected && answer.as_ref().is_ok_and(|answer| answer.upgrade.is_some()) {
                        let _ = connection.await;
                    }
                    return answer;
                }
                _ = &mut connection, if connected => connected = false,
            }
        }
    }

    fn broken(&self, question: &str, source: impl std::error::Error + Send + Sync + 'static) -> Error {
        Error::Broken { peer: self.peer.clone(), question: question.to_owned(), source: Box::new(source) }
    }
}

impl Answer {
    /// Decodes the reply's body as JSON when the status is 200.
    pub(crate) fn json<T: DeserializeOwned>(self) -> Result<T, Error> {
        self.ok()?.decode()
    }

    /// Returns the reply when the status is 200.
    pub(crate) fn ok(self) -> Result<Self, Error> {
        if self.status == StatusCode::OK { Ok(self) } else { Err(self.refused()) }
    }

    pub(crate) fn decode<T: DeserializeOwned>(self) -> Result<T, Error> {
        from_json(&self.body).map_err(|reason| self.unreadable(reason))
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// Creates the error for an unexpected status.
    pub(crate) fn refused(self) -> Error {
        let text = match (self.status, &self.user) {
            (StatusCode::UNAUTHORIZED, None) => {
                "it needs a user name and a password, and got none; give it the credentials of an operator"
                    .to_owned()
            }
            (StatusCode::UNAUTHORIZED, Some(user)) => {
                format!("it refused the user \"{user}\" or the password; check both")
            }
            // Marathon and the gateway before it explain their refusals.
            (StatusCode::FORBIDDEN, Some(user)) if self.peer.service != Service::Marathon => {
                format!("the user \"{user}\" may not do this; use another user, or allow it in the ACLs")
            }
            _ => excerpt(&self.body),
        };
        Error::Status { peer: self.peer, question: self.question, status: self.status.as_u16(), text }
    }

    /// Creates the error for an unexpected status of a page that explains its refusals.
    pub(crate) fn explained(self) -> Error {
        let text = excerpt(&self.body);
        Error::Status { peer: self.peer, question: self.question, status: self.status.as_u16(), text }
    }

    pub(crate) fn unreadable(self, reason: String) -> Error {
        let text = excerpt(&self.body);
        Error::Unreadable { peer: self.peer, question: self.question, reason, text }
    }
}

/// Decodes JSON. The error names the field.
pub(crate) fn from_json<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    let mut json = serde_json::Deserializer::from_slice(body);
    serde_path_to_error::deserialize(&mut json).map_err(|error| {
        let path = error.path().to_string();
        if path == "." { error.inner().to_string() } else { format!("{path}: {}", error.inner()) }
    })
}
