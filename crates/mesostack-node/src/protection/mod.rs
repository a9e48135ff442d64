//! Protection of a cluster's services: which measures its nodes are configured with, and its secrets.
//!
//! A running cluster gets or loses a measure in steps, so that it keeps serving: servers accept it, then clients use it, then
//! servers require it. New passwords take the same steps. The state is part of a tag's key in the cloud.

mod authority;
mod logins;
pub(crate) mod secret_text;
mod secrets;
mod task_secrets;
mod team_secrets;

use std::{fmt, str::FromStr};

use mesostack_config::Measures;
use serde::Serialize;

pub(crate) use self::authority::CERTIFICATE_DAYS;
pub use self::{
    logins::{
        InvalidLoginGroup, InvalidLoginName, Login, LoginChanges, LoginGroup, LoginKind, LoginName, Logins,
    },
    secrets::{ChangeCounts, DifferingSecrets, Passwords, SecretTotals, Secrets, UnreadableSecrets},
    task_secrets::{InvalidSecretName, SecretName, TaskSecret, TaskSecrets},
    team_secrets::TeamSecrets,
};

/// Protection that a cluster's nodes are configured with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Protection {
    /// Number of the state. Each later state of a cluster has a higher one.
    pub revision: u32,
    /// Measures that servers accept.
    pub accepted: Measures,
    /// Measures that clients use.
    pub used: Measures,
    /// Measures that servers require.
    pub required: Measures,
    /// Generation of passwords that clients use. The first one is 1.
    pub generation: u32,
    /// Another generation that servers accept, while clients change from one to the other.
    pub other_generation: Option<u32>,
    /// Generation that made the passwords of masters and Marathon among themselves. Later ones have the same. It is not part of
    /// the state's text.
    pub masters_generation: u32,
    /// Newest generation of the nodes' keys for WireGuard. The keys change together with the passwords of masters among
    /// themselves. It is not part of the state's text.
    pub key_generation: u32,
    /// True if Marathon registered with a principal. Mesos never lets a framework change it, so a cluster that began without
    /// one keeps a Marathon that does not authenticate to the masters.
    pub frameworks: bool,
    /// Changes to the named logins that the masters have. It is not part of the state's text.
    pub logins: LoginChanges,
    /// Number of the last change to the secrets of applications. It is not part of the state's text.
    pub task_secrets: u32,
}

/// Wanted protection of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Goal {
    pub measures: Measures,
    pub generation: u32,
    pub masters_generation: u32,
}

/// Access rights to the data in ZooKeeper.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataAccess {
    /// Mesos and Marathon own the data. Everyone can read who leads Mesos.
    Owner,
    /// Like [`Self::Owner`], but with the earlier password and with the next one. Mesos' masters use the servers of other masters,
    /// which can know either password.
    BothOwners,
    /// Everyone has all rights.
    Everyone,
}

/// Step from one state to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Transition {
    /// Servers accept new measures or passwords beside the earlier ones, and stop requiring what is to end.
    Accept,
    /// Clients change to them.
    Use,
    /// Servers refuse what is not protected by them.
    Require,
}

impl Protection {
    /// State of a cluster that has never had a measure.
    pub fn none() -> Self {
        let none = Measures::default();
        Self {
            revision: 0,
            accepted: none,
            used: none,
            required: none,
            generation: 1,
            other_generation: None,
            masters_generation: 1,
            key_generation: 1,
            frameworks: false,
            logins: LoginChanges::default(),
            task_secrets: 0,
        }
    }

    /// Returns true if the cluster has ever had a measure. Its masters then keep their secrets, also after the last measure has ended.
    pub fn has_secrets(self) -> bool {
        self.revision > 0
    }

    /// First state of a new cluster.
    pub fn of_new_cluster(measures: Measures) -> Self {
        let whole = Self {
            revision: 1,
            accepted: measures,
            used: measures,
            required: measures,
            frameworks: measures.authentication,
            ..Self::none()
        };
        if measures.is_empty() { Self::none() } else { whole }
    }

    /// Returns the next state on the way to a goal. Returns `None` if it is reached.
    pub fn next(self, goal: Goal) -> Option<(Transition, Self)> {
        let mut next = Self { revision: self.revision + 1, ..self };
        let is_known = goal.generation == self.generation || self.other_generation == Some(goal.generation);
        let new = goal.measures.without(self.accepted);
        let old = self.required.without(goal.measures);
        let transition = if !is_known || !new.is_empty() || !old.is_empty() {
            next.accepted = self.accepted.or(goal.measures);
            next.required = self.required.and(goal.measures);
            if !is_known {
                next.other_generation = Some(goal.generation);
                next.masters_generation = goal.masters_generation;
                next.key_generation += u32::from(self.accepted.encryption && next.changes_owner());
            }
            Transition::Accept
        } else if self.used != goal.measures || self.generation != goal.generation {
            next.used = goal.measures;
            if self.generation != goal.generation {
                next.generation = goal.generation;
                next.other_generation = Some(self.generation);
            }
            Transition::Use
        } else if self.required != goal.measures
            || self.accepted != goal.measures
            || self.other_generation.is_some()
        {
            next.required = goal.measures;
            next.accepted = goal.measures;
            next.other_generation = None;
            Transition::Require
        } else {
            return None;
        };
        Some((transition, next))
    }

    /// Returns the state after all masters were lost with the passwords: the next generation is the only one.
    #[must_use]
    pub fn with_lost_secrets(self) -> Self {
        let generation = self.newest_generation() + 1;
        Self { revision: self.revision + 1, generation, other_generation: None, ..self }
    }

    /// Returns the newest generation that servers accept.
    pub fn newest_generation(self) -> u32 {
        self.generation.max(self.other_generation.unwrap_or_default())
    }

    /// Returns true while masters and Marathon change the password that owns their data in ZooKeeper.
    pub fn changes_owner(self) -> bool {
        self.other_generation.is_some() && self.masters_generation == self.newest_generation()
    }

    /// Lists the generations of WireGuard's keys that nodes accept, the lowest first.
    pub fn key_generations(self) -> Vec<u32> {
        (self.key_generation.saturating_sub(u32::from(self.changes_owner()))..=self.key_generation).collect()
    }

    /// Returns the generation of WireGuard's keys that nodes send with.
    pub fn used_key_generation(self) -> u32 {
        let is_earlier = self.changes_owner() && self.generation < self.masters_generation;
        self.key_generation.saturating_sub(u32::from(is_earlier))
    }

    /// Returns true if ZooKeeper serves Mesos and Marathon without a password, so that access rights can't count.
    pub fn ignores_access_rights(self) -> bool {
        !self.required.authentication
    }

    /// Returns the rights that the data in ZooKeeper needs before the next state begins, if they are other rights than before.
    pub fn data_access_before(self, next: Self) -> Option<DataAccess> {
        if next.ignores_access_rights() {
            None
        } else if next.changes_owner() && next.generation != self.generation {
            Some(DataAccess::BothOwners)
        } else if self.ignores_access_rights() || self.changes_owner() && !next.changes_owner() {
            Some(DataAccess::Owner)
        } else {
            None
        }
    }

    /// Returns true while clients in ZooKeeper change from a password to none, or the reverse.
    pub fn may_have_mixed_clients(self) -> bool {
        self.accepted.authentication && !self.required.authentication
    }

    /// Lists the generations of passwords that servers accept, the lowest first.
    pub fn generations(self) -> Vec<u32> {
        let mut generations =
            [Some(self.generation), self.other_generation].into_iter().flatten().collect::<Vec<_>>();
        generations.sort_unstable();
        generations
    }
}

/// Letters of the measures in the tag's key.
const LETTERS: [char; 5] = ['t', 'p', 'a', 'f', 'e'];
/// Letter after the accepted measures if Marathon has a principal.
const FRAMEWORKS: &str = "m";

fn letters(measures: Measures) -> String {
    let Measures { tls, password, authentication, firewall, encryption } = measures;
    let on = [tls, password, authentication, firewall, encryption];
    let letters = LETTERS.iter().zip(on).filter_map(|(letter, on)| on.then_some(*letter)).collect::<String>();
    if letters.is_empty() { "-".to_owned() } else { letters }
}

fn measures(letters: &str) -> Option<Measures> {
    let on = |letter| letters.contains(letter);
    let [tls, password, authentication, firewall, encryption] = LETTERS.map(on);
    let is_known =
        letters == "-" || !letters.is_empty() && letters.chars().all(|letter| LETTERS.contains(&letter));
    is_known.then_some(Measures { tls, password, authentication, firewall, encryption })
}

impl fmt::Display for Protection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let accepted = letters(self.accepted);
        let used = letters(self.used);
        let required = letters(self.required);
        let frameworks = if self.frameworks { FRAMEWORKS } else { "" };
        write!(f, "{}.{accepted}{frameworks}.{used}.{required}.{}", self.revision, self.generation)?;
        self.other_generation.map_or(Ok(()), |other| write!(f, ".{other}"))
    }
}

/// A text that describes no protection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it describes no protection")]
pub struct InvalidProtection;

impl FromStr for Protection {
    type Err = InvalidProtection;

    fn from_str(text: &str) -> Result<Self, InvalidProtection> {
        let parts = text.split('.').collect::<Vec<_>>();
        let [revision, accepted, used, required, generation, ref others @ ..] = parts[..] else {
            return Err(InvalidProtection);
        };
        if others.len() > 1 {
            return Err(InvalidProtection);
        }
        let number = |text: &str| text.parse::<u32>().map_err(|_| InvalidProtection);
        let read = |letters: &str| measures(letters).ok_or(InvalidProtection);
        Ok(Self {
            revision: number(revision)?,
            accepted: read(accepted.strip_suffix(FRAMEWORKS).unwrap_or(accepted))?,
            used: read(used)?,
            required: read(required)?,
            generation: number(generation)?,
            other_generation: others.first().copied().map(number).transpose()?,
            frameworks: accepted.ends_with(FRAMEWORKS),
            ..Self::none()
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn any_measures() -> impl Strategy<Value = Measures> {
        any::<[bool; 5]>().prop_map(|[tls, password, authentication, firewall, encryption]| Measures {
            tls,
            password,
            authentication,
            firewall,
            encryption,
        })
    }

    /// States that a cluster can be in: those on the way from one goal to another.
    fn states(from: Measures, to: Goal) -> Vec<Protection> {
        let mut states = vec![Protection::of_new_cluster(from)];
        while let Some((_, next)) = states[states.len() - 1].next(to) {
            states.push(next);
            assert!(states.len() <= 4, "{states:?}");
        }
        states
    }

    #[test]
    fn an_open_cluster_is_closed_in_three_steps() {
        let goal = Goal { measures: Measures::ALL, generation: 1, masters_generation: 1 };
        let states = states(Measures::default(), goal);
        let texts = states.iter().map(ToString::to_string).collect::<Vec<_>>();
        assert_eq!(texts, ["0.-.-.-.1", "1.tpaf.-.-.1", "2.tpaf.tpaf.-.1", "3.tpaf.tpaf.tpaf.1"]);
    }

    #[test]
    fn new_passwords_are_accepted_before_they_are_used() {
        let goal = Goal { measures: Measures::ALL, generation: 2, masters_generation: 1 };
        let texts = states(Measures::ALL, goal).iter().map(ToString::to_string).collect::<Vec<_>>();
        let all = "tpafm.tpaf.tpaf";
        assert_eq!(
            texts,
            [format!("1.{all}.1"), format!("2.{all}.1.2"), format!("3.{all}.2.1"), format!("4.{all}.2")]
        );
    }

    #[test]
    fn wireguard_gets_new_keys_only_when_all_passwords_change() {
        let measures = Measures { encryption: true, ..Measures::ALL };
        let keys = |masters_generation| {
            let states = states(measures, Goal { measures, generation: 2, masters_generation });
            states
                .iter()
                .map(|state| (state.used_key_generation(), state.key_generations()))
                .collect::<Vec<_>>()
        };
        assert_eq!(keys(2), [(1, vec![1]), (1, vec![1, 2]), (2, vec![1, 2]), (2, vec![2])]);
        assert_eq!(keys(1), vec![(1, vec![1]); 4]);
    }

    #[test]
    fn data_in_zookeeper_gets_each_owner_before_a_client_needs_it() {
        let rights = |from, to: Goal| {
            let states = states(from, to);
            states.array_windows().map(|[state, next]| state.data_access_before(*next)).collect::<Vec<_>>()
        };
        let goal =
            |measures, generation, masters_generation| Goal { measures, generation, masters_generation };
        let open = Measures::default();
        let [one, both] = [DataAccess::Owner, DataAccess::BothOwners].map(Some);
        assert_eq!(rights(open, goal(Measures::ALL, 1, 1)), [None, None, one]);
        assert_eq!(rights(Measures::ALL, goal(open, 1, 1)), [None; 3]);
        assert_eq!(rights(Measures::ALL, goal(Measures::ALL, 2, 2)), [None, both, one]);
        assert_eq!(rights(Measures::ALL, goal(Measures::ALL, 2, 1)), [None; 3]);
    }

    #[test]
    fn access_rights_count_in_each_state_of_a_change_of_all_passwords() {
        let goal = Goal { measures: Measures::ALL, generation: 2, masters_generation: 2 };
        assert!(!states(Measures::ALL, goal).into_iter().any(Protection::ignores_access_rights));
    }

    proptest! {
        /// Two neighbouring states exist at the same time, while nodes are configured one after the other.
        #[test]
        fn servers_and_clients_of_neighbouring_states_understand_each_other(
            from in any_measures(), to in any_measures(), generation in 1_u32..3, all in any::<bool>()
        ) {
            let masters_generation = if all { generation } else { 1 };
            let states = states(from, Goal { measures: to, generation, masters_generation });
            let last = states[states.len() - 1];
            prop_assert_eq!((last.accepted, last.used, last.required), (to, to, to));
            prop_assert_eq!((last.generation, last.other_generation), (generation, None));
            for pair in states.windows(2) {
                prop_assert!(pair[1].revision > pair[0].revision);
                for (server, client) in [(pair[0], pair[1]), (pair[1], pair[0])] {
                    prop_assert!(server.required.without(client.used).is_empty(), "{server} refuses {client}");
                    prop_assert!(client.used.without(server.accepted).is_empty(), "{server} does not know {client}");
                    prop_assert!(server.generations().contains(&client.generation));
                    let has_key = server.key_generations().contains(&client.used_key_generation());
                    prop_assert!(has_key || !client.used.encryption, "{server} lacks the key of {client}");
                    let made_in = server.masters_generation.max(client.masters_generation);
                    let owner =
                        |state: Protection| state.used.authentication.then_some(state.generation >= made_in);
                    prop_assert!(
                        owner(server) == owner(client)
                            || server.ignores_access_rights() && client.ignores_access_rights()
                            || pair[0].data_access_before(pair[1]) == Some(DataAccess::BothOwners),
                        "{server} and {client} have different rights to the data in ZooKeeper"
                    );
                }
            }
        }

        #[test]
        fn a_state_is_read_back(from in any_measures(), to in any_measures(), generation in 1_u32..3) {
            for state in states(from, Goal { measures: to, generation, masters_generation: 1 }) {
                prop_assert_eq!(state.to_string().parse(), Ok(state));
            }
        }

        #[test]
        fn other_texts_are_refused(text in "[0-9tpafex.-]{0,20}") {
            if let Ok(state) = text.parse::<Protection>() {
                prop_assert_eq!(state.to_string().parse(), Ok(state));
            }
        }
    }
}
