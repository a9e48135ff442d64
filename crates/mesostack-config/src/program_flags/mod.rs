//! The sections `[mesos.master]`, `[mesos.agent]` and `[marathon]`: flags of the programs.
//!
//! A value can have a TOML type (a number, a list, a table) or the form of the program's own documentation. Both become the
//! text that the program reads.

mod amounts;
mod flag_name;
mod limits;
mod local_file;
mod logins;
mod mesos_value;
mod near_misses;
mod reserved;
mod schema;
#[cfg(test)]
mod tests;
mod value;

use std::{collections::BTreeMap, fmt};

use mesos::flags::{Flag, Program};

pub(crate) use self::local_file::LocalFile;
pub use self::mesos_value::{MesosValue, entries};
pub(super) use self::{
    amounts::megabytes,
    flag_name::is_flag,
    local_file::is_plain,
    logins::{Conflict, conflicts as login_conflicts},
    schema::flags_schema,
};
use super::{
    base_path::BasePath,
    key_type::KeyType,
    mistake::{MAX_SHOWN, Mistake},
    section::Section,
    similarity::most_similar,
};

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
#[expect(missing_debug_implementations, reason = "a value can be a secret")]
pub enum FlagValue {
    /// The text that the program reads.
    Text(String),
    /// A flag of Marathon that has no value: on or off.
    Switch(bool),
    /// A file of this machine.
    File(LocalFile),
}

impl FlagValue {
    /// Returns the whole value as text. It can be a secret.
    pub fn text(&self) -> &str {
        match self {
            Self::Text(text) => text,
            Self::Switch(true) => "on",
            Self::Switch(false) => "off",
            Self::File(file) => file.contents(),
        }
    }

    fn is_on(&self) -> bool {
        matches!(self, Self::Switch(true)) || matches!(self, Self::Text(text) if text == "true")
    }
}

impl FlagValues {
    /// Lists the flags with their values, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, &FlagValue)> {
        self.0.iter().map(|(name, value)| (*name, value))
    }

    /// Returns the text value of a flag. Returns `None` if the file does not set it.
    pub fn text(&self, name: &str) -> Option<&str> {
        match self.0.get(name)? {
            FlagValue::Text(text) => Some(text),
            FlagValue::Switch(_) | FlagValue::File(_) => None,
        }
    }

    /// Returns the seconds of a flag of Mesos, or of its `default`. Returns `None` if Mesos reads the value from a file of the node.
    pub fn seconds(&self, name: &str, default: &str) -> Option<f64> {
        let text = if self.contains(name) { self.text(name).or(self.contents(name))? } else { default };
        Some(amounts::nanoseconds(text)? / 1e9)
    }

    /// Returns the text value of a flag, unless Mesos reads the value from a file of the node.
    pub(super) fn plain_text(&self, name: &str) -> Option<&str> {
        self.text(name).filter(|text| !text.starts_with("file://"))
    }

    /// Returns the contents of a flag's file, once it is read.
    fn contents(&self, name: &str) -> Option<&str> {
        let FlagValue::File(file) = self.0.get(name)? else { return None };
        file.contents.as_deref().map(str::trim)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns true if the file turns a switch on.
    pub(super) fn is_on(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(FlagValue::is_on)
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

    fn programs(&self) -> [(Program, &FlagValues); 3] {
        [(Program::Master, &self.master), (Program::Agent, &self.agent), (Program::Marathon, &self.marathon)]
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
pub(super) fn read_program(
    program: Program,
    mut section: Section<'_, '_>,
    base_path: &BasePath,
) -> FlagValues {
    section.set_type(KeyType::Flags(program));
    let mut values = BTreeMap::new();
    for (key, written) in section.entries() {
        let path = section.path_of(&key.value);
        section.found.spans.insert(path.clone(), written.span());
        let Some(named) = flag_name::find_flag(program, &key.value) else {
            let problem = Mistake::new(key.span, format!("`{path}` is not a flag of {}", program.name()));
            // The search for a similar flag takes time.
            let help =
                (section.found.problems.len() < MAX_SHOWN).then(|| advice_for_unknown(program, &key.value));
            section.found.add_problem(Mistake { help, ..problem.label("unknown flag") });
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
            section.found.add_problem(Mistake::new(key.span, message).label("set before"));
            continue;
        }
        match value::read_value(program, &named, written, &path, base_path) {
            Ok(Some(value)) => {
                if let FlagValue::Text(text) = &value {
                    if let Some(allowed) = limits::allowed_instead(program, named.flag, text) {
                        let problem = Mistake::new(written.span(), format!("`{path}` must be {allowed}"));
                        section
                            .found
                            .add_problem(problem.label(format!("{} would not start", program.name())));
                    }
                    for warning in near_misses::warnings(program, name, text) {
                        section.found.warn_at(written.span(), format!("`{path}`: {warning}"));
                    }
                }
                values.insert(name, value);
            }
            Ok(None) => {}
            Err(problem) => section.found.add_problem(problem),
        }
    }
    FlagValues(values)
}

/// Returns advice for a key that is not a flag of the program.
fn advice_for_unknown(program: Program, key: &str) -> String {
    let others = Program::ALL.into_iter().filter(|other| *other != program && is_flag(*other, key));
    let others = others.map(|other| format!("[{}]", section_of(other))).collect::<Vec<_>>();
    if !others.is_empty() {
        return format!("move it to {}", others.join(" or "));
    }
    let environment = format!("[environment.{}]", section_of(program).trim_start_matches("mesos."));
    let name = flag_name::normalized(program, key);
    let is_variable = key.starts_with(|first: char| first.is_ascii_uppercase() || first == '_')
        && !key.starts_with(program.prefix())
        && key.contains('_');
    if is_variable || ["glog_", "java_", "libprocess_"].iter().any(|start| name.starts_with(start)) {
        let heap = if name.contains("java") { "; [heap] has the sizes of Java's heaps" } else { "" };
        return format!("environment variables belong in {environment}{heap}");
    }
    let names = program.flags().map(|flag: Flag| flag.name).collect::<Vec<_>>();
    let similar = most_similar(&name, &names).map(|similar| format!("did you mean `{similar}`? "));
    let variable = program.variable(&name);
    format!("{}{variable} in {environment} passes a flag of another version", similar.unwrap_or_default())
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
        let help = if sections.is_empty() {
            "the sections here are [mesos.master] and [mesos.agent]".to_owned()
        } else {
            format!("move it to {}", sections.join(" or "))
        };
        let message = format!("`{}` is not a key of this file", mesos.path_of(&key.value));
        mesos.found.add_problem(Mistake::new(key.span, message).label("unknown key").help(help));
    }
}
