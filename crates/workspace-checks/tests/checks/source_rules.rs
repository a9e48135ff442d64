//! The rules of ARCHITECTURE.md that the compiler does not check.

use std::{fs, path::Path};

use regex_lite::Regex;

/// The modules of `mesostack-cluster`. Each may import only earlier ones.
const ORDER: &str = "state engine record convert desired networks storage moves scaling discovery steps plan planner saved_plan \
                     inspection apply output lease inventory";

/// Lists the product's source files below `folder`: each with its path, and its text without comments and tests.
pub(crate) fn sources(folder: &Path) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.file_stem().is_some_and(|name| name.to_string_lossy().starts_with("test")) {
            continue;
        }
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).expect("a source file");
            let lines = text.lines().take_while(|line| !line.ends_with("mod tests {"));
            let code = lines.filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>();
            found.push((path.to_string_lossy().into_owned(), code.join("\n")));
        }
    }
    found
}

/// Lists the source files of the crate `mesostack` and of its internal crates.
fn product_sources() -> Vec<(String, String)> {
    let crates = fs::read_dir("..").expect("a folder").map(|entry| entry.expect("an entry"));
    let product = crates.filter(|entry| entry.file_name().to_string_lossy().starts_with("mesostack"));
    product.flat_map(|entry| sources(&entry.path().join("src"))).collect()
}

#[test]
fn only_the_record_reads_and_spells_tags() {
    let raw = Regex::new(concat!(
        r#"(network|record|volume|template|machine)\w*(\(\))?\s*\.tags\b|observed\s*\.tag\(|\.display_name\b[^(,]"#,
        r#"|(Create|Delete|List)Tags::new|"mesostack\.(\{|[a-z]+\.)"#
    ))
    .expect("a pattern");
    let (inside, outside): (Vec<_>, Vec<_>) = product_sources()
        .into_iter()
        .partition(|(path, _)| path.starts_with("../mesostack-cluster/src/record/"));
    assert!(inside.iter().any(|(_, code)| raw.is_match(code)), "the pattern finds nothing");
    let uses =
        outside.iter().filter_map(|(path, code)| Some(format!("{path}: {}", raw.find(code)?.as_str())));
    assert_eq!(uses.collect::<Vec<_>>(), [] as [String; 0]);
}

#[test]
fn the_modules_of_the_cluster_import_each_other_in_one_direction() {
    let order = ORDER.split(' ').collect::<Vec<_>>();
    let first_segment = Regex::new(r"(?:crate::|super::|[{,]\s*)(\w+)::").expect("a pattern");
    let mut wrong = Vec::new();
    for (path, code) in sources(Path::new("../mesostack-cluster/src"))
        .into_iter()
        .filter(|(path, _)| path != "../mesostack-cluster/src/lib.rs")
    {
        let module = path.split('/').nth(3).map(|name| name.trim_end_matches(".rs")).expect("a module");
        let position = order.iter().position(|other| *other == module).expect(module);
        // A module can have a part with the name of a later module.
        let is_part =
            |name: &str| Path::new(&format!("../mesostack-cluster/src/{module}/{name}.rs")).exists();
        let named = first_segment.captures_iter(&code).map(|found| found[1].to_owned());
        let later = named.filter(|name| order[position + 1..].contains(&name.as_str()) && !is_part(name));
        wrong.extend(later.map(|name| format!("{path} imports {name}")));
    }
    assert_eq!(wrong, [] as [String; 0]);
}

#[test]
fn the_planner_and_the_image_build_do_not_ask_for_the_kind_of_a_network() {
    let asks = Regex::new(concat!(
        r"\b(Isolated|VpcTier|is_existing|is_in_existing_network|is_tier|vpc_id)\b|\b(tier|isolated|existing)::",
        r"|(network|wanted)\s*\.(existing|vpc|tier)\b|\b(vpc|tier)\s*\.(is_some|is_none)|(if|match|!|&&|\|\|) *(\w+\.)?is_acl",
        r"|shared_network\s*\.is_(some|none)\("
    ))
    .expect("a pattern");
    let all = product_sources();
    let uses_in = |folders: &[&str]| {
        let chosen = all.iter().filter(|(path, _)| folders.iter().any(|folder| path.starts_with(folder)));
        chosen
            .filter_map(|(path, code)| Some(format!("{path}: {}", asks.find(code)?.as_str())))
            .collect::<Vec<_>>()
    };
    assert_ne!(
        uses_in(&["../mesostack-cluster/src/networks/"]),
        [] as [String; 0],
        "the pattern finds nothing"
    );
    assert_eq!(
        uses_in(&[
            "../mesostack-cluster/src/planner",
            "../mesostack-image/src/build",
            "../mesostack-image/src/limits",
            "../mesostack-image/src/lookup"
        ]),
        [] as [String; 0]
    );
    // Only the steps for a shared network and the context of a run read its facts. All other steps ask `NetworkKind`.
    let reads = Regex::new(r"\.shared_network\b").expect("a pattern");
    let in_runs = |path: &str| {
        ["steps", "apply"].iter().any(|part| path.starts_with(&format!("../mesostack-cluster/src/{part}")))
    };
    let readers = all.iter().filter(|(path, code)| in_runs(path) && reads.is_match(code));
    let mut readers =
        Vec::from_iter(readers.map(|(path, _)| path.trim_start_matches("../mesostack-cluster/src/steps/")));
    readers.sort_unstable();
    assert_eq!(readers, ["cloud/security_groups.rs", "context.rs", "machines/shared_network.rs"]);
}

#[test]
fn no_statement_binds_several_values_through_a_tuple() {
    let packed = Regex::new(r"(?m)^ *let \([^=;]*,[^=;]*\)\s*=\s*\([^;]*,[^;]*\);").expect("a pattern");
    for example in ["let (a, b) = (x, y);", "let (mut a, b): (u8, u8) =\n    (f(x), y);"] {
        assert!(packed.is_match(example), "the pattern does not find {example}");
    }
    assert!(!packed.is_match("let (a, b) = split(x, y);"));
    let all = product_sources();
    let uses = all.iter().filter_map(|(path, code)| Some(format!("{path}: {}", packed.find(code)?.as_str())));
    assert_eq!(uses.collect::<Vec<_>>(), [] as [String; 0]);
}
