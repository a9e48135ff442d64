//! Removal of agents whose machines no longer run.

use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Master, Reply, leader_reply};
use crate::Error;

/// The start of the maintenance windows that [`Master::remove_agent_on`] adds. No operator schedules a window in 1970.
const OWN_WINDOW_START: u64 = 1;

impl Master {
    /// Marks an agent as gone. Its tasks end with `TASK_GONE_BY_OPERATOR`, and Marathon gives up their persistent volumes. The
    /// master never accepts the agent again.
    ///
    /// # Errors
    /// The same as [`Master::drain`].
    pub async fn mark_gone(&self, agent: &str, deadline: Instant) -> Result<Reply<()>, Error> {
        let body =
            json!({ "type": "MARK_AGENT_GONE", "mark_agent_gone": { "agent_id": { "value": agent } } });
        let answer = self.daemon.post("/api/v1", &body, "MARK_AGENT_GONE", deadline).await?;
        leader_reply(answer, |answer| answer.ok().map(drop))
    }

    /// Removes the agent on a machine, by starting and ending the machine's maintenance. Its tasks end with `TASK_LOST`. Frameworks
    /// keep their persistent volumes, and the agent can register again.
    ///
    /// Without a registered agent, the call only ends what an interrupted call has begun for that host name or address. A machine in
    /// another maintenance window is left alone. Returns true if the machine was taken down.
    ///
    /// The call replaces the whole schedule, so two must not run at the same time.
    ///
    /// # Errors
    /// The same as [`Master::drain`], also if this master does not lead. No agent can register on the machine until a call succeeds.
    pub async fn remove_agent_on(
        &self,
        (hostname, ip): (&str, &str),
        is_registered: bool,
        deadline: Instant,
    ) -> Result<bool, Error> {
        let call = async |kind: &'static str, arguments: Option<Value>| {
            let mut body = json!({ "type": kind });
            if let Some(arguments) = arguments {
                body[kind.to_lowercase()] = arguments;
            }
            self.daemon.post("/api/v1", &body, kind, deadline).await?.ok()
        };
        let schedule = call("GET_MAINTENANCE_SCHEDULE", None).await?.json::<Value>()?;
        let windows = schedule["get_maintenance_schedule"]["schedule"]["windows"].as_array();
        let mut windows = windows.cloned().unwrap_or_default();
        let scheduled = windows.iter().find_map(|window| {
            let machine = window["machine_ids"]
                .as_array()?
                .iter()
                .find(|machine| machine["hostname"] == hostname || machine["ip"] == ip)?;
            Some((machine.clone(), window["unavailability"]["start"]["nanoseconds"] == OWN_WINDOW_START))
        });
        let machine = match (scheduled, is_registered) {
            (Some((machine, true)), _) => machine,
            (Some((_, false)), _) | (None, false) => return Ok(false),
            (None, true) => {
                let machine = json!({ "hostname": hostname, "ip": ip });
                let unavailability = json!({ "start": { "nanoseconds": OWN_WINDOW_START } });
                windows.push(json!({ "machine_ids": [machine], "unavailability": unavailability }));
                call("UPDATE_MAINTENANCE_SCHEDULE", Some(json!({ "schedule": { "windows": windows } })))
                    .await?;
                machine
            }
        };
        let machines = || Some(json!({ "machines": [machine] }));
        match call("START_MAINTENANCE", machines()).await {
            // The master refuses a machine that is down already.
            Ok(_) | Err(Error::Status { status: 400, .. }) => {}
            Err(error) => return Err(error),
        }
        call("STOP_MAINTENANCE", machines()).await.map(|_| true)
    }
}
