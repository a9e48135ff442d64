//! Marathon on masters whose image has another version of it: the service is stopped and started again.

use tokio::time::Instant;

use super::{Cause, Error, NodeEndpoint, Problem, Script, SshNodes, Status, Unit};

impl SshNodes {
    /// Starts or stops Marathon on a master. A restart of the machine does not change that.
    pub(super) async fn switch_marathon_service(
        &self,
        at: &NodeEndpoint,
        runs: bool,
        deadline: Instant,
    ) -> Result<(), Error> {
        let (what, verb) = match runs {
            true => ("starting Marathon", "enable"),
            false => ("stopping Marathon", "disable"),
        };
        let script = Script::default()
            .variables(&[("SERVICE", Unit::Marathon.name()), ("VERB", verb)])
            .text(include_str!("scripts/switch-service.sh"))
            .into_text();
        self.run_as_root(at, what, script, deadline).await
    }
}

impl Status {
    /// Removes the problem that Marathon does not answer on these masters, where it was stopped on purpose.
    pub(crate) fn accept_stopped_marathon(&mut self, masters: &[String]) {
        let is_expected = |problem: &Problem| {
            matches!(problem.cause, Cause::MarathonSilent(_))
                && problem.node.as_ref().is_some_and(|node| masters.contains(node))
        };
        self.problems.retain(|problem| !is_expected(problem));
        self.healthy = self.problems.is_empty();
    }
}
