//! The wait until the cloud has chosen a host for a machine that is being started.

use std::time::Duration;

use cloudstack::resource::VirtualMachine;
use mesostack_config::lengthened;
use tokio::time::{Instant, sleep, timeout};

use super::RunContext;
use crate::state::MachineState;

/// The shortest pause between two lists of the machine. It grows to a quarter of the time waited.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The longest wait after the router's start. A job that hangs holds up other machines this long.
const HOST_CHOSEN_WITHIN: Duration = Duration::from_secs(60);

/// Returns true if a host has counted the machine against its room. Users see the state of a host, but not its name.
fn has_host(machine: &VirtualMachine) -> bool {
    machine.host_control_state.is_some() || MachineState::of(machine.state.as_str()) == MachineState::Running
}

impl RunContext<'_> {
    /// Waits until a machine has a host, or until the time limit. The step that starts the machine shows the progress.
    pub(crate) async fn await_host(&self, host_name: &str) {
        // Only the first start is sent before the router runs.
        while *self.needs_first_start.lock().await {
            sleep(POLL_INTERVAL).await;
        }
        let began = Instant::now();
        let polls = async {
            loop {
                if let Ok(id) = self.machine_id(host_name)
                    && self.engine.poll_machine(&id).await.as_ref().is_some_and(has_host)
                {
                    break;
                }
                sleep(POLL_INTERVAL.max(began.elapsed() / 4)).await;
            }
        };
        if timeout(lengthened(HOST_CHOSEN_WITHIN), polls).await.is_err() {
            tracing::debug!(host_name, "the machine has no host yet; other machines start anyway");
        }
    }
}
