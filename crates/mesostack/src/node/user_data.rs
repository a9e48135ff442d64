//! User-data of a node's machine: always its host key, and its configuration if nodes are configured at boot.
//!
//! The text is JSON, which is valid YAML, so that values need no other escapes. cloud-init 22.4 and later can
//! read it.

use std::io::Write as _;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use flate2::{Compression, write::GzEncoder};
use remote::HostKeyPair;
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Map, Value, json};

use super::{DataDiskMount, Facts, File, ports, render, script};
use crate::config::{Bootstrap, Node, Spec};

/// Largest text for CloudStack's default limit of 32 KiB in base64. Larger files are compressed, or else go over SSH.
const MAX_LENGTH: usize = 24_200;

/// Creates the user-data of a node's machine.
///
/// It contains the private host key, which is generated here, so that the machine is known before its first
/// boot. With `bootstrap = "user-data"` and known `facts`, it also contains the node's files and the script
/// that applies them.
pub fn user_data(spec: &Spec, node: &Node, facts: Option<&Facts>, host_key: &HostKeyPair) -> SecretString {
    user_data_with_disk(spec, node, facts, host_key, None)
}

/// Creates the user-data like [`user_data`], with the files that mount an agent's data disk.
pub(crate) fn user_data_with_disk(
    spec: &Spec,
    node: &Node,
    facts: Option<&Facts>,
    host_key: &HostKeyPair,
    disk: Option<DataDiskMount<'_>>,
) -> SecretString {
    let mut config = Map::new();
    config.insert(
        "ssh_keys".to_owned(),
        json!({
            "ed25519_private": host_key.private_openssh.expose_secret(),
            "ed25519_public": host_key.public.to_string(),
        }),
    );
    // Other host keys are deleted: a key from the template would be known to everyone who can use the
    // template.
    config.insert("ssh_deletekeys".to_owned(), json!(true));
    config.insert("ssh_pwauth".to_owned(), json!(false));
    // The machine can have another name in the cloud. mesostack writes /etc/hosts.
    config.insert("hostname".to_owned(), json!(ports::host_name(spec, node)));
    config.insert("preserve_hostname".to_owned(), json!(false));
    config.insert("manage_etc_hosts".to_owned(), json!(false));
    // The file system grows with the disk, even if the image's base has turned that off.
    if spec.cluster.root_disk_of(node).1.is_some() {
        config.insert("growpart".to_owned(), json!({ "mode": "auto", "devices": ["/"] }));
        config.insert("resize_rootfs".to_owned(), json!(true));
    }
    if let Some(disk) = disk {
        write_files(&mut config, &disk.files());
    }
    let keys = Value::Object(config.clone()).to_string();
    // Everyone who sees the machine in the cloud can read its user-data. Keys, logins and the user's variables go over SSH.
    let has_secrets = spec.ingress.as_ref().is_some_and(|ingress| !ingress.certificates.is_empty())
        || spec.tasks.as_ref().is_some_and(|tasks| tasks.registry_logins.is_some())
        || spec.daemons.variables().iter().any(|(_, variables)| variables.iter().next().is_some());
    if let (Bootstrap::UserData, Some(facts), false) = (spec.access.bootstrap, facts, has_secrets) {
        configuration(&mut config, spec, node, facts);
    }
    let mut config = Value::Object(config);
    if config.to_string().len() > MAX_LENGTH {
        config["write_files"].as_array_mut().into_iter().flatten().for_each(compress);
    }
    let whole = config.to_string();
    let text = if whole.len() <= MAX_LENGTH { whole } else { keys };
    format!("#cloud-config\n{text}\n").into()
}

fn configuration(config: &mut Map<String, Value>, spec: &Spec, node: &Node, facts: &Facts) {
    let configuration = render(spec, node, facts);
    let set_up = format!("{}/set-up", ports::CONFIG_DIRECTORY);
    let script = File { mode: 0o700, ..File::public(&set_up, script::apply_script(&configuration), &[]) };
    write_files(config, &configuration.files);
    write_files(config, &[script]);
    config.insert("runcmd".to_owned(), json!([["bash", set_up]]));
}

/// Compresses an entry of `write_files`, if that makes it shorter.
fn compress(file: &mut Value) {
    let text = file["content"].as_str().unwrap_or_default();
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    let packed = encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish());
    if let Some(packed) =
        packed.ok().map(|bytes| STANDARD.encode(bytes)).filter(|packed| packed.len() < text.len())
    {
        (file["content"], file["encoding"]) = (packed.into(), "gz+b64".into());
    }
}

/// Adds files to those that cloud-init writes.
fn write_files(config: &mut Map<String, Value>, files: &[File]) {
    let files = files.iter().map(|file| {
        json!({
            "path": file.path,
            "permissions": format!("{:04o}", file.mode),
            "owner": file.owner,
            "content": file.contents,
        })
    });
    if let Value::Array(written) = config.entry("write_files").or_insert_with(|| json!([])) {
        written.extend(files);
    }
}
