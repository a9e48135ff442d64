//! Carries out one repair with the lease of the cluster.

use std::time::Duration;

use futures::future::join_all;
use mesostack::{
    cluster::{self, lease::Lease},
    heal::{LOST_MASTERS, Repair, ailments, keep_running_image},
    node::{Nodes, Status},
};
use tokio::time::Instant;

use super::{Healer, events::HealEvent};
use crate::cli::{
    apply::{OBSERVE_TIMEOUT, PlanCommand, apply_plan, inspected},
    cluster::Cluster,
    exit::Exit,
    health::HealthReader,
    lease::with_lease,
    report::{ErrorContext, UserError},
    run::{Run, TimeBudget},
};

/// Time limit for restarting the services of a node.
const RESTART_TIMEOUT: Duration = Duration::from_secs(60);

/// End of a repair that did not fail.
enum Ended {
    Repaired,
    /// The nodes work again.
    Recovered,
    Refused(String),
}

impl Healer<'_> {
    /// Carries out a repair. The lease of the cluster is taken only for that time.
    ///
    /// # Errors
    /// The repair failed, or another run has the lease.
    pub(super) async fn repair(&mut self, repair: &Repair) -> miette::Result<()> {
        let mut ended = Ended::Recovered;
        let (run, reader, history) = (self.run, &mut self.reader, &mut self.history);
        let time_budget = self.time_budget;
        let options = (self.lease_options, time_budget);
        let repaired = with_lease(run, self.cluster.clone(), options, async |run, cluster, lease| {
            // Another run may have repaired the nodes while this one waited.
            reader.expect_changes();
            let (observed, status) = reader.read_existing(cluster).await?;
            let ailing = ailments(&cluster.desired.existing(&observed), &observed, &status);
            if !repair.nodes().iter().any(|node| ailing.contains_key(node)) {
                return Ok(Exit::Done);
            }
            if status.has_lost_masters() {
                ended = Ended::Refused(LOST_MASTERS.to_owned());
                return Ok(Exit::Done);
            }
            HealEvent::Repairing { repair }.print(run)?;
            history.note(repair, Instant::now());
            let work = carry_out((run, cluster, lease), (repair, &status), reader, time_budget).await;
            history.note_end(repair, Instant::now());
            ended = work?;
            Ok(Exit::Done)
        })
        .await;
        self.reader.expect_changes();
        repaired?;
        match ended {
            Ended::Repaired => HealEvent::Repaired { repair }.print(run),
            Ended::Recovered => HealEvent::Recovered { repair }.print(run),
            Ended::Refused(reason) => {
                self.history.refuse(repair, &reason, Instant::now());
                HealEvent::Refused { repair, reason: &reason }.print(run)
            }
        }
    }
}

async fn carry_out(
    (run, cluster, lease): (&Run, &Cluster, &Lease),
    (repair, status): (&Repair, &Status),
    reader: &HealthReader<'_>,
    time_budget: TimeBudget,
) -> miette::Result<Ended> {
    let deadline = time_budget.step_deadline(OBSERVE_TIMEOUT);
    if let Repair::Restart(services) = repair {
        let observed = run.run_cancellable(deadline, cluster.observe_existing()).await?;
        let existing = cluster.existing(&observed);
        let deadline = time_budget.step_deadline(RESTART_TIMEOUT).min(Instant::now() + RESTART_TIMEOUT);
        let restarts = services.iter().map(async |(name, units)| {
            let node = existing.desired.node(*name, &observed);
            let node = node.ok_or("no address is left for it").context(format!("{name}: not restarted"))?;
            let at = existing.endpoint(&observed, node)?;
            reader.nodes().restart(&at, units, deadline).await.context(format!("{name}: not restarted"))
        });
        let ended = run.run_to_completion(join_all(restarts)).await?;
        let failed = ended.into_iter().filter_map(Result::err).map(|error| error.to_string());
        let failed = failed.collect::<Vec<_>>();
        return match failed.is_empty() {
            true => Ok(Ended::Repaired),
            false => Err(UserError::new(
                format!("services were not restarted: {}", failed.join("; ")),
                "`mesostack status` shows their last log lines",
            )
            .into()),
        };
    }
    let (mut observed, _) = run.run_cancellable(deadline, cluster.plan()).await?;
    lease.expect_leftover_groups();
    let replaced = match repair {
        Repair::Replace(node) => Some(*node),
        _ => None,
    };
    let target = cluster.existing(&observed).limited_to(repair.nodes(), replaced);
    keep_running_image(&mut observed, &target.desired, repair, status);
    let plan = cluster::plan(&target.desired, &observed);
    let plan = inspected(run, &target, (&observed, plan), false, time_budget).await?;
    if let Err(at_risk) = plan.volume_loss.check() {
        let command = replaced.map_or_else(|| "apply".to_owned(), |node| format!("replace {node}"));
        let next = format!("save the data that you need, then run `mesostack {command} --destroy-volumes`");
        return Ok(Ended::Refused(format!("{at_risk}. Next: {next}")));
    }
    if !plan.obstacles.is_empty() {
        let reasons = plan.obstacles.iter().map(|obstacle| match &obstacle.help {
            Some(help) => format!("{}. Next: {help}", obstacle.message),
            None => obstacle.message.clone(),
        });
        return Ok(Ended::Refused(reasons.collect::<Vec<_>>().join("\n  ")));
    }
    if plan.is_empty() {
        return Ok(Ended::Recovered);
    }
    let command = PlanCommand::confirmed("heal", lease, time_budget);
    apply_plan(run, &target, &command, observed, (&plan, None)).await?;
    Ok(Ended::Repaired)
}
