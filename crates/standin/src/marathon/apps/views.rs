//! The applications in the formats of Marathon's endpoints.

use serde_json::{Value, json};

use super::definition::with_defaults;
use super::placement::REASONS;
use super::{App, Apps, Deployment, Placed, Refused};
use crate::marathon::groups;
use crate::task::{Health, State};

/// The optional parts of an application in a reply.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::marathon) struct Embed {
    pub(in crate::marathon) tasks: bool,
    pub(in crate::marathon) last_failure: bool,
}

impl Embed {
    pub(in crate::marathon) const ALL: Self = Self { tasks: true, last_failure: true };
}

impl Apps {
    /// `/v2/apps`: the applications whose ids contain `part`.
    pub(in crate::marathon) fn list(&self, part: &str, embed: Embed) -> Value {
        let apps = self.apps.iter().filter(|(id, _)| id.contains(part));
        json!({ "apps": apps.map(|(id, app)| self.shown(id, app, embed)).collect::<Vec<_>>() })
    }

    /// `/v2/apps/{id}`.
    pub(in crate::marathon) fn show(&self, id: &str, embed: Embed) -> Result<Value, Refused> {
        let app = self.apps.get(id).ok_or_else(|| Refused::Unknown(id.to_owned()))?;
        Ok(self.shown(id, app, embed))
    }

    /// `/v2/tasks`.
    pub(in crate::marathon) fn all_tasks(&self) -> Value {
        json!({ "tasks": self.apps.iter().flat_map(|(id, app)| app.shown_tasks(id)).collect::<Vec<_>>() })
    }

    /// Counts the tasks that run.
    pub(in crate::marathon) fn running(&self) -> usize {
        self.apps.values().map(|app| app.count(State::Running)).sum()
    }

    fn shown(&self, id: &str, app: &App, embed: Embed) -> Value {
        let deployments = self.deployments.iter().filter(|deployment| deployment.app == id);
        let healthy = |wanted| app.tasks.iter().filter(|task| task.status.healthy() == Some(wanted)).count();
        let mut shown = app.shown_definition(id);
        shown["tasksStaged"] = app.count(State::Staging).into();
        shown["tasksRunning"] = app.count(State::Running).into();
        shown["tasksHealthy"] = healthy(true).into();
        shown["tasksUnhealthy"] = healthy(false).into();
        shown["deployments"] = deployments.map(|deployment| json!({ "id": deployment.id })).collect();
        if embed.tasks {
            shown["tasks"] = app.shown_tasks(id).into();
        }
        if let Some(task) = app.last_failure.as_ref().filter(|_| embed.last_failure) {
            shown["lastTaskFailure"] = json!({
                "appId": id, "host": task.host, "message": task.status.message, "state": task.status.state.name(),
                "taskId": task.id, "timestamp": time(task.status.since), "version": app.version_of(task),
                "slaveId": task.agent_id,
            });
        }
        shown
    }

    /// `/v2/groups?embed=group.groups`.
    pub(in crate::marathon) fn groups(&self) -> Value {
        groups::tree(self.apps.keys().map(String::as_str))
    }

    /// `/v2/deployments`. Each has one step.
    pub(in crate::marathon) fn deployments(&self) -> Value {
        self.deployments
            .iter()
            .map(|deployment| {
                let action = self.action_of(deployment);
                json!({
                    "id": deployment.id, "version": deployment.version, "affectedApps": [deployment.app],
                    "affectedPods": [], "steps": [self.step_of(deployment)],
                    "currentActions": [{ "action": action, "app": deployment.app, "readinessCheckResults": [] }],
                    "currentStep": 1, "totalSteps": 1,
                })
            })
            .collect()
    }

    pub(super) fn step_of(&self, deployment: &Deployment) -> Value {
        json!({ "actions": [{ "action": self.action_of(deployment), "app": deployment.app }] })
    }

    fn action_of(&self, deployment: &Deployment) -> &'static str {
        match self.apps.get(&deployment.app) {
            None => "StopApplication",
            Some(app) if app.tasks.iter().any(|task| task.outdated) => "RestartApplication",
            Some(_) => "ScaleApplication",
        }
    }

    /// `/v2/queue`. Each agent that takes tasks counts as one offer.
    pub(in crate::marathon) fn queue(&self, now: f64) -> Value {
        let items = self.apps.iter().filter(|(_, app)| app.missing() > 0).map(|(id, app)| {
            let (since, declined) =
                app.waiting.as_ref().map_or((now, &[][..]), |waiting| (waiting.since, &waiting.declined[..]));
            let mut left = declined.len();
            let steps = REASONS.map(|reason| {
                let (processed, count) = (left, declined.iter().filter(|other| *other == reason).count());
                left -= count;
                json!({ "reason": reason, "declined": count, "processed": processed })
            });
            let mut summary = json!({
                "processedOffersCount": declined.len(), "unusedOffersCount": declined.len(),
                "rejectSummaryLastOffers": steps, "rejectSummaryLaunchAttempt": steps,
            });
            if !declined.is_empty() {
                summary["lastUnusedOfferAt"] = time(now).into();
            }
            let last_launch = app.tasks.iter().map(|task| task.since).fold(0.0, f64::max);
            if last_launch >= since {
                summary["lastUsedOfferAt"] = time(last_launch).into();
            }
            let (delay, definition) = (app.delay_left(now), app.shown_definition(id));
            json!({
                "count": app.missing(), "role": definition["role"], "since": time(since),
                "delay": { "timeLeftSeconds": delay as u64, "overdue": delay == 0.0 },
                "processedOffersSummary": summary, "app": definition,
            })
        });
        json!({ "queue": items.collect::<Vec<_>>() })
    }
}

impl App {
    fn count(&self, state: State) -> usize {
        self.tasks.iter().filter(|task| task.status.state == state).count()
    }

    /// The version at a task's placement. Earlier images have not stored it.
    pub(super) fn version_of<'a>(&'a self, task: &'a Placed) -> &'a str {
        if task.version.is_empty() { &self.version } else { &task.version }
    }

    fn shown_definition(&self, id: &str) -> Value {
        let mut shown = Value::Object(with_defaults(&self.definition));
        shown["id"] = id.into();
        shown["version"] = self.version.as_str().into();
        let configured = self.configured.as_ref().unwrap_or(&self.version);
        shown["versionInfo"] = json!({ "lastScalingAt": self.version, "lastConfigChangeAt": configured });
        shown
    }

    pub(super) fn shown_tasks(&self, id: &str) -> Vec<Value> {
        let role = self.definition.get("role").and_then(Value::as_str).unwrap_or("*");
        let shown = |task: &Placed| {
            let results = task.status.health.iter().filter_map(|health| shown_health(task, health));
            let mut shown = json!({
                "id": task.id, "appId": id, "host": task.host, "slaveId": task.agent_id, "ports": task.ports,
                "ipAddresses": [{ "ipAddress": task.ip, "protocol": "IPv4" }], "servicePorts": [],
                "state": task.status.state.name(), "stagedAt": time(task.since), "localVolumes": [],
                "healthCheckResults": results.collect::<Vec<_>>(), "version": self.version_of(task), "role": role,
            });
            if task.status.state == State::Running {
                shown["startedAt"] = time(task.status.since).into();
            }
            shown
        };
        self.tasks.iter().map(shown).collect()
    }
}

fn shown_health(task: &Placed, health: &Health) -> Option<Value> {
    let (failed, cause) = health.last_failure.clone().unzip();
    let mut shown = json!({
        "alive": health.alive()?, "consecutiveFailures": health.consecutive_failures,
        "instanceId": format!("instance [{}]", task.id.trim_end_matches("._app.1")),
        "firstSuccess": health.first_success.map(time), "lastSuccess": health.last_success.map(time),
        "lastFailure": failed.map(time), "lastFailureCause": cause,
    });
    shown.as_object_mut()?.retain(|_, value| !value.is_null());
    Some(shown)
}

/// Formats a Unix time as Marathon does.
pub(super) fn time(seconds: f64) -> String {
    let time = jiff::Timestamp::from_millisecond((seconds * 1000.0) as i64).unwrap_or_default();
    time.strftime("%Y-%m-%dT%H:%M:%S.%3fZ").to_string()
}
