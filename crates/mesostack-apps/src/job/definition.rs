//! The part of a job that follows from its application. The scheduler's `jobs.py` makes the same part, and `job-examples.json` tests both.

use mesostack_node::JOB_FIELDS;
use serde_json::{Value, json};

/// Seconds before Marathon launches a second task, whose ticket would be refused.
const RELAUNCH_SECONDS: u32 = 3600;

pub(super) fn of_application(application: &Value, ticket_url: &str) -> Value {
    let mut job = json!({ "backoffSeconds": RELAUNCH_SECONDS, "maxLaunchDelaySeconds": RELAUNCH_SECONDS });
    for name in JOB_FIELDS.into_iter().filter(|name| !application[name].is_null()) {
        job[name] = application[name].clone();
    }
    remove_ports(&mut job);
    if let Some(Value::Array(volumes)) = job.pointer_mut("/container/volumes") {
        remove_own_volumes(volumes);
    }
    // The ticket is the last download, so that it is used only if the others have succeeded.
    match job.get_mut("uris") {
        Some(Value::Array(uris)) if !uris.is_empty() => uris.push(json!(ticket_url)),
        _ => {
            remove(&mut job, "", "uris");
            let downloads = job["fetch"].as_array().into_iter().flatten().cloned();
            job["fetch"] = downloads.chain([json!({ "uri": ticket_url, "extract": false })]).collect();
        }
    }
    job
}

fn remove_ports(job: &mut Value) {
    remove(job, "/container", "portMappings");
    remove(job, "/container/docker", "portMappings");
    let docker_network = job.pointer("/container/docker/network");
    let mut networks = job.get("networks").and_then(Value::as_array).into_iter().flatten();
    if docker_network.is_none_or(|network| network == "HOST")
        && networks.all(|network| network["mode"] == "host")
    {
        job["portDefinitions"] = json!([]);
    }
}

/// Removes a field of the object at a JSON pointer.
fn remove(job: &mut Value, pointer: &str, field: &str) {
    if let Some(Value::Object(fields)) = job.pointer_mut(pointer) {
        fields.remove(field);
    }
}

/// Removes the persistent and external volumes, and the volumes that give these another path.
fn remove_own_volumes(volumes: &mut Vec<Value>) {
    let is_own = |volume: &mut Value| volume.get("persistent").is_some() || volume.get("external").is_some();
    let own = volumes.extract_if(.., is_own).collect::<Vec<_>>();
    volumes.retain(|volume| {
        let first_folder = volume["hostPath"].as_str().and_then(|path| path.split('/').next());
        !first_folder.is_some_and(|folder| own.iter().any(|one| one["containerPath"] == folder))
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_example_gives_the_same_job_as_in_the_scheduler() {
        let examples = include_str!("../../../mesostack-node/python/tests/job-examples.json");
        let examples = serde_json::from_str::<Value>(examples).unwrap();
        assert_eq!(examples["fields"], json!(JOB_FIELDS));
        for example in examples["examples"].as_array().unwrap() {
            let mut wanted = example["job"].clone();
            wanted["backoffSeconds"] = json!(3600);
            wanted["maxLaunchDelaySeconds"] = json!(3600);
            assert_eq!(of_application(&example["application"], "TICKET"), wanted, "{}", example["about"]);
        }
    }
}
