//! Schedules: their preparation for a deployment, their pauses, and their runs. The masters read the times and start the runs.

mod labels;

use std::{collections::BTreeMap, time::Duration};

use mesos::{AgentTask, DefinitionKind, RunSpec, StoredDefinitions};
use mesostack_config::lengthened;
use mesostack_messages::{
    UserError,
    wait::{Check, poll},
};
use mesostack_node::{
    PageError, one_line,
    schedules::{
        self, RUNS_IN_LABEL, Report, RunState, SCHEDULE_LABEL, Schedule, ScheduledRun, StartReply,
        is_schedule,
    },
};
use miette::Result;
use tokio::time::Instant;

pub(super) use self::labels::{check_labels, has_schedule, keep_pause, removed_runs};
use super::{Client, Definition, PlannedCalls, Task, client::soon, requests::MarathonCall};

/// Time in which a master that reaches no leader is asked again. The gateway lets a request for Marathon wait as long.
const ELECTION_TIME: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_secs(1);

/// The state that `apps pause` or `apps resume` gives a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    Paused,
    Active,
}

impl Client {
    /// Asks a master for all schedules, or `only` for the schedule with an id.
    ///
    /// # Errors
    /// The master does not answer, or needs `mesostack apply`.
    pub async fn schedules(&self, only: Option<&str>) -> Result<Report> {
        let deadline = Instant::now() + lengthened(ELECTION_TIME);
        let check = async || match schedules::read(&self.gateway.marathon, only, soon()).await {
            failed @ Err(PageError::Request(mesos::Error::Status { status: 502 | 503, .. })) => {
                Check::again_until(PAUSE, deadline, failed)
            }
            answer => Check::Done(answer),
        };
        match poll(check).await {
            Ok(report) => Ok(report),
            Err(PageError::OutdatedNodes) => {
                let message =
                    "the masters cannot run schedules, since they have the programs of an earlier release";
                let help = "nothing has been changed; an operator has to run `mesostack apply` first";
                Err(UserError::new(message, help).into())
            }
            Err(PageError::Request(error)) => Err(failed("could not read the schedules", error).into()),
        }
    }

    /// Completes the schedules among the definitions, and lets a master check them. Returns the schedules by their ids.
    pub(super) async fn prepare_schedules(
        &self,
        definitions: &mut [Definition],
        stored: &StoredDefinitions,
    ) -> Result<BTreeMap<String, Schedule>> {
        let Some(first) =
            definitions.iter().flat_map(Definition::members).find(|one| has_schedule(&one.json))
        else {
            return Ok(BTreeMap::new());
        };
        let cluster = self.schedules(Some(&first.id)).await?.cluster;
        for definition in definitions.iter_mut() {
            labels::complete(&mut definition.json, stored, &cluster);
        }
        let members = definitions.iter().flat_map(Definition::members).collect::<Vec<_>>();
        let all = members.iter().map(|one| &one.json).filter(|json| has_schedule(json)).collect::<Vec<_>>();
        let checked = schedules::check(&self.gateway.marathon, &all, soon()).await;
        let checked = checked
            .map_err(|error| failed("could not let the masters check the schedules", error))?
            .schedules;
        if let Some((id, problem)) = checked.iter().find_map(|one| Some((&one.id, one.problem.as_ref()?))) {
            let help = "nothing has been changed; correct the definition. Schedules look like \"15 3 * * *\", \"*/10 8-18 * * mon-fri\" \
                        or \"CRON_TZ=Europe/Berlin @daily\"";
            return Err(UserError::new(format!("{id} cannot run on a schedule: {problem}"), help).into());
        }
        Ok(checked.into_iter().map(|one| (one.id.clone(), one)).collect())
    }

    /// Plans the pause of a schedule, or the end of its pause.
    ///
    /// # Errors
    /// The application is no schedule, or the masters do not answer.
    pub async fn plan_activity(&self, of: &RunSpec, activity: Activity) -> Result<PlannedCalls> {
        require_schedule(of)?;
        let mut json = self.definition(of).await?;
        json["labels"][RUNS_IN_LABEL] = match activity {
            Activity::Paused => "".into(),
            Activity::Active => self.schedules(Some(&of.id)).await?.cluster.into(),
        };
        let definition = Definition { kind: DefinitionKind::App, id: of.id.clone(), json };
        Ok(PlannedCalls::of(&self.stored().await?, vec![MarathonCall::Patch(definition)]))
    }

    /// Starts a run of a schedule now. Returns the id of the run's job.
    ///
    /// # Errors
    /// The application is no schedule, a run has not ended, or the masters do not answer.
    pub async fn start_run(&self, of: &RunSpec) -> Result<String> {
        require_schedule(of)?;
        let id = &of.id;
        // The request for the run is not repeated, so this reading waits for the end of an election.
        self.schedules(Some(id)).await?;
        let help = format!("`mesostack apps show {id}` lists the runs");
        match schedules::start(&self.gateway.marathon, id, soon()).await {
            Ok(StartReply::Started(run)) => Ok(run),
            Ok(StartReply::Refused(reason)) => {
                Err(UserError::new(format!("{id} gets no run now: {}", one_line(&reason)), help).into())
            }
            Err(error) => Err(UserError::new(format!("the masters have not confirmed a run of {id}"), help)
                .caused_by(error)
                .into()),
        }
    }

    /// Lists the runs of a schedule. The newest run is the first. Returns `None` if the schedule has been removed.
    ///
    /// # Errors
    /// The masters do not answer.
    pub async fn runs(&self, of: &RunSpec) -> Result<Option<Vec<ScheduledRun>>> {
        Ok(self.schedules(Some(&of.id)).await?.schedules.pop().map(|schedule| schedule.runs))
    }
}

impl Task {
    /// Returns the task of a run. The masters remember its sandbox for longer than its agent lists the task.
    pub fn of_run(run: &ScheduledRun) -> Option<Self> {
        let task = run.task.clone()?;
        let state = match run.state {
            RunState::Waiting | RunState::Running => "TASK_RUNNING",
            RunState::Succeeded => "TASK_FINISHED",
            RunState::Failed | RunState::Missed => "TASK_FAILED",
        };
        let on_agent = AgentTask {
            id: task.id,
            state: state.to_owned(),
            is_active: !run.has_ended(),
            changed_at: 0.0,
            directory: task.sandbox,
            docker_container: None,
        };
        Some(Self {
            name: run.name()?.to_owned(),
            host: task.host,
            address: task.address,
            on_agent,
            is_only_on_disk: false,
        })
    }
}

fn failed(message: &str, error: mesos::Error) -> UserError {
    if let mesos::Error::Status { status: 403, text, .. } = &error {
        return UserError::new(
            format!("{message}: {text}"),
            "nothing has been changed; use an id that the login may use",
        );
    }
    let help = "`mesostack status` shows the masters' health, and `mesostack apply` completes their set-up";
    UserError::new(message, help).caused_by(error)
}

fn require_schedule(of: &RunSpec) -> Result<(), UserError> {
    if is_schedule(of) {
        return Ok(());
    }
    let id = &of.id;
    let help = format!("`mesostack apps scale {id} NUMBER` starts and ends its tasks");
    Err(UserError::new(format!("{id} is no schedule, since it lacks the label {SCHEDULE_LABEL}"), help))
}

/// Refuses a command that needs instances.
///
/// # Errors
/// The application is a schedule.
pub fn refuse_schedule(of: &RunSpec) -> Result<(), UserError> {
    if !is_schedule(of) || of.wanted > 0 {
        return Ok(());
    }
    let id = &of.id;
    let help = format!(
        "`mesostack apps start {id}` starts a run, `mesostack apps pause {id}` pauses the schedule, and `mesostack apps` \
         lists the job of a running run"
    );
    Err(UserError::new(format!("{id} is a schedule, which has no instances"), help))
}
