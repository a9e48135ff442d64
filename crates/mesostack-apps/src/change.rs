//! The planning of changes of applications, pods and groups: what each command reads from Marathon, and which requests it needs.

use std::collections::BTreeMap;

use jiff::Timestamp;
use mesos::{DefinitionKind, RunSpec, StoredDefinitions};
use mesostack_config::lengthened;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    marathon_definition::cleaned,
    one_line,
    volume_changes::{VolumeReport, is_placeholder},
};
use miette::Result;
use remote::Command;
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    Action, Change, Client, Definition, Difference, PlannedCalls,
    client::{absolute, soon, unknown},
    defaults::Predecessor,
    difference::differences,
    requests::{MarathonCall, is_within},
    schedules::{has_schedule, keep_pause, refuse_schedule},
    version_name::version_name,
};

/// Label that restarts a pod when it changes. Marathon has a request for a restart only for applications.
const RESTART_LABEL: &str = "MESOSTACK_RESTARTED_AT";
/// Largest number of versions that are read.
pub(super) const MAX_VERSIONS: usize = 50;

/// A definition that an application or a pod has had.
#[derive(Clone, Debug, Serialize)]
pub struct Version {
    pub version: String,
    /// The fields that a rollback to this version changes.
    pub differences: Vec<Difference>,
    /// The definition, which can have passwords.
    #[serde(skip)]
    pub json: Value,
}

impl Client {
    /// Compares definitions with those that Marathon has. Asks the ingress, if there is one, about their labels.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn plan_deployment(
        &self,
        definitions: Vec<Definition>,
        has_ingress: bool,
    ) -> Result<PlannedCalls> {
        self.plan_with_predecessor(definitions, Predecessor::SameId, has_ingress).await
    }

    /// Plans a deployment whose definitions keep the defaults of this `predecessor`.
    pub(super) async fn plan_with_predecessor(
        &self,
        mut definitions: Vec<Definition>,
        predecessor: Predecessor<'_>,
        has_ingress: bool,
    ) -> Result<PlannedCalls> {
        let stored = self.stored().await?;
        for pod in definitions.iter_mut().filter(|one| one.kind == DefinitionKind::Pod) {
            keep_restart_label(&mut pod.json, stored.get(pod.kind, &pod.id).unwrap_or(&Value::Null));
        }
        let schedules = self.prepare_schedules(&mut definitions, &stored).await?;
        let privileged = self.complete_for_teams(&mut definitions).await?;
        let mut of_defaults = self.add_defaults(&mut definitions, &stored, predecessor).await?;
        let members = definitions.iter().flat_map(Definition::members).collect::<Vec<_>>();
        let mut of_labels =
            if has_ingress { self.remarks_of_ingress(&members).await } else { BTreeMap::new() };
        let mut planned = PlannedCalls::of(&stored, definitions.into_iter().map(MarathonCall::Put).collect());
        planned.schedules = schedules;
        for (member, change) in members.iter().zip(&mut planned.changes) {
            let keeps_tasks = change.action != Action::Create && !change.restarts_tasks();
            let remarks = &mut change.remarks;
            if keeps_tasks && !has_schedule(&member.json) {
                remarks.extend(super::images::remark_on_same_names(member));
            }
            remarks.extend(member.remarks());
            remarks.extend(of_defaults.remove(&member.id));
            remarks.extend(privileged.get(&member.id).map(|reason| {
                format!("it is not confined, and the team cannot change it: {}", one_line(reason))
            }));
            remarks.extend(
                of_labels.remove(&member.id).unwrap_or_default().iter().map(|remark| one_line(remark)),
            );
            remarks.extend(super::shell_command::remarks(member));
            if !has_ingress && member.has_route_labels() {
                remarks.push(
                    "its labels HAPROXY_… have no effect, since mesostack.toml has no [ingress]".to_owned(),
                );
            }
        }
        Ok(planned)
    }

    pub(super) async fn stored(&self) -> Result<StoredDefinitions> {
        self.gateway
            .marathon
            .stored_definitions(soon())
            .await
            .context("could not read Marathon's definitions")
    }

    /// Asks the follower of the first master that answers. There are no remarks if it gives none.
    async fn remarks_of_ingress(&self, members: &[Definition]) -> BTreeMap<String, Vec<String>> {
        let routed = members
            .iter()
            .filter(|one| one.has_route_labels())
            .map(|one| one.json.clone())
            .collect::<Vec<_>>();
        if routed.is_empty() {
            return BTreeMap::new();
        }
        let command =
            Command::new("cd /etc/mesostack/ingress && exec python3 -B -m follower settings.json check");
        let command = command.as_root().stdin(json!(routed).to_string());
        for at in &self.masters {
            if let Ok(session) = self
                .nodes
                .reach(at, tokio::time::Instant::now() + lengthened(std::time::Duration::from_secs(5)))
                .await
                && let Ok(output) = session.run(&command, soon(), |_, _| ()).await
            {
                return serde_json::from_slice(&output.stdout).unwrap_or_default();
            }
        }
        BTreeMap::new()
    }

    /// Plans another number of instances. Also lists the fields that Marathon completes with any change, which restarts the tasks.
    ///
    /// # Errors
    /// Marathon does not answer, or the instances of a pod would stop all launches.
    pub async fn plan_scaling(&self, of: &RunSpec, instances: u32) -> Result<PlannedCalls> {
        refuse_schedule(of)?;
        let mut scaling = self.plan_scale(of, instances);
        if of.wanted == instances {
            return Ok(scaling);
        }
        let mut definition =
            Definition { kind: of.kind, id: of.id.clone(), json: self.definition(of).await? };
        let request = if of.kind == DefinitionKind::Pod {
            definition.json["scaling"]["instances"] = instances.into();
            definition.check_endpoints().map_err(|defect| UserError::new(defect.problem, defect.help))?;
            MarathonCall::Put(definition)
        } else {
            definition.json["instances"] = instances.into();
            MarathonCall::Patch(definition)
        };
        // Only the share matters here: scaling adds no defaults.
        if let MarathonCall::Put(definition) | MarathonCall::Patch(definition) = &request {
            self.complete_for_teams(&mut [definition.clone()]).await?;
        }
        let mut planned = PlannedCalls::of(&self.stored().await?, vec![request]);
        let others = planned.changes[0].differences.drain(..).filter(|one| !one.is_of_instances());
        scaling.changes[0].differences.extend(others);
        Ok(PlannedCalls { changes: scaling.changes, requests: scaling.requests, ..planned })
    }

    /// Plans another number of instances, without the checks that need the definition.
    pub(crate) fn plan_scale(&self, of: &RunSpec, instances: u32) -> PlannedCalls {
        let mut differences = Vec::new();
        if of.wanted != instances {
            differences.push(Difference {
                field: "instances".to_owned(),
                from: Some(of.wanted.into()),
                to: Some(instances.into()),
            });
        }
        let mut remarks = Vec::new();
        if of.is_deploying {
            let remark = "--force cancels its running deployment, after which tasks of the earlier definition can keep running";
            remarks.push(remark.to_owned());
        }
        PlannedCalls::one(
            Change { remarks, ..Change::between(of.kind, &of.id, differences) },
            MarathonCall::Scale { kind: of.kind, id: of.id.clone(), instances },
        )
    }

    /// Plans new tasks with the same definition.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn plan_restart(&self, of: &RunSpec) -> Result<PlannedCalls> {
        refuse_schedule(of)?;
        let mut request = MarathonCall::Restart(of.id.clone());
        if of.kind == DefinitionKind::Pod {
            let mut json = self.definition(of).await?;
            json["labels"][RESTART_LABEL] = Timestamp::now().to_string().into();
            request = MarathonCall::Put(Definition { kind: of.kind, id: of.id.clone(), json });
        }
        Ok(PlannedCalls::one(Change::new(of.kind, &of.id, Action::Restart), request))
    }

    /// Plans the return to a version, or else to the newest one with another definition. The number of instances stays.
    ///
    /// # Errors
    /// Marathon does not answer or has no such version, or that version would stop Marathon.
    pub async fn plan_rollback(&self, of: &RunSpec, version: Option<&str>) -> Result<PlannedCalls> {
        let version = match version {
            Some(given) => {
                let names = self.gateway.marathon.versions((of.kind, &of.id), soon()).await;
                Some(version_name(
                    given,
                    &names.context(format!("could not read the versions of {}", of.id))?,
                )?)
            }
            None => None,
        };
        let version = version.as_deref();
        let is_wanted = |one: &Version, newest: &Version| {
            version.map_or(one.json != newest.json, |version| one.version == version)
        };
        let versions = self.versions(of, is_wanted).await?;
        let found = versions.last().filter(|last| is_wanted(last, &versions[0])).cloned();
        let Version { json, .. } = found.ok_or_else(|| {
            let what = version
                .map_or("earlier definition".to_owned(), |version| format!("version {}", one_line(version)));
            UserError::new(
                format!("Marathon has no {what} of {}", of.id),
                format!("`mesostack apps show {}` lists the versions", of.id),
            )
        })?;
        let mut definition = Definition { kind: of.kind, id: of.id.clone(), json };
        self.complete_for_return(std::slice::from_mut(&mut definition)).await?;
        definition
            .check()
            .map_err(|defect| UserError::new(defect.problem, "choose another version with --to"))?;
        Ok(PlannedCalls::of(&self.stored().await?, vec![return_to(Some(&versions[0].json), definition)]))
    }

    /// Plans the removal of applications, pods and groups.
    ///
    /// # Errors
    /// Marathon does not answer, or has nothing with one of the ids.
    pub async fn plan_removal(&self, ids: &[String]) -> Result<PlannedCalls> {
        let (all, unfinished) = tokio::join!(self.list(), self.unfinished_volume_changes(ids));
        let all = all?;
        let mut planned = PlannedCalls::default();
        // Marathon can lack these definitions, and the masters would create them again.
        for VolumeReport { kind, id, .. } in unfinished.iter().filter(|change| change.phase.is_switching()) {
            planned.changes.push(Change::removal(*kind, id, true));
            planned.given_up.push(id.clone());
        }
        let mut ids = ids.iter().map(|id| absolute(id)).collect::<Vec<_>>();
        ids.sort();
        for id in ids {
            let is_member = |one: &&RunSpec| is_within(&one.id, &id) && !planned.given_up.contains(&one.id);
            let mut members = Vec::from_iter(all.iter().filter(is_member)).into_iter().peekable();
            if members.peek().is_none() && planned.given_up.iter().any(|given_up| is_within(given_up, &id)) {
                continue;
            }
            let first = *members.peek().ok_or_else(|| unknown(&id, &all))?;
            // An earlier id can be that of its group.
            if planned.changes.iter().all(|change| change.id != first.id) {
                planned
                    .changes
                    .extend(members.map(|one| Change::removal(one.kind, &one.id, one.needs.is_resident)));
                let kind = if first.id == id { first.kind } else { DefinitionKind::Group };
                planned.requests.push(MarathonCall::Delete { kind, id });
            }
        }
        Ok(planned)
    }

    /// Returns the present definition, as `deploy` takes it.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn definition(&self, of: &RunSpec) -> Result<Value> {
        let read = self.gateway.marathon.definition((of.kind, &of.id), None, soon()).await;
        read.map(cleaned).context(format!("could not read the definition of {}", of.id))
    }

    /// Returns the present definition without Marathon's defaults, and the fields that its deployment would change.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn short_definition(&self, of: &RunSpec) -> Result<(Value, Vec<Difference>)> {
        let (stored, whole) = tokio::try_join!(self.stored(), self.definition(of))?;
        let json = stored.without_defaults(of.kind, &whole);
        let request = MarathonCall::Put(Definition { kind: of.kind, id: of.id.clone(), json: json.clone() });
        let changes = PlannedCalls::of(&stored, vec![request]).changes;
        Ok((json, changes.into_iter().flat_map(|change| change.differences).collect()))
    }

    /// Lists the versions, the newest first. Each has the present number of instances.
    ///
    /// The list ends with the first version for which `is_last` is true. Its second argument is the newest version.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn versions(
        &self,
        of: &RunSpec,
        is_last: impl Fn(&Version, &Version) -> bool,
    ) -> Result<Vec<Version>> {
        let present = self.definition(of).await?;
        let failed = || format!("could not read the versions of {}", of.id);
        let form = |json: &Value| StoredDefinitions::form_of(of.kind, json);
        let mut versions = Vec::new();
        let marathon = &self.gateway.marathon;
        let names = marathon.versions((of.kind, &of.id), soon()).await.context(failed())?;
        for version in names.into_iter().take(MAX_VERSIONS) {
            let stored =
                marathon.listed_version((of.kind, &of.id), &version, soon()).await.context(failed())?;
            let Some(mut json) = stored.map(cleaned).filter(|json| !is_placeholder(json)) else { continue };
            let number = if of.kind == DefinitionKind::Pod { "scaling" } else { "instances" };
            // A schedule has no instances, which an earlier version without a schedule needs.
            if !has_schedule(&present)
                && let Some(fields) = json.as_object_mut()
            {
                fields.insert(number.to_owned(), present[number].clone());
            }
            keep_restart_label(&mut json, &present);
            keep_pause(&mut json, &present);
            versions.push(Version { version, differences: differences(&form(&present), &form(&json)), json });
            if is_last(&versions[versions.len() - 1], &versions[0]) {
                break;
            }
        }
        Ok(versions)
    }
}

/// Returns the request that replaces the present definition, if there is one, by a definition that Marathon has stored earlier.
pub(super) fn return_to(present: Option<&Value>, earlier: Definition) -> MarathonCall {
    match present.and_then(|present| partial_update(present, &earlier.json)) {
        Some(json) if earlier.kind == DefinitionKind::App => {
            MarathonCall::Patch(Definition { json, ..earlier })
        }
        _ => MarathonCall::Put(earlier),
    }
}

/// Returns the partial update that gives an application a stored definition with `executorResources`, which a complete one drops.
///
/// Returns `None` for other definitions, and if the present one has a field that a partial update cannot remove.
fn partial_update(present: &Value, wanted: &Value) -> Option<Value> {
    let mut update = wanted.as_object().filter(|fields| fields.contains_key("executorResources"))?.clone();
    for name in
        present.as_object()?.keys().filter(|name| wanted.get(name).is_none() && *name != "resourceLimits")
    {
        let empty = match name.as_str() {
            "args" | "constraints" | "dependencies" | "fetch" | "healthChecks" | "readinessChecks" => {
                json!([])
            }
            "env" | "secrets" => json!({}),
            _ => return None,
        };
        update.insert(name.clone(), empty);
    }
    Some(update.into())
}

/// Gives a definition the present label of the last restart, so that this label is no difference.
fn keep_restart_label(json: &mut Value, present: &Value) {
    let Some(labels) =
        json.as_object_mut().and_then(|fields| fields.entry("labels").or_insert(json!({})).as_object_mut())
    else {
        return;
    };
    match &present["labels"][RESTART_LABEL] {
        Value::Null => labels.remove(RESTART_LABEL),
        time => labels.insert(RESTART_LABEL.to_owned(), time.clone()),
    };
}

#[cfg(test)]
mod tests {
    use hyper::Response;
    use mesostack_node::SshNodes;
    use remote::Identity;

    use super::*;
    use crate::scripted_http::scripted;

    const VERSIONS: [&str; 4] = [
        "2027-01-31T09:30:09.100Z",
        "2027-01-31T09:30:07.500Z",
        "2027-01-31T09:30:07.120Z",
        "2027-01-31T09:30:05.250Z",
    ];

    /// Answers as a Marathon with one application, whose command has the position of its version.
    fn page(path: &str) -> Value {
        let app =
            |position: usize| json!({ "id": "/web", "cmd": format!("serve {position}"), "instances": 1 });
        match path {
            "/mesostack/teams" => json!({ "teams": [] }),
            "/v2/info" => json!({}),
            "/v2/groups" => json!({ "id": "/" }),
            "/v2/pods" | "/v2/pods/::status" => json!([]),
            "/v2/apps" => json!({ "apps": [app(0)] }),
            "/v2/apps/web" => json!({ "app": app(0) }),
            "/v2/apps/web/versions" => json!({ "versions": VERSIONS }),
            _ => app(VERSIONS.into_iter().position(|version| path.ends_with(version)).expect(path)),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_rollback_returns_to_the_version_with_the_given_time() {
        let connect = scripted(|_, request| Response::new(page(request.uri().path()).to_string()));
        let client =
            Client::with_connection(SshNodes::new("debian", Identity::generate()), Vec::new(), connect);
        let web = client.find("web").await.unwrap();
        for (given, command) in
            [(None, "serve 1"), (Some(VERSIONS[2]), "serve 2"), (Some("2027-01-31 9:30:05"), "serve 3")]
        {
            let planned = client.plan_rollback(&web, given).await.unwrap();
            let changed = planned.changes[0].differences.iter().find(|one| one.field == "cmd").unwrap();
            assert_eq!(changed.to, Some(json!(command)));
        }
        for (given, words) in
            [("2027-01-31 9:30:07", "several versions"), ("2027-01-31 9:30:06", "has no version")]
        {
            let error = client.plan_rollback(&web, Some(given)).await.unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
