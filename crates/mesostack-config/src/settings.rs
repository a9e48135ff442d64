//! The settings of a file with their values and lines, as `mesostack config` shows them. Secrets are left out.

use mesos::flags::{Flag, Program, ValueType};

use super::{agent_group::GROUPS, misplaced_secrets::hide_secrets, source::Source};

/// A setting of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Path of the setting, such as `cluster.masters`.
    pub name: String,
    /// Value as the file has it, or the default. `None` if there is none, or if it can be a secret.
    pub value: Option<String>,
    /// Line of the file, from 1. `None` for a default.
    pub line: Option<usize>,
    /// True if the value is left out because it can be a secret.
    pub is_secret: bool,
}

/// Sections in the order of the documents.
const SECTIONS: [&str; 17] = [
    "cloud",
    "access",
    "network",
    "image",
    "cluster",
    "tasks",
    "ingress",
    "teams",
    "clients",
    "monitoring",
    "deadlines",
    "parallel",
    "logs",
    "heap",
    "environment",
    "mesos",
    "marathon",
];

impl Source {
    /// Lists all settings: those of the file, and the defaults of the others.
    pub fn settings(&self) -> Vec<Setting> {
        let names = self.names().collect::<Vec<_>>();
        let is_section = |name: &str| {
            let start = format!("{name}.");
            !name.contains('.')
                || ["mesos.master", "mesos.agent"].contains(&name)
                || group_key(name) == Some("mesos")
                || names.iter().any(|other| other.starts_with(&start))
        };
        // A flag that is written in another way has its usual name too.
        let is_alias = |name: &str| flag_name(name).is_some_and(|(program, name)| !is_flag(program, name));
        // The defaults of `[tasks]` and `[ingress]` count only if the file has the section.
        let is_off = |name: &str| {
            let section = name.split('.').next().unwrap_or_default();
            ["tasks", "ingress"].contains(&section) && self.written(section).is_none()
        };
        let names = names.iter().filter(|name| !is_section(name) && !is_alias(name) && !is_off(name));
        let mut settings = names.map(|name| self.setting(name)).collect::<Vec<_>>();
        let section = |setting: &Setting| {
            SECTIONS.iter().position(|section| setting.name.split('.').next() == Some(section))
        };
        settings.sort_by_key(section);
        settings
    }

    fn setting(&self, name: &str) -> Setting {
        let written = self.written(name);
        let is_secret =
            written.is_some_and(|text| can_be_secret(name) || super::proxy::has_login(name, text));
        let hidden = |text| hide_secrets(&without_passwords(text), &mut []);
        let value =
            written.map(|text| readable(&hidden(text))).or_else(|| self.default_of(name).map(str::to_owned));
        Setting {
            name: name.to_owned(),
            value: if is_secret { None } else { value.map(|value| without_passwords(&value)) },
            line: written.map(|_| self.line(self.span_of(name).start)),
            is_secret,
        }
    }
}

/// Returns the program and the name of a flag.
fn flag_name(name: &str) -> Option<(Program, &str)> {
    let sections = [
        ("mesos.master.", Program::Master),
        ("mesos.agent.", Program::Agent),
        ("marathon.", Program::Marathon),
    ];
    let of_group = || Some((Program::Agent, group_key(name)?.strip_prefix("mesos.")?));
    let mut flags = sections.into_iter();
    flags.find_map(|(section, program)| Some((program, name.strip_prefix(section)?))).or_else(of_group)
}

/// Returns the key within a group of agents: `mesos.attributes` of `cluster.group.gpu.mesos.attributes`.
fn group_key(name: &str) -> Option<&str> {
    let (_, key) = name.strip_prefix(GROUPS)?.strip_prefix('.')?.split_once('.')?;
    Some(key)
}

fn is_flag(program: Program, name: &str) -> bool {
    program.flag(name).is_some_and(|flag| flag.name == name)
}

/// Returns true if the value can contain a secret: arguments of a command, environment variables, and texts of the programs' flags.
fn can_be_secret(name: &str) -> bool {
    let flag = flag_name(name).and_then(|(program, name)| program.flag(name));
    // A path can be written as the text that the file would have.
    let is_text =
        |kind| matches!(kind, ValueType::Text | ValueType::List | ValueType::Json | ValueType::Path);
    name == "cloud.command" || name.contains("environment.") || flag.is_some_and(|flag| is_text(flag.kind))
}

/// Returns true if the value at this path of the file's tables usually has a secret, in any form.
pub(super) fn is_for_secrets(path: &str) -> bool {
    let is_secret_flag = |name: &str| {
        name.contains("credential")
            || Program::ALL.iter().any(|program| program.flag(name).is_some_and(Flag::is_secret))
    };
    path == "cloud.command" || path.contains("environment") || path.split('.').any(is_secret_flag)
}

/// Returns a TOML value as one line, and a text without its quotes.
fn readable(written: &str) -> String {
    let parsed = format!("value = {written}").parse::<toml::Table>().ok();
    let text = parsed.as_ref().and_then(|table| table.get("value")?.as_str());
    text.map_or_else(|| written.split_whitespace().collect::<Vec<_>>().join(" "), str::to_owned)
}

/// Removes users and passwords from addresses.
pub fn without_passwords(text: &str) -> String {
    let mut parts = text.split("://");
    let mut clean = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(['/', '"', '\'', ' ', ',']).unwrap_or(part.len());
        let host = part[..end].rfind('@').map_or(0, |at| at + 1);
        clean.push_str("://");
        clean.push_str(&part[host..]);
    }
    clean
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::Document;

    fn settings(text: &str) -> Vec<Setting> {
        let document = Document::parse(text, "mesostack.toml", Path::new("/")).expect("a valid file");
        document.source.settings()
    }

    #[test]
    fn a_setting_has_its_value_and_its_line() {
        let text = "[cloud]\nzone = 'z'\n[access]\nallow = [\n  \"192.0.2.1\",\n  \"192.0.2.2\",\n]\n[cluster]\nmasters = 5\n";
        let settings = settings(text);
        let setting = |name: &str| {
            let setting = settings.iter().find(|setting| setting.name == name).expect(name);
            (setting.value.as_deref(), setting.line)
        };
        assert_eq!(setting("cloud.zone"), (Some("z"), Some(2)));
        assert_eq!(setting("access.allow"), (Some("[ \"192.0.2.1\", \"192.0.2.2\", ]"), Some(4)));
        assert_eq!(setting("cluster.masters"), (Some("5"), Some(9)));
        assert_eq!(setting("cluster.agents"), (Some("3"), None));
        assert_eq!(setting("cloud.profile"), (None, None));
        assert!(settings.iter().all(|setting| setting.name.contains('.')), "sections are no settings");
    }

    #[test]
    fn no_secret_is_in_a_setting() {
        let text = "[cloud]\nzone = \"z\"\ncommand = [\"vault\", \"--token=sesame\"]\n[access]\nallow = [\"192.0.2.1\"]\n\
                    [image.packages]\ndebs = [{ url = \"https://ada:sesame@example.org/a.deb\", sha256 = \"SUM\" }]\n\
                    [mesos.agent]\nhttp_credentials = '{\"secret\": \"sesame\"}'\ngc_delay = \"2days\"\n";
        let settings = settings(&text.replace("SUM", &"a".repeat(64)));
        assert!(!format!("{settings:?}").contains("sesame"), "{settings:?}");
        let hidden = settings.iter().filter(|setting| setting.is_secret).map(|setting| setting.name.as_str());
        assert_eq!(hidden.collect::<Vec<_>>(), ["cloud.command", "mesos.agent.http_credentials"]);
        assert!(settings.iter().any(|setting| setting.value.as_deref() == Some("2days")), "{settings:?}");
    }

    #[test]
    fn passwords_are_removed_from_addresses() {
        for (text, clean) in [
            ("http://ada:p@ss@proxy:3128/", "http://proxy:3128/"),
            ("deb https://a:b@x/ c, https://y/@z", "deb https://x/ c, https://y/@z"),
            ("plain", "plain"),
        ] {
            assert_eq!(without_passwords(text), clean);
        }
    }
}
