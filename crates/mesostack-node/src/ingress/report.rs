//! The follower's report of a master's routes and names.

use std::{collections::BTreeMap, net::Ipv4Addr};

use jiff::Timestamp;
use serde::Deserialize;

use super::{
    NAMES,
    units::{FOLLOWER, HAPROXY},
};
use crate::{Cause, Problem, one_line};

/// Largest number of remarks about applications in a status.
const MAX_REMARKS: usize = 10;
/// Name of the masters for clients of internal routes.
const INTERNAL_NAME: &str = "marathon-lb-internal.marathon.mesos";

/// State of a master's ingress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IngressReport {
    node: String,
    /// Services that do not run.
    stopped: Vec<String>,
    applications: Option<Vec<ApplicationRoutes>>,
    tls: Option<Tls>,
}

/// The certificates that a master serves, and the reason for each name whose order fails. Earlier followers report neither.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
struct Tls {
    certificates: Vec<Certificate>,
    failed_orders: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Certificate {
    /// The host name of an ordered certificate, the number of one in mesostack.toml, or 000 for that of the cluster's authority.
    file: String,
    /// The first host name, or nothing.
    name: String,
    /// Unix times.
    ends: i64,
    warns_from: i64,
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
    pub(super) fn parse(node: String, output: &str) -> Self {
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
fn is_name_server(service: &str) -> bool {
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

/// Lists the certificates that a master serves and that expire soon, and the names whose orders fail. Each is listed once.
pub fn certificate_problems(reports: &[IngressReport], now: Timestamp) -> Vec<Problem> {
    let mut causes = BTreeMap::new();
    for Tls { certificates, failed_orders } in reports.iter().filter_map(|report| report.tls.as_ref()) {
        for Certificate { file, name, ends, .. } in
            certificates.iter().filter(|one| one.warns_from <= now.as_second())
        {
            let name = one_line(name);
            let seconds_left = ends.saturating_sub(now.as_second());
            causes.insert(
                (0, file),
                Cause::IngressCertificateExpires { name, number: file.parse().ok(), seconds_left },
            );
        }
        for (name, reason) in failed_orders {
            causes.insert((1, name), Cause::OrderFails { name: one_line(name), reason: one_line(reason) });
        }
    }
    causes.into_values().map(|cause| Problem { node: None, cause }).collect()
}

/// Lists what is wrong with the masters' ingress, and then the first remarks about applications.
pub fn ingress_remarks(reports: &[IngressReport]) -> Vec<String> {
    let of_masters = reports.iter().filter_map(|IngressReport { node, stopped, applications, .. }| {
        let logs = format!("`mesostack logs {node} --service ingress` shows why");
        match (stopped.as_slice(), applications) {
            ([], Some(_)) => None,
            ([], None) => Some(format!("the ingress of {node} has not read Marathon yet: {logs}")),
            ([only], _) if is_name_server(only) => Some(format!(
                "{node} serves no names of applications: they need an image that was built with [ingress], and `mesostack upgrade`"
            )),
            _ => Some(format!("the ingress of {node} does not run: `mesostack plan` shows whether it is set up, and {logs}")),
        }
    });
    let applications = reports.iter().find_map(IngressReport::applications).unwrap_or_default();
    let remarks =
        applications.iter().flat_map(|one| one.remarks.iter().map(|remark| format!("{}: {remark}", one.id)));
    let mut remarks = remarks.map(|remark| one_line(&remark)).collect::<Vec<_>>();
    if remarks.len() > MAX_REMARKS {
        let others = remarks.split_off(MAX_REMARKS).len();
        remarks.push(format!("{others} more remarks about routes; `mesostack apps` lists all"));
    }
    of_masters.chain(remarks).collect()
}

#[cfg(test)]
mod tests {
    use std::{path::Path, process::Command};

    use super::*;

    /// Returns the follower's report about a web server, a database and this many applications with an unsupported label.
    fn report(stopped: &str, unsupported: usize) -> IngressReport {
        let program = format!(
            "import json\nfrom definitions import *\nfrom mesostack_node.follower import report, table, workloads\n\
             apps = [application('/web', labels(VHOST='a.example', PATH='/x', REDIRECT_TO_HTTPS='true'), [])]\n\
             apps += [application('/shop/db', labels(PORT='10000'), [])]\n\
             apps += [application(f'/z{{n}}', labels(VHOST=f'z{{n}}', BACKEND_HEAD=''), []) for n in range({unsupported})]\n\
             entries, _ = table.build(map(workloads.of_application, apps), settings(certificates='c'), table.Memory(), {{}}, ())\n\
             print(json.dumps(report.document(entries, ())))"
        );
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let mut python = Command::new("python3");
        python.env("PYTHONPATH", root.join("python")).current_dir(root.join("python/tests"));
        let output = python.args(["-B", "-c", &program]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        IngressReport::parse(
            "master-1".into(),
            &format!("{stopped}\n{}", String::from_utf8_lossy(&output.stdout)),
        )
    }

    #[test]
    fn the_followers_report_has_names_and_urls() {
        let report = report("", 0);
        let [database, web] = report.applications().unwrap() else { panic!("{report:?}") };
        let address = Ipv4Addr::new(192, 0, 2, 1);
        assert_eq!(database.name.as_deref(), Some("db-shop.marathon.mesos"));
        assert_eq!(
            [database.urls(address), web.urls(address)],
            [["tcp://192.0.2.1:10000"], ["https://a.example/x"]]
        );
        assert_eq!(ingress_remarks(&[report]), [""; 0]);
    }

    #[test]
    fn internal_routes_have_addresses_inside_the_cluster() {
        let urls = |more: &str| {
            let route = format!(
                r#"{{"locations": ["a.example/"], "redirects": false, "port": 10001, "is_http": true{more}}}"#
            );
            let text = format!(r#"{{"id": "/a", "name": null, "remarks": [], "routes": [{route}]}}"#);
            serde_json::from_str::<ApplicationRoutes>(&text).unwrap().urls(Ipv4Addr::new(192, 0, 2, 1))
        };
        assert_eq!(urls(""), ["http://a.example/", "http://192.0.2.1:10001/"]);
        assert_eq!(
            urls(r#", "is_internal": true, "is_port_internal": true"#),
            [
                "http://a.example/ (internal, at marathon-lb-internal.marathon.mesos)",
                "http://marathon-lb-internal.marathon.mesos:10001/"
            ]
        );
    }

    #[test]
    fn remarks_name_broken_masters_and_then_the_first_unsupported_labels() {
        let absent = IngressReport::parse(
            "master-2".into(),
            "mesostack-ingress mesostack-follower mesostack-names \n",
        );
        assert!(!absent.serves_routes() && report("mesostack-names ", 0).serves_routes());
        assert!(absent.is_absent() && !absent.knows_certificates() && !report("", 0).is_absent());
        let remarks = ingress_remarks(&[absent, report("mesostack-names ", 12)]);
        assert!(remarks[0].starts_with("the ingress of master-2 does not run"), "{remarks:#?}");
        assert!(remarks[1].starts_with("master-1 serves no names"), "{remarks:#?}");
        assert_eq!(remarks[2], "/z0: the label \"HAPROXY_0_BACKEND_HEAD\" is not supported");
        assert_eq!(remarks[12..], ["2 more remarks about routes; `mesostack apps` lists all"]);
    }

    #[test]
    fn a_certificate_is_named_once_from_the_time_of_its_warning() {
        let one = |file, name, ends| serde_json::json!({ "file": file, "name": name, "ends": ends, "warns_from": 100 });
        let certificates =
            [one("000", "", 50), one("002", "a.example", 200_000), one("b.example", "b.example", 900)];
        let document = serde_json::json!({ "certificates": certificates, "failed_orders": { "c.example": "no\nanswer" } });
        let reports = ["master-1", "master-2"]
            .map(|node| IngressReport::parse(node.to_owned(), &format!("\n{document}")));
        let at = |second| certificate_problems(&reports, Timestamp::from_second(second).unwrap());
        let outdated =
            IngressReport::parse("master-3".to_owned(), &format!("mesostack-follower \n{document}"));
        assert!(reports[0].knows_certificates() && !outdated.knows_certificates());
        assert_eq!(at(99).len(), 1);
        assert_eq!(
            at(100).iter().map(ToString::to_string).collect::<Vec<_>>(),
            [
                "the ingress' certificate for the public address has expired",
                "the ingress' certificate for a.example expires within 3 days",
                "the ingress' certificate for b.example expires within a day",
                "the order of a certificate for c.example fails: no answer",
            ]
        );
    }
}
