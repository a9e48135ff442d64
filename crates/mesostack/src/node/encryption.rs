//! The service that sends a node's traffic to the other nodes through WireGuard.
//!
//! Each node makes its own private key. The public keys are tags in the cloud, of which a run makes a [`PeerList`] for the masters.
//! The other nodes fetch that list from the masters. So no node's configuration depends on its peers, and a new agent needs no
//! connection to the other agents. The program is Python (`encryption/encryption`), like the watch.

use remote::{Command, RemoteFile, Wait};
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio::time::Instant;

use super::{
    Error, File, NodeEndpoint, Script, SshNodes, Unit, firewall,
    service::{Inputs, Service, Start},
};

/// Port for the lists of peers. WireGuard has the next two. Only root can use them.
pub(super) const PORT: u16 = 506;
/// Folder with the program, its settings, the private keys and the lists of peers.
pub(super) const FOLDER: &str = "/etc/mesostack/encryption";
pub(super) const UNIT: &str = "mesostack-encryption.service";
/// Pattern of the units in which the service runs `wireguard-go`, if the kernel has no WireGuard.
pub(super) const WIREGUARD_GO_UNITS: &str = "mesostack-wg?.service";
/// Unit that drops unencrypted packets from the start of a boot on, whether or not the program starts.
const RULES_UNIT: &str = "mesostack-encryption-rules.service";

pub(super) const SERVICE: Service = Service {
    name: "encryption",
    about: Some("WireGuard between the nodes"),
    units: &[UNIT, RULES_UNIT],
    role: None,
    files,
    start: Start::BeforeDaemons(script),
};

const SOURCES: [(&str, &str); 6] = [
    ("__init__", include_str!("encryption/encryption/__init__.py")),
    ("__main__", include_str!("encryption/encryption/__main__.py")),
    ("exchange", include_str!("encryption/encryption/exchange.py")),
    ("network", include_str!("encryption/encryption/network.py")),
    ("peers", include_str!("encryption/encryption/peers.py")),
    ("wanted", include_str!("encryption/encryption/wanted.py")),
];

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
pub(crate) fn is_public_key(text: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/".contains(c);
    text.strip_suffix('=').is_some_and(|rest| rest.len() == 43 && rest.chars().all(is_base64))
}

fn files(Inputs { own, facts, .. }: Inputs<'_>) -> Vec<File> {
    let Some(protection) = facts.protection.filter(|it| it.accepted.encryption) else { return Vec::new() };
    let settings = json!({
        "address": own.address, "port": PORT,
        "generations": protection.key_generations(), "generation": protection.used_key_generation(),
        "is_used": protection.used.encryption, "is_required": protection.required.encryption,
    });
    let daemons = Unit::ALL.map(Unit::name).join(" ");
    let unit = format!(
        "# Written by mesostack\n[Unit]\nDescription=WireGuard between the nodes of the Mesos cluster\n\
         Wants=network-online.target\nAfter=network-online.target {RULES_UNIT}\nBefore={daemons}\nStartLimitIntervalSec=0\n\n\
         [Service]\nType=notify\nWatchdogSec=30\nWatchdogSignal=SIGKILL\nWorkingDirectory={FOLDER}\n\
         ExecStart=/usr/bin/python3 -B -m encryption serve\nRestart=always\nRestartSec=1\n\n[Install]\nWantedBy=multi-user.target\n"
    );
    let rules = format!("{FOLDER}/rules.nft");
    let rules_unit = firewall::boot_unit(
        "Rules against unencrypted packets between nodes",
        &format!("ConditionPathExists={rules}\n"),
        &rules,
    );
    let sources = SOURCES.map(|(name, text)| (format!("{FOLDER}/encryption/{name}.py"), text.to_owned()));
    let others = [
        (format!("{FOLDER}/settings.json"), format!("{settings}\n")),
        (format!("/etc/systemd/system/{UNIT}"), unit),
        (format!("/etc/systemd/system/{RULES_UNIT}"), rules_unit),
    ];
    sources.into_iter().chain(others).map(|(path, text)| File::public(path, text, &[])).collect()
}

/// Part of the set-up script that starts the service or removes it. A cluster that was never protected needs neither.
fn script(files: &[File]) -> Script {
    let is_own =
        |path: &&str| path.starts_with(FOLDER) || SERVICE.units.iter().any(|unit| path.ends_with(unit));
    let own = files.iter().map(|file| file.path.as_str()).filter(is_own).collect::<Vec<_>>();
    if !own.is_empty() {
        return SERVICE.restart_script(&own);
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
        match keys.len() == generations.len() && keys.iter().all(|key| is_public_key(key)) {
            true => Ok(keys),
            false => Err(Error::NoPublicKey { node: at.node.name() }),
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
