//! The harm that a plan does if its file is outdated, or if nobody reads the plan.
//!
//! A step with a risky effect counts as harmful, unless a rule of [`StepRisks`] shows that the step is harmless.

use std::collections::BTreeMap;

use mesostack_cluster::{Action, Effect, Step};
use mesostack_config::{Spec, looser_limits};
use mesostack_messages::UserError;
use miette::Result;

use super::{Planned, step_risks::StepRisks};
use crate::{Warning, operation::Operation};

/// Largest number of steps that a message lists for each kind of harm.
const MAX_LINES: usize = 5;
const UPDATE_OR_APPLY: &str = "if your file is outdated, get the team's present mesostack.toml. Otherwise run `mesostack apply` first, which shows all differences";

/// A kind of harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    FewerNodes,
    WiderAccess,
    FewerSnapshots,
    /// A removed agent returns with its kept disk. Marathon destroys the volumes there that it no longer knows.
    KeptDiskReused,
    OtherOperators,
    /// An agent would get default settings, since the file lacks its group.
    UnknownGroup,
    /// Data of which no other copy stays is deleted.
    LastCopy,
}

/// The harms of a plan, each with the lines that describe it.
#[derive(Debug, Default)]
pub(crate) struct Harms(BTreeMap<Harm, Vec<String>>);

impl Harms {
    /// Finds the harms that the steps show. `file` is mesostack.toml, without the groups that a repair has added.
    pub(super) fn of(planned: &Planned, file: &Spec) -> Self {
        let risks = StepRisks::of(planned, file);
        let mut harms = Self::default();
        for step in planned.plan.steps() {
            harms.add_step(step, &risks);
        }
        for text in planned.plan.last_copies(&planned.observed) {
            harms.add(Harm::LastCopy, text);
        }
        harms
    }

    /// Adds the harm of a step, if the step does any.
    fn add_step(&mut self, step: &Step, risks: &StepRisks<'_>) {
        let action = &step.action;
        for risk in risks.newly_accepted(action) {
            self.add(Harm::WiderAccess, format!("+ {}", risk.path()));
        }
        match action.effect() {
            Effect::RemovesNode if risks.removes_node(action) => self.add(Harm::FewerNodes, line(step)),
            Effect::OpensAccess if risks.widens_access(action) => self.add(Harm::WiderAccess, line(step)),
            Effect::ReducesPolicy if risks.reduces_needed_policy(action) => {
                self.add(Harm::FewerSnapshots, line(step));
            }
            Effect::WritesTags if risks.records_fewer_snapshots(action) => {
                self.add(Harm::FewerSnapshots, "~ [snapshots]: fewer than the cluster has".to_owned());
            }
            Effect::RemovesNode | Effect::OpensAccess | Effect::ReducesPolicy | Effect::WritesTags => {}
            Effect::ChangesOperators => {
                let text = step.line().map_or_else(|| action.name(), |(_, text)| text);
                self.add(Harm::OtherOperators, text);
            }
            Effect::StartsNodes => {
                if let Action::AttachDataDisk(step) = action
                    && risks.is_removed_agent(&step.host_name)
                {
                    let text = format!("+ the removed agent {}, with its kept data disk", step.host_name);
                    self.add(Harm::KeptDiskReused, text);
                }
            }
            Effect::CreatesMachine | Effect::ConfiguresNodes => {
                if let Some(group) = risks.unknown_group(action) {
                    self.add(Harm::UnknownGroup, group.escape_debug().to_string());
                }
            }
            // The last copies depend on all deletions together.
            Effect::DeletesDisk | Effect::DeletesSnapshot => {}
            // These effects are harmless, or only a command that exists for them has them in its permit.
            Effect::Waits
            | Effect::ChangesResources
            | Effect::MovesTasks
            | Effect::StopsNodes
            | Effect::DisbandsMasters
            | Effect::RestoresDisk
            | Effect::UsesTemporaryDisk
            | Effect::TakesSnapshot
            | Effect::AllowsDestruction => {}
        }
    }

    /// Adds the harm that only the nodes know.
    pub(super) async fn add_applied_settings(
        &mut self,
        operation: &Operation<'_>,
        planned: &Planned,
    ) -> Result<()> {
        let Planned { desired, observed, plan, .. } = planned;
        if !plan.steps().iter().any(|step| step.action.effect() == Effect::ConfiguresNodes) {
            return Ok(());
        }
        let looser = match operation.applied_teams(observed).await? {
            Some(applied) => looser_limits(&applied, &desired.spec().teams),
            None => vec![
                "[teams]: no node answers, so the file's limits may be looser than the cluster's".to_owned(),
            ],
        };
        for text in looser {
            self.add(Harm::WiderAccess, format!("~ {text}"));
        }
        if !desired.spec().masters().iter().any(|master| desired.changes().include(master)) {
            return Ok(());
        }
        let Some(public) = operation.public_groups(observed).await? else { return Ok(()) };
        let wanted = desired.spec().ingress.iter().flat_map(|ingress| &ingress.groups);
        for group in wanted.filter(|group| !public.contains(group)) {
            self.add(Harm::WiderAccess, format!("+ public routes for the group {group}"));
        }
        Ok(())
    }

    fn add(&mut self, harm: Harm, line: String) {
        self.0.entry(harm).or_default().push(line);
    }

    pub(super) fn without(mut self, allowed: &[Harm]) -> Self {
        self.0.retain(|harm, _| !allowed.contains(harm));
        self
    }

    pub(super) fn kinds(&self) -> impl Iterator<Item = Harm> {
        self.0.keys().copied()
    }

    /// Lists the first lines of each harm.
    fn lines(&self) -> Vec<&str> {
        self.0.values().flat_map(|lines| lines.iter().take(MAX_LINES)).map(String::as_str).collect()
    }

    /// Returns the text that a person reads before the question.
    pub(crate) fn warning(&self) -> Option<Warning> {
        if self.0.is_empty() {
            return None;
        }
        Some(Warning::OutdatedFile { harmful_steps: indented(&self.lines()) })
    }

    /// Fails unless each harm is `allowed`.
    pub(super) fn check(&self, allowed: &[Harm]) -> Result<(), UserError> {
        self.refusal(allowed, UPDATE_OR_APPLY).map_or(Ok(()), |refusal| Err(refusal.error()))
    }

    /// Fails if there is any harm, for a run with `--yes` that a person could confirm. `apply` can be refused in a broken cluster.
    pub(super) fn check_unread(&self) -> Result<(), UserError> {
        let advice = format!("{UPDATE_OR_APPLY}, or run this command without --yes and confirm them");
        self.refusal(&[], &advice).map_or(Ok(()), |refusal| Err(refusal.error()))
    }

    /// Returns what [`Harms::check`] would refuse, as one line.
    pub(super) fn refusal_line(&self, allowed: &[Harm]) -> Option<String> {
        self.refusal(allowed, UPDATE_OR_APPLY).map(|refusal| refusal.line())
    }

    fn refusal<'a>(&'a self, allowed: &[Harm], advice: &'a str) -> Option<RefusedHarm<'a>> {
        let (harm, lines) = self.0.iter().find(|(harm, _)| !allowed.contains(harm))?;
        let first = &lines[0];
        Some(match harm {
            Harm::FewerNodes | Harm::WiderAccess | Harm::FewerSnapshots => RefusedHarm {
                reason: "mesostack.toml differs from the cluster, and this command ends no snapshots, removes no node and widens no access:".to_owned(),
                steps: self.lines(),
                help: advice,
            },
            Harm::KeptDiskReused => RefusedHarm {
                reason: "mesostack.toml differs from the cluster, and this command brings no removed agent back:".to_owned(),
                steps: self.lines(),
                help: advice,
            },
            Harm::OtherOperators => RefusedHarm {
                reason: format!("the file differs from the cluster in its {first}"),
                steps: Vec::new(),
                help: "get the team's present mesostack.toml, or run `mesostack apply` first: no other command changes the operators",
            },
            Harm::UnknownGroup => RefusedHarm {
                reason: format!("an agent cannot be set up, since mesostack.toml lacks the group {first} with its offering and its flags"),
                steps: Vec::new(),
                help: "get the team's present mesostack.toml, and run the command again. If the group is to be removed, put the group back into the file until this command has finished",
            },
            Harm::LastCopy => RefusedHarm {
                reason: "the plan was refused, since this command deletes no last copy of data:".to_owned(),
                steps: vec![first],
                help: "`mesostack list` shows the disks and the snapshots. Only `apply` and `destroy` delete last copies, with their options",
            },
        })
    }
}

/// The refusal of a harmful plan.
struct RefusedHarm<'a> {
    /// Ends with a colon if steps follow.
    reason: String,
    steps: Vec<&'a str>,
    help: &'a str,
}

impl RefusedHarm<'_> {
    fn error(&self) -> UserError {
        UserError::new(format!("{}{}", self.reason, indented(&self.steps)), self.help)
    }

    fn line(&self) -> String {
        let Self { reason, steps, help } = self;
        if steps.is_empty() {
            format!("{reason} ({help})")
        } else {
            format!("{reason} {} ({help})", steps.join("; "))
        }
    }
}

/// Puts a line break and an indentation before each line.
fn indented(lines: &[&str]) -> String {
    lines.iter().map(|line| format!("\n  {line}")).collect()
}

fn line(step: &Step) -> String {
    step.line().map_or_else(|| step.action.name(), |(sign, text)| format!("{} {text}", sign.as_char()))
}
