//! `mesostack apply --secure` and `rotate`: change the protection of a running cluster.

use mesostack_node::protection::Goal;
use mesostack_operations::commands::{
    protect::{Change, Protected, protect},
    revoke,
};
use serde_json::json;

use mesostack_cluster::{discover, planner::open_choices};
use mesostack_operations::{OBSERVE_TIMEOUT, local_conditions};

use super::apply::print_open_choices;
use crate::cli::{
    arguments::{OperationOptions, Rotate},
    cluster::Cluster,
    run::Run,
    terminal::Terminal,
    usage::exit::Exit,
};

pub(super) async fn rotate(run: &Run, arguments: Rotate) -> miette::Result<Exit> {
    if arguments.revoke {
        return revoke(run, arguments.options).await;
    }
    let terminal = Terminal::open(run, arguments.options).await?;
    change(&terminal, Change::NewPasswords { all: arguments.all }).await
}

async fn revoke(run: &Run, options: OperationOptions) -> miette::Result<Exit> {
    let terminal = Terminal::open(run, options).await?;
    let Some(revocation) = revoke::revoke(&terminal.operation("renew")).await? else {
        return Ok(run.unconfirmed());
    };
    let mut result = json!(revocation);
    result["cluster"] = terminal.cluster.desired.cluster().into();
    result["changed"] = true.into();
    run.print_result(&result, || {
        format!(
            "The passwords, the named logins, the certificate authority and the host keys are new.\n{}",
            revocation.text()
        )
    })?;
    Ok(Exit::Done)
}

pub(super) async fn change(terminal: &Terminal<'_>, change: Change) -> miette::Result<Exit> {
    let run = terminal.run;
    let cluster = terminal.cluster.desired.cluster();
    match protect(&terminal.operation("secure"), change).await? {
        None => return Ok(run.unconfirmed()),
        Some(Protected::Unchanged) if run.is_dry_run => {}
        Some(Protected::Unchanged) => {
            run.print_result(&json!({ "cluster": cluster, "changed": false }), String::new)?;
            run.print_note("the services are protected as the file says");
        }
        Some(Protected::Changed(goal)) => {
            let result = json!({ "cluster": cluster, "changed": true, "measures": goal.measures.names() });
            run.print_result(&result, || done_text(change, goal))?;
        }
    }
    if change != Change::ToFile || run.is_dry_run {
        return Ok(Exit::Done);
    }
    let Cluster { client, desired, .. } = &terminal.cluster;
    let reading = async { Ok(Box::pin(discover(client, desired)).await?) };
    let observed = run.within(OBSERVE_TIMEOUT, reading).await?;
    let choices = open_choices(desired, &observed, local_conditions(client, desired));
    print_open_choices(run, &choices);
    Ok(if choices.is_empty() { Exit::Done } else { Exit::Failed })
}

fn done_text(change: Change, goal: Goal) -> String {
    match change {
        Change::ToFile if goal.measures.is_empty() => "the services are open, as the file says".to_owned(),
        Change::ToFile => format!(
            "the services are protected by {}; `mesostack credentials` prints the password",
            goal.measures.names().join(", ")
        ),
        Change::NewPasswords { .. } => {
            "the passwords and certificates are new; `mesostack credentials` prints the password. Named logins and the certificate \
             authority are as before: `mesostack rotate --revoke` replaces them too"
                .to_owned()
        }
    }
}
