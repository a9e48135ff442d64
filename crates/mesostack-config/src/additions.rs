//! The keys of `[image]` for what users add to an image: packages, files and scripts.

use std::{collections::BTreeMap, path::PathBuf};

use toml::de::DeValue;

use super::{
    base_path::BasePath,
    key_type::KeyType,
    mistake::Mistake,
    packages::is_package,
    section::{Located, Section, wrong_type},
};

/// Folders of nodes that mesostack writes itself.
const OWN_FOLDERS: [&str; 2] = ["/etc/mesostack", "/var/lib/mesostack-build"];

/// Additions of users to an image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Additions {
    /// Packages of the distribution, or of archives that `files` add.
    pub install: Vec<AddedPackage>,
    pub files: Vec<AddedFile>,
    /// Scripts of this machine that run at the end.
    pub scripts: Vec<PathBuf>,
    /// Environment variables of the scripts.
    pub environment: BTreeMap<String, String>,
}

/// A package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AddedPackage {
    /// A name, with or without a version: `prometheus-node-exporter=1.5.0-1`.
    Name(String),
    /// A `.deb` file of this machine.
    File(PathBuf),
}

/// A file of this machine, and its place in the image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddedFile {
    pub source: PathBuf,
    /// Absolute path in the image.
    pub path: String,
    pub mode: u32,
}

impl Additions {
    pub(super) fn read(image: &mut Section<'_, '_>, base_path: &BasePath) -> Self {
        let texts =
            |list: Option<Located<Vec<Located<String>>>>| list.map(|list| list.value).unwrap_or_default();
        let names = texts(image.texts("install"));
        let install = names.into_iter().filter_map(|name| read_package(name, image, base_path));
        let install = install.collect();
        let files = read_files(image, base_path);
        let scripts =
            texts(image.texts("scripts")).iter().map(|script| base_path.resolve(&script.value)).collect();
        Self { install, files, scripts, environment: read_environment(&mut image.section("environment")) }
    }
}

fn read_package(
    name: Located<String>,
    image: &mut Section<'_, '_>,
    base_path: &BasePath,
) -> Option<AddedPackage> {
    if name.value.ends_with(".deb") {
        return Some(AddedPackage::File(base_path.resolve(&name.value)));
    }
    if is_package(&name.value) {
        return Some(AddedPackage::Name(name.value));
    }
    let problem = Mistake::new(name.span, format!("`{}` is not a package name", name.value));
    image
        .found
        .add_problem(problem.help("write a name such as \"prometheus-node-exporter\", or a .deb file"));
    None
}

fn read_files(image: &mut Section<'_, '_>, base_path: &BasePath) -> Vec<AddedFile> {
    const PATH: &str = "image.files";
    const EXPECTED: &str = "a list of { source = \"…\", path = \"/…\" }";
    let Some(list) = image.list("files", KeyType::Table, EXPECTED) else { return Vec::new() };
    let mut files: Vec<AddedFile> = Vec::new();
    for entry in list.value {
        let DeValue::Table(table) = entry.get_ref() else {
            image.found.add_problem(wrong_type(PATH, entry.span(), EXPECTED, entry.get_ref()));
            continue;
        };
        let mut keys = Section::inline(PATH, entry.span(), table, image.found);
        let file = read_file(&mut keys, base_path);
        if let Some(file) = file {
            if files.iter().any(|other| other.path == file.path) {
                let problem = Mistake::new(entry.span(), format!("two files have the path {}", file.path));
                keys.found.add_problem(problem);
            }
            files.push(file);
        }
        keys.reject_unknown_keys();
    }
    files
}

fn read_file(keys: &mut Section<'_, '_>, base_path: &BasePath) -> Option<AddedFile> {
    keys.require("source", "entry");
    keys.require("path", "entry");
    let source = keys.optional_text("source");
    let path = keys.optional_text("path");
    let mode = match keys.optional_text("mode") {
        None => Some(0o644),
        Some(text) => {
            let mode = u32::from_str_radix(&text.value, 8).ok().filter(|mode| *mode <= 0o7777);
            if mode.is_none() {
                let problem = Mistake::new(text.span, format!("`{}` is not a file mode", text.value));
                keys.found.add_problem(problem.help("write octal digits, such as \"0644\""));
            }
            mode
        }
    };
    let source = source?;
    let path = path?;
    if let Some(reason) = wrong_path(&path.value) {
        keys.found.add_problem(Mistake::new(path.span, format!("`path` {reason}")));
        return None;
    }
    Some(AddedFile { source: base_path.resolve(&source.value), path: path.value, mode: mode? })
}

/// Returns why a file cannot have this path in an image.
fn wrong_path(path: &str) -> Option<String> {
    let Some(relative) = path.strip_prefix('/') else {
        return Some("must be absolute, such as /etc/app.conf".to_owned());
    };
    if relative.split('/').any(|part| matches!(part, "" | "." | "..")) {
        return Some("must name a file, without empty parts, `.` and `..`".to_owned());
    }
    let own = OWN_FOLDERS.into_iter().find(|folder| {
        path.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    })?;
    Some(format!("must not be in {own}, which mesostack writes itself"))
}

/// Reads a section whose keys are environment variables.
pub(super) fn read_environment(variables: &mut Section<'_, '_>) -> BTreeMap<String, String> {
    variables.set_type(KeyType::named(KeyType::Text));
    let mut environment = BTreeMap::new();
    for (name, value) in variables.entries() {
        let is_name = !name.value.starts_with(|first: char| first.is_ascii_digit())
            && name.value.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && !name.value.is_empty();
        if !is_name {
            let message = format!("`{}` cannot be the name of an environment variable", name.value);
            variables.found.add_problem(Mistake::new(name.span, message));
            continue;
        }
        let path = variables.path_of(&name.value);
        variables.found.spans.insert(path.clone(), value.span());
        match value.get_ref() {
            DeValue::String(text) if !text.contains('\0') => {
                environment.insert(name.value, text.to_string());
            }
            other => {
                variables.found.add_problem(wrong_type(&path, value.span(), "a text in quotes", other));
            }
        }
    }
    environment
}
