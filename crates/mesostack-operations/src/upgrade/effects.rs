//! The interface between the rounds of an upgrade and the command that runs them.

use std::{sync::Arc, time::Duration};

use mesostack_cluster::{self as cluster, Desired, Observed, Plan};
use mesostack_config::NodeName;
use mesostack_node::{Nodes, host_name_of};
use tokio::time::Instant;

use super::{Error, UpgradeOverview};

/// The effects of [`Rounds`](super::Rounds): connections, questions and the application of plans.
///
/// [`upgrade`](super::upgrade()) provides them with an [`Operation`](crate::Operation), and is the function to call.
/// This trait is public because a release had it.
pub trait Command {
    /// Error of the command.
    type Error: From<Error> + From<cluster::Error>;

    /// Returns the deadline of a wait that starts now and usually has this time limit.
    fn deadline(&self, usual: Duration) -> Instant;

    /// Awaits work that changes nothing, until the deadline or until the user stops the command.
    fn read<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = Result<T, Self::Error>>,
    ) -> impl Future<Output = Result<T, Self::Error>>;

    /// Waits.
    fn pause(&self, duration: Duration) -> impl Future<Output = Result<(), Self::Error>>;

    /// Returns new connections to the nodes.
    ///
    /// # Errors
    /// There is no private key.
    fn nodes(&self) -> Result<Arc<dyn Nodes>, Self::Error>;

    /// Adds to the first plan what only the nodes know. `replaced` has the nodes that get new machines after that plan.
    fn inspect(
        &self,
        plan: &mut Plan,
        (desired, observed): (&Desired, &Observed),
        replaced: &[NodeName],
    ) -> impl Future<Output = Result<(), Self::Error>> {
        async move {
            let later = replaced.iter().map(|name| host_name_of(&desired.spec, *name)).collect::<Vec<_>>();
            cluster::inspect(plan, (desired, observed), self.nodes().ok().as_deref(), &later).await;
            Ok(())
        }
    }

    /// Shows the upgrade and asks whether to begin. It is called once, and only if there is something to do.
    fn confirm(&self, overview: &UpgradeOverview<'_>) -> impl Future<Output = Result<bool, Self::Error>>;

    /// Tells the user what happens.
    fn note(&self, text: &str);

    /// Fails with the obstacles of a plan, if it has any, or if the cluster's nodes cannot be reached at all.
    ///
    /// # Errors
    /// The plan cannot be carried out.
    fn check(&self, observed: &Observed, plan: &Plan) -> Result<(), Self::Error>;

    /// Carries out a plan for this cluster.
    fn apply(
        &self,
        desired: &Desired,
        observed: Observed,
        plan: &Plan,
    ) -> impl Future<Output = Result<(), Self::Error>>;
}
