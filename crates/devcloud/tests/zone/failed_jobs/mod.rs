//! The job of each command, with the fault `fail` and then without a fault. `calls.txt` has the calls.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use devcloud::faults::{Faults, JobFault, When};
use serde_json::Value;

use crate::kit::{self, Caller, World, text};

/// File with the calls. It is read at run time, so an update needs no rebuild.
const CALLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/zone/failed_jobs/calls.txt");

/// The state of a run through `calls.txt`.
struct Script {
    world: World,
    admin: Caller,
    variables: BTreeMap<String, String>,
    /// The list calls whose answers a failed job must not change.
    watched: Vec<String>,
}

impl Script {
    /// Makes a call. Returns its answer, or the last answer about its job.
    async fn call(&self, line: &str) -> Value {
        let mut words = line.split(' ');
        let command = words.next().expect("a command");
        let parameters = words.map(|word| {
            let (name, value) = word.split_once('=').expect(line);
            (name, self.variables.get(value).map_or(value, String::as_str))
        });
        let answer = kit::inside(&self.admin.ask(command, &parameters.collect::<Vec<_>>()).await);
        match answer["jobid"].as_str() {
            Some(job) => self.admin.wait(job).await,
            None => answer,
        }
    }

    async fn check_fault(&self, line: &str) {
        let mut before = Vec::new();
        for list in &self.watched {
            before.push(self.call(list).await);
        }
        self.world.zone.set_faults(&Faults::seeded(1).job(
            "*",
            When::nth(1),
            JobFault::fail(533, "injected"),
        ));
        assert_eq!(self.call(line).await["jobresult"]["errortext"], "injected", "{line}");
        for (list, before) in self.watched.iter().zip(before) {
            assert_eq!(self.call(list).await, before, "`{line}` has changed `{list}`");
        }
    }

    async fn run(&self, line: &str) -> Value {
        let answer = self.call(line).await;
        let result = answer.get("jobresult").unwrap_or(&answer);
        assert!(result.get("errortext").is_none(), "{line}: {result}");
        result.clone()
    }
}

#[tokio::test(start_paused = true)]
async fn no_failed_job_does_its_work() {
    let world = kit::two_accounts().await;
    let variables = BTreeMap::from([("$key".to_owned(), kit::PUBLIC_KEY.to_owned())]);
    let mut script = Script { admin: world.admin(), world, variables, watched: Vec::new() };
    let commands = script.run("listApis").await;
    let jobs = commands["api"].as_array().expect("commands").iter().filter(|one| one["isasync"] == true);
    let mut untried = jobs.map(|one| text(&one["name"])).collect::<BTreeSet<_>>();
    let mut last = Value::Null;
    let calls = std::fs::read_to_string(CALLS).expect("the calls");
    for line in calls.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (action, rest) = line.split_once(' ').expect(line);
        match action {
            "run" => last = script.run(rest).await,
            "both" => {
                script.check_fault(rest).await;
                last = script.run(rest).await;
            }
            "fail" => script.check_fault(rest).await,
            "watch" => {
                script.run(rest).await;
                script.watched.push(rest.to_owned());
            }
            "wait" => tokio::time::sleep(Duration::from_secs(rest.parse().expect(line))).await,
            "omit" => {}
            name => {
                let value = last.pointer(rest).unwrap_or_else(|| panic!("{line}: {last}"));
                script.variables.insert(name.to_owned(), text(value));
            }
        }
        if action != "run" {
            untried.remove(rest.split(' ').next().expect(line));
        }
    }
    assert!(untried.is_empty(), "add these commands to calls.txt: {untried:?}");
}
