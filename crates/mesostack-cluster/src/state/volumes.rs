//! Persistent volumes that a command would destroy.

use std::{collections::BTreeMap, fmt};

use jiff::Timestamp;
use serde::Serialize;
use uuid::Uuid;

/// A persistent volume on an agent's disk.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct PersistentVolume {
    /// Name of the agent's virtual machine.
    pub agent: String,
    /// Id of Marathon's application or pod. `None` for a volume of another framework.
    pub application: Option<String>,
    /// Id in Mesos.
    pub id: String,
}

impl PersistentVolume {
    pub fn new(agent: &str, id: &str) -> Self {
        let application = marathon_parts(id).map(|parts| format!("/{}", parts.application.replace('_', "/")));
        Self { agent: agent.to_owned(), application, id: id.to_owned() }
    }

    /// Returns the start of the ids of all volumes of an application or a pod.
    pub fn id_prefix(application: &str) -> String {
        format!("{}#", application.trim_start_matches('/').replace('/', "_"))
    }

    /// Returns the name of a pod's volume, or the path of an application's volume.
    pub fn name(&self) -> Option<&str> {
        Some(marathon_parts(&self.id)?.name)
    }

    /// Returns when Marathon created the volume.
    pub fn created(&self) -> Option<Timestamp> {
        let (seconds, nanoseconds) = marathon_parts(&self.id)?.uuid.get_timestamp()?.to_unix();
        Timestamp::new(seconds.try_into().ok()?, nanoseconds.try_into().ok()?).ok()
    }
}

/// The parts of the id that Marathon gives a volume.
struct MarathonVolumeId<'a> {
    application: &'a str,
    name: &'a str,
    /// A UUID with the time of the creation.
    uuid: Uuid,
}

fn marathon_parts(id: &str) -> Option<MarathonVolumeId<'_>> {
    let (application, rest) = id.split_once('#')?;
    // A `containerPath` can contain `#`, and the other two parts cannot.
    let (name, uuid) = rest.rsplit_once('#')?;
    Some(MarathonVolumeId { application, name, uuid: uuid.parse().ok()? })
}

impl fmt::Display for PersistentVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Frameworks choose the ids, so they can contain control characters.
        match marathon_parts(&self.id).zip(self.application.as_ref()) {
            Some((MarathonVolumeId { name, .. }, application)) => {
                write!(f, "persistent volume {} of {}", name.escape_debug(), application.escape_debug())?;
            }
            None => write!(f, "persistent volume {} of another framework", self.id.escape_debug())?,
        }
        write!(f, " on {}", self.agent)
    }
}

/// The persistent volumes that a command would destroy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct VolumeLoss {
    /// The volumes that were found.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<PersistentVolume>,
    /// Agents whose volumes are not known, in a cluster whose frameworks can have some.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unchecked_agents: Vec<String>,
    /// The volumes that are not lost, since they move to other agents first.
    #[serde(flatten)]
    pub moves: Box<VolumeMoves>,
    /// True if the user has given `--destroy-volumes`.
    #[serde(skip)]
    pub is_allowed: bool,
}

/// The persistent volumes that move before their agents leave.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct VolumeMoves {
    #[serde(rename = "moved_volumes", skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<PersistentVolume>,
    /// The host names of the agents that are removed or lose their volumes, so that no volume may move to them.
    #[serde(skip)]
    pub leaving: Vec<String>,
    /// For each application, the host names of the agents that its moving instances are expected on.
    #[serde(skip)]
    pub(crate) arrivals: BTreeMap<String, Vec<String>>,
}

impl VolumeLoss {
    /// Returns true if nothing is lost.
    pub fn is_empty(&self) -> bool {
        self.volumes.is_empty() && self.unchecked_agents.is_empty()
    }

    /// Checks that nothing is lost, or that the user has allowed it.
    ///
    /// # Errors
    /// The loss that is not allowed.
    pub fn check(&self) -> Result<(), VolumesAtRisk> {
        self.check_covers(self.clone())
    }

    /// Checks that the user has allowed a loss that was found later.
    ///
    /// New volumes of a named application are allowed too: Marathon replaces a destroyed volume by an empty one, on any agent.
    ///
    /// # Errors
    /// The part of `later` that is not allowed.
    pub fn check_covers(&self, mut later: Self) -> Result<(), VolumesAtRisk> {
        if self.is_allowed {
            later.unchecked_agents.clear();
            later.volumes.retain(|volume| !self.includes(volume));
        }
        if later.is_empty() { Ok(()) } else { Err(VolumesAtRisk(later)) }
    }

    /// Checks the same before the moves, so the volumes that will move do not count.
    ///
    /// # Errors
    /// The part of `later` that is not allowed.
    pub fn check_covers_before_moves(&self, mut later: Self) -> Result<(), VolumesAtRisk> {
        later
            .volumes
            .retain(|volume| self.moves.volumes.iter().all(|moved| moved.application != volume.application));
        self.check_covers(later)
    }

    fn includes(&self, volume: &PersistentVolume) -> bool {
        let is_same = |named: &PersistentVolume| {
            named == volume || named.application.is_some() && named.application == volume.application
        };
        self.unchecked_agents.contains(&volume.agent) || self.volumes.iter().any(is_same)
    }
}

/// The lines of a plan.
impl fmt::Display for VolumeLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for volume in &self.moves.volumes {
            writeln!(
                f,
                "  ~ {volume}: is copied to another agent, and then all tasks of its application stop for the rest"
            )?;
        }
        for volume in &self.volumes {
            writeln!(f, "  - {volume}, with its data")?;
        }
        for agent in &self.unchecked_agents {
            writeln!(f, "  - any persistent volumes on {agent}, with their data")?;
        }
        if self.check().is_err() {
            writeln!(f, "  destroying persistent volumes needs --destroy-volumes")?;
        }
        Ok(())
    }
}

/// A loss of persistent volumes that the user has not allowed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
#[diagnostic(
    code(mesostack::cluster::volumes),
    help("nothing was changed. Save the data that you need, then add --destroy-volumes")
)]
pub struct VolumesAtRisk(pub VolumeLoss);

impl fmt::Display for VolumesAtRisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let volumes = self.0.volumes.iter().map(|volume| format!("the {volume}"));
        let agents = self.0.unchecked_agents.iter();
        let agents =
            agents.map(|agent| format!("any persistent volumes on {agent} (they could not be checked)"));
        write!(f, "this would destroy {}", super::join_first_few(volumes.chain(agents)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UUID: &str = "95feff6a-005a-11f2-ba20-0200000002ab";

    fn loss(volumes: &[(&str, &str)], is_allowed: bool) -> VolumeLoss {
        let volumes =
            volumes.iter().map(|(agent, id)| PersistentVolume::new(agent, &id.replace("UUID", UUID)));
        VolumeLoss { volumes: volumes.collect(), is_allowed, ..VolumeLoss::default() }
    }

    #[test]
    fn an_id_of_marathon_names_the_application_and_the_time() {
        let found = loss(&[("agent-1", "shop_db#data#UUID"), ("agent-2", "log#1#\n")], false).volumes;
        assert_eq!(found[0].to_string(), "persistent volume data of /shop/db on agent-1");
        assert_eq!(found[0].created().unwrap().strftime("%F %R").to_string(), "2026-12-25 11:59");
        assert_eq!(found[1].to_string(), r"persistent volume log#1#\n of another framework on agent-2");
        assert_eq!(found[1].created(), None);
    }

    #[test]
    fn each_path_that_marathon_and_mesos_accept_is_the_name_of_a_volume() {
        for path in
            ["pg#1", "#", "#a##b#", UUID, "pg_data", " my data ", "it's \"é\"", "$(a) *[b],c:d", "-x", "..."]
        {
            let volume = PersistentVolume::new("agent-1", &format!("shop_db.v2#{path}#{UUID}"));
            assert_eq!((volume.application.as_deref(), volume.name()), (Some("/shop/db.v2"), Some(path)));
            assert!(volume.created().is_some(), "{path}");
        }
    }

    #[test]
    fn the_option_covers_only_what_the_plan_has_named() {
        let named = [("agent-1", "db#data#UUID"), ("agent-1", "log")];
        assert!(loss(&named, false).check().is_err());
        assert_eq!(loss(&named, true).check(), Ok(()));
        let covers = |later| loss(&named, true).check_covers(loss(&[later], false)).is_ok();
        assert!(covers(("agent-2", "db#data#UUID")), "the empty volume that replaces a destroyed one");
        assert!(!covers(("agent-1", "queue#data#UUID")));
        assert!(!covers(("agent-1", "index")));
    }
}
