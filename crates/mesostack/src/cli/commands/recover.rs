//! `mesostack recover`: new masters for a cluster that has lost most of them, with the data that is left.
//! `mesostack repair-tags`: the deleted tags of a cluster.

use std::path::Path;

use mesostack_operations::commands::recover::{self, RecoverRequest, Recovered};
use serde_json::json;

use super::{
    apply::{Scope, print_outcome},
    restore::print_restored,
};
use crate::cli::{
    arguments::{OperationOptions, Recover},
    run::Run,
    terminal::Terminal,
    usage::exit::Exit,
};

pub(super) async fn repair_tags(run: &Run, options: OperationOptions) -> miette::Result<Exit> {
    let terminal = Terminal::open(run, options).await?;
    let outcome = recover::recover_tags(&terminal.operation("recover")).await?;
    print_outcome(&terminal, outcome, Scope::Steps).await
}

pub(super) async fn recover(run: &Run, arguments: Recover) -> miette::Result<Exit> {
    let terminal = Terminal::open(run, arguments.options).await?;
    let request = RecoverRequest {
        folder: Path::new(""),
        without_data: arguments.without_data,
        identity: arguments.identity.as_deref(),
    };
    let recovered = recover::recover(&terminal.operation("recover"), request).await?;
    let Some(Recovered { restored }) = recovered else { return Ok(run.unconfirmed()) };
    if let Some(restored) = &restored {
        print_restored(run, restored)?;
    }
    let name = terminal.cluster.desired.cluster();
    let file = restored.map(|restored| restored.restored);
    run.print_result(&json!({ "cluster": name, "restored": file }), || {
        format!("cluster {name} has new masters; `mesostack status` shows its health")
    })?;
    Ok(Exit::Done)
}
