//! Spellings of flag names: `attributes`, `--attributes`, `MESOS_ATTRIBUTES`, `agent-ping-timeout`.

use mesos::flags::{Flag, Program, ValueType};

/// A flag that a key of the file names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NamedFlag {
    pub(super) flag: Flag,
    /// True if the key means the opposite of its value: `no-strict`, `disable_ha`.
    pub(super) negated: bool,
}

/// Returns the flag that a key names. Returns `None` if the program has no such flag.
pub(super) fn find_flag(program: Program, key: &str) -> Option<NamedFlag> {
    let name = normalized(program, key);
    if let Some(flag) = program.flag(&name) {
        return Some(NamedFlag { flag, negated: false });
    }
    let negation = match program {
        Program::Master | Program::Agent => "no_",
        Program::Marathon => "disable_",
    };
    let flag = program.flag(name.strip_prefix(negation)?).filter(|flag| flag.kind == ValueType::Boolean)?;
    Some(NamedFlag { flag, negated: true })
}

/// Returns true if a key or a variable names a flag of the program.
pub(crate) fn is_flag(program: Program, key: &str) -> bool {
    find_flag(program, key).is_some()
}

/// Returns a key in lower case with underscores, without leading dashes and without the prefix of environment variables.
pub(super) fn normalized(program: Program, key: &str) -> String {
    let name = key.trim().trim_start_matches('-').to_lowercase().replace(['-', ' '], "_");
    match name.strip_prefix(&program.prefix().to_lowercase()) {
        Some(rest) if program.flag(&name).is_none() => rest.to_owned(),
        _ => name,
    }
}
