//! A short session with a server: the requests that read a tree, delete nodes and change access rights.
//!
//! The records are those of `zookeeper.jute`, which servers from 3.4 to 3.9 share. Numbers are big-endian, and texts and lists
//! follow their length. The session has no watches and sends no pings, so it ends after a pause of some seconds.
//!
//! The published clients open their own TCP connections. This one works over any [`Connect`](crate::Connect), such as SSH.

use std::{fmt, io};

use secrecy::ExposeSecret;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout_at};

use super::Server;
use crate::{BasicCredentials, Error, Peer, Stream};

/// Time without a request after which the server ends the session, in milliseconds.
const SESSION_TIMEOUT: i32 = 10_000;
/// Largest reply. A node has at most 1 MiB of data, and a list of children can be longer.
const LARGEST_RECORD: usize = 16 << 20;
/// Number of requests that are sent before their replies are read.
const MAX_PENDING: usize = 200;
/// Error code for a node that does not exist.
const NO_NODE: i32 = -101;

/// Type of a request: its code, its name, and the number that its reply has.
type Operation = (i32, &'static str, i32);
const DELETE: Operation = (2, "delete", 1);
const GET_DATA: Operation = (4, "getData", 1);
const GET_ACL: Operation = (6, "getACL", 1);
const SET_ACL: Operation = (7, "setACL", 1);
const GET_CHILDREN: Operation = (8, "getChildren", 1);
const AUTH: Operation = (100, "auth", -4);
const CLOSE_SESSION: Operation = (-11, "closeSession", 1);

/// Error of a request in a session.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    /// No usable reply. A server without a quorum closes the connection.
    #[error(transparent)]
    Unanswered(#[from] Error),
    /// The reply is an error.
    #[error("{peer} refused {question}: {}", describe(*.code))]
    Refused {
        /// The server.
        peer: Peer,
        /// The request.
        question: String,
        /// ZooKeeper's error code.
        code: i32,
    },
}

fn describe(code: i32) -> String {
    match code {
        NO_NODE => "the node does not exist".to_owned(),
        -102 => "the access rights do not allow it".to_owned(),
        -114 => "the access rights are invalid".to_owned(),
        -115 => "the login has failed".to_owned(),
        code => format!("error {code}"),
    }
}

/// An entry of a node's access control list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acl {
    /// Sum of the rights: read 1, write 2, create 4, delete 8, admin 16.
    pub permissions: i32,
    /// Kind of the identity, such as `world` or `digest`.
    pub scheme: String,
    /// The identity, such as `anyone`, or a user with the digest of the password.
    pub id: String,
}

impl Acl {
    /// The right to read a node and to list its children.
    pub const READ: i32 = 1;
    /// All rights.
    pub const ALL: i32 = 31;

    /// Creates an entry for every client.
    pub fn anyone(permissions: i32) -> Self {
        Self { permissions, scheme: "world".to_owned(), id: "anyone".to_owned() }
    }
}

/// A session with one server. All its requests end by the deadline with which it was opened.
pub struct Session {
    stream: Box<dyn Stream>,
    peer: Peer,
    deadline: Instant,
}

impl fmt::Debug for Session {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Session").field(&self.peer).finish()
    }
}

impl Server {
    /// Opens a session, and logs in with the scheme `digest` if there are credentials.
    ///
    /// # Errors
    /// The server does not serve. It accepts every password, and refuses the later requests of a wrong one.
    pub async fn open(
        &self,
        login: Option<&BasicCredentials>,
        deadline: Instant,
    ) -> Result<Session, SessionError> {
        let (peer, question) = (self.peer.clone(), "a session".to_owned());
        let stream =
            match timeout_at(deadline, self.connect.connect(&peer.address.host, peer.address.port)).await {
                Ok(Ok(stream)) => stream,
                Ok(Err(source)) => return Err(Error::Connect { peer, question, source }.into()),
                Err(_) => return Err(Error::Deadline { peer, question }.into()),
            };
        let mut session = Session { stream, peer, deadline };
        // The protocol's version, the last transaction, the timeout, and the id and the password of no earlier session.
        let request =
            Writer::default().int(0).long(0).int(SESSION_TIMEOUT).long(0).bytes(&[0; 16]).boolean(false);
        session.exchange(&question, vec![request]).await?;
        if let Some(BasicCredentials { user, password }) = login {
            let secret = format!("{user}:{}", password.expose_secret());
            let request = Writer::request(AUTH).int(0).text("digest").text(&secret);
            for reply in session.exchange(AUTH.1, vec![request]).await? {
                session.decode(AUTH, user, &reply, |_| Some(()))?;
            }
        }
        Ok(session)
    }
}

impl Session {
    /// Lists the paths of the children of all these nodes. A node that does not exist has none.
    ///
    /// # Errors
    /// The server does not answer, or refuses.
    pub async fn children(&mut self, paths: &[String]) -> Result<Vec<String>, SessionError> {
        let names = |reply: &mut Reader<'_>| reply.list(Reader::text);
        let found = self.for_each(GET_CHILDREN, paths, |request| request.boolean(false), names).await?;
        let children = found.into_iter().flat_map(|(parent, names)| {
            names.into_iter().map(move |name| format!("{}/{name}", parent.trim_end_matches('/')))
        });
        Ok(children.collect())
    }

    /// Returns those of these nodes that exist, each with its data.
    ///
    /// # Errors
    /// The server does not answer, or refuses.
    pub async fn data(&mut self, paths: &[String]) -> Result<Vec<(String, Vec<u8>)>, SessionError> {
        self.for_each(
            GET_DATA,
            paths,
            |request| request.boolean(false),
            |reply| Some(reply.bytes()?.to_vec()),
        )
        .await
    }

    /// Deletes those of these nodes that exist.
    ///
    /// # Errors
    /// The server does not answer, or refuses.
    pub async fn delete(&mut self, paths: &[String]) -> Result<(), SessionError> {
        self.for_each(DELETE, paths, Writer::any_version, |_| Some(())).await.map(drop)
    }

    /// Returns the access control list of a node.
    ///
    /// # Errors
    /// The server does not answer or refuses, or the node does not exist.
    pub async fn acl(&mut self, path: &str) -> Result<Vec<Acl>, SessionError> {
        let entry = |reply: &mut Reader<'_>| {
            Some(Acl { permissions: reply.int()?, scheme: reply.text()?, id: reply.text()? })
        };
        let mut found =
            self.for_each(GET_ACL, &[path.to_owned()], |request| request, |reply| reply.list(entry)).await?;
        found.pop().map(|(_, acl)| acl).ok_or_else(|| self.refused(GET_ACL, path, NO_NODE))
    }

    /// Sets the access control list of those of these nodes that exist.
    ///
    /// # Errors
    /// The server does not answer, or refuses.
    pub async fn set_acl(&mut self, paths: &[String], acl: &[Acl]) -> Result<(), SessionError> {
        let entry =
            |request: Writer, entry: &Acl| request.int(entry.permissions).text(&entry.scheme).text(&entry.id);
        let fields = |request: Writer| acl.iter().fold(request.length(acl.len()), entry).any_version();
        self.for_each(SET_ACL, paths, fields, |_| Some(())).await.map(drop)
    }

    /// Ends the session. If that fails, the server ends it after its timeout.
    pub async fn close(mut self) {
        drop(self.exchange(CLOSE_SESSION.1, vec![Writer::request(CLOSE_SESSION)]).await);
    }

    /// Sends a request for each path, many in one round trip. Returns the results for the nodes that exist.
    async fn for_each<T>(
        &mut self,
        operation: Operation,
        paths: &[String],
        fields: impl Fn(Writer) -> Writer,
        result: impl Fn(&mut Reader<'_>) -> Option<T>,
    ) -> Result<Vec<(String, T)>, SessionError> {
        let mut results = Vec::new();
        for paths in paths.chunks(MAX_PENDING) {
            let requests = paths.iter().map(|path| fields(Writer::request(operation).text(path))).collect();
            // A server answers in the order of the requests.
            for (path, reply) in paths.iter().zip(self.exchange(operation.1, requests).await?) {
                match self.decode(operation, path, &reply, &result) {
                    Err(SessionError::Refused { code: NO_NODE, .. }) => {}
                    decoded => results.push((path.clone(), decoded?)),
                }
            }
        }
        Ok(results)
    }

    /// Sends records, and reads as many.
    async fn exchange(&mut self, question: &str, requests: Vec<Writer>) -> Result<Vec<Vec<u8>>, Error> {
        let stream = &mut self.stream;
        let exchanging = async {
            let frames = requests.iter().fold(Writer::default(), |frames, request| frames.bytes(&request.0));
            stream.write_all(&frames.0).await?;
            stream.flush().await?;
            let mut replies = Vec::new();
            for _ in 0..requests.len() {
                let length =
                    usize::try_from(stream.read_i32().await?).ok().filter(|length| *length <= LARGEST_RECORD);
                let mut reply = vec![0; length.ok_or(io::ErrorKind::InvalidData)?];
                stream.read_exact(&mut reply).await?;
                replies.push(reply);
            }
            io::Result::Ok(replies)
        };
        let (peer, question) = (self.peer.clone(), question.to_owned());
        match timeout_at(self.deadline, exchanging).await {
            Ok(Ok(replies)) => Ok(replies),
            Ok(Err(source)) => Err(Error::Broken { peer, question, source: Box::new(source) }),
            Err(_) => Err(Error::Deadline { peer, question }),
        }
    }

    fn decode<T>(
        &self,
        operation: Operation,
        subject: &str,
        reply: &[u8],
        result: impl Fn(&mut Reader<'_>) -> Option<T>,
    ) -> Result<T, SessionError> {
        // The error does not quote the reply, which can have secrets.
        let invalid = || Error::Broken {
            peer: self.peer.clone(),
            question: format!("{} {subject:?}", operation.1),
            source: "the reply is not in ZooKeeper's protocol".into(),
        };
        let mut reply = Reader(reply);
        // The request's number, the last transaction, and the error.
        match (reply.int(), reply.take(8), reply.int()) {
            (Some(number), _, Some(0)) if number == operation.2 => {
                Ok(result(&mut reply).ok_or_else(invalid)?)
            }
            (Some(number), _, Some(code)) if number == operation.2 => {
                Err(self.refused(operation, subject, code))
            }
            _ => Err(invalid().into()),
        }
    }

    fn refused(&self, operation: Operation, subject: &str, code: i32) -> SessionError {
        SessionError::Refused {
            peer: self.peer.clone(),
            question: format!("{} {subject:?}", operation.1),
            code,
        }
    }
}

/// A record that is being written.
#[derive(Default)]
struct Writer(Vec<u8>);

impl Writer {
    fn request((code, _, number): Operation) -> Self {
        Self::default().int(number).int(code)
    }

    fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend(bytes);
        self
    }

    fn int(self, value: i32) -> Self {
        self.raw(&value.to_be_bytes())
    }

    fn long(self, value: i64) -> Self {
        self.raw(&value.to_be_bytes())
    }

    fn boolean(self, value: bool) -> Self {
        self.raw(&[value.into()])
    }

    fn length(self, length: usize) -> Self {
        self.int(i32::try_from(length).unwrap_or(i32::MAX))
    }

    fn bytes(self, bytes: &[u8]) -> Self {
        self.length(bytes.len()).raw(bytes)
    }

    fn text(self, text: &str) -> Self {
        self.bytes(text.as_bytes())
    }

    fn any_version(self) -> Self {
        self.int(-1)
    }
}

/// The unread part of a record. `None` means that it is too short, or has invalid text.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }

    fn int(&mut self) -> Option<i32> {
        self.take(4)?.try_into().ok().map(i32::from_be_bytes)
    }

    /// Reads a buffer. A length of -1 means an empty one.
    fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.int()?).unwrap_or(0);
        self.take(length)
    }

    fn text(&mut self) -> Option<String> {
        String::from_utf8(self.bytes()?.to_vec()).ok()
    }

    fn list<T>(&mut self, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.int()?).map(|_| item(self)).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{Address, Service};

    /// Lists the children of `/a` at a server that sends these bytes, and then nothing.
    async fn children_from(sent: &[u8]) -> Result<Vec<String>, String> {
        let (stream, mut server) = tokio::io::duplex(1024);
        server.write_all(sent).await.unwrap();
        let peer = Peer { service: Service::ZooKeeper, address: Address::new("server", 2181) };
        let mut session =
            Session { stream: Box::new(stream), peer, deadline: Instant::now() + Duration::from_secs(5) };
        session.children(&["/a".to_owned()]).await.map_err(|error| error.to_string())
    }

    #[tokio::test(start_paused = true)]
    async fn wrong_replies_and_silence_are_errors() {
        let reply = |code| Writer::default().int(1).long(7).int(code);
        let children = async |reply: Writer| children_from(&Writer::default().bytes(&reply.0).0).await;
        assert_eq!(children(reply(0).int(1).text("b")).await.unwrap(), ["/a/b"]);
        assert_eq!(children(reply(NO_NODE)).await, Ok(Vec::new()));
        assert_eq!(
            children(reply(-102)).await.unwrap_err(),
            r#"ZooKeeper at server:2181 refused getChildren "/a": the access rights do not allow it"#
        );
        assert!(children(reply(0).int(i32::MAX).text("b")).await.unwrap_err().contains("broke"));
        assert!(children_from(b"HTTP/1.1 400 Bad Request").await.unwrap_err().contains("broke"));
        assert!(children_from(b"").await.unwrap_err().contains("in time"));
    }
}
