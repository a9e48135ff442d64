//! `mesostack apps`: lists Marathon's applications and pods, with their healthy instances and addresses.

use std::{collections::BTreeMap, fmt::Write, net::Ipv4Addr};

use mesos::RunSpec;
use mesostack_messages::first_few;
use mesostack_node::{
    ApplicationRoutes,
    schedules::{Schedule, is_schedule},
};
use serde::Serialize;

use super::{Opened, TIMEOUT, ingress, schedules};
use crate::cli::{run::Run, terminal::table::table, usage::exit::Exit};

/// Largest number of addresses in a row of the table.
const MAX_ADDRESSES: usize = 3;

/// An application or a pod.
#[derive(Debug, Serialize)]
pub(super) struct Application {
    pub(super) id: String,
    kind: &'static str,
    wanted: u32,
    /// Number of instances that run and pass their health checks.
    healthy: usize,
    /// Agent and first port of each of them.
    tasks: Vec<String>,
    /// Name in the zone `mesos`.
    name: Option<String>,
    urls: Vec<String>,
    remarks: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) schedule: Option<Schedule>,
    #[serde(skip)]
    pub(super) has_volumes: bool,
}

impl Application {
    fn of(spec: &RunSpec, routes: Option<&ApplicationRoutes>, public_address: Ipv4Addr) -> Self {
        let healthy = spec.instances.iter().filter(|one| one.is_ready);
        Self {
            kind: spec.kind.name(),
            wanted: spec.wanted,
            healthy: healthy.clone().count(),
            tasks: healthy.filter_map(|one| Some(format!("{}:{}", one.host, one.ports.first()?))).collect(),
            name: routes.and_then(|routes| routes.name.clone()),
            urls: routes.map(|routes| routes.urls(public_address)).unwrap_or_default(),
            remarks: routes.map(|routes| routes.remarks.clone()).unwrap_or_default(),
            id: spec.id.clone(),
            schedule: None,
            has_volumes: spec.needs.is_resident,
        }
    }
}

pub(super) async fn list(run: &Run, opened: &Opened) -> miette::Result<Exit> {
    let applications = read(run, opened, None).await?;
    run.print_answer(&applications, || text(&applications))?;
    Ok(Exit::Done)
}

/// Asks Marathon for the instances, and the ingress of a master for names and routes. With `only`, Marathon is not asked.
pub(super) async fn read(
    run: &Run,
    opened: &Opened,
    only: Option<&RunSpec>,
) -> miette::Result<Vec<Application>> {
    let deadline = run.deadline(TIMEOUT);
    let read = async {
        let specs = if let Some(one) = only { vec![one.clone()] } else { opened.client.list().await? };
        let routes = ingress::first_routes(opened, deadline).await;
        if opened.has_ingress && routes.is_none() {
            run.print_note("no master's ingress has named its routes: `mesostack status` shows why");
        }
        Ok(describe(run, opened, &specs, &routes.unwrap_or_default(), only.map(|one| one.id.as_str())).await)
    };
    run.run_cancellable(deadline, read).await
}

/// Adds their routes to applications and pods, and their runs to schedules. With `only`, it asks for the runs of that schedule alone.
pub(super) async fn describe(
    run: &Run,
    Opened { client, public_address, .. }: &Opened,
    specs: &[RunSpec],
    routes: &[ApplicationRoutes],
    only: Option<&str>,
) -> Vec<Application> {
    let mut reported = BTreeMap::new();
    if specs.iter().any(is_schedule) {
        match client.schedules(only).await {
            Ok(report) => reported.extend(report.schedules.into_iter().map(|one| (one.id.clone(), one))),
            Err(error) => run.warn(format!("the schedules are listed without their runs: {error}")),
        }
    }
    let of = |spec: &RunSpec| {
        let routes = routes.iter().find(|routes| routes.id == spec.id);
        let schedule = reported.remove(&spec.id);
        Application { schedule, ..Application::of(spec, routes, *public_address) }
    };
    specs.iter().map(of).collect()
}

/// Formats a table of the applications and pods, and a table of the schedules.
pub(super) fn text(applications: &[Application]) -> String {
    let scheduled = Vec::from_iter(applications.iter().filter_map(|one| one.schedule.as_ref()));
    let others = Vec::from_iter(applications.iter().filter(|one| one.schedule.is_none()));
    match (&others[..], &scheduled[..]) {
        ([], []) => "Marathon has no applications".to_owned(),
        (_, []) => instances_text(&others),
        ([], _) => schedules::list_text(&scheduled),
        _ => format!("{}\n\n{}", instances_text(&others), schedules::list_text(&scheduled)),
    }
}

/// Formats a table, and the remarks below it. An application without a route has its tasks' addresses.
fn instances_text(applications: &[&Application]) -> String {
    let row = |one: &Application| {
        let all = if one.urls.is_empty() { &one.tasks } else { &one.urls };
        let addresses = first_few(all, MAX_ADDRESSES);
        let name = one.name.clone().unwrap_or_else(|| "-".to_owned());
        [one.id.clone(), format!("{} of {}", one.healthy, one.wanted), name, addresses]
    };
    let mut text = table(
        ["ID", "HEALTHY", "NAME", "ADDRESSES"],
        &applications.iter().copied().map(row).collect::<Vec<_>>(),
    );
    for one in applications {
        for remark in &one.remarks {
            let _ = write!(text, "\n! {}: {remark}", one.id);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_has_the_routes_or_else_the_first_tasks() {
        let application = |id: &str, urls: &[&str], remarks: &[&str]| Application {
            id: id.to_owned(),
            kind: "application",
            wanted: 5,
            healthy: 4,
            tasks: (1..=4).map(|number| format!("a:{number}")).collect(),
            name: urls.first().map(|_| "web.marathon.mesos".to_owned()),
            urls: urls.iter().map(ToString::to_string).collect(),
            remarks: remarks.iter().map(ToString::to_string).collect(),
            schedule: None,
            has_volumes: false,
        };
        assert_eq!(
            text(&[application("/db", &[], &["a remark"]), application("/web", &["http://a.example/"], &[])]),
            "ID    HEALTHY  NAME                ADDRESSES\n\
             /db   4 of 5   -                   a:1, a:2, a:3 and 1 more\n\
             /web  4 of 5   web.marathon.mesos  http://a.example/\n\
             ! /db: a remark"
        );
    }
}
