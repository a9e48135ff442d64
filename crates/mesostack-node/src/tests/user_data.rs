//! User-data of a node's machine.

use std::{fs, os::unix::fs::MetadataExt, process::Command};

use mesostack_config::{Bootstrap, Spec, SyslogServer};
use remote::HostKeyPair;
use secrecy::ExposeSecret;
use serde_json::Value;

use super::{facts, render_for_file, spec, user_data_for_file};
use crate::rendering::{node::render_for_user_data, user_data::install_script};

fn by_user_data(masters: u16) -> Spec {
    let mut spec = spec(masters, 3);
    spec.access.bootstrap = Bootstrap::UserData;
    spec
}

fn parsed(text: &str) -> Value {
    serde_json::from_str(text.strip_prefix("#cloud-config\n").unwrap()).unwrap()
}

#[test]
fn a_machine_gets_the_host_key_made_for_it_and_no_other() {
    let spec = spec(3, 1);
    let pair = HostKeyPair::generate();
    let text = user_data_for_file(&spec, &spec.masters()[0], None, &pair);
    let config = parsed(text.expose_secret());
    assert_eq!(config["ssh_keys"]["ed25519_public"], pair.public.to_string());
    assert_eq!(config["ssh_keys"]["ed25519_private"], pair.private_openssh.expose_secret());
    assert_eq!(config["ssh_deletekeys"], true);
    assert_eq!(config["manage_etc_hosts"], false);
    assert!(!format!("{text:?}").contains("PRIVATE"));
}

#[test]
fn a_machine_defines_its_login_and_the_login_is_no_part_of_the_digest() {
    let mut spec = spec(3, 1);
    let mut for_login = |user: &str| {
        spec.access.user = user.to_owned();
        let node = &spec.masters()[0];
        let text = user_data_for_file(&spec, node, None, &HostKeyPair::generate());
        (parsed(text.expose_secret()), render_for_file(&spec, node, &facts()).digest)
    };
    let (named, digest) = for_login("ops");
    let (root, digest_of_root) = for_login("root");
    assert_eq!(
        named["user"],
        serde_json::json!({ "name": "ops", "primary_group": "ops", "sudo": "ALL=(ALL) NOPASSWD:ALL" })
    );
    assert_eq!(named["groups"], serde_json::json!(["ops"]));
    assert!(named.get("disable_root").is_none() && root.get("user").is_none());
    assert_eq!(root["disable_root"], false);
    assert_eq!(digest, digest_of_root);
}

#[test]
fn a_node_configured_over_ssh_gets_nothing_but_its_host_key() {
    let spec = spec(3, 1);
    let text = user_data_for_file(&spec, &spec.masters()[0], Some(&facts()), &HostKeyPair::generate());
    let config = parsed(text.expose_secret());
    assert!(config.get("write_files").is_none() && config.get("runcmd").is_none());
}

#[test]
fn a_node_configured_at_boot_gets_the_files_that_ssh_would_deliver_except_the_later_programs() {
    let mut spec = by_user_data(9);
    spec.logs.syslog = Some(SyslogServer { protocol: "tcp", host: "192.0.2.5".to_owned(), port: 514 });
    for node in [&spec.masters()[0], &spec.agents()[0]] {
        let text = user_data_for_file(&spec, node, Some(&facts()), &HostKeyPair::generate());
        let config = parsed(text.expose_secret());
        let [file] = config["write_files"].as_array().unwrap().as_slice() else { panic!("{config}") };
        // YAML readers may parse a number as decimal or as octal.
        assert_eq!(file["permissions"], "0600");
        let written = tempfile::NamedTempFile::new().unwrap();
        fs::write(&written, file["content"].as_str().unwrap()).unwrap();
        let word = |at: usize| config["runcmd"][0][at].as_str().unwrap();
        let program = word(0);
        let option = word(1);
        let command = word(2);
        // The command prints the script instead of running it.
        let command = command.replace(file["path"].as_str().unwrap(), written.path().to_str().unwrap());
        let output =
            Command::new(program).args([option, &command.replace("bash <(", "cat <(")]).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        let script = String::from_utf8(output.stdout).unwrap();
        let configuration = render_for_user_data(&spec, node, &facts());
        let rest = script.strip_prefix(&install_script(&configuration.files)).unwrap();
        assert!(rest.contains(&configuration.digest));
        // A node that has a configuration keeps it, if its template runs the command at each boot.
        let configured = command.replace("/etc/mesostack/node.digest", written.path().to_str().unwrap());
        let again =
            Command::new(program).args([option, &configured.replace("bash <(", "cat <(")]).output().unwrap();
        assert!(again.status.success() && again.stdout.is_empty());
    }
}

#[test]
fn the_script_of_the_user_data_writes_each_text_with_its_permissions() {
    let spec = by_user_data(3);
    let root = tempfile::tempdir().unwrap();
    let own = root.path().metadata().unwrap();
    let mut files = render_for_file(&spec, &spec.masters()[0], &facts()).files;
    for file in &mut files {
        file.path = format!("{}{}", root.path().display(), file.path);
        file.owner = format!("{}:{}", own.uid(), own.gid());
    }
    let script = root.path().join("install.sh");
    fs::write(&script, install_script(&files)).unwrap();
    assert!(Command::new("bash").arg(script).status().unwrap().success());
    for file in files {
        assert_eq!(fs::read_to_string(&file.path).unwrap(), file.contents);
        assert_eq!(fs::metadata(&file.path).unwrap().mode() & 0o777, file.mode, "{}", file.path);
    }
}

#[test]
fn the_user_data_of_a_large_ensemble_fits_the_smallest_clouds_limit() {
    let mut with_logs = by_user_data(3);
    with_logs.logs.syslog = Some(SyslogServer { protocol: "tcp", host: "192.0.2.5".to_owned(), port: 514 });
    for mut spec in [by_user_data(9), with_logs] {
        spec.access.user = "x".repeat(32);
        spec.logs.task_output_mb = Some(5);
        for node in spec.masters().iter().chain(&spec.agents()) {
            let text = user_data_for_file(&spec, node, Some(&facts()), &HostKeyPair::generate());
            let size = text.expose_secret().len();
            println!("{}: {size} bytes", node.name());
            assert!(size < cloudstack::UserData::DEFAULT_MAX_BYTES, "{size} bytes");
            assert!(text.expose_secret().contains("write_files"), "{} is left to SSH", node.name());
        }
    }
}

#[test]
fn logins_and_variables_stay_out_of_the_user_data() {
    for section in ["tasks.registry_logins = 'docker.json'", "environment.agent.TOKEN = 'x'"] {
        let text = format!(
            "cloud.zone = 'z'\naccess = {{ allow = ['192.0.2.1'], bootstrap = 'user-data' }}\n{section}"
        );
        let (spec, _) = Spec::parse(&text, "mesostack.toml", std::path::Path::new("/")).unwrap();
        let text = user_data_for_file(&spec, &spec.agents()[0], Some(&facts()), &HostKeyPair::generate());
        assert!(!text.expose_secret().contains("write_files"), "{section}");
    }
}

#[test]
fn files_that_flags_name_stay_out_of_the_user_data() {
    let is_configured_at_boot = |section: &str| {
        let text = format!(
            "cloud.zone = 'z'\naccess = {{ allow = ['192.0.2.1'], bootstrap = 'user-data' }}\n\
             image.packages = 'standin'\n{section}"
        );
        let (spec, _) = Spec::parse(&text, "mesostack.toml", std::path::Path::new("/")).unwrap();
        spec.masters().iter().chain(&spec.agents()).any(|node| {
            let text = user_data_for_file(&spec, node, Some(&facts()), &HostKeyPair::generate());
            text.expose_secret().contains("write_files")
        })
    };
    assert!(is_configured_at_boot("mesos.agent.gc_delay = '2days'"));
    for section in [
        "mesos.master.credentials = { file = 'logins.json' }",
        "mesos.agent.http_credentials = { file = 'logins.json' }",
        "marathon.mesos_authentication_secret = { file = 'secret' }",
        "[[cluster.group]]\nname = 'gpu'\nagents = 1\nmesos.http_credentials = { file = 'logins.json' }",
    ] {
        assert!(!is_configured_at_boot(section), "{section}");
    }
}
