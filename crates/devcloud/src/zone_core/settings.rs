//! Settings of an open zone, and the server's state that commands use.

use crate::{
    call_counts::CallCounts,
    catalogue::Catalogue,
    config::{Storage, ZoneConfig},
    console_tickets::ConsoleTickets,
    version::Differences,
};

/// Settings of an open zone. They are replaced as a whole when a fault file is applied.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) config: ZoneConfig,
    pub(crate) catalogue: Catalogue,
    pub(crate) storage: Storage,
}

impl Settings {
    /// Returns the differences of the CloudStack version that the zone answers as.
    pub(crate) fn differences(&self) -> &'static Differences {
        self.config.cloudstack.differences()
    }
}

/// Host name of a call that did not arrive at a socket.
pub(crate) const DEFAULT_HOST: &str = "localhost";

/// State of the server that commands use besides the model.
#[derive(Clone, Copy)]
pub(crate) struct ServerState<'a> {
    pub(crate) call_counts: &'a CallCounts,
    pub(crate) tickets: &'a ConsoleTickets,
    /// Host and port that were called.
    pub(crate) host: &'a str,
}
