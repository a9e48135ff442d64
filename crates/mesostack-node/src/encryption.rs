//! The service that sends a node's traffic to the other nodes through WireGuard.
//!
//! Each node makes its own private key. The public keys are tags in the cloud, of which a run makes a [`PeerList`] for the masters.
//! The other nodes fetch that list from the masters. So no node's configuration depends on its peers, and a new agent needs no
//! connection to the other agents. The program is `encryption` in the Python package.
//!
//! The encryption is in the network and not in the programs, since Mesos' ZooKeeper client has no TLS. IPsec instead of
//! WireGuard would need a separate kernel for each test.

use std::net::Ipv4Addr;

use mesostack_config::Role;
use remote::{Command, RemoteFile, Wait};
use serde::Serialize;
use sha2::{Digest, Sha256};
use tokio::time::Instant;

use super::{
    Error, File, NodeEndpoint, Script, SshNodes, Unit, firewall,
    programs::Program,
    service::{HangCheck, Inputs, Service, Start},
};

/// Port for the lists of peers. WireGuard has the next two. Only root can use them.
const PORT: u16 = 506;
/// Folder with the program, its settings, the private keys and the lists of peers.
pub(super) const FOLDER: &str = "/etc/mesostack/encryption";
const UNIT: &str = "mesostack-encryption.service";
/// Pattern of the units in which the service runs `wireguard-go`, if the kernel has no WireGuard.
const WIREGUARD_GO_UNITS: &str = "mesostack-wg?.service";
/// Unit that drops unencrypted packets from the start of a boot on, whether or not the program starts.
const RULES_UNIT: &str = "mesostack-encryption-rules.service";

pub(super) const SERVICE: Service = Service {
    name: "encryption",
    about: Some("WireGuard between the nodes"),
    units: &[UNIT, RULES_UNIT],
    role: None,
    files,
    start: Start::BeforeDaemons(script),
    hang_checks,
    ..Service::DEFAULTS
};

const PROGRAM: Program =
    Program { name: "encryption", folder: FOLDER, shared: &["files", "systemd", "typed_json"] };

/// Settings of the program. `encryption/wanted.py` explains the fields.
#[derive(Serialize)]
struct EncryptionSettings {
    address: Ipv4Addr,
    port: u16,
    generations: Vec<u32>,
    generation: u32,
    is_used: bool,
    is_required: bool,
}

/// The nodes of a cluster with their public keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerList {
    /// Number of the list. A node takes the list with the highest number.
    pub serial: u64,
    /// A line for each node: its name, its address, and each public key after its generation and a colon.
    pub lines: String,
}

impl PeerList {
    /// Returns the SHA-256 of the lines.
    pub(crate) fn digest(&self) -> String {
        hex::encode(Sha256::digest(&self.lines))
    }
}

/// Returns true if a text has the form of WireGuard's public keys.
pub fn is_public_key(text: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/".contains(c);
    text.strip_suffix('=').is_some_and(|rest| rest.len() == 43 && rest.chars().all(is_base64))
}

fn files(Inputs { own, facts, .. }: Inputs<'_>) -> Vec<File> {
    let Some(protection) = facts.protection.filter(|it| it.accepted.encryption) else { return Vec::new() };
    let mut files = PROGRAM.files(&EncryptionSettings {
        address: own.address,
        port: PORT,
        generations: protection.key_generations(),
        generation: protection.used_key_generation(),
        is_used: protection.used.encryption,
        is_required: protection.required.encryption,
    });
    let daemons = Unit::ALL.map(Unit::name).join(" ");
    let unit = format!(
        "# Written by mesostack\n[Unit]\nDescription=WireGuard between the nodes of the Mesos cluster\n\
         Wants=network-online.target\nAfter=network-online.target {RULES_UNIT}\nBefore={daemons}\nStartLimitIntervalSec=0\n\n\
         [Service]\nType=notify\nTimeoutStartSec=10min\nWatchdogSec=30\nWatchdogSignal=SIGKILL\n{}Restart=always\nRestartSec=1\n\n[Install]\nWantedBy=multi-user.target\n",
        PROGRAM.unit_lines("serve")
    );
    let rules = format!("{FOLDER}/rules.nft");
    let rules_unit = firewall::boot_unit(
        "Rules against unencrypted packets between nodes",
        &format!("ConditionPathExists={rules}\n"),
        &rules,
    );
    let units = [(UNIT, unit), (RULES_UNIT, rules_unit)];
    files.extend(units.map(|(name, text)| File::public(format!("/etc/systemd/system/{name}"), text, &[])));
    files
}

/// Creates the checks of a master. The program itself notices a hang later, and its master would accept requests without a tunnel
/// meanwhile. No TCP port of `wireguard-go` listens, so it is only killed if a signal has stopped it.
fn hang_checks(Inputs { own, facts, .. }: Inputs<'_>) -> Vec<HangCheck> {
    if own.role == Role::Master && facts.protection.is_some_and(|it| it.accepted.encryption) {
        vec![HangCheck::new(UNIT, PORT, ""), HangCheck::new(WIREGUARD_GO_UNITS, PORT + 1, "")]
    } else {
        Vec::new()
    }
}

/// Part of the set-up script that starts the service or removes it. A cluster that was never protected needs neither.
fn script(files: &[File]) -> Script {
    if files.iter().any(|file| file.path.starts_with(FOLDER)) {
        return PROGRAM.script(SERVICE.name, SERVICE.units);
    }
    if !files.iter().any(|file| file.path == firewall::RULES_PATH) {
        return Script::default();
    }
    let variables = Script::default().variables(&[("NAME", SERVICE.name), ("FOLDER", FOLDER)]);
    variables.array("UNITS", SERVICE.units).text(include_str!("encryption/remove.sh"))
}

impl SshNodes {
    /// Returns a node's public keys of these generations, as soon as the node answers. The node makes the keys that it lacks.
    pub(super) async fn read_public_keys(
        &self,
        at: &NodeEndpoint,
        generations: &[u32],
        deadline: Instant,
    ) -> Result<Vec<String>, Error> {
        let script = Script::default().variable("FOLDER", FOLDER).array("GENERATIONS", generations);
        let command =
            Command::new(script.text(include_str!("encryption/public-keys.sh")).into_text()).as_root();
        let output = loop {
            let session = self.reach(at, Wait::for_started_machine(deadline)).await?;
            match session.run_checked("making WireGuard's keys", &command, deadline, |_, _| ()).await {
                Err(error) if self.prepares_reconnection(at, &error, deadline).await => {}
                output => break output.map_err(at.error())?,
            }
        };
        let keys = output.stdout_text().lines().map(str::to_owned).collect::<Vec<_>>();
        if keys.len() == generations.len() && keys.iter().all(|key| is_public_key(key)) {
            Ok(keys)
        } else {
            Err(Error::NoPublicKey { node: at.node.name() })
        }
    }

    /// Puts a list into the folder that the node's service watches.
    pub(super) async fn write_peers(
        &self,
        at: &NodeEndpoint,
        PeerList { serial, lines }: &PeerList,
        deadline: Instant,
    ) -> Result<(), Error> {
        let file = File::public(format!("{FOLDER}/peers/{serial}"), format!("{serial}\n{lines}"), &[]);
        let session = self.reach(at, deadline).await?;
        let delivered = session.deliver(&[RemoteFile::from(&file)], deadline).await;
        self.release(at).await;
        delivered.map_err(at.error())
    }
}
