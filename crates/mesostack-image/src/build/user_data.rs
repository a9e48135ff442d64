//! User-data of the build's machines.
//!
//! It contains the host key, so that the machine is known before the first connection. It also contains the
//! build's public SSH key. A key pair in the cloud would need two more calls, and CloudStack would copy it
//! into the template and every machine made from it. The text is JSON, which is valid YAML, so that no value
//! is misread.

use std::{io::Write as _, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use cloudstack::UserData;
use flate2::{Compression, write::GzEncoder};
use mesostack_node::{self as node, Script};
use remote::HostKeyPair;
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use crate::recipe::{File, SUDO_MARK, Step};

/// Size limit of CloudStack by default, in bytes.
const LIMIT: usize = UserData::DEFAULT_MAX_BYTES;

/// Directory of an unattended build's scripts. The recipe uses the same one, so sealing removes them.
const BUILD_DIRECTORY: &str = "/var/lib/mesostack-build";

/// Error for user-data above CloudStack's default limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the recipe is {size} bytes of packed user-data, of which CloudStack takes {LIMIT} by default")]
pub(crate) struct TooLong {
    pub(super) size: usize,
}

/// Bytes for cloud-init. They contain a private key.
pub(super) type Packed = Zeroizing<Vec<u8>>;

/// User-data of a machine that is built over SSH. It powers itself off if its builder disappears.
pub(super) fn attended(
    host_key: &HostKeyPair,
    authorized_key: &str,
    user: &str,
    lifetime: Duration,
    boot_command: Option<String>,
) -> Result<Packed, TooLong> {
    let config = json!({
        "ssh_deletekeys": true,
        "ssh_keys": {
            "ed25519_private": host_key.private_openssh.expose_secret(),
            "ed25519_public": host_key.public.to_string(),
        },
        "ssh_authorized_keys": [authorized_key],
        "disable_root": true,
        "ssh_pwauth": false,
        "package_update": false,
        "package_upgrade": false,
        "growpart": { "mode": "auto", "devices": ["/"] },
        "resize_rootfs": true,
        "runcmd": [power_off_timer(lifetime)],
    });
    encode(with_login(config, user), boot_command)
}

/// Defines the build's login. Sealing finds the login by the mark on its sudo rule.
fn with_login(mut config: Value, user: &str) -> Value {
    for (key, value) in node::login(user, &format!("{} {SUDO_MARK}", node::SUDO_RULE)) {
        config[key] = value;
    }
    config
}

/// User-data of a machine that runs the recipe itself. It powers itself off only if every step succeeds.
///
/// Nobody logs in. Without `user`, the template's default user would keep its sudo rule and this machine's password in the image.
pub(super) fn unattended(
    files: &[File],
    steps: &[Step],
    user: &str,
    lifetime: Duration,
    boot_command: Option<String>,
) -> Result<Packed, TooLong> {
    let mut write_files: Vec<Value> =
        files.iter().map(|file| write_file(&file.path, file.mode, &file.contents)).collect();
    write_files.extend(steps.iter().enumerate().map(|(at, step)| {
        write_file(&format!("{BUILD_DIRECTORY}/steps/{at:02}.sh"), 0o600, step.shortened().as_bytes())
    }));
    // The script runs in its own unit, after cloud-init has finished: the recipe waits for cloud-init, and
    // sealing removes the files that it would still write.
    let run = Script::default()
        .variable("BUILD_DIRECTORY", BUILD_DIRECTORY)
        .text(include_str!("scripts/run-steps.sh"))
        .into_text();
    write_files.push(write_file(&format!("{BUILD_DIRECTORY}/run.sh"), 0o600, run.as_bytes()));
    let config = json!({
        "ssh_pwauth": false,
        "package_update": false,
        "package_upgrade": false,
        "growpart": { "mode": "auto", "devices": ["/"] },
        "resize_rootfs": true,
        "write_files": write_files,
        "runcmd": [power_off_timer(lifetime), after_boot("mesostack-build", &format!("{BUILD_DIRECTORY}/run.sh"))],
    });
    encode(with_login(config, user), boot_command)
}

/// User-data of a machine that powers itself off only if `check` succeeds.
pub(super) fn unattended_check(
    check: &str,
    lifetime: Duration,
    boot_command: Option<String>,
) -> Result<Packed, TooLong> {
    const PATH: &str = "/run/mesostack-try.sh";
    let script = format!("{check}\nsystemctl poweroff\n");
    let config = json!({
        "write_files": [write_file(PATH, 0o600, script.as_bytes())],
        "runcmd": [power_off_timer(lifetime), after_boot("mesostack-try", PATH)],
    });
    encode(config, boot_command)
}

fn after_boot(unit: &str, script: &str) -> Value {
    json!([
        "systemd-run",
        "--no-block",
        format!("--unit={unit}"),
        "--property=After=cloud-final.service",
        "--property=StandardOutput=journal+console",
        "--property=StandardError=journal+console",
        "/bin/bash",
        "--noprofile",
        "--norc",
        script
    ])
}

/// Timer that powers off a machine whose builder was killed. It fires well after the builder's deadline, so
/// the builder never mistakes it for a finished recipe.
fn power_off_timer(lifetime: Duration) -> Value {
    let seconds = (lifetime * 2).as_secs();
    json!([
        "systemd-run",
        "--unit=mesostack-build-end",
        format!("--on-active={seconds}s"),
        "systemctl",
        "poweroff"
    ])
}

/// Describes a file for cloud-init. Plain text compresses far better than Base64, but YAML changes or refuses some characters.
fn write_file(path: &str, mode: u32, contents: &[u8]) -> Value {
    let is_plain = |text: &&str| text.chars().all(|c| matches!(c, '\n' | ' '..='~' | '…'));
    let (encoding, content) = match str::from_utf8(contents).ok().filter(is_plain) {
        Some(text) => ("text/plain", text.to_owned()),
        None => ("b64", STANDARD.encode(contents)),
    };
    json!({ "path": path, "permissions": format!("{mode:04o}"), "owner": "root:root", "encoding": encoding, "content": content })
}

/// Compresses the text only if it is too large otherwise. cloud-init can read both, a person only plain text.
fn encode(mut config: Value, boot_command: Option<String>) -> Result<Packed, TooLong> {
    if let Some(command) = boot_command {
        config["bootcmd"] = json!([command]);
    }
    let text = Zeroizing::new(
        format!("#cloud-config\n{}\n", *Zeroizing::new(config.to_string().replace('…', "\\u2026")))
            .into_bytes(),
    );
    if text.len() <= LIMIT {
        return Ok(text);
    }
    let mut packer = GzEncoder::new(Vec::new(), Compression::best());
    // Writing to memory cannot fail.
    let mut packed = packer.write_all(&text).and_then(|()| packer.finish()).unwrap_or_default();
    // Zopfli saves a few percent more, and takes about a hundred times as long.
    if (LIMIT + 1..LIMIT + LIMIT / 10).contains(&packed.len()) {
        let mut smaller = Vec::new();
        if zopfli::compress(zopfli::Options::default(), zopfli::Format::Gzip, &text[..], &mut smaller).is_ok()
        {
            packed = smaller;
        }
    }
    if packed.len() <= LIMIT { Ok(Zeroizing::new(packed)) } else { Err(TooLong { size: packed.len() }) }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use sha2::{Digest as _, Sha256};

    use super::*;

    fn read(encoded: &Packed) -> Value {
        let bytes = encoded.to_vec();
        let mut text = String::new();
        if bytes.starts_with(&[0x1f, 0x8b]) {
            flate2::read::GzDecoder::new(&bytes[..]).read_to_string(&mut text).unwrap();
        } else {
            text = String::from_utf8(bytes).unwrap();
        }
        serde_json::from_str(text.strip_prefix("#cloud-config\n").unwrap()).unwrap()
    }

    #[test]
    fn the_machine_gets_the_host_key_that_the_builder_expects() {
        let pair = HostKeyPair::generate();
        let config =
            read(&attended(&pair, "ssh-ed25519 AAAA", "debian", Duration::from_secs(3600), None).unwrap());
        assert_eq!(config["ssh_keys"]["ed25519_public"], pair.public.to_string());
        assert_eq!(config["ssh_authorized_keys"][0], "ssh-ed25519 AAAA");
        assert_eq!(config["disable_root"], true);
        assert_eq!(config["runcmd"][0][2], "--on-active=7200s");
    }

    #[test]
    fn a_build_defines_its_login_with_a_sudo_rule_that_sealing_finds() {
        let pair = HostKeyPair::generate();
        let lifetime = Duration::from_secs(60);
        let login = json!({ "name": "ops", "primary_group": "ops", "sudo": "ALL=(ALL) NOPASSWD:ALL # mesostack-build" });
        assert_eq!(read(&attended(&pair, "key", "ops", lifetime, None).unwrap())["user"], login);
        assert_eq!(read(&unattended(&[], &[], "ops", lifetime, None).unwrap())["user"], login);
        let of_root = read(&attended(&pair, "key", "root", lifetime, None).unwrap());
        assert_eq!((of_root.get("user"), &of_root["disable_root"]), (None, &json!(false)));
    }

    #[test]
    fn an_unattended_build_carries_every_step_in_order_and_ends_with_power_off() {
        let steps: Vec<Step> =
            (0..12).map(|at| Step { name: "step", kind: "step", script: format!("echo {at}") }).collect();
        let config = read(&unattended(&[], &steps, "debian", Duration::from_secs(60), None).unwrap());
        let files = config["write_files"].as_array().unwrap();
        let paths: Vec<_> = files.iter().map(|file| file["path"].as_str().unwrap()).collect();
        let mut sorted = paths[..12].to_vec();
        sorted.sort();
        assert_eq!(sorted, paths[..12]);
        let run = files[12]["content"].as_str().unwrap();
        assert!(run.ends_with("done\nsystemctl poweroff\n"));
    }

    #[test]
    fn large_user_data_is_compressed_and_refused_when_still_too_large() {
        let file = |contents: Vec<u8>| File { path: "/x".into(), mode: 0o644, contents: contents.into() };
        let long =
            unattended(&[file(vec![b'x'; 60_000])], &[], "debian", Duration::from_secs(60), None).unwrap();
        assert!(long.len() < 2_000);
        assert_eq!(read(&long)["write_files"][0]["path"], "/x");
        let noise: Vec<u8> = (0..2_000u32).flat_map(|at| Sha256::digest(at.to_be_bytes())).collect();
        assert!(unattended(&[file(noise)], &[], "debian", Duration::from_secs(60), None).is_err());
    }
}
