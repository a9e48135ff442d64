//! Instances that wait for their role's quota. Mesos makes smaller offers then, so Marathon reports a lack of resources on the agents.

use tokio::time::Instant;

use super::problem::{ApplicationCause, ApplicationProblem};
use crate::{
    placement::{Room, Rules, role_of},
    ssh::clients::Gateway,
};

/// Replaces Marathon's reasons where a quota is the cause. The reasons stay if the login may not read the quotas.
pub async fn explain_quotas(gateway: &Gateway, problems: &mut [ApplicationProblem], deadline: Instant) {
    if !problems.iter().any(|problem| problem.cause.lacks_room()) {
        return;
    }
    let quotas = gateway.master.quotas(deadline).await.ok().and_then(mesos::Reply::leading);
    let Some(quotas) = quotas.filter(|quotas| !quotas.is_empty()) else { return };
    let Ok(run_specs) = gateway.marathon.run_specs(deadline).await else { return };
    // A limit does not depend on the agents.
    let room = Room::new(&[], Rules::without_file(&quotas), |_| true);
    for problem in problems.iter_mut().filter(|problem| problem.cause.lacks_room()) {
        if let Some(spec) = run_specs.iter().find(|spec| spec.id == problem.id)
            && room.exceeds_quota(&room.request(spec))
        {
            problem.cause = ApplicationCause::ExceedsQuota(role_of(spec).to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hyper::Response;
    use serde_json::json;

    use super::*;
    use crate::scripted_http::scripted;

    /// Returns the cause for an application of 1.5 processors, of which one instance runs.
    async fn cause(limit: f64, status: u16) -> String {
        let gateway = Gateway::new(scripted(move |_, request| {
            let quota = json!({ "limit": { "cpus": limit }, "consumed": { "cpus": 1.5 } });
            let body = match request.uri().path() {
                "/roles" => json!({ "roles": [{ "name": "shop", "quota": quota }] }),
                "/v2/apps" => json!({ "apps": [{ "id": "/web", "role": "shop", "cpus": 1.5, "mem": 64 }] }),
                _ => json!([]),
            };
            Response::builder().status(status).body(body.to_string()).unwrap()
        }));
        let mut problems = [ApplicationProblem {
            kind: mesos::DefinitionKind::App,
            id: "/web".to_owned(),
            running: 1,
            healthy: 1,
            wanted: 3,
            cause: ApplicationCause::NoFittingOffer(vec![("InsufficientCpus".to_owned(), 3)]),
        }];
        explain_quotas(&gateway, &mut problems, Instant::now() + Duration::from_secs(5)).await;
        problems[0].cause.to_string()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_known_and_exceeded_quota_replaces_marathons_reason() {
        assert_eq!(cause(1.6, 200).await, "another instance would exceed the quota of the role shop");
        assert_eq!(cause(3.0, 200).await, "no offer fits: too few cpus on 3 agents");
        assert_eq!(cause(1.6, 403).await, "no offer fits: too few cpus on 3 agents");
    }
}
