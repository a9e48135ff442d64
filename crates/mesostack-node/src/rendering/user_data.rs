//! User-data of a node's machine: always its host key and its login, and its configuration if nodes are configured at boot.
//!
//! The text is JSON, which is valid YAML, so that values need no other escapes. cloud-init 22.4 and later can
//! read it.

use std::io::Write as _;

use lzma_rust2::{LzmaOptions, LzmaWriter};
use mesostack_config::{Bootstrap, FlagValue, Node, Operator, Proxy, Spec};
use remote::HostKeyPair;
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Map, Value, json};

use super::{node::render_for_user_data, set_up_script::apply_script};
use crate::{
    data::{
        facts::Facts,
        host_names::host_name,
        paths::{CONFIG_DIRECTORY, node_digest_file},
        shell::{Script, quote},
    },
    files::{configuration::Configuration, file::File},
    services::{data_disk::DataDiskMount, shared_network::first_boot_command},
};

/// Largest text for CloudStack's default limit of 32 KiB in base64, without its first line. A larger configuration goes over SSH.
const MAX_LENGTH: usize = 24_560;

/// Rule that lets a login use sudo without a password.
pub const SUDO_RULE: &str = "ALL=(ALL) NOPASSWD:ALL";

/// Returns the keys and values of user-data with which `user` can log in and become root, whichever user the template has.
///
/// cloud-init gives the key pair's key only to its default user. `user` replaces that user's name and sudo rule, and keeps
/// the template's other settings for it. The user's group is named, since `useradd` fails if it finds the group that it would make.
pub fn login(user: &str, sudo_rule: &str) -> Vec<(&'static str, Value)> {
    match user {
        "root" => vec![("disable_root", json!(false))],
        _ => vec![
            ("groups", json!([user])),
            ("user", json!({ "name": user, "primary_group": user, "sudo": sudo_rule })),
        ],
    }
}

/// Creates the user-data of a node's machine.
///
/// It contains the private host key, which is generated here, so that the machine is known before its first
/// boot. With `bootstrap = "user-data"` and known `facts`, it also contains the node's files and the script
/// that applies them.
///
/// The `operators` can log in to the machine, and an agent mounts the `disk`.
pub fn user_data(
    spec: &Spec,
    node: &Node,
    facts: Option<&Facts>,
    host_key: &HostKeyPair,
    operators: &[&Operator],
    disk: Option<DataDiskMount<'_>>,
) -> SecretString {
    let mut config = ssh_settings(&spec.access.user, host_key, operators);
    // The machine can have another name in the cloud. mesostack writes /etc/hosts.
    config.insert("hostname".to_owned(), json!(host_name(spec, node)));
    // Without this key, cloud-init 24 and 25 ask DHCP for the domain at each later boot, and fail since the network is not up yet.
    config.insert("fqdn".to_owned(), json!(host_name(spec, node)));
    config.insert("preserve_hostname".to_owned(), json!(false));
    config.insert("manage_etc_hosts".to_owned(), json!(false));
    // The file system grows with the disk, even if the image's base has turned that off.
    if spec.cluster.root_disk_of(node).1.is_some() {
        config.insert("growpart".to_owned(), json!({ "mode": "auto", "devices": ["/"] }));
        config.insert("resize_rootfs".to_owned(), json!(true));
    }
    if let Some(command) = first_boot_command(spec) {
        config.insert("bootcmd".to_owned(), json!([command]));
    }
    if let Some(disk) = disk {
        write_files(&mut config, &disk.files(spec));
    }
    let whole = match facts {
        Some(facts) if spec.access.bootstrap == Bootstrap::UserData && !has_secrets(spec) => {
            with_configuration(config.clone(), &render_for_user_data(spec, node, facts))
        }
        _ => None,
    };
    let text = whole.unwrap_or_else(|| Value::Object(config).to_string());
    format!("#cloud-config\n{text}\n").into()
}

/// Creates the settings for the host key, the login and the operators' keys.
fn ssh_settings(user: &str, host_key: &HostKeyPair, operators: &[&Operator]) -> Map<String, Value> {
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
    config.extend(login(user, SUDO_RULE).into_iter().map(|(key, value)| (key.to_owned(), value)));
    if !operators.is_empty() {
        let lines = operators.iter().filter_map(|one| one.line());
        config.insert("ssh_authorized_keys".to_owned(), lines.collect());
        config.entry("disable_root").or_insert(json!(true));
        // A reinstalled machine still has the key pair that it was created with.
        config.insert("allow_public_ssh_keys".to_owned(), json!(false));
    }
    config
}

/// Returns true if the nodes' files have keys, logins, the user's variables or the files of flags. Such files go over SSH, since
/// everyone who sees the machine in the cloud can read its user-data.
fn has_secrets(spec: &Spec) -> bool {
    spec.ingress.as_ref().is_some_and(|ingress| !ingress.certificates.is_empty())
        || spec.tasks.as_ref().is_some_and(|tasks| tasks.registry_logins.is_some())
        || spec.daemons.variables().iter().any(|(_, variables)| variables.iter().next().is_some())
        || spec.proxy.as_ref().is_some_and(Proxy::has_login)
        || has_flag_with_file(spec)
}

/// Returns the text of user-data that also applies a configuration, unless that text is too long.
fn with_configuration(config: Map<String, Value>, configuration: &Configuration) -> Option<String> {
    let script = install_script(&configuration.files) + &apply_script(configuration);
    let text = with_script(config, compressed(&script)?);
    if text.len() <= MAX_LENGTH { Some(text) } else { None }
}

/// Returns true if a text is the user-data of a node, from any version of mesostack. Other tools write YAML that is not JSON.
pub fn is_user_data_of_node(text: &str) -> bool {
    text.starts_with("#cloud-config\n{") && text.contains(r#""ed25519_private":"#)
}

/// Returns true if a flag of a program, or of a group of agents, names a local file.
fn has_flag_with_file(spec: &Spec) -> bool {
    let flags = &spec.program_flags;
    let of_groups = spec.cluster.groups.iter().map(|group| &group.flags);
    let mut sections = [&flags.master, &flags.agent, &flags.marathon].into_iter().chain(of_groups);
    sections.any(|flags| flags.iter().any(|(_, value)| matches!(value, FlagValue::File(_))))
}

fn compressed(text: &str) -> Option<Vec<u8>> {
    // Text has no alignment, the files share long passages, and the dictionary has room for all files of a node.
    let options = LzmaOptions { dict_size: 1 << 18, pb: 0, nice_len: 128, ..LzmaOptions::with_preset(6) };
    let mut writer = LzmaWriter::new_use_header(Vec::new(), &options, None).ok()?;
    writer.write_all(text.as_bytes()).and_then(|()| writer.finish()).ok()
}

/// Adds one compressed script that writes the node's files and applies them. Files that are compressed one by one would not fit.
fn with_script(mut config: Map<String, Value>, packed: Vec<u8>) -> String {
    let path = format!("{CONFIG_DIRECTORY}/set-up.z85");
    write_files(&mut config, &[File { mode: 0o600, ..File::public(&path, z85(packed), &[]) }]);
    // cloud-init brings Python to every image. The decompression fails if the input is incomplete.
    let expand = "import lzma,sys;sys.stdout.buffer.write(lzma.decompress(sys.stdin.buffer.read()))";
    let command = format!("text=$(basenc --z85 -d {path} | python3 -c '{expand}') && bash <(echo \"$text\")");
    // A template can let cloud-init run the command at each boot, which would bring the first configuration back.
    let command = format!("[ ! -e {} ] || exit 0; {command}", node_digest_file());
    config.insert("runcmd".to_owned(), json!([["bash", "-c", command]]));
    Value::Object(config).to_string()
}

/// Encodes data in Z85, since a master's files would not fit in Base64. The decompressor ignores the filling at the end, since no stream begins with 0xFF.
fn z85(mut data: Vec<u8>) -> String {
    const DIGITS: &[u8] =
        b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
    data.resize(data.len().next_multiple_of(4), 0xFF);
    let numbers = data.as_chunks().0.iter().map(|bytes| u32::from_be_bytes(*bytes));
    let digits = numbers.flat_map(|number| (0..5).rev().map(move |place| number / 85_u32.pow(place) % 85));
    digits.map(|digit| char::from(DIGITS[digit as usize])).collect()
}

/// Script that writes files with their owners and permissions.
pub(crate) fn install_script(files: &[File]) -> String {
    let scripts = files.iter().map(|File { path, mode, owner, contents, .. }| {
        let (user, group) = owner.split_once(':').unwrap_or((owner, owner));
        let mode = format!("{mode:o}");
        let mut install = vec!["install", "-D", "-m", &mode];
        // The script runs as root, and a master's user-data has few bytes to spare.
        if user != "root" || group != "root" {
            install.extend(["-o", user, "-g", group]);
        }
        install.extend(["/dev/stdin", path]);
        Script::default().text(&format!("printf %s {} | ", quote(contents))).command(install)
    });
    scripts.fold(Script::default().text("set -e\n"), Script::then).into_text()
}

/// Adds files to those that cloud-init writes.
fn write_files(config: &mut Map<String, Value>, files: &[File]) {
    let files = files.iter().map(|file| {
        let mut entry =
            json!({ "path": file.path, "permissions": format!("{:04o}", file.mode), "content": file.contents });
        // Root is cloud-init's default, and a master's user-data has few bytes to spare.
        if file.owner != "root:root" {
            entry["owner"] = json!(file.owner);
        }
        entry
    });
    if let Value::Array(written) = config.entry("write_files").or_insert_with(|| json!([])) {
        written.extend(files);
    }
}
