//! The plan of a change: where the data of each volume goes, or why the change is refused.

use std::{cmp::Reverse, collections::BTreeMap, fmt, time::Duration};

use mesos::{AgentCapacity, DiskKind, RoleQuotas, RunSpec, StoredDefinitions};
use mesostack_config::lengthened;
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;

use super::{
    refusal::{Reason, VolumeRefusal},
    survey::{Survey, SurveyedVolume},
};
use crate::{
    data::one_line::one_line,
    placement::{Relocation, Room},
    ssh::clients::Gateway,
};

const MEGABYTE: u64 = 1024 * 1024;
/// Time limit for the answers about one application. An agent counts a volume's files for up to 25 s.
const TIMEOUT: Duration = Duration::from_secs(45);

/// A wish for one application or pod with persistent volumes.
#[derive(Clone, Copy, Debug)]
pub struct Wish<'a> {
    pub id: &'a str,
    /// The next definition in the form that Marathon stores. `None` keeps the present one.
    pub next: Option<&'a Value>,
    /// True if Marathon can update the definition by itself, as long as the agents meet the new constraints.
    pub may_update: bool,
}

/// The volumes of one application or pod, with their next agents.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct VolumePlan {
    #[serde(skip)]
    pub id: String,
    pub volumes: Vec<PlannedVolume>,
    /// Marathon's version of the present definition.
    #[serde(skip)]
    pub(super) version: String,
    #[serde(skip)]
    pub(super) definition: NextDefinition,
}

/// A definition, which can have passwords.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct NextDefinition(pub(super) Option<Value>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PlannedVolume {
    /// Id in Mesos.
    pub id: String,
    /// The path of an application's volume, or the name of a pod's volume.
    pub name: String,
    pub bytes: Option<u64>,
    /// The host name of the present agent.
    pub agent: String,
    /// The host name of the next agent. `None` if the next definition lacks the volume.
    pub to: Option<String>,
}

impl VolumePlan {
    /// Creates the plan of a move, as other masters than the real ones make it.
    pub fn of_move(id: &str, volumes: Vec<PlannedVolume>) -> Self {
        Self { id: id.to_owned(), volumes, ..Self::default() }
    }

    pub fn destroys_volumes(&self) -> bool {
        self.volumes.iter().any(|volume| volume.to.is_none())
    }

    /// Lists the next agent of each instance that moves.
    pub fn arrivals(&self) -> impl Iterator<Item = &str> {
        let first_name = self.volumes.iter().find(|volume| volume.to.is_some()).map(|volume| &volume.name);
        self.volumes
            .iter()
            .filter(move |volume| Some(&volume.name) == first_name)
            .filter_map(PlannedVolume::moves_to)
    }

    pub fn moves_volumes(&self) -> bool {
        self.volumes.iter().any(|volume| volume.moves_to().is_some())
    }
}

impl PlannedVolume {
    pub fn moves_to(&self) -> Option<&str> {
        self.to.as_deref().filter(|to| *to != self.agent)
    }
}

impl fmt::Display for PlannedVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, bytes, agent, to, .. } = self;
        let size = bytes.map(|bytes| format!(" ({} MB)", bytes.div_ceil(MEGABYTE))).unwrap_or_default();
        write!(f, "the volume {}{size} ", one_line(name))?;
        match to {
            None => write!(f, "on {agent} is destroyed, since the definition lacks it"),
            Some(to) if to == agent => write!(f, "stays on {agent}"),
            Some(to) => write!(f, "moves from {agent} to {to}, and is copied before the tasks stop"),
        }
    }
}

impl fmt::Debug for NextDefinition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("…")
    }
}

/// The known facts about one wish.
pub(super) struct Subject<'a> {
    wish: Wish<'a>,
    survey: Survey,
    present: RunSpec,
    next: RunSpec,
    waiting: Vec<RunSpec>,
}

/// Plans each wish, with the room that the earlier ones leave. No instance stays on a `leaving` agent, or moves to one.
///
/// A wish has no result if Marathon's own update serves.
pub async fn plan(
    gateway: &Gateway,
    wishes: &[Wish<'_>],
    leaving: &[String],
) -> Vec<Result<VolumePlan, VolumeRefusal>> {
    let soon = || Instant::now() + lengthened(TIMEOUT);
    let (capacity, quotas) = tokio::join!(gateway.master.capacity(soon()), gateway.master.quotas(soon()));
    let Some(capacity) = capacity.ok().and_then(mesos::Reply::leading) else {
        let no_leader =
            |wish: &Wish<'_>| Err(Reason::NoAnswer("no Mesos master leads".to_owned()).about(wish.id));
        return wishes.iter().map(no_leader).collect();
    };
    // Not each login may read the quotas.
    let quotas = quotas.ok().and_then(mesos::Reply::leading).unwrap_or_default();
    let mut subjects = Vec::new();
    let mut results = Vec::new();
    for wish in wishes {
        match Subject::read(gateway, *wish, soon()).await {
            Ok(subject) => subjects.push(subject),
            Err(reason) => results.push(Err(reason.about(wish.id))),
        }
    }
    let decided = decide(&subjects, capacity.agents, &quotas, leaving).into_iter().zip(&subjects);
    results.extend(
        decided.filter_map(|(result, subject)| {
            result.map_err(|reason| reason.about(subject.wish.id)).transpose()
        }),
    );
    results
}

fn decide(
    subjects: &[Subject<'_>],
    mut agents: Vec<AgentCapacity>,
    quotas: &RoleQuotas,
    leaving: &[String],
) -> Vec<Result<Option<VolumePlan>, Reason>> {
    let Some(first) = subjects.first() else { return Vec::new() };
    // Data moves to the first agent that fits.
    agents.sort_by_key(|one| {
        (Reverse(one.unused.get("*").map(|unused| unused.get("disk") as u64)), one.agent.hostname.clone())
    });
    let hosts = Vec::from_iter(subjects.iter().map(Subject::hosts));
    let mut room =
        Room::new(&agents, first.survey.placement.with_quotas(quotas), |one| one.agent.takes_tasks());
    let decided = subjects.iter().zip(&hosts).map(|(subject, hosts)| {
        let Subject { wish, present, next, waiting, .. } = subject;
        let relocation = Relocation { present, next, hosts, leaving, waiting };
        if wish.may_update && relocation.meets_constraints(&room) {
            return Ok(None);
        }
        subject.check()?;
        let places = if subject.keeps_data() {
            relocation.places(&mut room).map_err(Reason::NoPlace)?
        } else {
            hosts.clone()
        };
        Ok(Some(subject.plan(&places)))
    });
    decided.collect()
}

impl<'a> Subject<'a> {
    async fn read(gateway: &Gateway, wish: Wish<'a>, deadline: Instant) -> Result<Self, Reason> {
        let survey = Survey::read(&gateway.marathon, wish.id, deadline).await?;
        let present = gateway.marathon.run_spec(survey.kind, wish.id, deadline).await?;
        let unusable = || Reason::NoAnswer("Marathon has no such definition".to_owned());
        let present = RunSpec { instances: Vec::new(), ..present.ok_or_else(unusable)? };
        let next = match wish.next {
            Some(form) => RunSpec::of_definition(survey.kind, form).ok_or_else(unusable)?,
            None => present.clone(),
        };
        Ok(Self { wish, waiting: survey.waiting(), survey, present, next })
    }

    fn hosts(&self) -> Vec<&str> {
        self.survey.instances.iter().map(|instance| instance.agent.as_str()).collect()
    }

    fn volumes(&self) -> impl Iterator<Item = (&str, &SurveyedVolume)> {
        let instances = self.survey.instances.iter();
        instances.flat_map(|one| one.volumes.iter().map(|volume| (one.agent.as_str(), volume)))
    }

    fn next_sizes(&self) -> Option<BTreeMap<&str, u64>> {
        self.wish.next.map(StoredDefinitions::volume_sizes)
    }

    fn keeps(&self, volume: &SurveyedVolume) -> bool {
        self.next_sizes().is_none_or(|sizes| sizes.contains_key(volume.name.as_str()))
    }

    fn keeps_data(&self) -> bool {
        self.volumes().any(|(_, volume)| self.keeps(volume))
    }

    fn check(&self) -> Result<(), Reason> {
        let mut needs = self.present.needs.volumes.iter().chain(&self.next.needs.volumes);
        if self.volumes().next().is_some() && needs.any(|volume| volume.kind != DiskKind::Root) {
            return Err(Reason::OtherDisk);
        }
        if let Some((role, possible)) = self.next.needs.role.as_ref().zip(self.survey.roles.first())
            && !self.survey.roles.contains(role)
        {
            return Err(Reason::Role { role: role.clone(), possible: possible.clone() });
        }
        let with_volumes = self.survey.instances.len();
        let wanted = self.next.wanted;
        if self.keeps_data() && wanted > 0 && with_volumes > wanted as usize {
            return Err(Reason::SpareVolumes { with_volumes, wanted });
        }
        self.volumes().try_for_each(|(agent, volume)| self.check_volume(agent, volume))
    }

    fn check_volume(&self, agent: &str, volume: &SurveyedVolume) -> Result<(), Reason> {
        let name = volume.name.clone();
        let agent = agent.to_owned();
        if volume.is_being_restored {
            return Err(Reason::Restore);
        }
        if !volume.exists {
            return Err(Reason::Missing { name, agent });
        }
        let Some(&size) = self.next_sizes().as_ref().and_then(|sizes| sizes.get(volume.name.as_str())) else {
            return Ok(());
        };
        match volume.bytes {
            Some(bytes) if bytes > size.saturating_mul(MEGABYTE) => {
                Err(Reason::TooSmall { name, agent, used: bytes.div_ceil(MEGABYTE), size })
            }
            None if size < volume.size => Err(Reason::Unmeasured { name, agent }),
            _ => Ok(()),
        }
    }

    fn plan(&self, places: &[&str]) -> VolumePlan {
        let volumes = self.survey.instances.iter().zip(places).flat_map(|(instance, place)| {
            instance.volumes.iter().map(|volume| PlannedVolume {
                id: volume.id.clone(),
                name: volume.name.clone(),
                bytes: volume.bytes,
                agent: instance.agent.clone(),
                to: self.keeps(volume).then(|| (*place).to_owned()),
            })
        });
        VolumePlan {
            id: self.wish.id.to_owned(),
            volumes: volumes.collect(),
            version: self.survey.version.clone(),
            definition: NextDefinition(self.wish.next.cloned()),
        }
    }
}
