//! Distinguishes a machine that has powered itself off from one that was stopped from outside.
//!
//! A stop through the API leaves an event `VM.STOP` in the state `Scheduled`. That event belongs to the machine's owner, also
//! if an administrator sent the call. A failed host leaves no event that users see, but its machines show the host's state
//! until the cloud stops them. A stop on the hypervisor itself looks like a machine's own.

use std::time::Duration;

use cloudstack::{
    Id,
    resource::{ListEvents, ListVirtualMachines, VirtualMachineState as State},
};
use mesostack_messages::{
    events::Event,
    wait::{Check, until},
};

use super::run::{BuildWait, Run};
use crate::error::{Error, Result};

/// Interval for polling a machine that cannot be reached.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Waits until the machine has powered itself off. A machine whose recipe fails stays on until the deadline.
pub(super) async fn wait(run: &Run<'_>, id: &Id, doing: &str) -> Result<()> {
    let mut host = None;
    let check = async || match run.list(doing, &ListVirtualMachines::new().id(id)).await?.pop() {
        Some(machine) if machine.state == State::Stopped => Ok(Check::Done(machine.name)),
        Some(machine)
            if matches!(
                machine.state,
                State::Running | State::Starting | State::Stopping | State::Migrating
            ) =>
        {
            host = machine.host_control_state;
            Ok(Check::again(POLL_INTERVAL))
        }
        other => {
            let state = other.as_ref().map_or("gone", |machine| machine.state.as_str());
            Err(Error::Step {
                step: doing.to_owned(),
                status: format!("the machine is {state}"),
                said: "it stopped before the recipe finished".to_owned(),
            })
        }
    };
    let machine = until(&BuildWait { run, doing }, check).await?;
    let reason = match (stopped_by(run, id).await?, host.as_deref()) {
        (Some(user), _) => format!("the user {user} stopped it"),
        (None, Some(state @ ("Offline" | "Maintenance"))) => {
            format!("it stopped while its host was in the state {state}")
        }
        (None, _) => return Ok(()),
    };
    Err(Error::StoppedFromOutside { machine, reason })
}

/// Returns the user who stopped the machine through the API, if there is one.
async fn stopped_by(run: &Run<'_>, id: &Id) -> Result<Option<String>> {
    let stops = ListEvents::new().type_("VM.STOP").resource_type("VirtualMachine").resource_id(id);
    match run.list("find out who stopped the machine", &stops).await {
        // The server records a machine's own power-off as `Completed` only.
        Ok(events) => Ok(events.into_iter().find(|event| event.state == "Scheduled").map(|it| it.username)),
        Err(Error::Cloud { source, .. }) if source.is_forbidden() => {
            let message =
                "the role lacks listEvents, so a stop of the machine through the API would go unnoticed";
            run.listener.on_event(Event::Warning { message: message.to_owned() });
            Ok(None)
        }
        Err(error) => Err(error),
    }
}
