//! Values that the programs take, but not as their writer probably means them.

use mesos::flags::Program;

use super::{MesosValue, entries};

/// The resources that Mesos knows, each with names that people use for it.
const RESOURCES: [(&str, &[&str]); 5] = [
    ("cpus", &["cpu", "vcpu", "vcpus", "core", "cores", "processors"]),
    ("mem", &["memory", "ram", "mems", "mem_mb", "memory_mb"]),
    ("disk", &["disks", "storage", "disk_mb", "disk_space"]),
    ("ports", &["port", "port_range"]),
    ("gpus", &["gpu"]),
];

/// The least memory that Mesos offers by default, in megabytes.
const MIN_MEMORY: f64 = 32.0;

/// Lists what the program makes of a value, where that is probably not meant.
pub(super) fn warnings(program: Program, flag: &str, text: &str) -> Vec<String> {
    const LEVELS: [&str; 7] = ["off", "error", "warn", "info", "debug", "trace", "all"];
    match (program, flag) {
        (Program::Agent, "resources") => {
            entries(text).filter_map(|(name, value)| resource(name, value)).collect()
        }
        (Program::Agent, "attributes") => {
            entries(text).filter_map(|(name, value)| attribute(name, value)).collect()
        }
        (Program::Marathon, "logging_level") if !LEVELS.contains(&text.to_lowercase().as_str()) => {
            vec![format!("Marathon takes `{text}` for debug; its levels are {}", LEVELS.join(", "))]
        }
        _ => Vec::new(),
    }
}

fn resource(name_and_role: &str, value: &str) -> Option<String> {
    let name = name_and_role.split('(').next()?;
    let lower = name.to_lowercase();
    let (known, _) =
        RESOURCES.iter().find(|(known, others)| *known == lower || others.contains(&lower.as_str()))?;
    match (name, MesosValue::parse(value).ok()?) {
        _ if name != *known => Some(format!(
            "`{name}` is a resource of your own and does not set `{known}`; did you mean `{known}`?"
        )),
        ("mem" | "disk", MesosValue::Scalar(size)) if size > 0.0 && size < MIN_MEMORY => {
            Some(format!("`{name}` is {size} megabytes; did you mean \"{size}GB\"?"))
        }
        ("ports", MesosValue::Scalar(_) | MesosValue::Set(_)) => {
            Some("tasks get no ports from this value; write ranges such as [\"31000-32000\"]".to_owned())
        }
        ("cpus" | "mem" | "disk" | "gpus", MesosValue::Ranges(_) | MesosValue::Set(_)) => {
            Some(format!("tasks get no `{name}` from this value; write one number"))
        }
        _ => None,
    }
}

fn attribute(name: &str, value: &str) -> Option<String> {
    let has_more = value.split(',').skip(1).any(|part| part.contains([':', '=']));
    has_more
        .then(|| format!("this is one attribute `{name}` with the value `{value}`; `;` separates attributes"))
}
