//! The names of ZooKeeper's nodes, as snapshots and transactions change them.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    io,
};

use super::input::Input;

/// Session that created an ephemeral node.
type Session = i64;

/// Types of transactions that create or delete nodes.
pub(super) mod kind {
    pub(in super::super) const CREATE: i32 = 1;
    pub(in super::super) const DELETE: i32 = 2;
    pub(super) const MULTI: i32 = 14;
    pub(super) const CREATE_2: i32 = 15;
    pub(super) const CREATE_CONTAINER: i32 = 19;
    pub(super) const DELETE_CONTAINER: i32 = 20;
    pub(super) const CREATE_TTL: i32 = 21;
    pub(super) const ERROR: i32 = -1;
    pub(in super::super) const CLOSE_SESSION: i32 = -11;
}

/// Largest memory for the names of all nodes.
const MAX_MEMORY: usize = 1 << 30;
/// Bytes of memory for a node without its path, and for a session.
const NODE_MEMORY: usize = 250;
const SESSION_MEMORY: usize = 400;
/// Largest number of parts of a transaction. ZooKeeper's default limit of 1 MB allows far fewer.
const MAX_PARTS: u64 = 1 << 20;

fn over_limit(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::OutOfMemory, message)
}

/// A node of ZooKeeper.
pub(super) struct Node<'a> {
    pub(super) path: &'a str,
    pub(super) is_ephemeral: bool,
}

/// All nodes by their path.
#[derive(Debug, Default)]
pub(super) struct Tree {
    nodes: HashMap<String, Option<Session>>,
    ephemeral: BTreeMap<Session, BTreeSet<String>>,
    /// Length of all paths together.
    path_bytes: usize,
}

impl Tree {
    /// Adds a node of a snapshot, with its owner as ZooKeeper stores it.
    pub(super) fn add(&mut self, path: String, owner: i64) -> io::Result<()> {
        // Containers have the lowest number as owner, and nodes with a limited lifetime begin with this byte.
        let is_session = owner != 0 && owner != i64::MIN && owner.to_be_bytes()[0] != 0xff;
        self.create(path, is_session.then_some(owner))
    }

    /// Lists the nodes without the root.
    pub(super) fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        let all = self.nodes.iter().map(|(path, owner)| Node { path, is_ephemeral: owner.is_some() });
        all.filter(|node| node.path.starts_with('/') && node.path.len() > 1)
    }

    /// Lists the sessions that have created ephemeral nodes.
    pub(super) fn sessions(&self) -> Vec<Session> {
        self.ephemeral.keys().copied().collect()
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.nodes.contains_key(path)
    }

    /// Applies a transaction of a log.
    pub(super) fn apply(&mut self, record: &[u8]) -> io::Result<()> {
        let mut input = Input(record);
        let session = input.long()?;
        let _request = input.int()?;
        let _transaction = input.long()?;
        let _time = input.long()?;
        let kind = input.int()?;
        if kind != kind::MULTI {
            return self.change(kind, session, input);
        }
        let mut parts = Vec::new();
        let count = input.length()?;
        if count > MAX_PARTS {
            return Err(over_limit(format!("a transaction has more than the limit of {MAX_PARTS} parts")));
        }
        for _ in 0..count {
            parts.push((input.int()?, input.buffer()?));
        }
        // One failed part undoes the others.
        if parts.iter().any(|(kind, _)| *kind == kind::ERROR) {
            return Ok(());
        }
        for (kind, data) in &parts {
            self.change(*kind, session, Input(data))?;
        }
        Ok(())
    }

    fn change(&mut self, kind: i32, session: Session, mut input: Input<&[u8]>) -> io::Result<()> {
        match kind {
            kind::CREATE | kind::CREATE_2 => {
                let path = input.text()?;
                input.skip_buffer()?;
                input.skip_acl()?;
                let is_ephemeral = input.byte()? != 0;
                self.create(path, is_ephemeral.then_some(session))?;
            }
            kind::CREATE_CONTAINER | kind::CREATE_TTL => self.create(input.text()?, None)?,
            kind::DELETE | kind::DELETE_CONTAINER => self.delete(&input.text()?),
            kind::CLOSE_SESSION => {
                for path in self.ephemeral.remove(&session).unwrap_or_default() {
                    self.delete(&path);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Creates a node. One that exists is from a later part of the snapshot, and stays.
    fn create(&mut self, mut path: String, session: Option<Session>) -> io::Result<()> {
        if self.nodes.contains_key(&path) {
            return Ok(());
        }
        path.shrink_to_fit();
        self.path_bytes += path.len();
        // A path has a copy in its session or in the backup's summary.
        if 2 * self.path_bytes + NODE_MEMORY * self.nodes.len() + SESSION_MEMORY * self.ephemeral.len()
            > MAX_MEMORY
        {
            let limit = MAX_MEMORY >> 20;
            return Err(over_limit(format!(
                "the names of ZooKeeper's nodes need more than the limit of {limit} MiB of memory"
            )));
        }
        if let Some(session) = session {
            self.ephemeral.entry(session).or_default().insert(path.clone());
        }
        self.nodes.insert(path, session);
        Ok(())
    }

    fn delete(&mut self, path: &str) {
        let Some(owner) = self.nodes.remove(path) else { return };
        self.path_bytes -= path.len();
        if let Some(session) = owner
            && let Some(paths) = self.ephemeral.get_mut(&session)
        {
            paths.remove(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_present_nodes_count_against_the_limit() {
        let mut tree = Tree { path_bytes: MAX_MEMORY / 2 - 10, ..Tree::default() };
        for _ in 0..10 {
            tree.add("/lock".to_owned(), 0).unwrap();
            tree.delete("/lock");
        }
        tree.add("/first".to_owned(), 0).unwrap();
        assert!(tree.add("/second".to_owned(), 0).unwrap_err().to_string().contains("limit of 1024 MiB"));
    }

    #[test]
    fn a_transaction_with_too_many_parts_is_refused() {
        let record = [&[0; 28][..], &kind::MULTI.to_be_bytes(), &30_000_000_i32.to_be_bytes()].concat();
        assert_eq!(Tree::default().apply(&record).unwrap_err().kind(), io::ErrorKind::OutOfMemory);
    }
}
