use std::collections::BTreeSet;

use boon::{Compiler, SchemaIndex, Schemas};

use super::*;
use crate::{Definition, DefinitionFiles, Variables};

struct Validator {
    schemas: Schemas,
    index: SchemaIndex,
}

impl Validator {
    fn new() -> Self {
        let mut compiler = Compiler::new();
        compiler.add_resource("urn:schema", json_schema()).unwrap();
        let mut schemas = Schemas::new();
        let index = compiler.compile("urn:schema", &mut schemas).unwrap();
        Self { schemas, index }
    }

    /// Returns what the schema marks in a document.
    fn marks(&self, document: &Value) -> Option<String> {
        self.schemas.validate(document, self.index).err().map(|error| format!("{error:#}"))
    }
}

/// Returns true if mesostack reads the file without a warning, and Marathon knows each field.
fn is_accepted(text: &str, assignments: &[&str]) -> bool {
    let variables =
        Variables::read(&[], &Vec::from_iter(assignments.iter().map(ToString::to_string))).unwrap();
    DefinitionFiles::of_text("web.yaml", text, &variables).is_ok_and(|files| {
        files.warnings.is_empty()
            && files.definitions.iter().flat_map(Definition::members).all(|one| one.remarks().is_empty())
    })
}

#[test]
fn no_file_and_no_reply_of_the_real_marathon_is_marked() {
    let validator = Validator::new();
    let mut files = 0;
    for line in include_str!("../../planned/recorded.jsonl").lines() {
        let pair: Value = serde_json::from_str(line).unwrap();
        if !pair["refused"].is_string() && is_accepted(&pair["file"].to_string(), &[]) {
            assert_eq!(validator.marks(&pair["file"]), None, "{}", pair["file"]);
            files += 1;
        }
        assert_eq!(validator.marks(&json!({ "apps": pair["apps"] })), None);
        assert_eq!(validator.marks(&pair["pods"]), None);
    }
    assert!(files > 100, "{files}");
}

#[test]
fn variables_and_values_without_quotes_are_not_marked() {
    let validator = Validator::new();
    let files: [(Value, &[&str]); 8] = [
        (
            json!({ "id": "a", "instances": "${var.n}", "mem": "1${var.n}", "tty": "${var.on}", "killSelection": "${ var.k }" }),
            &["n=2", "on=yes", "k=oldest_first"],
        ),
        (
            json!({ "id": "a", "unreachableStrategy": "${var.u}", "resourceLimits": { "cpus": "unlimited" } }),
            &["u=disabled"],
        ),
        (
            json!({ "id": 1, "cmd": true, "args": [1, 0.5], "env": { "A": 1.5, "B": { "secret": "s" } }, "secrets": { "s": { "source": "a" } } }),
            &[],
        ),
        (
            json!({ "id": "a", "constraints": [["rack", "MAX_PER", 2]], "mem": null, "other": null, "version": "2027", "tasks": [] }),
            &[],
        ),
        (
            json!({ "id": "a", "container": { "type": "mesos", "volumes": [{ "mode": "rw" }] }, "ipAddress": { "groups": ["a"] } }),
            &[],
        ),
        (
            json!({ "id": "a", "x-common": { "mem": 1 }, "groups": [{ "id": "b", "apps": [{ "id": "c" }], "pods": [{ "id": "d", "containers": [{ "name": "e" }] }] }] }),
            &[],
        ),
        (json!({ "app": { "id": "a", "tasksRunning": 1 } }), &[]),
        (
            json!([{ "id": "a", "unreachableStrategy": "Disabled" }, { "id": "b", "residency": { "taskLostBehavior": "WAIT_FOREVER" } }]),
            &[],
        ),
    ];
    for (file, assignments) in files {
        assert!(is_accepted(&serde_saphyr::to_string(&file).unwrap(), assignments), "{file}");
        assert_eq!(validator.marks(&file), None, "{file}");
    }
    // YAML 1.2 reads these words as texts, and an empty document as `null`.
    assert_eq!(validator.marks(&json!({ "id": "a", "tty": "Yes", "requirePorts": "off" })), None);
    assert_eq!(validator.marks(&Value::Null), None);
}

#[test]
fn misspelt_fields_and_wrong_types_are_marked() {
    let validator = Validator::new();
    for file in [
        json!({ "cmd": "a" }),
        json!({ "id": "a", "instance": 2 }),
        json!({ "id": "a", "instances": "two" }),
        json!({ "id": "a", "instances": 1.5 }),
        json!({ "id": "a", "instances": -1 }),
        json!({ "id": "a", "constraints": ["hostname", "UNIQUE"] }),
        json!({ "id": "a", "mem": "2GB" }),
        json!({ "id": "a", "cmd": ["a"] }),
        json!({ "id": "a", "tty": "maybe" }),
        json!({ "id": "a", "env": ["A=1"] }),
        json!({ "id": "a", "killSelection": "NEWEST" }),
        json!({ "id": "a", "healthChecks": [{ "intervall": 5 }] }),
        json!({ "id": "a", "apps": [{ "id": "b", "cpu": 1 }] }),
        json!({ "id": "a", "containers": [{ "resources": { "memory": 1 } }] }),
        json!([{ "id": "a" }, { "id": "b", "cpus": [] }]),
        json!({ "app": { "id": "a", "instance": 2 } }),
    ] {
        assert!(validator.marks(&file).is_some(), "{file}");
    }
}

#[test]
fn each_field_has_a_description_and_each_description_has_a_field() {
    let fields = Fields { descriptions: DESCRIPTIONS.parse().unwrap() };
    let mut unused = BTreeSet::from_iter(fields.descriptions.keys().cloned());
    let mut missing = Vec::new();
    let mut objects = Vec::from(MEMBER_LISTS.map(|(_, kind)| (kind.name().to_owned(), FieldShape::of(kind))));
    while let Some((path, shape)) = objects.pop() {
        for name in shape.field_names() {
            let field_path = format!("{path}.{name}");
            match fields.description(&field_path) {
                Some((end, _)) => drop(unused.remove(end)),
                None => missing.push(field_path.clone()),
            }
            let field = shape.field(name);
            if path != "group" {
                objects.push((field_path, if field.is_list() { field.entry() } else { field }));
            }
        }
    }
    assert_eq!((missing, unused), (Vec::new(), BTreeSet::new()));
}

#[test]
fn a_field_has_its_default_and_its_choices() {
    let schema = json_schema();
    let fields = &schema["definitions"]["application"]["properties"];
    assert_eq!(fields["mem"]["default"], 128);
    assert_eq!(fields["killSelection"]["default"], "YOUNGEST_FIRST");
    assert_eq!(fields["killSelection"]["anyOf"][0]["enum"], json!(["YOUNGEST_FIRST", "OLDEST_FIRST"]));
    assert_eq!(fields["taskKillGracePeriodSeconds"].get("default"), None);
}
