//! `mesostack changes`: who has changed what in Marathon, in Mesos and among the secrets.

use std::time::Duration;

use futures::{
    TryFutureExt,
    future::{join, join_all, select_ok},
};
use mesostack_node::LoggedChange;

use crate::cli::{
    arguments::Changes,
    cluster::Cluster,
    run::Run,
    terminal::{report::UserError, table::table},
    usage::exit::Exit,
};

/// Time limit for the cloud, and then for the masters.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn changes(run: &Run, arguments: Changes) -> miette::Result<Exit> {
    let (cluster, observed) = run.within(TIMEOUT, Cluster::open_existing(run)).await?;
    if !observed.protection().has_secrets() {
        let message = "the gateways of a cluster without protection log no changes";
        return Err(UserError::new(message, "`mesostack apply --secure` protects the cluster").into());
    }
    let masters = cluster.inventory(&observed).masters()?;
    let nodes = cluster.nodes()?;
    let deadline = run.deadline(TIMEOUT);
    let of_journals = join_all(masters.iter().map(|at| nodes.logged_changes(at, deadline)));
    let of_zookeeper = select_ok(masters.iter().map(|at| Box::pin(nodes.copied_changes(at, deadline))));
    let of_zookeeper = of_zookeeper.map_ok(|(changes, _)| changes);
    let (answers, copied) = run.until_interrupted(join(of_journals, of_zookeeper)).await?;
    let mut all = Vec::new();
    let mut errors = Vec::new();
    for answer in answers {
        match answer {
            Ok(changes) => all.extend(changes),
            Err(error) => errors.push(error),
        }
    }
    if errors.len() == masters.len() {
        return Err(cluster.unreachable("no master has sent its log", errors.remove(0)).into());
    }
    let mut gaps = Vec::from_iter(
        errors.iter().map(|error| format!("the newest changes through one master can be missing: {error}")),
    );
    match copied {
        Ok(changes) => all.extend(changes),
        Err(error) => {
            gaps.push(format!("the changes through earlier machines of the masters are missing: {error}"))
        }
    }
    all.retain(|one| arguments.by.as_deref().is_none_or(|name| who(one) == name));
    let mut all = LoggedChange::merge(all);
    all.drain(..all.len().saturating_sub(arguments.lines));
    run.print_answer(&all, || {
        if all.is_empty() {
            "the masters have logged no such change".to_owned()
        } else {
            table(["TIME", "WHO", "RESULT", "REQUEST"], &all.iter().map(row).collect::<Vec<_>>())
        }
    })?;
    for gap in &gaps {
        run.print_note(gap);
    }
    Ok(if gaps.is_empty() { Exit::Done } else { Exit::Unhealthy })
}

fn who(change: &LoggedChange) -> &str {
    change.operator.as_deref().or(change.login.as_deref()).unwrap_or("-")
}

fn row(change: &LoggedChange) -> [String; 4] {
    let LoggedChange { time, service, method, path, created, status, .. } = change;
    let result = match status {
        Some(200..300) => "done".to_owned(),
        Some(403) => "refused".to_owned(),
        Some(status) => format!("status {status}"),
        None => "unknown".to_owned(),
    };
    let created = created.iter().map(|id| format!(", creates {id}")).collect::<String>();
    let who =
        change.operator.as_ref().map_or_else(|| who(change).to_owned(), |name| format!("{name} (operator)"));
    [format!("{time:.0}"), who, result, format!("{service}: {method} {path}{created}")]
}
