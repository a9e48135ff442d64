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
    pub(super) const CREATE: i32 = 1;
    pub(super) const DELETE: i32 = 2;
    pub(super) const MULTI: i32 = 14;
    pub(super) const CREATE_2: i32 = 15;
    pub(super) const CREATE_CONTAINER: i32 = 19;
    pub(super) const DELETE_CONTAINER: i32 = 20;
    pub(super) const CREATE_TTL: i32 = 21;
    pub(super) const ERROR: i32 = -1;
    pub(in super::super) const CLOSE_SESSION: i32 = -11;
}

/// All nodes by their path.
#[derive(Debug, Default)]
pub(super) struct Tree {
    nodes: HashMap<String, Option<Session>>,
    ephemeral: BTreeMap<Session, BTreeSet<String>>,
}

impl Tree {
    /// Adds a node of a snapshot, with its owner as ZooKeeper stores it.
    pub(super) fn add(&mut self, path: String, owner: i64) {
        // Containers have the lowest number as owner, and nodes with a limited lifetime begin with this byte.
        let is_session = owner != 0 && owner != i64::MIN && owner.to_be_bytes()[0] != 0xff;
        self.create(path, is_session.then_some(owner));
    }

    /// Returns each node's path, and whether it is ephemeral. The root is left out.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (&str, bool)> {
        let all = self.nodes.iter().map(|(path, owner)| (path.as_str(), owner.is_some()));
        all.filter(|(path, _)| path.starts_with('/') && path.len() > 1)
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
        let _transaction = (input.long()?, input.long()?);
        let kind = input.int()?;
        if kind != kind::MULTI {
            return self.change(kind, session, input);
        }
        let mut parts = Vec::new();
        for _ in 0..input.length()? {
            parts.push((input.int()?, input.buffer()?));
        }
        // One failed part undoes the others.
        if parts.iter().any(|(kind, _)| *kind == kind::ERROR) {
            return Ok(());
        }
        parts.iter().try_for_each(|(kind, data)| self.change(*kind, session, Input(data)))
    }

    fn change(&mut self, kind: i32, session: Session, mut input: Input<&[u8]>) -> io::Result<()> {
        match kind {
            kind::CREATE | kind::CREATE_2 => {
                let path = input.text()?;
                input.skip_buffer()?;
                input.skip_acl()?;
                let is_ephemeral = input.byte()? != 0;
                self.create(path, is_ephemeral.then_some(session));
            }
            kind::CREATE_CONTAINER | kind::CREATE_TTL => self.create(input.text()?, None),
            kind::DELETE | kind::DELETE_CONTAINER => self.delete(&input.text()?),
            kind::CLOSE_SESSION => {
                for path in self.ephemeral.remove(&session).unwrap_or_default() {
                    self.nodes.remove(&path);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Creates a node. One that exists is from a later part of the snapshot, and stays.
    fn create(&mut self, path: String, session: Option<Session>) {
        if self.nodes.contains_key(&path) {
            return;
        }
        if let Some(session) = session {
            self.ephemeral.entry(session).or_default().insert(path.clone());
        }
        self.nodes.insert(path, session);
    }

    fn delete(&mut self, path: &str) {
        if let Some(Some(session)) = self.nodes.remove(path)
            && let Some(paths) = self.ephemeral.get_mut(&session)
        {
            paths.remove(path);
        }
    }
}
