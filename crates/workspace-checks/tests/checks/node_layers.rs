//! The order of the modules of `mesostack-node`, as ARCHITECTURE.md describes it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use regex_lite::Regex;

use crate::source_rules::sources;

const ROOT: &str = "../mesostack-node/src/";

/// The layers. Each may import only earlier ones.
const ORDER: &str = "protection data placement files services rendering ssh actions audit status nodes \
                     scripted_http";

/// A source file other than `lib.rs`.
struct Module {
    file: String,
    /// The module's path in the crate.
    path: Vec<String>,
    code: String,
}

impl Module {
    fn new(file: &str, code: String) -> Self {
        let path = file.trim_end_matches(".rs").trim_end_matches("/mod").split('/');
        Self { file: file.to_owned(), path: path.map(str::to_owned).collect(), code }
    }

    /// Lists the paths that begin with `crate` or `super`, each from the root of the crate.
    fn imports(&self) -> Vec<Vec<&str>> {
        let start = Regex::new(r"(?:^|[^:\w])((?:crate|super)::)").expect("a pattern");
        let starts = start.captures_iter(&self.code).filter_map(|found| found.get(1));
        let own = self.path.iter().map(String::as_str).collect::<Vec<_>>();
        let mut found = Vec::new();
        for start in starts {
            read_tree(&self.code[start.start()..], own.clone(), &mut found);
        }
        found
    }
}

/// Adds the paths of a tree such as `a::{b, c::d}` at the start of a text, and returns the rest of the text.
fn read_tree<'a>(text: &'a str, mut path: Vec<&'a str>, found: &mut Vec<Vec<&'a str>>) -> &'a str {
    if let Some(list) = text.strip_prefix('{') {
        let mut rest = list.trim_start();
        while !rest.starts_with('}') {
            // A new name after `as` is skipped.
            rest = read_tree(rest, path.clone(), found).trim_start_matches(|c| c != ',' && c != '}');
            rest = rest.trim_start_matches(',').trim_start();
        }
        return &rest[1..];
    }
    let rest = text.trim_start_matches(|c: char| c.is_alphanumeric() || "_*".contains(c));
    match &text[..text.len() - rest.len()] {
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        "self" => {}
        name => path.push(name),
    }
    if let Some(rest) = rest.strip_prefix("::") {
        return read_tree(rest, path, found);
    }
    found.push(path);
    rest
}

fn modules() -> Vec<Module> {
    let all = sources(Path::new(ROOT)).into_iter().map(|(path, code)| Module::new(&path[ROOT.len()..], code));
    all.filter(|module| module.file != "lib.rs").collect()
}

#[test]
fn each_form_of_an_import_is_found() {
    let code = "use super::a::{self, B as C};\nuse super::super::d;\nuse crate::{\n E,\n f::*,\n};\ncrate::h::i(super::J);";
    let module = Module::new("x/y/mod.rs", code.to_owned());
    let paths = module.imports().into_iter().map(|path| path.join("/")).collect::<Vec<_>>();
    assert_eq!(paths, ["x/a", "x/a/B", "d", "E", "f/*", "h/i", "x/J"]);
}

#[test]
fn a_layer_imports_only_earlier_layers_and_nothing_through_lib_rs() {
    let order = ORDER.split(' ').collect::<Vec<_>>();
    let mut wrong = Vec::new();
    for module in modules() {
        let Some(position) = order.iter().position(|layer| *layer == module.path[0]) else {
            panic!("{} is in no layer: move it, or add its layer here and in ARCHITECTURE.md", module.file);
        };
        let is_allowed = |path: &Vec<&str>| path.first().is_some_and(|it| order[..=position].contains(it));
        let others = module.imports().into_iter().filter(|path| !is_allowed(path));
        wrong.extend(others.map(|path| format!("{} imports {}", module.file, path.join("::"))));
    }
    assert_eq!(wrong, [] as [String; 0]);
}

#[test]
fn the_services_import_each_other_in_one_direction() {
    let modules = modules();
    let mut imported = BTreeMap::<&str, BTreeSet<&str>>::new();
    for module in modules.iter().filter(|module| module.path[0] == "services" && module.path.len() > 1) {
        let own = module.path[1].as_str();
        let paths = module.imports().into_iter().filter(|path| path.first() == Some(&"services"));
        let others = paths.map(|path| path.get(1).copied().unwrap_or("*")).filter(|other| *other != own);
        imported.entry(own).or_default().extend(others);
    }
    assert!(imported.values().any(|others| !others.is_empty()), "no import was found");
    // A service that imports a list of `services/mod.rs` never gets a place either.
    let mut placed = BTreeSet::new();
    while let Some((&next, _)) = imported.iter().find(|(_, others)| others.is_subset(&placed)) {
        imported.remove(next);
        placed.insert(next);
    }
    imported.values_mut().for_each(|others| others.retain(|other| !placed.contains(other)));
    assert!(imported.is_empty(), "these imports lead into a circle: {imported:?}");
}

/// `Service::all` needs no import of `services`, so the other tests do not find it.
#[test]
fn neither_a_service_nor_its_parts_ask_for_the_list_of_all_services() {
    let lower =
        modules().into_iter().filter(|module| ["files", "services"].contains(&module.path[0].as_str()));
    let asking = lower.filter(|module| module.code.contains("Service::all")).map(|module| module.file);
    assert_eq!(asking.collect::<Vec<_>>(), [] as [String; 0], "`Inputs::services` has the list");
}

#[test]
fn each_folder_has_its_module_inside() {
    let twins = modules().into_iter().map(|module| module.file);
    let twins = twins.filter(|file| Path::new(ROOT).join(file).with_extension("").is_dir());
    assert_eq!(twins.collect::<Vec<_>>(), [] as [String; 0]);
}
