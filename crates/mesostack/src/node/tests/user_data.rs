//! User-data of a node's machine.

use base64::Engine as _;
use remote::HostKeyPair;
use secrecy::ExposeSecret;
use serde_json::Value;

use super::{
    super::{render, user_data},
    facts, spec,
};
use crate::config::{Bootstrap, Spec, SyslogServer};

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
    let text = user_data(&spec, &spec.masters()[0], None, &pair);
    let config = parsed(text.expose_secret());
    assert_eq!(config["ssh_keys"]["ed25519_public"], pair.public.to_string());
    assert_eq!(config["ssh_keys"]["ed25519_private"], pair.private_openssh.expose_secret());
    assert_eq!(config["ssh_deletekeys"], true);
    assert_eq!(config["manage_etc_hosts"], false);
    assert!(!format!("{text:?}").contains("PRIVATE"));
}

#[test]
fn a_node_configured_over_ssh_gets_nothing_but_its_host_key() {
    let spec = spec(3, 1);
    let text = user_data(&spec, &spec.masters()[0], Some(&facts()), &HostKeyPair::generate());
    let config = parsed(text.expose_secret());
    assert!(config.get("write_files").is_none() && config.get("runcmd").is_none());
}

#[test]
fn a_node_configured_at_boot_gets_the_very_files_that_ssh_would_deliver() {
    let spec = by_user_data(3);
    for node in spec.masters().iter().chain(&spec.agents()) {
        let text = user_data(&spec, node, Some(&facts()), &HostKeyPair::generate());
        let config = parsed(text.expose_secret());
        let written = config["write_files"].as_array().unwrap();
        let configuration = render(&spec, node, &facts());
        assert_eq!(written.len(), configuration.files.len() + 1);
        for (file, written) in configuration.files.iter().zip(written) {
            assert_eq!(written["path"], file.path);
            assert_eq!(written["content"], file.contents);
            assert_eq!(written["owner"], file.owner);
            // YAML readers may parse a number as decimal or as octal.
            assert_eq!(written["permissions"], format!("{:04o}", file.mode));
        }
        let script = written.last().unwrap();
        assert_eq!(config["runcmd"], serde_json::json!([["bash", script["path"]]]));
        assert!(script["content"].as_str().unwrap().contains(&configuration.digest));
    }
}

#[test]
fn the_user_data_of_a_large_ensemble_fits_the_smallest_clouds_limit() {
    let mut with_logs = by_user_data(3);
    with_logs.logs.syslog = Some(SyslogServer { protocol: "tcp", host: "192.0.2.5".to_owned(), port: 514 });
    for spec in [by_user_data(9), with_logs] {
        for node in spec.masters().iter().chain(&spec.agents()) {
            let text = user_data(&spec, node, Some(&facts()), &HostKeyPair::generate());
            let size = text.expose_secret().len();
            assert!(size < cloudstack::UserData::DEFAULT_MAX_BYTES, "{size} bytes");
            assert!(text.expose_secret().contains("write_files"), "{} is left to SSH", node.name());
        }
    }
}

#[test]
fn compressed_files_of_the_user_data_have_the_text_of_the_node() {
    let spec = by_user_data(9);
    let node = &spec.masters()[0];
    let config = parsed(user_data(&spec, node, Some(&facts()), &HostKeyPair::generate()).expose_secret());
    let files = render(&spec, node, &facts()).files;
    let at = files.iter().position(|file| file.path.ends_with("gateway.lua")).unwrap();
    assert_eq!(config["write_files"][at]["encoding"], "gz+b64");
    let packed =
        base64::prelude::BASE64_STANDARD.decode(config["write_files"][at]["content"].as_str().unwrap());
    let unpacked = std::io::read_to_string(flate2::read::GzDecoder::new(&packed.unwrap()[..]));
    assert_eq!(unpacked.unwrap(), files[at].contents);
}

#[test]
fn logins_and_variables_stay_out_of_the_user_data() {
    for section in ["tasks.registry_logins = 'docker.json'", "environment.agent.TOKEN = 'x'"] {
        let text = format!(
            "cloud.zone = 'z'\naccess = {{ allow = ['192.0.2.1'], bootstrap = 'user-data' }}\n{section}"
        );
        let (spec, _) = Spec::parse(&text, "mesostack.toml", std::path::Path::new("/")).unwrap();
        let text = user_data(&spec, &spec.agents()[0], Some(&facts()), &HostKeyPair::generate());
        assert!(!text.expose_secret().contains("write_files"), "{section}");
    }
}
