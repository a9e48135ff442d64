//! The sections `[mesos.master]`, `[mesos.agent]` and `[marathon]`: flags of the programs.
//!
//! A value can have a TOML type (a number, a list, a table) or the form of the program's own documentation. Both become the
//! text that the program reads.

mod flag_name;
mod local_file;
mod mesos_value;
mod reserved;
#[cfg(test)]
mod tests;
mod units;
mod value;

use std::{collections::BTreeMap, fmt};

use mesos::flags::{Flag, Program};

pub(crate) use self::{
    local_file::LocalFile,
    mesos_value::{MesosValue, entries},
};
pub(super) use self::{local_file::is_plain, units::megabytes};
use super::{
    base_path::BasePath,
    problem::Problem,
    section::{Located, Section},
    similarity::most_similar,
};

/// Flags that say who logs in, how, and with which rights. Time limits of authentication are not among them.
const SET_UP_AUTHENTICATION: [&str; 15] = [
    "acls",
    "authenticate_agents",
    "authenticate_frameworks",
    "authenticate_http_frameworks",
    "authenticatee",
    "authenticators",
    "credential",
    "credentials",
    "http_authenticators",
    "http_credentials",
    "http_framework_authenticators",
    "mesos_authentication",
    "mesos_authentication_principal",
    "mesos_authentication_secret",
    "mesos_authentication_secret_file",
];

/// The flags that the file sets, by program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProgramFlags {
    /// Flags of the Mesos masters.
    pub master: FlagValues,
    /// Flags of the Mesos agents.
    pub agent: FlagValues,
    /// Flags of Marathon.
    pub marathon: FlagValues,
}

/// Flags of one program and their values. Values can be secrets, so [`Debug`](fmt::Debug) prints only the names.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct FlagValues(BTreeMap<&'static str, FlagValue>);

/// The value of a flag.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum FlagValue {
    /// The text that the program reads.
    Text(String),
    /// A flag of Marathon that has no value: on or off.
    Switch(bool),
    /// A file of this machine.
    File(LocalFile),
}

impl FlagValue {
    /// Returns the whole value as text. It can be a secret.
    pub(crate) fn text(&self) -> &str {
        match self {
            Self::Text(text) => text,
            Self::Switch(true) => "on",
            Self::Switch(false) => "off",
            Self::File(file) => file.contents(),
        }
    }
}

impl FlagValues {
    /// Lists the flags with their values, by name.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&'static str, &FlagValue)> {
        self.0.iter().map(|(name, value)| (*name, value))
    }

    /// Returns the text value of a flag. Returns `None` if the file does not set it.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        match self.0.get(name)? {
            FlagValue::Text(text) => Some(text),
            FlagValue::Switch(_) | FlagValue::File(_) => None,
        }
    }

    /// Returns these flags, replaced by those in `others` that have the same name.
    pub(super) fn replaced_by(&self, others: &Self) -> Self {
        Self(self.0.iter().chain(&others.0).map(|(name, value)| (*name, value.clone())).collect())
    }

    /// Sets a flag to a text.
    pub(super) fn with_text(mut self, name: &'static str, text: String) -> Self {
        self.0.insert(name, FlagValue::Text(text));
        self
    }

    /// Reads the files that are values of flags. Returns the problems, by the path of the flag below `section`.
    pub(super) fn load_files(&mut self, program: Program, section: &str) -> Vec<(String, String)> {
        let files = self.files().filter_map(|(name, file)| {
            let problem = file.load(program, program.flag(name)?).err()?;
            Some((format!("{section}.{name}"), problem))
        });
        files.collect()
    }

    fn files(&mut self) -> impl Iterator<Item = (&'static str, &mut LocalFile)> {
        self.0.iter_mut().filter_map(|(name, value)| match value {
            FlagValue::File(file) => Some((*name, file)),
            FlagValue::Text(_) | FlagValue::Switch(_) => None,
        })
    }
}

impl fmt::Debug for FlagValues {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl ProgramFlags {
    /// Reads the three sections.
    pub(super) fn read(root: &mut Section<'_, '_>, base_path: &BasePath) -> Self {
        let mut mesos = root.section("mesos");
        let master = read_program(Program::Master, mesos.section("master"), base_path);
        let agent = read_program(Program::Agent, mesos.section("agent"), base_path);
        reject_other_keys(mesos);
        let marathon = read_program(Program::Marathon, root.section("marathon"), base_path);
        Self { master, agent, marathon }
    }

    /// Returns the first flag that sets up authentication or authorization, such as `mesos.master.credentials`.
    pub(crate) fn first_about_authentication(&self) -> Option<String> {
        let programs = [
            (Program::Master, &self.master),
            (Program::Agent, &self.agent),
            (Program::Marathon, &self.marathon),
        ];
        programs.into_iter().find_map(|(program, flags)| {
            let (name, _) = flags.iter().find(|(name, _)| SET_UP_AUTHENTICATION.contains(name))?;
            Some(format!("{}.{name}", section_of(program)))
        })
    }

    /// Reads the files that are values of flags. Returns the problems, by the path of the flag.
    pub(super) fn load_files(&mut self) -> Vec<(String, String)> {
        let programs = [
            (Program::Master, &mut self.master),
            (Program::Agent, &mut self.agent),
            (Program::Marathon, &mut self.marathon),
        ];
        let programs = programs.into_iter();
        programs.flat_map(|(program, values)| values.load_files(program, section_of(program))).collect()
    }
}

/// Returns the section with the flags of a program.
fn section_of(program: Program) -> &'static str {
    match program {
        Program::Master => "mesos.master",
        Program::Agent => "mesos.agent",
        Program::Marathon => "marathon",
    }
}

/// Reads the flags of one program.
pub(super) fn read_program(program: Program, section: Section<'_, '_>, base_path: &BasePath) -> FlagValues {
    let mut values = BTreeMap::new();
    for (key, written) in section.entries() {
        let path = section.path_of(&key.value);
        section.found.spans.insert(path.clone(), written.span());
        let Some(named) = flag_name::find_flag(program, &key.value) else {
            section.found.add_problem(unknown_flag(program, &path, key));
            continue;
        };
        let name = named.flag.name;
        section.found.spans.insert(section.path_of(name), written.span());
        if let Some(reserved) = reserved::reservation(program, name) {
            section.found.add_problem(reserved.problem(name, key.span));
            continue;
        }
        if values.contains_key(name) {
            let message = format!("`{path}` sets `{name}` a second time");
            section.found.add_problem(Problem::new(key.span, message).label("set before"));
            continue;
        }
        match value::read_value(program, &named, written, &path, base_path) {
            Ok(Some(value)) => {
                values.insert(name, value);
            }
            Ok(None) => {}
            Err(problem) => section.found.add_problem(problem),
        }
    }
    FlagValues(values)
}

/// Makes the problem for a key that is not a flag of the program, with a suggestion.
fn unknown_flag(program: Program, path: &str, key: Located<String>) -> Problem {
    let problem = Problem::new(key.span, format!("`{path}` is not a flag of {}", program.name()));
    let others = Program::ALL.into_iter().filter(|other| *other != program);
    let others = others.filter(|other| flag_name::find_flag(*other, &key.value).is_some());
    let others = others.map(|other| format!("[{}]", section_of(other))).collect::<Vec<_>>();
    let names = program.flags().map(|flag: Flag| flag.name).collect::<Vec<_>>();
    let help = match most_similar(&flag_name::normalized(program, &key.value), &names) {
        _ if !others.is_empty() => format!("move it to {}", others.join(" or ")),
        Some(similar) => format!("did you mean `{similar}`?"),
        None => format!("`{} --help` on a node lists the flags", program.name().to_lowercase()),
    };
    problem.label("unknown flag").help(help)
}

/// Reports keys of `[mesos]` itself.
fn reject_other_keys(mesos: Section<'_, '_>) {
    for (key, _) in mesos.entries() {
        if matches!(key.value.as_str(), "master" | "agent") {
            continue;
        }
        let programs = [Program::Master, Program::Agent].into_iter();
        let programs = programs.filter(|program| flag_name::find_flag(*program, &key.value).is_some());
        let sections = programs.map(|program| format!("[{}]", section_of(program))).collect::<Vec<_>>();
        let help = match sections.is_empty() {
            true => "the sections here are [mesos.master] and [mesos.agent]".to_owned(),
            false => format!("move it to {}", sections.join(" or ")),
        };
        let message = format!("`{}` is not a key of this file", mesos.path_of(&key.value));
        mesos.found.add_problem(Problem::new(key.span, message).label("unknown key").help(help));
    }
}
