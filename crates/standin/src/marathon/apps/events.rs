//! The events of Marathon's stream that tell of deployments, of tasks' states and of their health.

use serde_json::{Value, json};

use super::views::time;
use super::{App, Apps, Placed};
use crate::task::{State, Status, Statuses};

impl Apps {
    /// Lists the events that lead from `earlier` to the present state. `statuses` has the ends of the tasks that have ended by themselves.
    pub(in crate::marathon) fn events_since(
        &self,
        earlier: &Self,
        statuses: &Statuses,
        now: f64,
    ) -> Vec<Value> {
        let mut events = Vec::new();
        for deployment in self.deployments.iter().filter(|one| !earlier.deployments.contains(one)) {
            let (step, version) = (self.step_of(deployment), &deployment.version);
            let plan = json!({ "id": deployment.id, "version": version, "steps": [step] });
            events.push(json!({ "eventType": "deployment_info", "plan": plan, "currentStep": step }));
            let parent = deployment.app.rsplit_once('/').map(|(parent, _)| parent);
            let group = parent.filter(|parent| !parent.is_empty()).unwrap_or("/");
            events.push(json!({ "eventType": "group_change_success", "groupId": group, "version": version }));
        }
        for (id, app) in &self.apps {
            for task in &app.tasks {
                let before = earlier.task(id, &task.id).map(|task| &task.status);
                if before.map(|status| status.state) != Some(task.status.state) {
                    events.push(app.status_event(id, task, &task.status));
                }
                let health = task.status.healthy();
                if let Some(alive) = health.filter(|_| health != before.and_then(Status::healthy)) {
                    events.push(json!({
                        "eventType": "health_status_changed_event", "appId": id, "alive": alive,
                        "instanceId": task.id.trim_end_matches("._app.1"), "version": app.version_of(task),
                    }));
                }
            }
        }
        let killed = Status { state: State::Killed, ..Status::default() };
        for (id, app) in &earlier.apps {
            for task in app.tasks.iter().filter(|task| self.task(id, &task.id).is_none()) {
                let end = statuses.get(&task.id).filter(|status| status.state.is_terminal());
                events.push(app.status_event(id, task, end.unwrap_or(&killed)));
            }
        }
        for event in &mut events {
            event["timestamp"] = time(now).into();
        }
        events
    }

    fn task(&self, app: &str, id: &str) -> Option<&Placed> {
        self.apps.get(app)?.tasks.iter().find(|task| task.id == id)
    }
}

impl App {
    fn status_event(&self, id: &str, task: &Placed, status: &Status) -> Value {
        json!({
            "eventType": "status_update_event", "appId": id, "taskId": task.id, "taskStatus": status.state.name(),
            "message": status.message, "slaveId": task.agent_id, "host": task.host, "ports": task.ports,
            "ipAddresses": [{ "ipAddress": task.ip, "protocol": "IPv4" }], "version": self.version_of(task),
        })
    }
}
