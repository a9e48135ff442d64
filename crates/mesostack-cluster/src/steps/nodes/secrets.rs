//! The cluster's secrets during a run, and the configurations that contain them.

use std::time::Duration;

use futures::{
    FutureExt, StreamExt,
    future::select_ok,
    stream::{self, FuturesUnordered},
};
use jiff::ZonedDateTime;
use mesostack_config::{Node, Role, lengthened};
use mesostack_messages::events::{Event, Work};
use mesostack_node::{
    self as node, Configuration, Ensemble,
    protection::{Protection, Secrets, TaskSecrets},
};
use secrecy::{ExposeSecret, SecretString};
use tokio::time::{Instant, timeout_at};

use super::{Check, Deadline, RunContext};
use crate::{desired::WantedMachine, engine::StepError, state::MachineState};

/// Time for the other masters to answer after the first one did.
const SLOW_MASTER_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which new secrets are sent to the masters that exist by then.
const SAVING_INTERVAL: Duration = Duration::from_secs(20);
/// Time before another try, or before looking whether a master exists by now.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The secrets that a master has.
struct MastersCopy {
    /// The master's number.
    number: u16,
    secrets: Secrets,
}

impl RunContext<'_> {
    /// Returns a node's whole configuration, with its secrets.
    pub(crate) async fn configuration(
        &self,
        work: &Work,
        host_name: &str,
        node: &Node,
        ensemble: Ensemble,
    ) -> Result<Configuration, StepError> {
        let facts = self.facts(host_name)?;
        let node = &self.at_its_address(host_name, node);
        let mut configuration = node::render(&self.desired.spec, ensemble, node, &facts);
        configuration.initializes_registry = self.initializes_registry(host_name);
        self.with_secrets(work, configuration).await
    }

    /// Adds the cluster's secrets and the substitutes' addresses to the files of a configuration. Its digest covers neither.
    pub(crate) async fn with_secrets(
        &self,
        work: &Work,
        mut configuration: Configuration,
    ) -> Result<Configuration, StepError> {
        configuration.add_substitutes(&self.substitute_lines());
        let protection = self.protection;
        if configuration.needs_secrets() {
            // After a failure, the next step that waits here tries again.
            let secrets = self.secrets.get_or_try_init(|| async {
                if self.known().is_silent {
                    let why = "no node that has the secrets has answered over SSH; run the command again when such a node answers";
                    return Err(StepError::Secrets(why.to_owned()));
                }
                let began = Instant::now();
                let secrets = self.find_or_make_secrets(work, protection).await;
                self.note_answer(secrets.is_ok(), began);
                secrets
            });
            let secrets = secrets.await?;
            configuration = configuration
                .with_secrets(secrets, ZonedDateTime::now().date())
                .map_err(|error| StepError::Secrets(error.to_string()))?;
        }
        Ok(configuration)
    }

    /// Reads the secrets from the masters that existed before this run. If none has any, makes them.
    async fn find_or_make_secrets(&self, work: &Work, protection: Protection) -> Result<Secrets, StepError> {
        let generations = protection.generations();
        let copies = self.read_secrets().await?;
        // An interrupted run may have given a new generation to a few masters only.
        let count_generations = |secrets: &Secrets| {
            generations.iter().filter(|generation| secrets.passwords(**generation).is_some()).count()
        };
        let newest = copies.iter().max_by_key(|copy| {
            (count_generations(&copy.secrets), copy.secrets.changes(), std::cmp::Reverse(copy.number))
        });
        let mut secrets = match newest {
            Some(copy) => copy.secrets.clone(),
            None => Secrets::new(self.desired.cluster(), ZonedDateTime::now().date())
                .map_err(|error| StepError::Secrets(error.to_string()))?
                .for_new_masters(protection),
        };
        let mut is_complete = generations.iter().all(|generation| secrets.passwords(*generation).is_some());
        if secrets.of_tasks.changes < protection.task_secrets {
            secrets.of_tasks = self.read_agents_copy(secrets.of_tasks, protection.task_secrets).await?;
            is_complete = false;
        }
        let secrets = secrets.for_protection(protection);
        if !is_complete {
            self.save_secrets(work, &secrets.to_text()).await?;
        }
        // An interrupted change can be on one master only. Once a node has got that change, it must not vanish with that master.
        let behind = copies.iter().filter(|copy| copy.secrets.changes() < secrets.changes());
        let behind = behind.filter_map(|copy| self.desired.spec.node(Role::Master, copy.number));
        for master in behind.collect::<Vec<_>>() {
            let at = self.endpoint(&master)?;
            let deadline = Instant::now() + lengthened(SAVING_INTERVAL);
            self.nodes()?.save_secrets(&at, &secrets.to_text(), deadline).await?;
        }
        Ok(secrets)
    }

    /// Saves new secrets on a master before any node gets them. Otherwise an interrupted run could leave agents with
    /// passwords that no master has, and the next run would make others.
    async fn save_secrets(&self, work: &Work, secrets: &SecretString) -> Result<(), StepError> {
        let nodes = self.nodes()?;
        let deadline = Instant::now() + self.engine.limits.set_up;
        if self.desired.masters().next().is_none() {
            return Ok(());
        }
        let will_not_come = |master: &WantedMachine| {
            self.state_before(&master.host_name).is_none() && self.known().failed.contains(&master.host_name)
        };
        let check = async || {
            if self.desired.masters().all(will_not_come) {
                let why = "no master was created that could keep the cluster's passwords";
                return Err(StepError::Secrets(why.to_owned()));
            }
            let masters = self.reachable_masters();
            let until = deadline.min(Instant::now() + lengthened(SAVING_INTERVAL));
            let saving = masters.iter().map(|master| nodes.save_secrets(master, secrets, until).boxed());
            let saving = saving.collect::<Vec<_>>();
            let error = if saving.is_empty() {
                StepError::unknown("a master for the cluster's passwords")
            } else {
                match select_ok(saving).await {
                    Ok(_) => return Ok(Check::Done(())),
                    Err(error) => error.into(),
                }
            };
            let waits_for = "a master to keep the cluster's passwords".to_owned();
            Ok(Check::Again {
                pause: RETRY_INTERVAL,
                waits_for,
                deadline: Deadline::At { time: deadline, result: Err(error) },
            })
        };
        self.wait(work, None).until(check).await
    }

    /// Returns the secrets of each master that has some, with the master's number.
    ///
    /// Masters that were stopped are asked last, since they answer only after their start. Masters with outdated logins are not asked.
    async fn read_secrets(&self) -> Result<Vec<MastersCopy>, StepError> {
        let existing = self.desired.masters().filter(|master| self.state_before(&master.host_name).is_some());
        let (outdated, current): (Vec<_>, Vec<_>) =
            existing.partition(|master| self.observed.record().node(&master.host_name).has_outdated_logins);
        let (running, mut stopped): (Vec<_>, Vec<_>) = current
            .into_iter()
            .partition(|master| self.state_before(&master.host_name) == Some(&MachineState::Running));
        let copies = self.read_secrets_of(&running).await;
        stopped.retain(|master| self.must_have_secrets(master));
        let copies = match copies {
            Ok(copies) if !copies.is_empty() => copies,
            _ if !stopped.is_empty() => self.read_secrets_of(&[running, stopped].concat()).await?,
            copies => copies?,
        };
        if copies.is_empty()
            && let Some(master) = outdated.first()
        {
            return Err(StepError::Secrets(format!(
                "the passwords on {} still include a removed login; apply with the earlier number of masters first",
                master.node.name()
            )));
        }
        Ok(copies)
    }

    /// Returns the secrets of applications with the `recorded` change from an agent. Agents have the only copies after the loss of
    /// all masters.
    ///
    /// An earlier copy, or the masters' `newest` one, counts only if every agent has answered.
    async fn read_agents_copy(
        &self,
        mut newest: TaskSecrets,
        recorded: u32,
    ) -> Result<TaskSecrets, StepError> {
        let nodes = self.nodes()?;
        let deadline = Instant::now() + self.engine.limits.set_up;
        let agents = self.desired.machines.iter().filter(|wanted| !wanted.is_master());
        let agents = agents.filter(|wanted| self.state_before(&wanted.host_name).is_some());
        let reading = agents.map(|agent| async move {
            let copy = async {
                match nodes.read_secrets(&self.endpoint(&agent.node).ok()?, deadline).await.ok()? {
                    Some(text) => serde_json::from_str(text.expose_secret()).ok(),
                    None => Some(TaskSecrets::default()),
                }
            };
            timeout_at(deadline, copy).await.ok().flatten().ok_or_else(|| agent.node.name())
        });
        let mut answers =
            stream::iter(reading.collect::<Vec<_>>()).buffer_unordered(self.engine.limits.nodes.max(1));
        let mut silent = None;
        let mut until = deadline + lengthened(SLOW_MASTER_TIMEOUT);
        while let Ok(Some(answer)) = timeout_at(until, answers.next()).await {
            match answer {
                Ok(copy) => newest = std::cmp::max_by_key(copy, newest, |secrets| secrets.changes),
                Err(agent) => silent = Some(agent),
            }
            // Another agent can have a later change, which was interrupted.
            if newest.changes >= recorded {
                until = until.min(Instant::now() + lengthened(SLOW_MASTER_TIMEOUT));
            }
        }
        if newest.changes >= recorded {
            return Ok(newest);
        }
        match silent {
            None => {
                let message = "no remaining node has the last change of the secrets of applications, so a secret can be missing, have an \
                               earlier value, or exist after its removal. Check `mesostack secrets list`, and repeat the last changes";
                self.engine.emit(Event::Warning { message: message.to_owned() });
                newest.changes = recorded;
                Ok(newest)
            }
            Some(agent) => Err(StepError::Secrets(format!(
                "{agent} may have the only copy of the secrets of applications, and the copy cannot be read over SSH; run the command \
                 again when that agent answers. To give the secrets up, destroy the agent's machine in CloudStack"
            ))),
        }
    }

    fn must_have_secrets(&self, master: &WantedMachine) -> bool {
        self.observed.protection().has_secrets() && self.observed.was_set_up(&master.host_name)
    }

    /// Asks these masters for their secrets. Fails if there are none, but a master that did not answer may have some.
    async fn read_secrets_of(&self, masters: &[&WantedMachine]) -> Result<Vec<MastersCopy>, StepError> {
        let mut deadline = Instant::now() + self.engine.limits.set_up;
        let nodes = self.nodes()?;
        let reachable =
            masters.iter().filter_map(|master| Some((*master, self.endpoint(&master.node).ok()?)));
        let (mut awaited, endpoints): (Vec<_>, Vec<_>) = reachable.unzip();
        awaited.retain(|master| self.must_have_secrets(master));
        let mut answers = endpoints
            .iter()
            .map(|at| async move { (&at.node, nodes.read_secrets(at, deadline).await) })
            .collect::<FuturesUnordered<_>>();
        let mut copies = Vec::new();
        let mut problem = None;
        while let Ok(Some((node, answer))) = timeout_at(deadline, answers.next()).await {
            match answer {
                Ok(text) => {
                    copies.extend(text.map(|text| (node, text)));
                    awaited.retain(|master| master.node != *node);
                    if !copies.is_empty() || awaited.is_empty() {
                        deadline = deadline.min(Instant::now() + lengthened(SLOW_MASTER_TIMEOUT));
                    }
                }
                Err(error) => problem = Some(error),
            }
        }
        // A cluster that was protected before has secrets. New ones would lock out the masters that did not answer.
        if copies.is_empty() && self.observed.protection().has_secrets() {
            if let Some(error) = problem {
                return Err(error.into());
            }
            if let Some(master) = awaited.first() {
                return Err(StepError::Secrets(format!(
                    "{} has the passwords, but does not answer over SSH; apply again when that master answers",
                    master.node.name()
                )));
            }
        }
        copies
            .into_iter()
            .map(|(node, text)| Ok(MastersCopy { number: node.number, secrets: parse(node, &text)? }))
            .collect()
    }
}

fn parse(node: &Node, text: &SecretString) -> Result<Secrets, StepError> {
    Secrets::parse(text).map_err(|error| {
        let file = node::SECRETS_FILE;
        StepError::Secrets(format!(
            "{file} of {} cannot be used: {error}; copy the file of another master over it",
            node.name()
        ))
    })
}
