//! The sections `[heap]` and `[environment]`: Java's heaps and the daemons' environment variables.

use std::{collections::BTreeMap, fmt};

use mesos::flags::Program;

use super::{
    additions::read_environment,
    mistake::Mistake,
    program_flags::{is_flag, is_plain, megabytes},
    section::Section,
};

/// Smallest and largest heap, in megabytes.
const HEAP_SIZES: std::ops::RangeInclusive<f64> = 64.0..=1_048_576.0;

/// Settings of the daemons' processes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Daemons {
    /// Largest heap of ZooKeeper in megabytes. Without one, it is a share of the master's memory.
    pub zookeeper_heap: Option<u32>,
    /// Largest heap of Marathon in megabytes. Without one, it is a share of the master's memory.
    pub marathon_heap: Option<u32>,
    /// Variables of ZooKeeper.
    pub zookeeper: Variables,
    /// Variables of the Mesos masters.
    pub master: Variables,
    /// Variables of the Mesos agents.
    pub agent: Variables,
    /// Variables of Marathon.
    pub marathon: Variables,
}

/// Environment variables. Values can be secrets, so [`Debug`](fmt::Debug) prints only the names.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    /// Lists the variables with their values, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

impl fmt::Debug for Variables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl Daemons {
    /// Variables with options for Java. The user's options follow those of mesostack, and Java takes the last of a kind.
    pub const JAVA_OPTIONS: [&str; 4] =
        ["JAVA_OPTS", "JDK_JAVA_OPTIONS", "JAVA_TOOL_OPTIONS", "ZOOKEEPER_JAVA_OPTIONS"];

    /// Reads both sections.
    pub(super) fn read(root: &mut Section<'_, '_>) -> Self {
        let mut heap = root.section("heap");
        let zookeeper_heap = read_heap(&mut heap, "zookeeper");
        let marathon_heap = read_heap(&mut heap, "marathon");
        heap.reject_unknown_keys();
        let mut environment = root.section("environment");
        let zookeeper = read_variables(&mut environment, "zookeeper");
        let master = read_variables(&mut environment, "master");
        let agent = read_variables(&mut environment, "agent");
        let marathon = read_variables(&mut environment, "marathon");
        environment.reject_unknown_keys();
        Self { zookeeper_heap, marathon_heap, zookeeper, master, agent, marathon }
    }

    /// Lists each daemon's key in `[environment]` with its variables.
    pub fn variables(&self) -> [(&'static str, &Variables); 4] {
        [
            ("zookeeper", &self.zookeeper),
            ("master", &self.master),
            ("agent", &self.agent),
            ("marathon", &self.marathon),
        ]
    }
}

fn read_heap(keys: &mut Section<'_, '_>, key: &'static str) -> Option<u32> {
    let text = keys.optional_text(key)?;
    let size = megabytes(&text.value).filter(|size| HEAP_SIZES.contains(size));
    if size.is_none() {
        let message = format!("`{}` must be a size from 64MB to 1TB, not {}", keys.path_of(key), text.value);
        keys.found
            .add_problem(Mistake::new(text.span, message).help("write a size such as \"512MB\" or \"2GB\""));
    }
    size.map(|size| size as u32)
}

fn read_variables(environment: &mut Section<'_, '_>, daemon: &'static str) -> Variables {
    let mut section = environment.section(daemon);
    let variables = read_environment(&mut section);
    for (name, value) in &variables {
        let path = section.path_of(name);
        if let Some(Refusal { reason, help }) = refusal(daemon, name, value) {
            let problem = Mistake::new(section.found.spans.of(&path), format!("`{path}` {reason}"));
            section.found.add_problem(problem.help(help));
        } else if let Some(program) = program_reading(daemon, name) {
            let effect = if program == Program::Marathon { "does not start with" } else { "ignores" };
            let message =
                format!("`{path}` is passed on unchecked; {} {effect} an unknown flag", program.name());
            section.found.warn(&path, message);
        } else if ["zookeeper", "marathon"].contains(&daemon)
            && java_options(name, value).any(|option| option.starts_with("-Xmx"))
        {
            let message =
                format!("`{path}` has -Xmx; only a size in [heap] is compared with the masters' memory");
            section.found.warn(&path, message);
        }
    }
    Variables(variables)
}

/// Returns the daemon's program if it reads this variable as a flag.
fn program_reading(daemon: &str, name: &str) -> Option<Program> {
    let program = match daemon {
        "master" => Program::Master,
        "agent" => Program::Agent,
        "marathon" => Program::Marathon,
        _ => return None,
    };
    name.starts_with(program.prefix()).then_some(program)
}

/// Lists the options for Java that a variable has.
fn java_options<'a>(name: &str, value: &'a str) -> impl Iterator<Item = &'a str> {
    if Daemons::JAVA_OPTIONS.contains(&name) { value } else { "" }.split_whitespace()
}

fn has_invalid_size(option: &str) -> bool {
    let size = ["-Xmx", "-Xms", "-Xmn", "-Xss"].iter().find_map(|start| option.strip_prefix(start));
    size.is_some_and(|size| {
        size.strip_suffix(|unit| "kmgtKMGT".contains(unit)).unwrap_or(size).parse::<u64>().is_err()
    })
}

/// The refusal of a variable.
struct Refusal {
    /// The rest of a sentence that starts with the variable's path.
    reason: &'static str,
    help: String,
}

/// Returns why a daemon cannot get a variable, and what to do instead.
fn refusal(daemon: &str, name: &str, value: &str) -> Option<Refusal> {
    if let Some(program) = program_reading(daemon, name).filter(|program| is_flag(*program, name)) {
        let parent = if program == Program::Marathon { "" } else { "mesos." };
        return Some(Refusal {
            reason: "would be read as a flag",
            help: format!("move it to [{parent}{daemon}]"),
        });
    }
    if ["IP", "PORT", "ADVERTISE_IP", "ADVERTISE_PORT"]
        .contains(&name.strip_prefix("LIBPROCESS_").unwrap_or_default())
    {
        return Some(Refusal {
            reason: "is an address that mesostack sets itself",
            help: "remove it".to_owned(),
        });
    }
    if value.contains(char::is_control) {
        return Some(Refusal {
            reason: "has a line end or another control character",
            help: "write the value in one line".to_owned(),
        });
    }
    if java_options(name, value).any(has_invalid_size) {
        let help = "write a whole number with k, m or g, such as -Xmx2g, or set the size in [heap]";
        return Some(Refusal { reason: "has a size with which Java does not start", help: help.to_owned() });
    }
    // Marathon can run under podman, which reads no quotes and escapes.
    if daemon == "marathon" && !is_plain(value) {
        return Some(Refusal {
            reason: "has a backslash, outer spaces or outer quotes",
            help: "Marathon cannot get them: remove them".to_owned(),
        });
    }
    None
}
