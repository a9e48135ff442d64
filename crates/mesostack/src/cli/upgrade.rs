//! `mesostack upgrade`: replaces the nodes that were created from another image, and keeps the cluster in service.

use std::{cell::Cell, sync::Arc, time::Duration};

use mesostack::{
    cluster::{Desired, Observed, Plan, lease::Lease},
    config::Role,
    node::{Nodes, SimulatedNodes},
    operations::upgrade::{Command, Options, Overview, Rounds, Upgraded, previous_image},
};
use tokio::time::Instant;

use super::{
    apply::{CONFIRMATION_TIMEOUT, OBSERVE_TIMEOUT, PlanCommand, apply_plan},
    arguments::{self, Confirmation, UpgradedNodes},
    cluster::Cluster,
    exit::Exit,
    lease::with_lease,
    run::{Run, TimeBudget},
    simulated::check_machines_are_real,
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
            let cluster = Cluster::open(run).await?;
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
    let (confirmation, destroy_volumes) = (arguments.confirmation, arguments.destroy_volumes);
    if arguments.plan {
        let command = UpgradeCommand {
            run,
            cluster: &cluster,
            lease: None,
            is_simulated: Cell::default(),
            options,
            confirmation,
            destroy_volumes,
            time_budget,
        };
        let (_, plan, upgrade) = command.rounds().observe(command.deadline(OBSERVE_TIMEOUT)).await?;
        let overview = Overview { upgrade: &upgrade, plan: &plan };
        run.print_answer(&overview, || overview.text(&options))?;
        return Ok(if overview.is_empty() { Exit::Done } else { Exit::Changes });
    }
    with_lease(run, cluster, (arguments.lease_options, time_budget), async |run, cluster, lease| {
        lease.expect_leftover_groups();
        let command = UpgradeCommand {
            run,
            cluster,
            lease: Some(lease),
            is_simulated: Cell::default(),
            options,
            confirmation,
            destroy_volumes,
            time_budget,
        };
        let Some(upgraded) = command.rounds().run(OBSERVE_TIMEOUT).await? else { return Ok(Exit::Failed) };
        run.print_result(&upgraded, || text(&upgraded))?;
        Ok(Exit::Done)
    })
    .await
}

fn text(upgraded: &Upgraded) -> String {
    let image = &upgraded.image;
    match upgraded.replaced.len() {
        0 => format!("all nodes have the image {} ({})", image.name, image.id),
        count => format!("{count} nodes upgraded to the image {} ({})", image.name, image.id),
    }
}

/// The command's part of an upgrade.
#[derive(Debug)]
struct UpgradeCommand<'a> {
    run: &'a Run,
    cluster: &'a Cluster,
    /// The lease; none if nothing is to be changed.
    lease: Option<&'a Lease>,
    options: Options,
    confirmation: Confirmation,
    destroy_volumes: bool,
    /// True after a check has found simulated machines. Whatever answers at their addresses is something else.
    is_simulated: Cell<bool>,
    time_budget: TimeBudget,
}

impl UpgradeCommand<'_> {
    fn rounds(&self) -> Rounds<'_, Self> {
        let (client, desired) = (&self.cluster.client, &self.cluster.desired);
        Rounds { command: self, client, desired, options: self.options }
    }
}

impl Command for UpgradeCommand<'_> {
    type Error = miette::Report;

    fn deadline(&self, usual: Duration) -> Instant {
        self.time_budget.step_deadline(usual)
    }

    async fn read<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = miette::Result<T>>,
    ) -> miette::Result<T> {
        self.run.run_cancellable(deadline, work).await
    }

    async fn pause(&self, duration: Duration) -> miette::Result<()> {
        self.run.pause(duration).await
    }

    fn nodes(&self) -> miette::Result<Arc<dyn Nodes>> {
        if self.is_simulated.get() {
            return Ok(Arc::new(SimulatedNodes));
        }
        Ok(Arc::new(self.cluster.nodes()?))
    }

    fn may_destroy_volumes(&self) -> bool {
        self.destroy_volumes
    }

    async fn confirm(&self, overview: &Overview<'_>) -> miette::Result<bool> {
        self.run.print_event("upgrade", overview, || overview.text(&self.options))?;
        overview.plan.volume_loss.check()?;
        let question = self.confirmation.confirm(self.run, "Upgrade the cluster?");
        let confirmed = self.run.run_cancellable(self.deadline(CONFIRMATION_TIMEOUT), question).await?;
        if !confirmed {
            self.note("nothing was changed");
        }
        Ok(confirmed)
    }

    fn note(&self, text: &str) {
        self.run.print_note(text);
    }

    fn check(&self, observed: &Observed, plan: &Plan) -> miette::Result<()> {
        self.is_simulated.set(observed.is_simulated);
        // Without a lease, the upgrade is only shown.
        if self.lease.is_some() {
            check_machines_are_real(observed)?;
        }
        self.cluster.check_obstacles(plan)
    }

    async fn apply(&self, desired: &Desired, observed: Observed, plan: &Plan) -> miette::Result<()> {
        let Some(lease) = self.lease else { return Ok(()) };
        let cluster = Cluster { desired: desired.clone(), ..self.cluster.clone() };
        let command = PlanCommand::upgrade(lease, self.time_budget);
        apply_plan(self.run, &cluster, &command, observed, (plan, None)).await.map(drop)
    }
}
