//! The follower's report of a master's routes and names.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use mesos::RunSpec;
use serde::Deserialize;

use crate::services::ingress::units::{FOLLOWER, HAPROXY, NAMES};

/// Name of the masters for clients of internal routes.
const INTERNAL_NAME: &str = "marathon-lb-internal.marathon.mesos";

/// State of a master's ingress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IngressReport {
    pub(crate) node: String,
    /// Services that do not run.
    pub(crate) stopped: Vec<String>,
    pub(crate) applications: Option<Vec<ApplicationRoutes>>,
    pub(crate) tls: Option<Tls>,
}

/// The certificates that a master serves, and the reason for each name whose order fails. Earlier followers report neither.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct Tls {
    pub(crate) certificates: Vec<Certificate>,
    pub(crate) failed_orders: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Certificate {
    /// The host name of an ordered certificate, the number of one in mesostack.toml, or 000 for that of the cluster's authority.
    pub(crate) file: String,
    /// The first host name, or nothing.
    pub(crate) name: String,
    /// Unix times.
    pub(crate) ends: i64,
    pub(crate) warns_from: i64,
}

/// The name and the routes of an application or a pod.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ApplicationRoutes {
    pub id: String,
    /// Name in the zone `mesos`.
    pub name: Option<String>,
    /// Labels without an effect, and routes that it does not get.
    pub remarks: Vec<String>,
    /// The remarks about public ports that bypass a path or a redirect. Earlier followers lack this field.
    #[serde(default)]
    pub bypasses: Vec<String>,
    routes: Vec<Route>,
    /// Time of the definition's last change. Earlier followers lack this field and the next one.
    version: Option<String>,
    /// Ids of the tasks or instances that the ingress takes for healthy.
    tasks: Option<BTreeSet<String>>,
    #[serde(default)]
    healthy: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Route {
    /// Host names, each followed by a path.
    locations: Vec<String>,
    redirects: bool,
    port: Option<u16>,
    is_http: bool,
    /// True if the host names are served inside the cluster only. Earlier followers lack this field and the next one.
    #[serde(default)]
    is_internal: bool,
    #[serde(default)]
    is_port_internal: bool,
}

impl IngressReport {
    /// Parses the output of `read-report.sh`.
    pub(crate) fn parse(node: String, output: &str) -> Self {
        let (stopped, document) = output.split_once('\n').unwrap_or_default();
        let document = serde_json::from_str::<serde_json::Value>(document).unwrap_or_default();
        let applications = Vec::<ApplicationRoutes>::deserialize(&document["applications"]).ok();
        let tls = Tls::deserialize(&document).ok();
        Self { node, stopped: stopped.split_whitespace().map(str::to_owned).collect(), applications, tls }
    }

    /// Returns true if HAProxy and the follower run, and Marathon was read.
    pub(crate) fn serves_routes(&self) -> bool {
        self.applications.is_some() && self.stopped.iter().all(|service| is_name_server(service))
    }

    /// Returns the master's name.
    pub fn node(&self) -> &str {
        &self.node
    }

    /// Returns true if the master has no ingress: its services do not run, and have left no report.
    pub fn is_absent(&self) -> bool {
        self.is_stopped(HAPROXY) && self.is_stopped(FOLLOWER) && self.applications.is_none()
    }

    /// Returns true if a running follower has reported the certificates.
    pub fn knows_certificates(&self) -> bool {
        self.tls.is_some() && !self.is_stopped(FOLLOWER)
    }

    fn is_stopped(&self, unit: &str) -> bool {
        self.stopped.iter().any(|service| unit.strip_suffix(".service") == Some(service))
    }

    /// Returns the applications and pods. Returns `None` if the follower has not read Marathon yet.
    pub fn applications(&self) -> Option<&[ApplicationRoutes]> {
        self.applications.as_deref()
    }
}

/// Returns true for the service that does not run on a master whose image has no NSD.
pub(crate) fn is_name_server(service: &str) -> bool {
    NAMES.strip_suffix(".service") == Some(service)
}

impl ApplicationRoutes {
    /// Lists the URLs under which the application is reached. Those of internal routes name the masters' address inside the cluster.
    pub fn urls(&self, public_address: Ipv4Addr) -> Vec<String> {
        let mut urls = Vec::new();
        for Route { locations, redirects, port, is_http, is_internal, is_port_internal } in &self.routes {
            let scheme = if *redirects { "https" } else { "http" };
            let place = if *is_internal { format!(" (internal, at {INTERNAL_NAME})") } else { String::new() };
            urls.extend(locations.iter().map(|location| format!("{scheme}://{location}{place}")));
            let host = if *is_port_internal { INTERNAL_NAME.to_owned() } else { public_address.to_string() };
            urls.extend(port.map(|port| {
                if *is_http { format!("http://{host}:{port}/") } else { format!("tcp://{host}:{port}") }
            }));
        }
        urls
    }
}

/// Returns the applications and pods of a master whose HAProxy and follower run.
pub fn served_routes(report: &IngressReport) -> Option<&[ApplicationRoutes]> {
    report.applications().filter(|_| report.serves_routes())
}

/// Returns true if the ingress has Marathon's definition, and serves each healthy instance and no instance that has ended.
pub fn routes_are_current(routes: &ApplicationRoutes, spec: &RunSpec) -> bool {
    // A pod's instance with a persistent volume keeps its id when the definition changes.
    if routes.version.as_ref().is_some_and(|version| version.parse().ok() != spec.changed_at) {
        return false;
    }
    let mut healthy = spec.instances.iter().filter(|one| one.is_ready);
    let Some(served) = &routes.tasks else { return routes.healthy == healthy.count() };
    // After a change of Marathon's leader, the ingress keeps the tasks that have no new result of their health checks yet.
    let running = spec.instances.iter().filter(|one| one.is_ready || one.is_active);
    let running = BTreeSet::from_iter(running.map(|one| &one.id));
    healthy.all(|one| served.contains(&one.id)) && served.iter().all(|id| running.contains(id))
}

#[cfg(test)]
mod tests {
    use mesos::{DefinitionKind, Instance};
    use serde_json::{Value, json};

    use super::*;

    /// Compares these fields of a report with an application that has a healthy, a starting and an ended task.
    fn is_current(fields: Value) -> bool {
        let instance = |id: &str, is_ready, is_active| Instance {
            id: id.to_owned(),
            is_ready,
            is_active,
            ..Instance::default()
        };
        let spec = RunSpec {
            kind: DefinitionKind::App,
            id: "/web".to_owned(),
            labels: BTreeMap::new(),
            wanted: 2,
            instances: vec![
                instance("healthy", true, true),
                instance("starting", false, true),
                instance("ended", false, false),
            ],
            is_deploying: false,
            changed_at: "2027-01-05T10:00:00.500Z".parse().ok(),
            last_failure: None,
            versions: Default::default(),
            needs: Default::default(),
        };
        let mut report = fields;
        report["id"] = json!("/web");
        report["remarks"] = json!([]);
        report["routes"] = json!([]);
        routes_are_current(&ApplicationRoutes::deserialize(report).unwrap(), &spec)
    }

    #[test]
    fn current_routes_have_each_healthy_task_and_none_that_has_ended() {
        let serves = |tasks: &[&str]| is_current(json!({ "tasks": tasks, "healthy": tasks.len() }));
        assert!(serves(&["healthy"]) && serves(&["healthy", "starting"]));
        assert!(!serves(&[]) && !serves(&["replaced"]) && !serves(&["starting"]));
        assert!(!serves(&["healthy", "ended"]) && !serves(&["healthy", "replaced"]));
    }

    #[test]
    fn the_same_tasks_with_another_definition_are_not_current() {
        let has = |version| is_current(json!({ "tasks": ["healthy"], "version": version }));
        assert!(has("2027-01-05T10:00:00.500Z") && has("2027-01-05T10:00:00.5Z"));
        assert!(!has("2027-01-05T10:00:00Z"));
    }

    #[test]
    fn a_master_serves_no_routes_while_its_haproxy_or_its_follower_is_stopped() {
        let serves = |stopped: &str| {
            let output = format!("{}\n{{\"applications\": []}}", stopped.trim_end_matches(".service"));
            served_routes(&IngressReport::parse("master-1".to_owned(), &output)).is_some()
        };
        assert_eq!(["", NAMES, HAPROXY, FOLLOWER].map(serves), [true, true, false, false]);
    }

    #[test]
    fn the_report_of_an_earlier_follower_is_judged_by_its_number_of_tasks() {
        assert_eq!([0, 1, 2].map(|healthy| is_current(json!({ "healthy": healthy }))), [false, true, false]);
    }
}
