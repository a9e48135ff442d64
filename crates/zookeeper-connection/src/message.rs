//! Requests and replies, with the names and fields of `zookeeper.jute`, which servers from 3.4 to 3.9 share.

use crate::record::{Reader, Writer};

/// Number of a reply that reports a change of a watched node.
pub const WATCH_EVENT: i32 = -1;
/// Number of a ping.
pub const PING: i32 = -2;
/// Number of the request that sends credentials.
pub const AUTHENTICATION: i32 = -4;
/// Error code for a node that does not exist.
pub const NO_NODE: i32 = -101;
const ANY_VERSION: i32 = -1;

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

/// The life of a new node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i32)]
pub enum CreateMode {
    Persistent = 0,
    /// Ends with the session. The server adds a number of ten digits to the name.
    EphemeralSequential = 3,
}

/// A request. Changes apply to any version of a node.
pub struct Request {
    pub name: &'static str,
    /// Number that the reply repeats.
    pub number: i32,
    code: i32,
    body: Writer,
}

impl Request {
    fn new(code: i32, name: &'static str, body: Writer) -> Self {
        Self { name, number: 1, code, body }
    }

    pub fn create(path: &str, data: &[u8], acl: &[Acl], mode: CreateMode) -> Self {
        Self::new(1, "create", with_acl(Writer::default().text(path).buffer(data), acl).int(mode as i32))
    }

    pub fn delete(path: &str) -> Self {
        Self::new(2, "delete", Writer::default().text(path).int(ANY_VERSION))
    }

    pub fn exists(path: &str) -> Self {
        Self::new(3, "exists", Writer::default().text(path).boolean(false))
    }

    pub fn get_data(path: &str) -> Self {
        Self::new(4, "getData", Writer::default().text(path).boolean(false))
    }

    pub fn set_data(path: &str, data: &[u8]) -> Self {
        Self::new(5, "setData", Writer::default().text(path).buffer(data).int(ANY_VERSION))
    }

    /// Creates a request that always fails, since no node has its version.
    pub fn set_data_of_no_version(path: &str) -> Self {
        Self::new(5, "setData", Writer::default().text(path).buffer(&[]).int(ANY_VERSION - 1))
    }

    pub fn get_acl(path: &str) -> Self {
        Self::new(6, "getACL", Writer::default().text(path))
    }

    pub fn set_acl(path: &str, acl: &[Acl]) -> Self {
        Self::new(7, "setACL", with_acl(Writer::default().text(path), acl).int(ANY_VERSION))
    }

    pub fn get_children(path: &str, watch: bool) -> Self {
        Self::new(8, "getChildren", Writer::default().text(path).boolean(watch))
    }

    pub fn ping() -> Self {
        Self::new(11, "ping", Writer::default()).numbered(PING)
    }

    /// Creates a login with the scheme `digest`, from `user:password`.
    pub fn auth(login: &str) -> Self {
        Self::new(100, "auth", Writer::default().int(0).text("digest").text(login)).numbered(AUTHENTICATION)
    }

    pub fn close_session() -> Self {
        Self::new(-11, "closeSession", Writer::default())
    }

    pub fn numbered(self, number: i32) -> Self {
        Self { number, ..self }
    }

    pub(super) fn record(&self) -> Vec<u8> {
        Writer::default().int(self.number).int(self.code).raw(&self.body.0).0
    }
}

fn with_acl(body: Writer, acl: &[Acl]) -> Writer {
    let add = |body: Writer, entry: &Acl| body.int(entry.permissions).text(&entry.scheme).text(&entry.id);
    acl.iter().fold(body.length(acl.len()), add)
}

/// A reply. Each method reads the result of one type of request, and returns `None` if the result is malformed.
pub struct Reply {
    /// Number of the request, or [`WATCH_EVENT`].
    pub number: i32,
    /// Last transaction of the server.
    pub transaction: i64,
    /// Error code, or 0.
    pub code: i32,
    body: Vec<u8>,
}

impl Reply {
    pub(super) fn parse(record: &[u8]) -> Option<Self> {
        let mut reader = Reader(record);
        let (number, transaction, code) = (reader.int()?, reader.long()?, reader.int()?);
        Some(Self { number, transaction, code, body: reader.0.to_vec() })
    }

    pub fn path(&self) -> Option<String> {
        Reader(&self.body).text()
    }

    pub fn data(&self) -> Option<Vec<u8>> {
        Reader(&self.body).buffer().map(<[u8]>::to_vec)
    }

    pub fn children(&self) -> Option<Vec<String>> {
        Reader(&self.body).list(Reader::text)
    }

    pub fn acl(&self) -> Option<Vec<Acl>> {
        Reader(&self.body)
            .list(|entry| Some(Acl { permissions: entry.int()?, scheme: entry.text()?, id: entry.text()? }))
    }

    /// Reads the path of a [`WATCH_EVENT`], which follows the event's type and the session's state.
    pub fn watched_path(&self) -> Option<String> {
        Reader(self.body.get(8..)?).text()
    }
}
