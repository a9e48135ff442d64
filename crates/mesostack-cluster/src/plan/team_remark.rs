//! The remarks of plans on the limits of teams.

use mesostack_config::EPHEMERAL_PORTS;
use mesostack_node::teams::RootAccess;

/// A remark on the limits of teams.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TeamRemark {
    #[error(
        "/{0} gets limits. They hold for its logins when all nodes have them; running tasks stay as they are. \
         Its tasks, and all tasks in bridge networks, can then not connect to the ports {first} to {last} in the cluster's network",
        first = EPHEMERAL_PORTS.start(),
        last = EPHEMERAL_PORTS.end()
    )]
    New(String),
    #[error("looser limits: {0}")]
    Looser(String),
    #[error("no node answers, so this plan cannot show whether it loosens the limits of teams")]
    NotCompared,
    #[error("no login of a team is confined: {}", RootAccess::OpenMasters)]
    OpenMasters,
    #[error("Marathon does not answer, so the applications that exceed the new limits are not known")]
    NotReviewed,
    #[error(
        "{id} exceeds the limits of /{team}: {reason}. It keeps running, and the team's logins can only scale, restart and remove it"
    )]
    Locked { team: String, id: String, reason: String },
    #[error(
        "{id} exceeds the limits of /{team}: {reason}. The route stays, and the team's logins cannot deploy it again"
    )]
    ForeignRoute { team: String, id: String, reason: String },
    #[error("{id} loses its route at the port {port}, which is not in `teams.{team}.ports`")]
    LosesPort { team: String, id: String, port: u16 },
    #[error(
        "the applications of /{team} ask for {amount}, and the share is {share}: they keep running, and cannot grow"
    )]
    AboveShare { team: String, amount: String, share: String },
    #[error("the logins of /{team} are confined when these applications have had their next deployment: {}", ids.join(", "))]
    NotConfined { team: String, ids: Vec<String> },
    #[error("the quota of /{team} does not count these applications before their next deployment: {}", ids.join(", "))]
    NotCounted { team: String, ids: Vec<String> },
    #[error(
        "the quota of /{team} does not count these applications, whose persistent volumes stay in Marathon's role: {}",
        ids.join(", ")
    )]
    VolumesNotCounted { team: String, ids: Vec<String> },
}
