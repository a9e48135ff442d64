//! `mesostack upgrade`: replaces the nodes that were created from another image, and keeps the cluster in service.

use mesostack::{
    config::Role,
    counted,
    operations::upgrade::{self, Options, Overview, Request, Upgraded, previous_image},
};

use super::{
    apply::OBSERVE_TIMEOUT,
    arguments::{self, UpgradedNodes},
    cluster::Cluster,
    exit::Exit,
    run::Run,
    terminal::Terminal,
};

pub(super) async fn upgrade(run: &Run, arguments: arguments::Upgrade) -> miette::Result<Exit> {
    let time_budget = run.time_budget();
    let options = Options {
        only: arguments.only.map(|only| match only {
            UpgradedNodes::Masters => Role::Master,
            UpgradedNodes::Agents => Role::Agent,
        }),
        canary: arguments.canary,
        max_unavailable: arguments.max_unavailable,
        soak: arguments.soak,
    };
    let cluster = run
        .run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), async {
            let cluster = Cluster::open(run).await?.with_moves(arguments.moves);
            Ok(match (&arguments.image, arguments.back) {
                (Some(image), _) => cluster.with_image(image.clone()),
                (None, true) => {
                    let image = previous_image(&cluster.client, cluster.spec()).await?;
                    cluster.with_image(image.to_string())
                }
                (None, false) => cluster,
            })
        })
        .await?;
    let (confirmation, lease_options) = (arguments.confirmation, arguments.lease_options);
    let terminal = Terminal { run, cluster, confirmation, lease_options, time_budget };
    let operation = terminal.operation("upgrade");
    let request = Request { options, destroy_volumes: arguments.destroy_volumes };
    if run.is_dry_run {
        let (plan, upgrade) = upgrade::preview(&operation, request).await?;
        let overview = Overview { upgrade: &upgrade, plan: &plan };
        run.print_answer(&overview, || overview.text(&options))?;
        return Ok(Exit::of_preview(!overview.is_empty()));
    }
    let Some(upgraded) = upgrade::upgrade(&operation, request).await? else { return Ok(Exit::Failed) };
    run.print_result(&upgraded, || text(&upgraded))?;
    Ok(Exit::Done)
}

fn text(upgraded: &Upgraded) -> String {
    let image = &upgraded.image;
    match upgraded.replaced.len() {
        0 => format!("all nodes have the image {} ({})", image.name, image.id),
        count => format!("{} upgraded to the image {} ({})", counted(count, "node"), image.name, image.id),
    }
}
