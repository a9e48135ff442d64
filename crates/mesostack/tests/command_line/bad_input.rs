//! Errors and exit codes for wrong command lines and wrong files.

use std::{
    io::{Read, Write},
    net::TcpListener,
};

use insta::assert_snapshot;

use super::{mesostack, run};

/// Runs the program with this `mesostack.toml`. Returns the exit code and standard error.
fn with_file(text: &str, arguments: &[&str]) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mesostack.toml"), text).unwrap();
    let (code, output, errors) = run(mesostack(folder.path()).args(arguments));
    assert_eq!(output, "", "errors go to standard error");
    (code, errors)
}

const RIGHT: &str = "[cloud]\nzone = \"z\"\n[access]\nallow = [\"192.0.2.1\"]\n";

#[test]
fn a_wrong_command_line_exits_with_64() {
    for arguments in [&["aply"][..], &[], &["apply", "--only", "nodes"], &["plan", "--deadline", "soon"]] {
        let (code, errors) = with_file(RIGHT, arguments);
        assert_eq!(code, 64, "{arguments:?}: {errors}");
        assert!(!errors.is_empty());
    }
}

#[test]
fn a_node_or_a_machine_that_is_named_twice_is_not_adopted() {
    for second in ["master-1=b", "master-2=a"] {
        let (code, errors) = with_file(RIGHT, &["adopt", "--node", "master-1=a", "--node", second]);
        assert!(code == 1 && errors.contains("contradicts"), "{errors}");
    }
}

#[test]
fn a_wrong_command_line_is_reported_as_json_too() {
    for (arguments, message, help) in [
        (&["export", "foo"][..], "invalid value 'foo'", "ssh-config"),
        (&["plan", "--bogus"], "unexpected argument '--bogus'", "Usage: mesostack plan"),
        (&["aply"], "unrecognized subcommand 'aply'", "'apply'"),
        (
            &["restore", "--app", "db", "--before", "2027-01-31", "14:30"],
            "needs quotes",
            "\"2027-01-31 14:30\"",
        ),
        (&["restore", "--app", "db", "--before", "2026-12-30 14-15"], "a hyphen after the hour", "14:15"),
        (&["destroy", "--wait", "1d", "12h"], "needs quotes", "\"1d 12h\""),
        (&["ssh"], "<NODE>", "Usage: mesostack ssh"),
        (&["image"], "a command is missing", "Usage: mesostack image"),
        (&[], "a command is missing", "Usage: mesostack"),
        (&["plan", "-out=x"], "no option `-out`", "`--out x`"),
    ] {
        let (code, errors) = with_file(RIGHT, &[arguments, &["--json"]].concat());
        assert_eq!(code, 64, "{arguments:?}: {errors}");
        let error: serde_json::Value = serde_json::from_str(&errors).unwrap();
        let text = |field: &str| error[field].as_str().unwrap_or_default().to_owned();
        assert!(text("message").contains(message), "{arguments:?}: {errors}");
        assert!(format!("{}{}", text("message"), text("help")).contains(help), "{arguments:?}: {errors}");
        assert!(error["causes"].is_array() && error["labels"].is_array() && error["related"].is_array());
    }
    // The option belongs to the command on the node.
    let (code, errors) = with_file(RIGHT, &["ssh", "--bogus", "master-1", "--", "tool", "--json"]);
    assert!(code == 64 && errors.starts_with("error: "), "{errors}");
}

#[test]
fn a_missing_file_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let (code, _, errors) = run(mesostack(folder.path()).args(["validate", "--file", "none.toml"]));
    assert_eq!(code, 1);
    assert_snapshot!(errors);
}

#[test]
fn an_unknown_key_is_underlined() {
    let (code, errors) = with_file(&RIGHT.replace("zone =", "zoen ="), &["validate", "--offline"]);
    assert_eq!(code, 1);
    assert_snapshot!(errors);
}

#[test]
fn all_problems_are_reported_at_once() {
    let text = format!("{RIGHT}[cluster]\nmasters = 0\nagents = 2829\n");
    let (code, errors) = with_file(&text, &["validate", "--offline"]);
    assert_eq!(code, 1);
    assert_snapshot!(errors);
}

#[test]
fn missing_api_keys_are_reported_with_their_line() {
    let text = RIGHT.replace("[cloud]", "[cloud]\nini = { file = \"none.ini\", section = \"x\" }");
    for command in [&["validate"][..], &["apply", "--yes"], &["image", "list"], &["keypair", "list"]] {
        let (code, errors) = with_file(&text, command);
        assert_eq!(code, 1, "{command:?}: {errors}");
        assert!(errors.contains("none.ini cannot be read: No such file"), "{command:?}: {errors}");
        assert!(errors.contains("2 │ ini = {"), "{command:?}: {errors}");
    }
    let (_, errors) = with_file(RIGHT, &["status"]);
    assert!(errors.contains("CLOUDSTACK_API_KEY is missing"), "{errors}");
    assert!(errors.contains("1 │ [cloud]"), "{errors}");
}

#[test]
fn rejected_api_keys_are_reported_with_their_line() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/client/api", server.local_addr().unwrap());
    // The answer of CloudStack 4.23.
    std::thread::spawn(move || {
        let body = r#"{"errorresponse":{"uuidList":[],"errorcode":401,"errortext":"unable to verify user credentials and/or request signature"}}"#;
        for stream in server.incoming() {
            let mut stream = stream.unwrap();
            let mut head = [0; 65_536];
            let _ = stream.read(&mut head);
            let length = body.len();
            let _ = write!(
                stream,
                "HTTP/1.1 401 Unauthorized\r\nContent-Type: application/json\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}"
            );
        }
    });
    let command = r#"command = ["echo", '{"api_key": "an-api-key", "secret_key": "a-secret-key"}']"#;
    let text = RIGHT.replace("[cloud]", &format!("[cloud]\napi_url = \"{url}\"\n{command}"));
    for arguments in [
        &["validate"][..],
        &["plan"],
        &["apply", "--yes"],
        &["destroy", "--yes"],
        &["status"],
        &["image", "validate"],
        &["image", "list"],
        &["image", "gc"],
        &["keypair", "list"],
        &["keypair", "create", "x", "--out", "x"],
    ] {
        let (code, errors) = with_file(&text, arguments);
        assert_eq!(code, 1, "{arguments:?}: {errors}");
        assert!(errors.contains("the cloud does not accept the API keys"), "{arguments:?}: {errors}");
        assert!(errors.contains("3 │ command ="), "{arguments:?}: {errors}");
        assert!(errors.contains("compare the keys with your user page"), "{arguments:?}: {errors}");
    }
}

#[test]
fn a_wrong_file_of_faults_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let text = "[[call]]\ncommand = \"createTag\"\nchance = 2.0\nfault = \"reset\"\n";
    std::fs::write(folder.path().join("faults.toml"), text).unwrap();
    let up = ["zone", "up", "--simulator", "--name", "never", "--faults", "faults.toml"];
    let (code, output, errors) = run(mesostack(folder.path()).args(up));
    assert_eq!((code, output.as_str()), (1, ""));
    assert_snapshot!(errors);
    let (code, _, errors) = run(mesostack(folder.path()).args(["zone", "up", "--faults", "faults.toml"]));
    assert_eq!(code, 64, "{errors}");
}

#[test]
fn errors_can_be_json() {
    let (code, errors) = with_file("[cloud]\n", &["validate", "--offline", "--json"]);
    assert_eq!(code, 1);
    let error: serde_json::Value = serde_json::from_str(&errors).unwrap();
    assert!(error["related"].as_array().is_some_and(|problems| !problems.is_empty()), "{error}");
}

#[test]
fn api_keys_in_the_file_are_rejected() {
    let text = RIGHT.replace("zone =", "secret_key = \"QWERTY\"\nzone =");
    let (code, errors) = with_file(&text, &["validate", "--offline"]);
    assert_eq!(code, 1);
    assert!(errors.contains("CLOUDSTACK_SECRET_KEY"), "{errors}");
}

#[test]
fn the_option_file_overrides_the_environment() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("right.toml"), RIGHT).unwrap();
    std::fs::write(folder.path().join("wrong.toml"), "[").unwrap();
    let validate = |file: &str, more: &[&str]| {
        let mut command = mesostack(folder.path());
        run(command.env("MESOSTACK_FILE", file).args(["validate", "--offline"]).args(more)).0
    };
    assert_eq!(validate("right.toml", &[]), 0);
    assert_eq!(validate("wrong.toml", &[]), 1);
    assert_eq!(validate("wrong.toml", &["--file", "right.toml"]), 0);
}

#[test]
fn a_problem_in_a_very_long_line_is_reported_without_the_line() {
    let text = format!("{RIGHT}[cluster]\n{}unknown = 1\n", " ".repeat(70_000));
    let (code, errors) = with_file(&text, &["validate", "--offline"]);
    assert!(
        code == 1 && errors.contains("`cluster.unknown` is not a key") && errors.len() < 1000,
        "{errors}"
    );
}

#[test]
fn a_tilde_and_variables_are_expanded_in_options_that_name_files() {
    let folder = tempfile::tempdir().unwrap();
    let program = || {
        let mut command = mesostack(folder.path());
        command.env("HOME", folder.path().join("home")).env("SITE", "lab");
        command
    };
    let values = ["--set", "cloud.zone=z", "--set", "access.allow=192.0.2.1"];
    let (code, _, errors) = run(program().args(["init", "--yes", "--out=~/$SITE.toml"]).args(values));
    assert!(code == 0 && folder.path().join("home/lab.toml").exists(), "{errors}");
    for (option, variable) in [(Some("--file=~/lab.toml"), "none"), (None, "home/${SITE}.toml")] {
        let arguments = ["validate", "--offline"].into_iter().chain(option);
        let (code, _, errors) = run(program().args(arguments).env("MESOSTACK_FILE", variable));
        assert_eq!(code, 0, "{errors}");
    }
}

#[test]
fn the_ingress_cannot_have_the_port_of_the_routers_statistics() {
    let text = format!("{RIGHT}[ingress]\nallow = [\"192.0.2.1\"]\nports = [8081]\n");
    let (code, errors) = with_file(&text, &["validate", "--offline"]);
    assert!(code == 1 && errors.contains("router keeps the port 8081"), "{errors}");
    assert!(errors.contains("7 │ ports = [8081]"), "{errors}");
}
