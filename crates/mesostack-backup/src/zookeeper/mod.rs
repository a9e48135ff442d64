//! ZooKeeper's data directory: which files make an exact copy, and what they contain.
//!
//! A snapshot is written while transactions go on, so it can contain a part of later ones. ZooKeeper repeats all transactions
//! after the snapshot's start, which makes the tree exact. A [`Replay`] does the same with the names of the nodes.

mod input;
mod log;
mod selection;
mod snapshot;
mod tree;

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Write},
    path::Path,
};

use mesos::zookeeper::NodeCounts;

use self::{
    log::{End, Transaction},
    tree::Tree,
};
pub(super) use self::{
    selection::{DataFile, select, transaction_in},
    snapshot::empty_snapshot,
};

/// Contents of a copy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// Last transaction.
    pub last_transaction: u64,
    /// Number of nodes that do not depend on a session, without the root.
    pub nodes: u64,
    /// Number of nodes that end with their session.
    pub ephemeral_nodes: u64,
    /// Number of nodes of the first kind below each child of the root, itself included.
    pub paths: BTreeMap<String, u64>,
    /// True if a server that starts with this data creates the node [`CONFIG_NODE`].
    pub(super) lacks_config: bool,
    /// The sessions that own the ephemeral nodes.
    pub(super) sessions: Vec<i64>,
    /// The file that has the data itself.
    pub(super) origin: super::file::Origin,
}

/// Node that ZooKeeper 3.5 and later create if it is missing.
const CONFIG_NODE: &str = "/zookeeper/config";

impl Contents {
    /// Adds a log to the copy in `folder`, after which no ephemeral node is left. These nodes name the leaders of the copied cluster.
    pub(super) fn end_sessions(&self, folder: &Path) -> io::Result<()> {
        let first = self.last_transaction + 1;
        if self.sessions.is_empty() {
            return Ok(());
        }
        let ends = self.sessions.iter().copied().map(Transaction::EndSession);
        log::write(File::create(folder.join(format!("log.{first:x}")))?, ends, first)
    }

    /// Returns true if a server has all nodes of this copy and no others. Ephemeral ones are left out.
    pub(super) fn is_in(&self, server: NodeCounts) -> bool {
        // The server counts the root twice.
        let found = (server.nodes - server.ephemeral.min(server.nodes)).saturating_sub(2);
        found == self.nodes || self.lacks_config && found == self.nodes + 1
    }
}

/// Reads a snapshot and then the logs after it, in their order. Everything that is valid is copied.
#[derive(Debug)]
pub(super) struct Replay {
    tree: Tree,
    /// Transaction at which the snapshot was started.
    snapshot: u64,
    /// Last transaction of the logs.
    last: u64,
    /// Latest transaction of which the snapshot contains something.
    newest_seen: u64,
    /// True if the last log has a record with a wrong checksum.
    is_broken: bool,
}

impl Replay {
    /// Reads the snapshot that was started after `transaction`.
    pub(super) fn of_snapshot(transaction: u64, from: impl Read, to: impl Write) -> io::Result<Self> {
        let mut tree = Tree::default();
        let newest_seen = snapshot::read(from, to, &mut tree)?;
        Ok(Self { tree, snapshot: transaction, last: transaction, newest_seen, is_broken: false })
    }

    /// Reads a log. Returns the number of bytes that were copied: a log is longer than its records, and its last one can be
    /// incomplete. Without any record there are none.
    pub(super) fn log(&mut self, from: impl Read, to: impl Write) -> io::Result<u64> {
        if self.is_broken {
            return Err(input::invalid("a transaction log has a wrong checksum"));
        }
        let snapshot = self.snapshot;
        let tree = &mut self.tree;
        let mut last = self.last;
        let log::Copied { bytes, end } = log::read(from, to, |transaction, record| {
            last = last.max(transaction);
            if transaction > snapshot { tree.apply(record) } else { Ok(()) }
        })?;
        self.last = last;
        self.is_broken = end == End::WrongChecksum;
        Ok(bytes)
    }

    /// Lets a further log follow one whose last record was read while ZooKeeper wrote it. The copy lacks that record.
    pub(super) fn accept_unfinished_end(&mut self) {
        self.is_broken = false;
    }

    /// Makes the next log, which deletes all nodes below the `emptied` nodes, and creates the node `added`. Returns its name and its bytes.
    pub(super) fn next_log(&self, emptied: &[&str], added: &str) -> io::Result<(String, Vec<u8>)> {
        if self.last < self.newest_seen {
            return Err(input::invalid("the logs end before a transaction of the snapshot"));
        }
        let is_below = |path: &&str| {
            emptied.iter().any(|top| path.strip_prefix(top).is_some_and(|rest| rest.starts_with('/')))
        };
        let mut deleted = Vec::from_iter(self.tree.nodes().map(|node| node.path).filter(is_below));
        // Children come before their parents.
        deleted.sort_unstable_by(|one, other| other.cmp(one));
        let parents = added.match_indices('/').skip(1).map(|(end, _)| &added[..end]);
        let created = parents.chain([added]).filter(|path| !self.tree.has(path)).map(Transaction::Create);
        let first = self.last + 1;
        let mut bytes = Vec::new();
        log::write(&mut bytes, deleted.into_iter().map(Transaction::Delete).chain(created), first)?;
        Ok((format!("log.{first:x}"), bytes))
    }

    /// Checks that the logs reach far enough, and counts the nodes.
    pub(super) fn finish(self) -> Result<Contents, String> {
        if self.last < self.newest_seen {
            return Err(format!(
                "the snapshot has a part of transaction {:x}, and the logs end at {:x}",
                self.newest_seen, self.last
            ));
        }
        let lacks_config = !self.tree.has(CONFIG_NODE);
        let mut contents = Contents {
            last_transaction: self.last,
            lacks_config,
            sessions: self.tree.sessions(),
            ..Contents::default()
        };
        for tree::Node { path, is_ephemeral } in self.tree.nodes() {
            if is_ephemeral {
                contents.ephemeral_nodes += 1;
                continue;
            }
            contents.nodes += 1;
            let top = path[1..].find('/').map_or(path, |end| &path[..=end]);
            *contents.paths.entry(top.to_owned()).or_default() += 1;
        }
        Ok(contents)
    }
}

#[cfg(test)]
pub(super) mod tests;
