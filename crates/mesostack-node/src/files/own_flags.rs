//! The user's own flags for Mesos and Marathon, merged with those of mesostack. They become environment
//! variables, and files where a flag takes a path.

use mesos::flags::{Program, ValueType};
use mesostack_config::{Daemons, FlagValue, FlagValues, Spec, Variables};

use super::file::File;
use crate::data::{paths::CONFIG_DIRECTORY, unit::Unit};

impl Unit {
    /// Program with flags that this unit runs.
    fn program(self) -> Option<Program> {
        match self {
            Self::MesosMaster => Some(Program::Master),
            Self::MesosAgent => Some(Program::Agent),
            Self::Marathon => Some(Program::Marathon),
            Self::ZooKeeper | Self::Gateway => None,
        }
    }
}

fn flags_of(spec: &Spec, program: Program) -> &FlagValues {
    match program {
        Program::Master => &spec.program_flags.master,
        Program::Agent => &spec.program_flags.agent,
        Program::Marathon => &spec.program_flags.marathon,
    }
}

/// Java's option for the largest heap: the given megabytes, or a share of the machine's memory.
pub(crate) fn heap_option(megabytes: Option<u32>, percent: u8) -> String {
    // Java 8 takes the share only with a decimal point.
    megabytes.map_or_else(|| format!("-XX:MaxRAMPercentage={percent}.0"), |size| format!("-Xmx{size}m"))
}

/// Lines of a program's environment file. The user's flags and variables replace those of mesostack. An agent's attributes
/// and Java's options are merged.
pub(crate) fn environment_lines(spec: &Spec, unit: Unit, variables: &[(&str, String)]) -> String {
    let mut variables: Vec<(String, String)> =
        variables.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
    if let Some(program) = unit.program() {
        for (name, value) in flags_of(spec, program).iter() {
            let Some((variable, text)) = variable(program, name, value) else { continue };
            match variables.iter_mut().find(|(known, _)| *known == variable) {
                Some((_, there)) if name == "attributes" => *there = format!("{there};{text}"),
                Some((_, there)) => *there = text,
                None => variables.push((variable, text)),
            }
        }
    }
    let own = match unit {
        Unit::ZooKeeper => Some(&spec.daemons.zookeeper),
        Unit::MesosMaster => Some(&spec.daemons.master),
        Unit::MesosAgent => Some(&spec.daemons.agent),
        Unit::Marathon => Some(&spec.daemons.marathon),
        Unit::Gateway => None,
    };
    for (name, text) in own.into_iter().flat_map(Variables::iter) {
        match variables.iter_mut().find(|(known, _)| known == name) {
            Some((_, there)) if Daemons::JAVA_OPTIONS.contains(&name) => {
                *there = format!("{there} {text}").trim_end().to_owned()
            }
            Some((_, there)) => text.clone_into(there),
            None => variables.push((name.to_owned(), text.to_owned())),
        }
    }
    variables.into_iter().map(|(name, value)| format!("{name}={}\n", quote_value(&value))).collect()
}

/// Name and value of the environment variable for a flag.
fn variable(program: Program, name: &'static str, value: &FlagValue) -> Option<(String, String)> {
    let flag = program.flag(name)?;
    Some(match value {
        FlagValue::Text(text) => (program.variable(name), text.clone()),
        // Marathon accepts switches only without a value.
        FlagValue::Switch(true) => (program.variable(name), String::new()),
        FlagValue::Switch(false) => (program.variable(&format!("disable_{name}")), String::new()),
        FlagValue::File(file) if program == Program::Marathon => {
            (program.variable(name), file.contents().trim_end().to_owned())
        }
        FlagValue::File(_) => {
            let path = flag_file_path(program, name);
            let scheme = if flag.kind == ValueType::Path { "" } else { "file://" };
            (program.variable(name), format!("{scheme}{path}"))
        }
    })
}

/// Path on the node for the content of a flag's file.
fn flag_file_path(program: Program, flag: &str) -> String {
    let name = match program {
        Program::Master => "mesos-master",
        Program::Agent => "mesos-agent",
        Program::Marathon => "marathon",
    };
    format!("{CONFIG_DIRECTORY}/{name}.{flag}")
}

/// Files for Mesos flags that take a path, readable only by their program. Marathon gets none, because it may run in a
/// container.
pub(crate) fn files(spec: &Spec, unit: Unit) -> Vec<File> {
    let Some(program @ (Program::Master | Program::Agent)) = unit.program() else { return Vec::new() };
    let files = flags_of(spec, program).iter().filter_map(|(name, value)| match value {
        FlagValue::File(file) => Some(File {
            // The master reads this list again while it runs, when the file belongs to root again.
            mode: if name == "whitelist" { 0o644 } else { 0o600 },
            ..File::public(flag_file_path(program, name), file.contents().to_owned(), &[unit])
        }),
        FlagValue::Text(_) | FlagValue::Switch(_) => None,
    });
    files.collect()
}

/// Formats a value for an environment file. systemd and podman read most unquoted values in the same way.
/// Values that systemd would change (with quotes, outer spaces or backslashes) are quoted. Only Mesos gets
/// such values, and podman only runs Marathon.
fn quote_value(value: &str) -> String {
    let plain = value.trim() == value && !value.starts_with(['"', '\'']) && !value.contains('\\');
    if plain {
        return value.to_owned();
    }
    let mut text = String::from('"');
    for c in value.chars() {
        if matches!(c, '"' | '\\' | '`' | '$') {
            text.push('\\');
        }
        text.push(c);
    }
    text.push('"');
    text
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use mesostack_config::Document;
    use proptest::prelude::*;

    use super::*;
    use crate::tests::{facts, render_for_file};

    #[test]
    fn flags_of_the_file_are_merged_with_those_of_mesostack() {
        let text = "[cloud]\nzone = \"z\"\n[access]\nallow = [\"10.0.0.1\"]\n\
                    [mesos.master]\ncredentials = { file = \"c.json\" }\nacls = { file = \"acls.json\" }\n\
                    [mesos.agent]\nattributes = { rack = \"r1\" }\ncontainerizers = [\"docker\", \"mesos\"]\n\
                    [marathon]\nmesos_user = \"web\"\nzk_compression = false\nmetrics_prometheus = true\n";
        let spec = Document::parse(text, "mesostack.toml", Path::new("/")).expect("a specification").spec;
        let master = render_for_file(&spec, &spec.masters()[0], &facts());
        let agent = render_for_file(&spec, &spec.agents()[0], &facts());
        let lines = |file: &str| {
            let files = master.files.iter().chain(&agent.files);
            let file = files.into_iter().find(|known| known.path.ends_with(file)).expect("a file");
            assert_eq!(file.mode, 0o600, "{}", file.path);
            file.contents.lines().map(str::to_owned).collect::<Vec<_>>()
        };
        let has = |file: &str, line: &str| {
            let lines = lines(file);
            let name = line.split('=').next().unwrap_or_default();
            let same = lines.iter().filter(|other| other.split('=').next() == Some(name)).collect::<Vec<_>>();
            assert_eq!(same, [line], "in {file}");
        };
        has("mesos-master.env", "MESOS_CREDENTIALS=/etc/mesostack/mesos-master.credentials");
        has("mesos-master.env", "MESOS_ACLS=file:///etc/mesostack/mesos-master.acls");
        lines("mesos-master.credentials");
        has("mesos-agent.env", "MESOS_ATTRIBUTES=image:0d2ff1c4-5a0e-4f0c-9d1e-2f6a2c1d3b4a;rack:r1");
        has("mesos-agent.env", "MESOS_CONTAINERIZERS=docker,mesos");
        has("marathon.env", "MARATHON_MESOS_USER=web");
        has("marathon.env", "MARATHON_DISABLE_ZK_COMPRESSION=");
        has("marathon.env", "MARATHON_METRICS_PROMETHEUS=");
    }

    /// Parses a value as systemd 245 to 257 do in an `EnvironmentFile=`.
    fn as_systemd_reads(text: &str) -> String {
        enum At {
            Start,
            Plain,
            Single,
            Double,
        }
        let mut at = At::Start;
        let mut characters = text.chars();
        let mut end = 0;
        let mut value = String::new();
        while let Some(c) = characters.next() {
            at = match (at, c) {
                (At::Start, '\'') => At::Single,
                (At::Start, '"') => At::Double,
                (At::Start, c) if c.is_ascii_whitespace() => At::Start,
                (At::Single, '\'') | (At::Double, '"') => {
                    end = value.len();
                    At::Start
                }
                (At::Double, '\\') => {
                    let next = characters.next().unwrap_or_default();
                    if !"\"\\`$".contains(next) {
                        value.push('\\');
                    }
                    value.push(next);
                    At::Double
                }
                (at @ (At::Single | At::Double), c) => {
                    value.push(c);
                    at
                }
                (_, '\\') => {
                    value.extend(characters.next());
                    end = value.len();
                    At::Plain
                }
                (_, c) => {
                    value.push(c);
                    if !c.is_ascii_whitespace() {
                        end = value.len();
                    }
                    At::Plain
                }
            };
        }
        value.truncate(end);
        value
    }

    proptest! {
        #[test]
        fn systemd_reads_every_value_as_it_was(value in "[ -~äß]{0,30}") {
            prop_assert_eq!(as_systemd_reads(&quote_value(&value)), value);
        }

        #[test]
        fn values_for_marathon_are_not_quoted(value in "[a-z{\\[][ -\\[\\]-~]{0,30}[a-z}]") {
            prop_assert_eq!(quote_value(&value), value);
        }
    }
}
