//! Sources of settings, and their faults: `config`, `doctor`, and errors about the connection.

use std::net::TcpListener;

use devcloud::Limits;
use secrecy::ExposeSecret;
use serde_json::Value;

use super::{mesostack, run, test_zone::TestZone};

/// A file with keys of cloudmonkey, and a `mesostack.toml` without an address.
fn with_profile(url: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let profile = format!(
        "verifycert = false\nprofile = lab\n\n[lab]\nurl = {url}\napikey = apple\nsecretkey = sesame\n"
    );
    std::fs::create_dir(folder.path().join(".cmk")).unwrap();
    std::fs::write(folder.path().join(".cmk/config"), profile).unwrap();
    std::fs::write(
        folder.path().join("mesostack.toml"),
        "[cloud]\nzone = \"z\"\n[access]\nallow = [\"192.0.2.1\"]\n",
    )
    .unwrap();
    folder
}

#[test]
fn config_shows_the_source_of_each_setting_and_no_secret() {
    let folder = with_profile("https://cloud.example.org/client/api");
    let config = |arguments: &[&str]| {
        let mut command = mesostack(folder.path());
        command.env("CLOUDSTACK_API_URL", "https://ada:hidden@other.example.org/client/api");
        command.env("HTTPS_PROXY", "http://ada:hidden@proxy.example.org:3128");
        run(command.arg("config").args(arguments))
    };
    let (code, output, errors) = config(&[]);
    assert_eq!(code, 0, "{errors}");
    let line = |name: &str| {
        let line =
            output.lines().find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("{name}: {output}"));
        line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect::<Vec<_>>().join(" | ")
    };
    let profile = format!("profile \"lab\" in {}", folder.path().join(".cmk/config").display());
    assert_eq!(
        line("cloud.api_url"),
        format!("cloud.api_url | https://cloud.example.org/client/api | url in {profile}")
    );
    assert_eq!(line("cloud.verify_tls"), format!("cloud.verify_tls | false | verifycert in {profile}"));
    assert_eq!(line("API keys"), format!("API keys | (set, not shown) | apikey, secretkey in {profile}"));
    assert_eq!(line("proxy"), "proxy | http://proxy.example.org:3128 | variable HTTPS_PROXY");
    assert_eq!(line("cloud.zone"), "cloud.zone | z | mesostack.toml:2");
    assert_eq!(line("cluster.masters"), "cluster.masters | 3 | default");
    assert!(
        output.contains("without effect:\n  variable CLOUDSTACK_API_URL  https://other.example.org"),
        "{output}"
    );
    let (_, json, _) = config(&["--json"]);
    let answer: Value = serde_json::from_str(&json).unwrap();
    assert!(answer["settings"].as_array().unwrap().iter().any(|row| row["name"] == "cluster.masters"));
    for secret in ["apple", "sesame", "hidden"] {
        assert!(!output.contains(secret) && !json.contains(secret), "{secret}");
    }
}

#[test]
fn the_address_of_the_browser_is_named_with_its_source_and_the_path_of_the_api() {
    let folder = with_profile("http://127.0.0.1:1/client/#/dashboard");
    let (code, _, errors) = run(mesostack(folder.path()).arg("plan"));
    assert_eq!(code, 1, "{errors}");
    assert!(
        errors.contains("url in profile") && errors.contains("http://127.0.0.1:1/client/api"),
        "{errors}"
    );
}

#[test]
fn a_huge_file_or_a_pipe_without_an_end_is_refused_in_time() {
    let folder = with_profile("http://127.0.0.1:1/client/api");
    std::fs::File::create(folder.path().join("huge")).unwrap().set_len(3 << 30).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(folder.path().join("pipe")).status().unwrap().success());
    for (line, words) in [
        ("ini = { file = 'huge' }", "4194304"),
        ("ca_file = 'huge'", "4194304"),
        ("command = ['cat', '/dev/zero']", "4194304"),
        ("ini = { file = 'pipe' }", "regular"),
        ("ca_file = 'pipe'", "regular"),
    ] {
        let file = format!("[cloud]\nzone = 'z'\n{line}\n[access]\nallow = ['192.0.2.1']\n");
        std::fs::write(folder.path().join("mesostack.toml"), file).unwrap();
        let deadline = if words == "regular" { "1s" } else { "5m" };
        let (code, _, errors) = run(mesostack(folder.path()).args(["plan", "--deadline", deadline]));
        assert!(code == 1 && errors.contains(words), "{line}: {errors}");
    }
}

#[test]
fn an_address_without_an_api_is_named_with_its_source_and_the_likely_slip() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let (origin, _) = zone.url.split_once("/client/api").unwrap();
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    for (url, help) in [
        (format!("{origin}/client"), format!("write {}", zone.url)),
        (zone.url.replace("http://", "https://"), format!("write {}", zone.url)),
        (format!("http://{closed}/client/api"), "check the port".to_owned()),
    ] {
        let folder = with_profile(&url);
        for command in [&["plan"][..], &["image", "list"], &["apply", "--yes"]] {
            let (code, _, errors) = run(mesostack(folder.path()).args(command));
            // Long lines are broken anywhere.
            let text = errors.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
            assert_eq!(code, 1, "{errors}");
            assert!(text.contains(&format!("no CloudStack answers at {url}")), "{command:?}: {errors}");
            assert!(text.contains("url in profile \"lab\""), "{command:?}: {errors}");
            assert!(text.contains(&help), "{command:?}: {errors}");
        }
    }
}

#[test]
fn doctor_passes_for_a_usable_zone_and_names_what_is_wrong() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, errors) = zone.run(&["doctor"]);
    assert_eq!(code, 0, "{output}{errors}");
    for check in
        ["API keys", "connection", "clock", "permissions", "zone", "offerings", "templates", "limits"]
    {
        assert!(
            output.lines().any(|line| line.starts_with("ok ") && line.contains(&format!(" {check} "))),
            "{check}: {output}"
        );
    }
    assert!(!output.contains(zone.keys.secret_key.expose_secret()), "{output}");
    let file = std::fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    let wrong =
        file.replace("zone = \"devcloud\"", "zone = \"devclod\"").replace("agents = 1", "agents = 40");
    std::fs::write(zone.path("mesostack.toml"), wrong).unwrap();
    let (code, output, _) = zone.run(&["doctor", "--json"]);
    assert_eq!(code, 1, "{output}");
    let checks: Vec<Value> = serde_json::from_str(&output).unwrap();
    let failed = checks.iter().filter(|check| check["outcome"] == "failed");
    let failed = failed.map(|check| (check["name"].as_str().unwrap(), check["cure"].as_str().unwrap()));
    let failed = failed.collect::<Vec<_>>();
    assert!(
        failed.iter().any(|(name, cure)| *name == "zone" && cure.starts_with("did you mean devcloud?")),
        "{output}"
    );
    assert!(
        failed.iter().any(|(name, cure)| *name == "limits" && cure.contains("raise the limit")),
        "{output}"
    );
}

#[test]
fn doctor_does_not_call_rejected_keys_ok() {
    let mut zone = TestZone::with(Limits::CLOUDSTACK);
    zone.keys.secret_key = "wrong".into();
    let (_, output, _) = zone.run(&["doctor", "--json"]);
    let checks: Vec<Value> = serde_json::from_str(&output).unwrap();
    let outcomes = checks.iter().filter(|check| check["name"] == "API keys").map(|check| &check["outcome"]);
    assert_eq!(outcomes.collect::<Vec<_>>(), ["failed"], "{output}");
}

#[test]
fn doctor_stops_at_the_first_cause_without_a_server() {
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let folder = with_profile(&format!("http://{closed}/client/api"));
    let (code, output, _) = run(mesostack(folder.path()).arg("doctor"));
    assert_eq!(code, 1, "{output}");
    assert!(output.contains("nothing listens on port"), "{output}");
    assert_eq!(output.matches("FAILED").count(), 1, "{output}");
}

#[test]
fn a_key_that_is_registered_under_another_name_is_found_beforehand() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let (code, _, errors) = zone.run(&["keypair", "create", "anna", "--out", "key"]);
    assert_eq!(code, 0, "{errors}");
    for command in ["plan", "validate"] {
        let (code, _, errors) = zone.run(&[command]);
        assert_eq!(code, 1, "{command}: {errors}");
        assert!(errors.contains("key_pair = \"anna\""), "{command}: {errors}");
    }
    let file = std::fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    std::fs::write(
        zone.path("mesostack.toml"),
        file.replace("[access]\n", "[access]\nkey_pair = \"anna\"\n"),
    )
    .unwrap();
    assert_eq!(zone.run(&["plan"]).0, 2);
}

#[test]
fn replaced_flags_and_a_missing_tasks_section_are_named() {
    let folder = with_profile("https://cloud.example.org/client/api");
    let file = folder.path().join("mesostack.toml");
    let text = std::fs::read_to_string(&file).unwrap() + "[mesos.agent]\nwork_dir = \"/data\"\n";
    let remarks = |text: &str, arguments: &[&str]| {
        std::fs::write(&file, text).unwrap();
        let (code, json, errors) = run(mesostack(folder.path()).args(arguments).arg("--json"));
        assert_eq!(code, 0, "{errors}");
        serde_json::from_str::<Value>(&json).unwrap()["remarks"].to_string()
    };
    for command in [&["validate", "--offline"][..], &["config"]] {
        assert!(remarks(&text, command).contains("`mesos.agent.work_dir` replaces"), "{command:?}");
    }
    assert!(remarks(&text, &["validate", "--offline"]).contains("no [tasks]"));
    assert!(!remarks(&format!("{text}[tasks]\n"), &["validate", "--offline"]).contains("[tasks]"));
}

#[test]
fn the_deadline_factor_lengthens_a_fixed_time_limit_and_is_checked() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let folder = with_profile(&format!("http://{}/client/api", silent.local_addr().unwrap()));
    let doctor =
        |factor| run(mesostack(folder.path()).arg("doctor").env("MESOSTACK_DEADLINE_FACTOR", factor));
    for wrong in ["0", "101", "1.5", "-2", "slow"] {
        let (code, _, errors) = doctor(wrong);
        assert!(code == 1 && errors.contains("is not a whole number"), "{wrong}: {errors}");
    }
    let began = std::time::Instant::now();
    let (_, output, _) = doctor("2");
    assert!(output.contains("does not answer"), "{output}");
    assert!(began.elapsed().as_secs() >= 20, "the server usually gets 10 s");
}
