//! Planned changes of the leaders, with as few interruptions of Marathon's API as possible.
//!
//! The leading Marathon exits when Mesos' leader changes, and when its own ZooKeeper server ends. A waiting instance then takes
//! over. All instances exit when ZooKeeper's leader changes.
//!
//! The successor in Mesos and in Marathon is the instance that has waited longest. So a waiting instance restarts if it must not
//! be the successor. ZooKeeper elects the server with the newest data, and of those the one with the highest number.

use std::{collections::BTreeSet, time::Duration};

use mesostack_config::{Node, lengthened};
use mesostack_messages::events::{Event, Work};
use mesostack_node::{Status, Unit};
use tokio::time::Instant;

use super::{Check, Deadline, RunContext, configure_masters::STATUS_INTERVAL};
use crate::engine::StepError;

/// Time limit for a restart, and for the election after it.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Number of times that a master gives up its leaders. It can be elected again.
const MAX_ATTEMPTS: usize = 3;

impl RunContext<'_> {
    /// Lets other masters lead, if this machine is a leading master that is being replaced.
    ///
    /// The others would notice a destroyed leader only after 10 s. Its services restart instead of stopping, so that an
    /// interrupted run leaves a healthy cluster.
    pub(crate) async fn change_leaders(&self, work: &Work, host_name: &str) -> Result<(), StepError> {
        let is_adopted =
            self.observed.machine(host_name).is_some_and(|machine| self.observed.is_adopted(machine));
        if is_adopted {
            return Ok(());
        }
        let Some(node) = self.replaced_master(host_name) else { return Ok(()) };
        let name = node.name();
        let masters = self.desired.spec.cluster.masters;
        let mut status = self.masters_status(masters).await?;
        if status.transferable_leaders(&name) == [Unit::MesosMaster].into() {
            status = self.restart_standby(work, node, &[Unit::Marathon], status).await?;
            if let Some(next) = self.outdated_marathon_leader(&status) {
                status = self.restart_standby(work, next, &[Unit::MesosMaster], status).await?;
            }
        }
        for _ in 0..MAX_ATTEMPTS {
            let leaders = status.transferable_leaders(&name);
            if leaders.is_empty() || status.survives_without(&name).is_err() {
                break;
            }
            self.engine.emit_waiting_for_node(work, node, "another master to lead");
            let is_restarted = self.try_restart(node, &leaders).await?;
            status = self.wait_for_return(work, &status).await?;
            if !is_restarted {
                break;
            }
        }
        Ok(())
    }

    /// Returns the master of the leading Marathon, if an upgrade replaces it before ZooKeeper's leader.
    fn outdated_marathon_leader(&self, status: &Status) -> Option<&Node> {
        let name = status.leading_marathon.as_ref().filter(|name| !status.leads_zookeeper(name))?;
        let master = self.desired.masters().find(|master| master.node.name() == *name)?;
        let machine = self.observed.machine(&master.host_name)?;
        let image = self.observed.catalogue.template.as_ref()?;
        (machine.template.id != image.id && !self.observed.is_adopted(machine)).then_some(&master.node)
    }

    /// Restarts those of a master's `units` that wait to lead, so that others lead before them. Returns the status afterwards.
    pub(super) async fn restart_standby(
        &self,
        work: &Work,
        node: &Node,
        units: &[Unit],
        status: Status,
    ) -> Result<Status, StepError> {
        let mut waiting = status.waiting_services(&node.name());
        waiting.retain(|unit| units.contains(unit));
        if waiting.is_empty() || status.survives_without(&node.name()).is_err() {
            return Ok(status);
        }
        self.engine.emit_waiting_for_node(work, node, "a restart, so that other masters lead before it");
        self.try_restart(node, &waiting).await?;
        self.wait_for_return(work, &status).await
    }

    /// Restarts services, and returns whether that worked. A failure is only a warning: a broken master has to be removable.
    pub(super) async fn try_restart(&self, node: &Node, units: &BTreeSet<Unit>) -> Result<bool, StepError> {
        let at = self.endpoint(node)?;
        let Err(error) = self.nodes()?.restart(&at, units, Instant::now() + lengthened(TIMEOUT)).await else {
            return Ok(true);
        };
        let message = format!("Mesos and Marathon may be away longer, since a restart has failed: {error}");
        self.engine.emit(Event::Warning { message });
        Ok(false)
    }

    /// Waits a limited time until all that served `before` serves again. Returns the last status.
    async fn wait_for_return(&self, work: &Work, before: &Status) -> Result<Status, StepError> {
        let masters = u16::try_from(before.masters.len()).unwrap_or(u16::MAX);
        let deadline = Instant::now() + lengthened(TIMEOUT);
        let check = async || match self.masters_status(masters).await? {
            status if status.serves_like(before) => Ok(Check::Done(status)),
            status => Ok(Check::Again {
                pause: STATUS_INTERVAL,
                waits_for: String::new(),
                deadline: Deadline::At { time: deadline, result: Ok(status) },
            }),
        };
        self.wait(work, None).until(check).await
    }
}
