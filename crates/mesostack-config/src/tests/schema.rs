//! The JSON Schema marks mistakes, and no file that mesostack accepts.

use std::sync::LazyLock;

use boon::{Compiler, SchemaIndex, Schemas};
use mesos::flags::Program;
use serde_json::{Value, json};

use super::{documents::REFERENCE, *};
use crate::{key_type::KeyType, schema::findings_of_all_tables};

/// Values of each type of TOML, with the words and the limits that keys have.
const VALUES: [&str; 26] = [
    "true",
    "false",
    "0",
    "1",
    "3",
    "65535",
    "65536",
    "-1",
    "0.5",
    "2.0",
    "'a'",
    "'1'",
    "'none'",
    "'15s'",
    "'2GB'",
    "'a:1'",
    "[]",
    "['a']",
    "['a:1']",
    "[5432]",
    "[{}]",
    "{}",
    "{ a = 1 }",
    "{ a = 'b' }",
    "{ file = 'a' }",
    "2027-01-01",
];

static SCHEMA: LazyLock<(Schemas, SchemaIndex)> = LazyLock::new(|| {
    let mut compiler = Compiler::new();
    compiler.add_resource("urn:schema", json_schema(REFERENCE)).unwrap();
    let mut schemas = Schemas::new();
    let index = compiler.compile("urn:schema", &mut schemas).unwrap();
    (schemas, index)
});

/// Returns what the schema marks in a file.
fn marks(text: &str) -> Option<String> {
    let file = json!(text.parse::<toml::Table>().unwrap());
    SCHEMA.0.validate(&file, SCHEMA.1).err().map(|error| format!("{error:#}"))
}

#[track_caller]
pub(super) fn assert_allowed(text: &str) {
    assert_eq!(marks(text), None, "{text}");
}

/// Returns the smallest file with one further key, which has the form `section.key = value`.
fn with_key(line: &str) -> String {
    let required = ["cloud.zone = 'a'", "access.allow = ['198.18.0.1']"];
    let key = line.split(" = ").next().unwrap_or_default();
    let lines = required.into_iter().filter(|other| !other.starts_with(&format!("{key} ")));
    Vec::from_iter(lines.chain([line])).join("\n")
}

/// Returns a file in which the key at `path` has this value, with the further keys that its table needs.
fn with_value(path: &str, value: &str) -> String {
    let (table, key) = path.rsplit_once('.').unwrap();
    let fingerprint = format!("fingerprint = '{}'", "A".repeat(40));
    let sha256 = format!("sha256 = '{}'", "a".repeat(64));
    let is_source = ["image.packages.debs", "image.packages.clusterd.package"].contains(&table);
    let (needed, is_list): (&[&str], _) = match (table, key) {
        ("cluster.group", _) => (&["name = 'a'", "agents = 1"], true),
        ("image.files", _) => (&["source = 'a'", "path = '/a'"], true),
        ("ingress.certificates", _) => (&["certificate = 'a'"], true),
        ("repository", _) => (&["url = 's3:https://a.example/a'", "login = 'a'"], false),
        ("cloud.ini", _) => (&["file = 'a'"], false),
        (_, "url" | "sha256") if is_source => {
            (&["url = 'https://a.example'", &sha256], table.ends_with("debs"))
        }
        (_, "apt" | "key" | "fingerprint" | "install") if is_source => (
            &["apt = 'deb https://a.example a main'", "key = 'a'", &fingerprint, "install = ['a']"],
            table.ends_with("debs"),
        ),
        _ => (&[], false),
    };
    let own = format!("{key} = {value}");
    let keys =
        needed.iter().copied().filter(|other| !other.starts_with(&format!("{key} "))).chain([own.as_str()]);
    let keys = Vec::from_iter(keys).join(", ");
    let line = match (needed, is_list) {
        ([], _) => format!("{path} = {value}"),
        (_, true) => format!("{table} = [{{ {keys} }}]"),
        (_, false) => format!("{table} = {{ {keys} }}"),
    };
    let others = match path {
        "ingress.allow" => "",
        _ if path.starts_with("ingress.") => "ingress.allow = ['198.18.0.1']",
        _ if path.starts_with("teams.") => "tasks = {}",
        _ => "",
    };
    with_key(&format!("{line}\n{others}"))
}

/// `parse` asserts that the schema allows each accepted file.
#[test]
fn each_key_has_an_allowed_value_and_a_marked_value_and_no_accepted_value_is_marked() {
    for (path, key_type) in findings_of_all_tables().types.iter().filter(|(path, _)| path.contains('.')) {
        let files = VALUES.map(|value| with_value(path, value));
        let refused = Vec::from_iter(files.iter().filter(|file| parse(file).is_err()));
        assert!(refused.iter().any(|file| marks(file).is_some()), "{path}");
        // The values have no word of a choice.
        let has_value =
            matches!(key_type, KeyType::Choice(_)) || files.iter().any(|file| marks(file).is_none());
        assert!(has_value, "{path}");
    }
}

#[test]
fn no_accepted_value_or_spelling_of_a_flag_is_marked() {
    let sections =
        [(Program::Master, "mesos.master"), (Program::Agent, "mesos.agent"), (Program::Marathon, "marathon")];
    let mut accepted = 0;
    for (program, section) in sections {
        let mut kinds = Vec::new();
        for flag in program.flags() {
            let is_accepted =
                |key: &str, value: &str| parse(&with_key(&format!("{section}.'{key}' = {value}"))).is_ok();
            let Some(value) = VALUES.into_iter().find(|value| is_accepted(flag.name, value)) else {
                continue;
            };
            // The reader of values knows only the type, and whether the flag is a secret.
            if kinds.contains(&(flag.kind, flag.is_secret())) {
                continue;
            }
            kinds.push((flag.kind, flag.is_secret()));
            accepted += VALUES.into_iter().filter(|value| is_accepted(flag.name, value)).count();
            let variable = program.variable(flag.name);
            for spelling in [format!("--{}", flag.name.replace('_', "-")), variable.to_lowercase(), variable]
            {
                assert!(is_accepted(&spelling, value), "{spelling}");
            }
        }
    }
    assert!(accepted > 100, "{accepted}");
    for line in [
        "mesos.agent.no_strict = true",
        "marathon.disable_zk_compression = true",
        "mesos.master.slave_ping_timeout = '20s'",
    ] {
        super::accepted(&with_key(line));
    }
}

#[test]
fn misspelt_keys_wrong_types_and_missing_keys_are_marked() {
    let lines = [
        "cluster.master = 3",
        "cluster.masters = '3'",
        "cluster.masters = 256",
        "cluster.anti_affinity = 'stricter'",
        "clusters.masters = 3",
        "cluster.group = [{ name = 'a' }]",
        "cluster.group = [{ name = 'a', agents = 1, mesos.atributes = 'a:b' }]",
        "ingress = {}",
        "ingress = { allow = ['198.18.0.1'], certificates = [{ private_key = 'a' }] }",
        "image.packages.clusterd.mirrors = 'https://example.org'",
        "teams.shop.cpu = 1",
        "environment.agent.A = 1",
        "mesos.master.offer_timout = '5s'",
        "mesos.master.quorum = 2",
        "mesos.master.offer_timeout = 5",
        "cloud.api_key = 'a'",
    ];
    for file in lines
        .map(with_key)
        .iter()
        .map(String::as_str)
        .chain(["cloud.zone = 'a'", "access.allow = ['198.18.0.1']"])
    {
        assert!(parse(file).is_err() && marks(file).is_some(), "{file}");
    }
}

#[test]
fn the_keys_of_each_table_are_known() {
    fn has_table(key_type: &KeyType) -> bool {
        match key_type {
            KeyType::List(inner) | KeyType::Named(inner) => has_table(inner),
            KeyType::AnyOf(types) => types.iter().any(has_table),
            other => *other == KeyType::Table,
        }
    }
    let types = findings_of_all_tables().types;
    for (path, _) in types.iter().filter(|(_, key_type)| has_table(key_type)) {
        let has_keys = types.keys().any(|other| other.starts_with(&format!("{path}.")));
        assert!(has_keys, "add a file with the table {path} to FILES_WITH_ALL_TABLES");
    }
}

#[test]
fn a_key_has_its_default_and_a_description_without_links() {
    let schema = json_schema(REFERENCE);
    let key = |section: &str, key: &str| -> &Value { &schema["properties"][section]["properties"][key] };
    assert_eq!(key("cluster", "masters")["default"], 3);
    assert_eq!(key("cluster", "anti_affinity")["enum"], json!(["strict", "non-strict", "none"]));
    assert_eq!(key("ingress", "groups")["default"], json!(["external"]));
    assert_eq!(key("image", "packages")["default"], "clusterd");
    assert_eq!(key("cloud", "zone")["description"], "name or id of the CloudStack zone");
    assert!(!schema.to_string().contains("]("));
}
