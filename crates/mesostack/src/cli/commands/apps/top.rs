//! `mesostack apps top`: the processor time and the memory that each task uses, beside what the task has reserved.

use mesostack_apps::{Client, TaskUsage};

use super::{TIMEOUT, logs::printable, note_silent_agents};
use crate::cli::{run::Run, terminal::table::table, usage::exit::Exit};

pub(super) async fn top(run: &Run, client: &Client, id: Option<&str>) -> miette::Result<Exit> {
    let measuring = async {
        let of = if let Some(id) = id { Some(client.find(id).await?.id) } else { None };
        let (mut all, silent) = client.usage().await?;
        all.retain(|one| of.is_none() || one.id == of);
        Ok((all, silent))
    };
    let (all, silent) = run.within(TIMEOUT, measuring).await?;
    note_silent_agents(run, &silent);
    run.print_answer(&all, || text(&all))?;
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
