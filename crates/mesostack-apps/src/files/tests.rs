use miette::{GraphicalReportHandler, GraphicalTheme};
use proptest::prelude::*;
use serde_json::json;

use super::*;

fn given(assignments: &[&str]) -> Variables {
    Variables::read(&[], &Vec::from_iter(assignments.iter().map(ToString::to_string))).unwrap()
}

fn read(text: &str, assignments: &[&str]) -> Result<DefinitionFiles, FileError> {
    DefinitionFiles::of_text("web", text, &given(assignments))
}

fn last(text: &str, assignments: &[&str]) -> Value {
    read(text, assignments).unwrap().definitions.pop().unwrap().json
}

fn printed(error: impl Into<Report>) -> String {
    let mut text = String::new();
    let handler = GraphicalReportHandler::new_themed(GraphicalTheme::unicode_nocolor()).with_width(500);
    handler.render_report(&mut text, error.into().as_ref()).unwrap();
    text
}

fn of_file(text: &str, assignments: &[String]) -> Result<Variables, FileError> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    Variables::read(&[file.path().to_owned()], assignments)
}

#[test]
fn an_empty_file_of_variables_is_no_failed_pipe() {
    assert!(of_file("", &[]).unwrap().is_empty());
    assert!(Variables::read(&["/dev/null".into()], &[]).unwrap().is_empty());
}

#[test]
fn each_value_of_yaml_has_the_type_of_its_field() {
    let text = "id: 1\napps:\n- id: a\n  cmd: true\n  cpus: .5\n  tty: no\n  env: { A: 1.10, B: no, port: 007 }\n  \
                constraints: [[rack, MAX_PER, 2]]\n  healthChecks: [{ portIndex: 0 }]\n  resourceLimits: { cpus: unlimited, mem: 9 }";
    let expected = json!({
        "id": "/1/a", "cmd": "true", "cpus": 0.5, "tty": false, "env": { "A": "1.10", "B": "no", "port": "007" },
        "constraints": [["rack", "MAX_PER", "2"]], "healthChecks": [{ "portIndex": 0 }], "resourceLimits": { "cpus": "unlimited", "mem": 9 },
    });
    assert_eq!(last(text, &[])["apps"][0], expected);
}

#[test]
fn documents_aliases_long_texts_and_comments_are_read() {
    let expected = json!({ "id": "/b", "mem": 1, "cmd": "a\nb\n" });
    let text =
        "---\nid: c\n---\n- &a { id: a, mem: 1 } # first\n- id: b\n  <<: *a\n  cmd: |\n    a\n    b\n---\n";
    assert_eq!(read(text, &[]).unwrap().definitions.len(), 3);
    assert_eq!(last(&text.replace('\n', "\r\n"), &[]), expected);
    assert_eq!(
        last("// b\n{ \"id\": \"b\", /* small */ \"mem\": 1, \"cmd\": \"a\\nb\\n\", }", &[]),
        expected
    );
}

#[test]
fn variables_give_texts_and_numbers_and_leave_the_shells_variables() {
    let expected = json!({ "id": "/a", "instances": 3, "cmd": "1.10 $PORT0 ${PORT0} $$ ${var.v} 3" });
    let command = "${var.v} $PORT0 ${PORT0} $$ $${var.v} ${ var.n }";
    let as_json = json!({ "id": "a", "instances": "${var.n}", "cmd": command }).to_string();
    for text in [format!("id: a\ninstances: ${{var.n}}\ncmd: {command}"), as_json] {
        assert_eq!(last(&text, &["v=1.10", "n=3"]), expected);
    }
}

#[test]
fn plain_json_without_variables_is_sent_as_it_is() {
    let text = r#"{"id": "/a", "cmd": "${var.a} $${var.b} \ud83d\ude00\/", "cpus": 1, "cpus": "0.5", "mem": 1E2, "env": {"A": 1}, "user": "{{name}}"}"#;
    let files = read(text, &[]).unwrap();
    assert_eq!(files.definitions[0].json, serde_json::from_str::<Value>(text).unwrap());
    assert!(files.warnings[0].contains("${var.a} is sent as it is"));
    assert!(files.warnings[1].contains("--var name=VALUE"));
}

#[test]
fn a_file_of_variables_keeps_its_texts_and_shows_none_in_an_error() {
    for text in ["a: 1.10\nb: x\nspare: no", r#"{"a": 1.10, "b": "x", "spare": 1}"#] {
        let variables = of_file(text, &["b=c=d".to_owned()]).unwrap();
        let files = DefinitionFiles::of_text("web", "id: a\ncmd: ${var.a} ${var.b}", &variables).unwrap();
        assert_eq!(files.definitions[0].json["cmd"], "1.10 c=d");
        assert!(files.warnings[0].ends_with(": spare"));
    }
    for text in
        ["a = \"sesame\"", "a=sesame", "a: [sesame]", "a: \"sesame", "a b: sesame", "a:", r#"{"a": null}"#]
    {
        let error = printed(of_file(text, &[]).unwrap_err());
        assert!(error.contains("line 1") && !error.contains("sesame"), "{error}");
    }
}

#[test]
fn each_mistake_has_its_line_and_its_cause() {
    let cases: [(&str, &[&str], &str); 28] = [
        ("id: a # note:\u{a0}a\nid: b", &[], "remove one of them"),
        ("\n```yaml\nid: a", &[], "Markdown"),
        ("id:\u{a0}a\nmem: 1", &[], "no-break"),
        ("apps: []\nid: /${var.stage}", &["stage="], "no variable is empty"),
        ("healthChecks:\n- path:/health\nid: a", &[], "a space after"),
        ("id: a\ncmd: ${var.version} $HOME", &["verison=1"], "The command has `verison`"),
        ("id: a\ncmd: ${var.a:-1}", &[], "is incomplete"),
        ("id: a\n${var.a}: 1", &["a=mem"], "cannot give a key"),
        ("id: a\ninstances: ${var.a}", &["a=two"], "`instances` has to be a number"),
        ("id: a # äöü€€€€€€€€€€\nmem: 1GB", &[], "mem: 1GB"),
        ("id: a\nmem: 010", &[], "leading zero"),
        ("id: a\nid: b", &[], "twice"),
        ("- id: a\n- id: /a", &[], "/a is defined twice"),
        ("id: a\ncmd: ! test", &[], "as a tag"),
        ("id: a\ncmd: “a”", &[], "typographic"),
        ("env:\n\u{a0}\u{a0}A: b", &[], "no-break"),
        ("id: a\nargs: &a [*a]", &[], "its own anchor"),
        ("id: a\nargs: [${var.a}]", &[], "placeholder in quotes"),
        ("{\n\"mem\": ${var.a}}", &[], "placeholder in quotes"),
        ("{\n\"mem\": ${MEMORY}}", &[], "${var.MEMORY}"),
        ("{\n\"mem\": {{service.mem}}}", &[], "${var.mem}"),
        ("{\n\"id\": \"/{{name}}\"}", &[], "${var.name}"),
        ("id: a\nmem: {{ .Values.size }}", &[], "${var.size}"),
        ("id: a\napps: [{ id: b }, { id: C }]", &[], "`C` is no id"),
        ("id: a\nrun: { cmd: date }", &[], "Metronome"),
        ("command: date\nname: a\ncontainer: {}", &[], "schedules.md"),
        ("kind: Pod\napiVersion: v1", &[], "Kubernetes"),
        ("version: 3\nservices: {}", &[], "Compose"),
    ];
    let errors =
        cases.map(|(text, assignments, cause)| (printed(read(text, assignments).unwrap_err()), cause));
    let is_right =
        |error: &str, cause| ["web, line 2: ", " 2 │ ", cause].iter().all(|part| error.contains(part));
    let wrong = Vec::from_iter(errors.iter().filter(|(error, cause)| !is_right(error, *cause)));
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert_eq!(read("id: a", &["b=1"]).unwrap_err().message, "no definition uses the variable `b`");
}

#[test]
fn a_value_that_the_user_has_not_meant_is_refused() {
    let anchors = "id: a\nlabels: &common { a: b }\nsecrets: &production { a: c }\n";
    let cases: [(&str, &[&str], &str); 20] = [
        ("id: a\nenv:\n  A: ENC[AES256_GCM,data:x,type:str]", &[], "still encrypted with sops"),
        ("id: a\nenv:\n  A: !vault |\n    $ANSIBLE_VAULT;1.1;AES256\n    61", &[], "with Ansible Vault"),
        ("id: a\nenv:\n  A: |\n    $ANSIBLE_VAULT;1.1;AES256\n    61", &[], "with Ansible Vault"),
        ("id: a\nenv:\n  A: db://a:ENC[AES256_GCM,data:x]@db", &[], "still encrypted with sops"),
        (r#"{"id": "a", "env": {"A": "EJ[1:x]"}}"#, &[], "with ejson"),
        ("id: a\ncmd: serve ${var.a}", &["a=ENC[PKCS7,x]"], "the variable `a` is still encrypted"),
        (&format!("{anchors}env:\n  <<: *common\n  <<: *production"), &[], "`<<: [*production, *common]`"),
        ("// a\n{\"id\": \"a\", \"mem\": 1, \"mem\": 2}", &[], "`mem` is there twice"),
        ("id: a\nenv:\n  DEBUG:", &[], "`DEBUG` has no value"),
        ("id: a\nlabels:\n  colour: #fff", &[], "`colour` has no value"),
        ("id: a\nargs:\n- a\n-", &[], "an entry of `args` has no value"),
        ("id: a\nargs: [\n  \"a\",\n  \"b\"\n]", &[], "closing bracket"),
        ("id: a\ncmd: \"a\nb\"", &[], "deeper than its key"),
        ("id: a\nenv:\n\tA: b", &[], "indent with spaces"),
        ("apps: [{ id: a }]\npods: [{ id: b, containers: [] }]", &[], "has no id"),
        ("app: { id: a }\napps: [{ id: b }]", &[], "has no id"),
        ("id: /review/\napps: []", &[], "ends with `/`"),
        ("id: ${var.group}/web", &["group="], "a part of this id is missing"),
        (
            "id: a\ncontainer: { docker: { image: \"shop/web:$TAG\" } }",
            &[],
            "no registry can have the image `shop/web:$TAG` in `container.docker.image`",
        ),
        ("id: a\ncontainer: { docker: { image: \"web:${var.tag}\" } }", &["tag=1\r"], "carriage return"),
    ];
    for (text, assignments, cause) in cases {
        let error = printed(read(text, assignments).expect_err(text));
        assert!(error.contains(cause), "{error}");
    }
    assert!(read("id: a\nenv: { FOR_THE_TASK: U2FsdGVkX1+a }", &[]).is_ok());
    assert_eq!(last("id: ${var.prefix}web${var.suffix}", &["prefix=", "suffix="])["id"], "/web");
    let twice = Variables::read(&[], &["a=1".to_owned(), "a=2".to_owned()]).unwrap_err();
    assert_eq!(twice.message, "--var gives `a` two different values");
}

#[test]
fn a_file_of_variables_in_another_form_is_named() {
    let used = |text: &str| DefinitionFiles::of_text("web", "id: a\ncmd: ${var.a}", &of_file(text, &[])?);
    for (text, cause) in [
        ("a: ENC[AES256_GCM,data:x]\nsops:\n  lastmodified: x\n  age: []", "encrypted with sops"),
        ("$ANSIBLE_VAULT;1.1;AES256\n61\n", "encrypted with Ansible Vault"),
        ("a: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  61\n", "encrypted with Ansible Vault"),
        ("\0GITCRYPT\0sesame", "encrypted with git-crypt"),
        ("a: https://sesame.${var.b}/\nb: example", "has a placeholder"),
        ("# staging\nexport a=sesame\n# more\nb=c", ".env and .tfvars"),
        ("// staging\na = \"sesame\"\n", ".env and .tfvars"),
        ("[staging]\na = sesame\n", ".env and .tfvars"),
        (r#"{"a": "sesame", "a": "b"}"#, "two different values"),
        ("a: sesame\n---\na: b", "two different values"),
    ] {
        let error = printed(used(text).expect_err(text));
        assert!(error.contains(cause) && !error.contains("sesame"), "{error}");
    }
    assert_eq!(used("a: $${var.b}").unwrap().definitions[0].json["cmd"], "${var.b}");
}

#[test]
fn a_doubtful_value_gets_a_warning() {
    let cases: [(&str, &[&str], &str); 20] = [
        ("id: a\nargs: [postgres, -c, port=$PORT0]", &[], "no shell fills in"),
        ("id: a\nargs: [-config, a, --port, $PORT0]", &[], "no shell fills in"),
        ("id: a\nargs: [server, '--listen=0.0.0.0:${PORT0}']", &[], "no shell fills in"),
        (
            "id: a\ncontainers: [{ name: b, exec: { command: { argv: [server, $PORT0] } } }]",
            &[],
            "no shell fills in",
        ),
        ("id: a\nfetch: [{ uri: \"https://a.example/$VERSION.tgz\" }]", &[], "${var.VERSION}"),
        ("id: a\nlabels: { HAPROXY_0_VHOST: $BRANCH.example }", &[], "${var.BRANCH}"),
        ("id: a\nenv: { A: $DB_PASSWORD }", &[], "${var.NAME}"),
        ("id: a\nenv: { A: $S3_SECRET }", &[], "${var.NAME}"),
        ("id: a\nenv:\n  A: postgres://a:$DB_PASSWORD@db", &[], "${var.NAME}"),
        ("id: a\nenv:\n  A: ${PORTAL_URL}", &[], "${var.PORTAL_URL}"),
        ("id: a\nenv:\n  A: ${vars.b}", &[], "${var.b}"),
        ("id: a\nenv:\n  A: ${B-1}", &[], "${var.B}"),
        ("id: a\nenv:\n  A: a{{ .Values.b | default('sesame') }}", &[], "${var.b}"),
        ("id: a\nuser: ${var.a}", &["a=$DB_USER"], "`a` has a placeholder"),
        ("id: a\ninstances:\nmem: 1", &[], "`instances` has no value"),
        ("id: a\nuser: ${var.a}", &["a=${var.b}"], "`a` has a placeholder"),
        ("id: a\nuser: ${var.a}", &["a={{ b }}"], "`a` has a placeholder"),
        ("id: a\nuser: ${var.a}", &["a="], "`a` is empty"),
        ("id: a\nuser: ${var.a}", &["a=b\r"], "carriage return"),
        (r#"{"id": "a", "mem": 1, "mem": 2}"#, &[], "the later value counts"),
    ];
    for (text, assignments, words) in cases {
        let warnings = read(text, assignments).unwrap().warnings;
        assert!(warnings.len() == 1 && warnings[0].contains(words), "{warnings:?}");
        assert!(!warnings[0].contains("sesame") && !warnings[0].contains("S3_SECRET"), "{warnings:?}");
    }
    assert_eq!(read("id: a\ncmd: echo $HOME\nenv: { A: pa$SWORD1 }", &[]).unwrap().warnings, [""; 0]);
    assert_eq!(read("id: a\nargs: [sh, -ec, $START]", &[]).unwrap().warnings, [""; 0]);
}

#[test]
fn a_field_for_anchors_is_not_sent() {
    let text = "x-env: &env { x-a: b }\nid: a\nenv: *env\ncontainer: { x-image: &image web, docker: { image: *image } }";
    let expected = serde_json::json!({ "id": "/a", "env": { "x-a": "b" }, "container": { "docker": { "image": "web" } } });
    assert_eq!(read(text, &[]).unwrap().definitions[0].json, expected);
}

#[test]
fn a_password_that_begins_a_comment_needs_quotes() {
    let error = printed(of_file("password: #sesame", &[]).unwrap_err());
    assert!(error.contains("in quotes") && !error.contains("sesame"), "{error}");
}

#[test]
fn no_error_shows_the_value_of_an_environment_variable() {
    for text in [
        r#"{"env": {"a": "sesame"}, "id": "A"}"#,
        "id: a\nenv:\n  token: \"sesame\"x",
        "pass: sesame",
        r#"{"fetch": [{"uri": "https://ci:sesame@a.example/"}], "id": "A"}"#,
        r#"{"container": {"docker": {"parameters": [{"key": "env", "value": "a=sesame"}]}}, "id": "A"}"#,
        "env:\n  a: sesame\nid: A",
    ] {
        assert!(!printed(read(text, &[]).unwrap_err()).contains("sesame"), "{text}");
    }
}

#[test]
fn a_refusal_of_secrets_or_of_an_inner_group_names_another_way() {
    for (reason, advice) in [
        ("Object is not valid: /secrets: Feature secrets is not enabled.", "`mesostack secrets set NAME"),
        ("Object is not valid: /groups(0): enforceRole cannot be modified", "a list, without their groups"),
    ] {
        let help = Refusal::new("/shop", reason).help;
        assert!(help.contains(advice), "{help}");
    }
}

#[test]
fn a_refusal_of_marathon_has_its_line_and_plain_words() {
    let files = read("id: shop\napps:\n- id: web\n  healthChecks:\n  - path: /\n    port: '1'", &[]).unwrap();
    let message = |reason| files.with_line(Refusal::new("/shop/web", reason).into()).to_string();
    assert_eq!(
        message("Invalid JSON: /healthChecks(0)/port: error.expected.jsnumber"),
        "web, line 6: Marathon refuses /shop/web: /healthChecks(0)/port has to be a number, without quotes and without a unit"
    );
    assert_eq!(
        message("Object is not valid: /: no command"),
        "web, line 3: Marathon refuses /shop/web: no command"
    );
}

#[test]
fn aliases_variables_and_nesting_past_the_limits_are_refused() {
    let chain = |first: &str, next: &str| {
        let lines = (1..200).map(|at| format!("- &a{at} {}\n", next.replace('*', &format!("*a{} ", at - 1))));
        format!("- &a0 {first}\n{}", String::from_iter(lines))
    };
    let long = "x".repeat(100_000);
    for (text, limit) in [
        (chain("x", "[*, *, *]"), "aliases written out"),
        (chain("{ a: b }", "{ <<: [*, *] }"), "aliases written out"),
        (format!("- &a {long}\n{}", "- *a\n".repeat(200)), "aliases written out"),
        (chain("x", "[*]"), "nested"),
        (format!("- [{}]", "a,".repeat(200_000)), "commas"),
        ("- ".repeat(100_000), "nested"),
        ("[".repeat(200) + &"]".repeat(200), "nested"),
        (format!("id: a\ncmd: {}", "${var.a}".repeat(200)), "the variables add"),
    ] {
        let message = read(&text, &[&format!("a={long}")]).unwrap_err().message;
        assert!(message.contains(limit), "{message}");
    }
}

#[test]
fn a_printed_definition_begins_with_its_id_and_keeps_a_placeholder_as_a_text() {
    let definition = json!({ "args": ["a"], "cmd": "a\n${var.b}\n", "id": "/a" });
    assert_eq!(yaml_text(&definition), "id: /a\ncmd: |\n  a\n  $${var.b}\nargs:\n  - a\n");
}

const AWKWARD: &str = r#"([-:#&*!|>'"\[\]{},$\n\r\t a1ä“\\]|\$\{var\.a\}|id: |env: |null|<<: |.){0,24}"#;

proptest! {
    #[test]
    fn a_variable_stays_the_text_that_was_typed(value in AWKWARD) {
        let json = last("id: a\nenv:\n  A: ${var.a}", &[&format!("a={value}")]);
        prop_assert_eq!(json, json!({ "id": "/a", "env": { "A": value } }));
    }

    #[test]
    fn a_printed_definition_is_read_as_the_same(key in AWKWARD, value in AWKWARD) {
        let definition = json!({ "id": "/a", "cmd": value, "env": { key: value } });
        prop_assert_eq!(&last(&yaml_text(&definition), &[]), &definition);
        prop_assert_eq!(last(&definition.to_string(), &[]), definition);
    }

    #[test]
    fn any_text_gives_definitions_or_an_error_with_a_line(text in AWKWARD) {
        if let Err(error) = read(&text, &[]) {
            prop_assert!(printed(error).contains("web, line "));
        }
    }
}
