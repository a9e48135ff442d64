//! The problems and remarks that follow from the masters' reports on their ingress.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::problem::{Problem, cause::Cause};
use crate::{
    actions::ingress::report::{Certificate, IngressReport, Tls, is_name_server},
    data::one_line::one_line,
};

/// Largest number of remarks about applications in a status.
const MAX_REMARKS: usize = 10;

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
    use std::{net::Ipv4Addr, path::Path, process::Command};

    use super::*;
    use crate::actions::ingress::report::ApplicationRoutes;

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
                "the ingress' certificate for the cluster's address has expired",
                "the ingress' certificate for a.example expires within 3 days",
                "the ingress' certificate for b.example expires within a day",
                "the order of a certificate for c.example fails: no answer",
            ]
        );
    }
}
