//! Options of the commands that make agents leave.

use clap::Args;
use mesostack_cluster::MoveOptions;

/// Options for the tasks of agents that leave.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct Moves {
    /// Add a temporary agent if the other agents have no room for the tasks of an agent that is being replaced
    #[arg(long)]
    pub(crate) surge: bool,
    /// Allow an agent's tasks to end before their replacements run, and continue if Mesos does not drain the agent
    #[arg(long, conflicts_with = "surge")]
    pub(crate) allow_outage: bool,
}

impl From<Moves> for MoveOptions {
    fn from(moves: Moves) -> Self {
        Self::new(moves.surge, moves.allow_outage)
    }
}
