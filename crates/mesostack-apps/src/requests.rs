//! The requests of a planned change to Marathon, and the checks before the first of them is sent.

use std::collections::BTreeSet;

use mesos::{ChangeReply, Conflict, DefinitionKind, StoredDefinitions, WayOut};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{marathon_definition::cleaned, one_line};
use miette::Result;
use serde_json::Value;

use super::{Action, Change, Client, Definition, Difference, PlannedCalls, Refusal, client::soon};

/// Smallest number of applications that share a request. The log of changes names the ids only of single requests.
const MIN_LIST: usize = 10;

#[derive(Debug)]
pub(super) enum MarathonCall {
    Put(Definition),
    /// A partial update that has all fields of an application.
    Patch(Definition),
    Scale {
        kind: DefinitionKind,
        id: String,
        instances: u32,
    },
    Restart(String),
    Delete {
        kind: DefinitionKind,
        id: String,
    },
}

impl MarathonCall {
    fn id(&self) -> &str {
        match self {
            Self::Put(Definition { id, .. }) | Self::Patch(Definition { id, .. }) => id,
            Self::Scale { id, .. } | Self::Restart(id) | Self::Delete { id, .. } => id,
        }
    }

    /// Returns the definition, if this request replaces one of these applications.
    fn definition_among(&self, ids: &BTreeSet<&str>) -> Option<&Value> {
        match self {
            Self::Put(Definition { kind: DefinitionKind::App, id, json }) if ids.contains(id.as_str()) => {
                Some(json)
            }
            _ => None,
        }
    }
}

impl PlannedCalls {
    /// Lists the applications that have no instances before and after the requests. Their deployments end at once.
    ///
    /// Only these can share a deployment. One failing task would otherwise lock all its applications, and the correction with
    /// `--force` would leave others with tasks of their earlier definitions.
    fn without_instances(&self) -> BTreeSet<&str> {
        let has_none = |change: &&Change| {
            let after = self.after.get(DefinitionKind::App, &change.id);
            after.is_some_and(|form| form["instances"] == 0)
                && !change.differences.iter().any(Difference::is_of_instances)
        };
        self.changes.iter().filter(has_none).map(|change| change.id.as_str()).collect()
    }
}

impl Client {
    /// Finds the reasons for which Marathon would refuse a request, or no agent could run a task. Changes nothing.
    ///
    /// # Errors
    /// The first such reason, or Marathon does not answer.
    pub async fn check(&self, planned: &PlannedCalls, force: bool) -> Result<()> {
        let groups = planned.definitions.iter().filter(|one| one.kind == DefinitionKind::Group);
        let members =
            groups.flat_map(Definition::members).map(|member| without_group(member, &planned.after));
        let all = members.chain(planned.definitions.iter().cloned()).collect::<Vec<_>>();
        for kind in [DefinitionKind::App, DefinitionKind::Pod, DefinitionKind::Group] {
            let (ids, json): (Vec<_>, Vec<Value>) =
                all.iter().filter(|one| one.kind == kind).map(|one| (&one.id, one.json.clone())).unzip();
            let refused = self.gateway.marathon.validate(kind, &json, soon()).await;
            if let Some((at, reason)) = refused.context("could not let Marathon check the definitions")? {
                return Err(Refusal::new(ids[at], &reason).into());
            }
        }
        let stands = |conflict: &&Conflict| match conflict.way_out {
            Some(WayOut::Force) => !force,
            Some(WayOut::NewReservation) => false,
            None => true,
        };
        if let Some(conflict) = planned.conflicts.iter().find(stands) {
            return Err(Refusal::new(&conflict.id, &one_line(&conflict.reason)).into());
        }
        self.check_room_for_new_tasks(planned).await?;
        self.check_agents(planned).await?;
        self.ids_to_force(&planned.changes, force).await.map(drop)
    }

    async fn ids_to_force(&self, changes: &[Change], force: bool) -> Result<Vec<String>> {
        let deployments = self.gateway.marathon.locked_by_deployment(soon()).await;
        Ok(ids_to_force(changes, deployments.context("could not list the deployments")?, force)?)
    }

    /// Sends the requests that change something, in their order. `force` cancels the deployments that lock their applications.
    /// The changes with a new reservation have to be finished before.
    ///
    /// # Errors
    /// An application is locked, or Marathon refuses a request. Earlier requests keep their effect.
    pub async fn send(&self, planned: &PlannedCalls, force: bool) -> Result<()> {
        let changes = Vec::from_iter(planned.changes.iter().filter(|change| change.needs_request()).cloned());
        let forced = self.ids_to_force(&changes, force).await?;
        let has_effect =
            |request: &&MarathonCall| changes.iter().any(|change| is_within(&change.id, request.id()));
        let requests = Vec::from_iter(planned.requests.iter().filter(has_effect));
        let mut idle = planned.without_instances();
        idle.retain(|id| forced.iter().all(|locked| locked != id));
        let is_idle = |request: &MarathonCall| request.definition_among(&idle).is_some();
        let mut sent = 0;
        for neighbours in requests.chunk_by(|one, next| is_idle(one) && is_idle(next)) {
            if neighbours.len() >= MIN_LIST {
                let list = neighbours
                    .iter()
                    .filter_map(|request| request.definition_among(&idle))
                    .cloned()
                    .collect();
                let reply = self.gateway.marathon.put_apps(list, soon()).await;
                // After a refusal, the single requests show which application is the cause.
                if !is_refusal(&reply) {
                    let ids =
                        format!("{} and {} other applications", neighbours[0].id(), neighbours.len() - 1);
                    check_reply(&ids, reply, sent)?;
                    sent += neighbours.len();
                    continue;
                }
            }
            for request in neighbours {
                let force = force || forced.iter().any(|locked| is_within(locked, request.id()));
                check_reply(request.id(), self.send_one(planned, request, force).await, sent)?;
                sent += 1;
            }
        }
        Ok(())
    }

    async fn send_one(
        &self,
        planned: &PlannedCalls,
        request: &MarathonCall,
        force: bool,
    ) -> Result<ChangeReply, mesos::Error> {
        let marathon = &self.gateway.marathon;
        let id = request.id();
        let is_new = || planned.changes.iter().any(|one| one.id == id && one.action == Action::Create);
        match request {
            MarathonCall::Put(Definition { kind: kind @ DefinitionKind::Pod, json, .. }) if is_new() => {
                marathon.create(*kind, json, soon()).await
            }
            MarathonCall::Put(Definition { kind, json, .. }) => {
                marathon.put((*kind, id), json, force, soon()).await
            }
            MarathonCall::Patch(Definition { json, .. }) => marathon.patch(id, json, force, soon()).await,
            MarathonCall::Scale { kind, instances, .. } => {
                marathon.scale((*kind, id), *instances, force, soon()).await
            }
            MarathonCall::Restart(_) => marathon.restart(id, force, soon()).await,
            MarathonCall::Delete { kind, .. } => marathon.delete((*kind, id), force, soon()).await,
        }
    }
}

/// Returns true if Marathon has certainly stored nothing of a request.
fn is_refusal(reply: &Result<ChangeReply, mesos::Error>) -> bool {
    match reply {
        Ok(reply) => !matches!(reply, ChangeReply::Accepted),
        Err(error) => error.refusal().is_some(),
    }
}

/// Turns Marathon's refusal of a request into an error. `sent` is the number of earlier requests.
fn check_reply(id: &str, reply: Result<ChangeReply, mesos::Error>, sent: usize) -> Result<(), UserError> {
    let earlier = if sent == 0 { "" } else { "; the definitions before it have been sent" };
    let error = match reply {
        Ok(ChangeReply::Accepted) => return Ok(()),
        Ok(ChangeReply::Busy { reason }) if is_locked_by_deployment(&reason) => locked(id),
        Ok(ChangeReply::Busy { reason }) => UserError::new(
            format!("Marathon is too busy for {id}: {}", one_line(&reason)),
            format!("run the command again later{earlier}"),
        ),
        Ok(ChangeReply::Exists) => UserError::new(
            format!("something else has the id {id}"),
            format!("remove that first, or choose another id{earlier}"),
        ),
        Err(ref error) if let Some(text) = error.refusal() => UserError::new(
            format!("Marathon refuses {id}: {text}"),
            format!("correct the definition{earlier}"),
        ),
        Err(error) => {
            UserError::new(format!("Marathon has not confirmed the change of {id}"), "run the command again")
                .caused_by(error)
        }
    };
    Err(error)
}

/// Returns true if Marathon's reason for being busy is a deployment of the same application.
fn is_locked_by_deployment(reason: &str) -> bool {
    reason.contains("locked")
}

/// Makes a member of a group's definition valid by itself. The dry run of the group checks the fields that this changes.
fn without_group(mut member: Definition, after: &StoredDefinitions) -> Definition {
    member.json["role"] = after.get(member.kind, &member.id).map(|form| form["role"].clone()).into();
    member.json["dependencies"].take();
    member.json["residency"].take();
    Definition { json: cleaned(member.json), ..member }
}

/// Returns the ids that running deployments lock, and whose requests may cancel those deployments.
///
/// Without `force`, a deployment is cancelled only if the plan removes everything that the deployment changes.
fn ids_to_force(
    changes: &[Change],
    deployments: Vec<Vec<String>>,
    force: bool,
) -> Result<Vec<String>, UserError> {
    let change_of = |id: &String| changes.iter().find(|one| one.id == *id && one.has_effect());
    let mut forced = Vec::new();
    for ids in deployments {
        let Some(change) = ids.iter().find_map(change_of) else { continue };
        if !force && !ids.iter().all(|id| change_of(id).is_some_and(Change::is_removal)) {
            return Err(locked(&change.id));
        }
        forced.extend(ids);
    }
    Ok(forced)
}

fn locked(id: &str) -> UserError {
    let help = "Marathon allows one deployment at a time for each application: wait for its end, or add --force to cancel it. \
                `mesostack status` shows why a deployment does not end";
    UserError::new(format!("{id} is locked by a deployment that has not ended"), help)
}

/// Returns true if an id is the other id, or lies in the group with the other id.
pub(super) fn is_within(id: &str, other: &str) -> bool {
    id.strip_prefix(other.trim_end_matches('/')).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use hyper::{Method, Response};
    use mesostack_node::SshNodes;
    use remote::Identity;
    use serde_json::json;

    use super::*;
    use crate::scripted_http::scripted;

    /// Deploys applications with these numbers of instances, of which `/0` has one instance before.
    /// Returns the number of applications in each request, or the error. Marathon answers a list with this status.
    async fn sizes_of_requests(instances: &[u32], of_list: u16) -> Result<Vec<usize>> {
        let sizes = Arc::new(Mutex::new(Vec::new()));
        let noted = Arc::clone(&sizes);
        let connect = scripted(move |_, request| {
            if request.method() == Method::PUT {
                assert_eq!(request.uri().query(), Some("partialUpdate=false"));
                let body = serde_json::from_slice::<Value>(request.body()).unwrap();
                noted.lock().unwrap().push(body.as_array().map_or(1, Vec::len));
                if body.is_array() {
                    return Response::builder().status(of_list).body(String::new()).unwrap();
                }
            }
            Response::new("[]".to_owned())
        });
        let client =
            Client::with_connection(SshNodes::new("debian", Identity::generate()), Vec::new(), connect);
        let mut stored = StoredDefinitions::default();
        stored.put(DefinitionKind::App, &json!({ "id": "/0", "cmd": "serve", "instances": 1 }));
        let requests = instances.iter().enumerate().map(|(at, instances)| {
            let id = format!("/{at}");
            let json = json!({ "id": id, "cmd": "serve", "instances": instances });
            MarathonCall::Put(Definition { kind: DefinitionKind::App, id, json })
        });
        client.send(&PlannedCalls::of(&stored, requests.collect()), false).await?;
        Ok(sizes.lock().unwrap().clone())
    }

    #[tokio::test(start_paused = true)]
    async fn only_many_neighbours_without_tasks_share_a_request() {
        assert_eq!(sizes_of_requests(&[0; 100], 200).await.unwrap(), [1, 99], "the first one stops a task");
        assert_eq!(sizes_of_requests(&[2; 12], 200).await.unwrap(), [1; 12]);
        let mixed = [&[1][..], &[0; 10], &[1], &[0; 3]].concat();
        assert_eq!(
            sizes_of_requests(&mixed, 200).await.unwrap(),
            [10, 1, 1, 1, 1],
            "the first one is unchanged"
        );
        assert_eq!(sizes_of_requests(&mixed, 422).await.unwrap(), [&[10][..], &[1; 14]].concat());
    }

    #[tokio::test(start_paused = true)]
    async fn a_list_that_marathon_may_have_stored_is_not_sent_again() {
        let error = sizes_of_requests(&[0; 12], 504).await.unwrap_err();
        assert_eq!(
            error.to_string(),
            "Marathon has not confirmed the change of /1 and 10 other applications"
        );
    }

    #[test]
    fn a_removal_cancels_a_deployment_only_if_nothing_else_belongs_to_that_deployment() {
        let change = |id, action| Change::new(DefinitionKind::App, id, action);
        let changes = [
            change("/a", Action::Remove),
            change("/b", Action::Remove),
            change("/c", Action::Change),
            change("/d", Action::None),
        ];
        let forced = |ids: &[&str], force| {
            let deployment = ids.iter().map(|id| (*id).to_owned()).collect();
            ids_to_force(&changes, vec![deployment], force)
                .map(|ids| ids.concat())
                .map_err(|error| error.to_string())
        };
        assert_eq!(forced(&["/a"], false).unwrap(), "/a");
        assert_eq!(forced(&["/a", "/b"], false).unwrap(), "/a/b");
        assert_eq!(forced(&["/d", "/other"], false).unwrap(), "");
        for ids in [&["/a", "/other"][..], &["/a", "/d"], &["/c"]] {
            assert!(forced(ids, false).unwrap_err().contains("is locked"), "{ids:?}");
            assert_eq!(forced(ids, true).unwrap(), ids.concat());
        }
    }

    #[test]
    fn an_id_lies_within_itself_and_its_groups() {
        assert_eq!(
            ["/", "/shop", "/shop/web", "/sho", "/shop/web/a"].map(|other| is_within("/shop/web", other)),
            [true, true, true, false, false]
        );
    }
}
