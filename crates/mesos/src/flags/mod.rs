//! Flags of mesos-master, mesos-agent and Marathon 1.11: their names, the types of their values, and the environment
//! variables that set them.
//!
//! Some flags exist only in builds with a certain feature. Mesos ignores unknown `MESOS_…` variables. Marathon exits when a
//! `MARATHON_…` variable is unknown.

mod agent;
mod marathon;
mod master;

/// A program that takes flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Program {
    /// `mesos-master`.
    Master,
    /// `mesos-agent`.
    Agent,
    /// Marathon.
    Marathon,
}

/// The type of a flag's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueType {
    /// `true` or `false`. Marathon takes `name` and `disable_name`, both without a value.
    Boolean,
    /// Switch of Marathon without a `disable_` form: on when it is present.
    Switch,
    /// Whole number.
    Integer,
    /// Number.
    Number,
    /// Duration in the format of Mesos, such as `15secs`.
    Duration,
    /// Duration as a whole number of milliseconds.
    Milliseconds,
    /// Duration as a whole number of seconds.
    Seconds,
    /// Number of bytes in the format of Mesos, such as `2GB`.
    Size,
    /// Any text.
    Text,
    /// Text values, separated by commas.
    List,
    /// `name=number`, separated by commas.
    Weights,
    /// JSON, or the path of a file that holds it.
    Json,
    /// Path of a file. Mesos does not replace it with the file's content, as it does with `file://…` elsewhere.
    Path,
    /// `name:value` pairs, separated by semicolons, that describe an agent.
    Attributes,
    /// `name:value` pairs, separated by semicolons, or JSON: the resources that an agent offers.
    Resources,
}

/// Names of flags, grouped by the type of their values.
type Table = &'static [(ValueType, &'static [&'static str])];

/// A flag of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Flag {
    /// Name, such as `agent_ping_timeout`.
    pub name: &'static str,
    /// Type of the value.
    pub kind: ValueType,
}

impl Program {
    /// All programs.
    pub const ALL: [Self; 3] = [Self::Master, Self::Agent, Self::Marathon];

    /// Returns the usual spelling of the program's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Master => "mesos-master",
            Self::Agent => "mesos-agent",
            Self::Marathon => "Marathon",
        }
    }

    /// Returns the prefix of the program's environment variables.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Master | Self::Agent => "MESOS_",
            Self::Marathon => "MARATHON_",
        }
    }

    /// Returns all flags of the program.
    pub fn flags(self) -> impl Iterator<Item = Flag> {
        let groups = self.table().iter();
        groups.flat_map(|(kind, names)| names.iter().map(|name| Flag { name, kind: *kind }))
    }

    /// Returns the flag with this name, or with this old name when the program still accepts it.
    pub fn flag(self, name: &str) -> Option<Flag> {
        let older = self.old_names().iter().find(|(older, _)| *older == name);
        let name = older.map_or(name, |(_, newer)| newer);
        self.flags().find(|flag| flag.name == name)
    }

    /// Returns the name of the environment variable that sets a flag.
    pub fn variable(self, flag: &str) -> String {
        format!("{}{}", self.prefix(), flag.to_ascii_uppercase())
    }

    fn table(self) -> Table {
        match self {
            Self::Master => master::TABLE,
            Self::Agent => agent::TABLE,
            Self::Marathon => marathon::TABLE,
        }
    }

    /// Returns the old names of flags, each with the current one.
    pub fn old_names(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Master => master::OLDER,
            Self::Agent => agent::OLDER,
            Self::Marathon => &[],
        }
    }
}

impl Flag {
    /// Returns true when the value is or contains a password or a key.
    pub fn is_secret(self) -> bool {
        const SECRET: &[&str] = &[
            "docker_config",
            "http_credentials",
            "mesos_authentication_secret",
            "metrics_datadog_api_key",
            "sentry",
            "ssl_keystore_password",
        ];
        self.kind != ValueType::Path && SECRET.contains(&self.name)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_flag_is_listed_once_and_older_names_lead_to_one() {
        for program in Program::ALL {
            let names = program.flags().map(|flag| flag.name).collect::<Vec<_>>();
            assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len(), "{program:?}");
            for (older, newer) in program.old_names() {
                assert!(!names.contains(older), "{older}");
                assert_eq!(program.flag(older).map(|flag| flag.name), Some(*newer));
            }
        }
    }

    /// Flags that a running mesos-master 1.11.0, mesos-agent 1.11.0 and Marathon 1.11.24 showed, one of each type.
    #[test]
    fn flags_have_the_types_that_the_programs_showed() {
        let kind = |program: Program, name| program.flag(name).map(|flag| flag.kind);
        for (program, name, expected) in [
            (Program::Master, "agent_ping_timeout", ValueType::Duration),
            (Program::Master, "slave_ping_timeout", ValueType::Duration),
            (Program::Master, "offer_constraints_re2_max_mem", ValueType::Size),
            (Program::Master, "allocator_agent_recovery_factor", ValueType::Number),
            (Program::Agent, "attributes", ValueType::Attributes),
            (Program::Agent, "credential", ValueType::Path),
            (Program::Agent, "strict", ValueType::Boolean),
            (Program::Marathon, "zk_max_versions", ValueType::Integer),
            (Program::Marathon, "leader_proxy_ssl_ignore_hostname", ValueType::Switch),
        ] {
            assert_eq!(kind(program, name), Some(expected), "{name}");
        }
        assert_eq!(kind(Program::Master, "attributes"), None);
    }

    #[test]
    fn flags_that_only_clusterd_has_are_known() {
        for (program, name, expected) in [
            (Program::Master, "cleanup_log_files", ValueType::Integer),
            (Program::Agent, "cleanup_log_files", ValueType::Integer),
            (Program::Agent, "ingress_rate_per_cpu", ValueType::Text),
            (Program::Agent, "network_rate_statistics_window", ValueType::Duration),
            (Program::Agent, "xfs_quota_headroom", ValueType::Size),
        ] {
            assert_eq!(program.flag(name).map(|flag| flag.kind), Some(expected), "{name}");
        }
    }

    #[test]
    fn variables_are_named_as_the_programs_read_them() {
        assert_eq!(Program::Agent.variable("work_dir"), "MESOS_WORK_DIR");
        assert_eq!(Program::Marathon.variable("disable_ha"), "MARATHON_DISABLE_HA");
    }
}
