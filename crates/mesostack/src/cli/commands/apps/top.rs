//! `mesostack apps top`: the processor time and the memory that each task uses and has reserved, and the requests and the errors
//! at the ingress.

use std::collections::BTreeMap;

use mesostack_apps::{Client, TaskUsage, Traffic};
use serde::Serialize;

use super::{TIMEOUT, logs::printable, note_silent_agents};
use crate::cli::{run::Run, terminal::table::table, usage::exit::Exit};

#[derive(Serialize)]
struct Row<'a> {
    #[serde(flatten)]
    usage: &'a TaskUsage,
    /// The traffic of the task's whole application.
    #[serde(skip_serializing_if = "Option::is_none")]
    ingress: Option<&'a Traffic>,
}

pub(super) async fn top(run: &Run, client: &Client, id: Option<&str>) -> miette::Result<Exit> {
    let measuring = async {
        let of = if let Some(id) = id { Some(client.find(id).await?.id) } else { None };
        let (usage, mut traffic) = tokio::join!(client.usage(), client.traffic());
        let (mut all, silent) = usage?;
        traffic.retain(|id, _| of.as_ref().is_none_or(|of| of == id));
        all.retain(|one| of.is_none() || one.id == of);
        Ok((all, silent, traffic))
    };
    let (all, silent, traffic) = run.within(TIMEOUT, measuring).await?;
    note_silent_agents(run, &silent);
    let rows =
        all.iter().map(|usage| Row { usage, ingress: usage.id.as_ref().and_then(|id| traffic.get(id)) });
    run.print_answer(&rows.collect::<Vec<_>>(), || text(&all) + &text_of_traffic(&traffic))?;
    Ok(Exit::Done)
}

fn text(all: &[TaskUsage]) -> String {
    let unknown = || "-".to_owned();
    let cpus = |number: Option<f64>| number.map_or_else(unknown, |number| format!("{number:.2}"));
    let memory =
        |bytes: Option<u64>| bytes.map_or_else(unknown, |bytes| format!("{} MiB", bytes.div_ceil(1 << 20)));
    let row = |one: &TaskUsage| {
        [
            printable(&one.id.clone().unwrap_or_else(unknown)),
            printable(&one.task),
            one.host.clone(),
            cpus(one.cpus_used),
            cpus(one.cpus_reserved),
            memory(one.mem_used_bytes),
            memory(one.mem_reserved_bytes),
        ]
    };
    let heading = ["ID", "TASK", "AGENT", "CPUS USED", "RESERVED", "MEMORY USED", "RESERVED"];
    if all.is_empty() {
        "no task runs".to_owned()
    } else {
        table(heading, &all.iter().map(row).collect::<Vec<_>>())
    }
}

fn text_of_traffic(by_id: &BTreeMap<String, Traffic>) -> String {
    if by_id.is_empty() {
        return String::new();
    }
    let row = |(id, one): (&String, &Traffic)| {
        let [requests, errors] =
            [one.requests_per_second, one.errors_per_second].map(|rate| format!("{rate:.1}"));
        [printable(id), requests, errors, one.requests.to_string(), one.errors.to_string()]
    };
    let heading = ["AT THE INGRESS", "REQUESTS/S", "ERRORS/S", "REQUESTS", "ERRORS"];
    format!("\n\n{}", table(heading, &by_id.iter().map(row).collect::<Vec<_>>()))
}
