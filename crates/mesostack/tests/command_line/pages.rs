//! The shell commands of the documentation, run word for word in one simulated zone. The rehearsal on real machines runs those
//! of docs/start/first-cluster.md.
//!
//! A block that begins with ```` ```sh ```` is run. The rehearsal runs those with ```` ```sh machines ````, and tests/real those with ```` ```sh real ````.
//! One that needs the internet, a real machine or a clone begins with
//! ```` ```sh not-tested ````.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use cloudstack::{Client, Effect};
use devcloud::Limits;
use remote::{HostKeyPair, Identity};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::test_zone::TestZone;

/// Number of blocks that are not run. A new one needs a reason.
const NOT_TESTED: usize = 13;

/// Words that begin a line of commands.
const PROGRAMS: [&str; 8] = ["mesostack", "cargo", "apt", "make", "curl", "export", "tar", "$"];

/// A block of a page: its language, with marks, and its text.
struct Block {
    language: String,
    text: String,
}

fn blocks(page: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut lines = page.lines();
    while let Some(fence) = lines.find_map(|line| line.strip_prefix("```")) {
        let text = lines.by_ref().take_while(|line| *line != "```").map(|line| format!("{line}\n"));
        blocks.push(Block { language: fence.to_owned(), text: text.collect() });
    }
    blocks
}

/// Returns the pages with their names.
fn pages() -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folders = ["", "start", "guides", "reference", "devcloud"].map(|part| root.join("docs").join(part));
    let found = folders.iter().flat_map(|folder| fs::read_dir(folder).unwrap());
    let found = found.map(|entry| entry.unwrap().path());
    let mut found = found.chain([root.join("README.md")]).collect::<Vec<_>>();
    found.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    found.sort();
    let name = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap().to_owned();
    found.iter().map(|path| (name(path), fs::read_to_string(path).unwrap())).collect()
}

#[test]
fn every_block_of_commands_runs_or_says_that_it_does_not() {
    let zone = TestZone::at(Limits::CLOUDSTACK, 19);
    let (mut tested, mut not_tested) = (0, Vec::new());
    for (name, page) in pages().iter().filter(|(name, _)| name != "first-cluster.md") {
        let blocks = blocks(page);
        let has_commands = |block: &Block| ["sh", "console"].contains(&block.language.as_str());
        let reader = blocks.iter().any(has_commands).then(|| Reader::of(name, &zone));
        for Block { language, text } in blocks {
            match language.as_str() {
                "sh" => reader.as_ref().unwrap().run(name, &text),
                "console" => {
                    let commands = text.lines().filter_map(|line| line.strip_prefix("$ "));
                    commands.for_each(|command| reader.as_ref().unwrap().run(name, command));
                }
                "sh not-tested" => {
                    not_tested.push(format!("{name}: {}", text.lines().next().unwrap_or_default()));
                    continue;
                }
                "" => {
                    let first = text.split_whitespace().next().unwrap_or_default();
                    assert!(!PROGRAMS.contains(&first), "{name}: begin this block with ```sh:\n{text}");
                    continue;
                }
                _ => continue,
            }
            tested += 1;
        }
    }
    assert_eq!(not_tested.len(), NOT_TESTED, "{not_tested:#?}");
    assert!(tested >= 5, "{tested}");
}

/// A reader of a page, with a home and the files that the page begins with.
struct Reader {
    home: TempDir,
    variables: Vec<(&'static str, String)>,
}

impl Reader {
    fn of(page: &str, zone: &TestZone) -> Self {
        let home = tempfile::tempdir().unwrap();
        let mut variables = vec![("CLOUDSTACK_API_URL", zone.url.clone())];
        variables.extend(zone.variables());
        let reader = Self { home, variables };
        reader.write("bin/mesostack", &program());
        let executable = fs::Permissions::from_mode(0o755);
        fs::set_permissions(reader.home.path().join("bin/mesostack"), executable).unwrap();
        let file = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"192.0.2.1\"]\n[cluster]\nmasters = 1\nagents = 1\n";
        match page {
            "adopting.md" => {
                reader
                    .write("mesostack.toml", &file.replace("[cluster]", "key_pair = \"ubuntu\"\n[cluster]"));
                reader.build_foreign_cluster(&zone.client());
            }
            "coming-from-packer-and-terraform.md" => {
                let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/from-2015");
                for name in ["mesostack.json", "mesostack.tf"] {
                    reader.write(name, &fs::read_to_string(example.join(name)).unwrap());
                }
            }
            _ => reader.write("mesostack.toml", file),
        }
        reader
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.home.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn run(&self, page: &str, script: &str) {
        let home = self.home.path();
        let path = std::env::var("PATH").unwrap_or_default();
        let output = Command::new("sh")
            .args(["-euc", script])
            .current_dir(home)
            .env_clear()
            .env("HOME", home)
            .env("TERM", "dumb")
            .env("PATH", format!("{}:{path}", home.join("bin").display()))
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .output()
            .unwrap();
        let texts = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
        assert!(output.status.success(), "{page}: {script}\n{}\n{}", texts[0], texts[1]);
    }

    /// Makes a cluster as Terraform's provider does, with a public address beside the source NAT address. Writes its state
    /// file, its key and its host keys.
    fn build_foreign_cluster(&self, client: &Client) {
        let runtime = Runtime::new().unwrap();
        let call = |command: &str, parameters: &[(&str, &str)]| {
            let effect = if command.starts_with("list") { Effect::Read } else { Effect::Write };
            runtime.block_on(client.raw(command, effect, parameters)).unwrap()
        };
        let create = |command: &str, parameters: &[(&str, &str)]| {
            let accepted = call(command, parameters);
            let job = accepted["jobid"].as_str().unwrap().to_owned();
            while call("queryAsyncJobResult", &[("jobid", &job)])["jobstatus"] == 0 {
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
            accepted["id"].as_str().unwrap().to_owned()
        };
        let find = |command: &str, kind: &str, name: &str| {
            let found = call(command, &[("templatefilter", "executable")]);
            let found = found[kind].as_array().unwrap().iter().find(|one| one["name"] == name).unwrap();
            found["id"].as_str().unwrap().to_owned()
        };
        let key = Identity::generate();
        fs::create_dir(self.home.path().join(".ssh")).unwrap();
        key.save_new(&self.home.path().join(".ssh/mesostack")).unwrap();
        call("registerSSHKeyPair", &[("name", "ubuntu"), ("publickey", &key.public_openssh())]);
        let zone = find("listZones", "zone", "devcloud");
        let offering = "DefaultIsolatedNetworkOfferingWithSourceNatService";
        let offering = find("listNetworkOfferings", "networkoffering", offering);
        let size = find("listServiceOfferings", "serviceoffering", "t1.medium");
        let template = find("listTemplates", "template", "Debian 12");
        let wanted = [
            ("name", "subnet01"),
            ("displaytext", "subnet01"),
            ("gateway", "172.16.0.1"),
            ("netmask", "255.255.255.0"),
            ("networkofferingid", &offering),
            ("zoneid", &zone),
        ];
        let network = call("createNetwork", &wanted)["network"]["id"].as_str().unwrap().to_owned();
        let machines = [("master-0", "1222", "172.16.0.20"), ("slave-0", "2222", "172.16.0.30")].map(
            |(name, port, at)| {
                let wanted = [
                    ("name", name),
                    ("networkids", &network),
                    ("serviceofferingid", &size),
                    ("templateid", &template),
                    ("zoneid", &zone),
                    ("keypair", "ubuntu"),
                    ("ipaddress", at),
                ];
                (name, port, create("deployVirtualMachine", &wanted))
            },
        );
        let address = create("associateIpAddress", &[("networkid", &network)]);
        let addresses = call("listPublicIpAddresses", &[("id", &address)]);
        let public = addresses["publicipaddress"][0]["ipaddress"].as_str().unwrap().to_owned();
        let mut known_hosts = String::new();
        for (_, port, machine) in &machines {
            let rule = [("ipaddressid", address.as_str()), ("protocol", "tcp")];
            create("createFirewallRule", &[&rule[..], &[("startport", port), ("endport", port)]].concat());
            let forward = [
                ("publicport", *port),
                ("privateport", "22"),
                ("virtualmachineid", machine),
                ("openfirewall", "false"),
            ];
            create("createPortForwardingRule", &[&rule[..], &forward].concat());
            known_hosts.push_str(&format!("[{public}]:{port} {}\n", HostKeyPair::generate().public));
        }
        self.write(".ssh/known_hosts", &known_hosts);
        self.write(
            "terraform.tfstate",
            &state_file(&network, machines.map(|(name, _, id)| (name, id))).to_string(),
        );
    }
}

/// Terraform's state, without most attributes.
fn state_file(network: &str, machines: [(&str, String); 2]) -> Value {
    let resource = |kind: &str, name: &str, id: &str| {
        let instances = [json!({ "schema_version": 0, "attributes": { "id": id } })];
        json!({ "mode": "managed", "type": kind, "name": name, "instances": instances })
    };
    let machines = machines.iter().map(|(name, id)| resource("cloudstack_instance", name, id));
    let resources = [resource("cloudstack_network", "subnet01", network)].into_iter().chain(machines);
    json!({ "version": 4, "terraform_version": "1.11.0", "resources": resources.collect::<Vec<_>>() })
}

/// The program, with a reader who answers yes where it asks.
fn program() -> String {
    let program = env!("CARGO_BIN_EXE_mesostack");
    format!(
        "#!/bin/sh\ncase \"$*\" in\n*--dry-run*) ;;\nadopt* | apply*) set -- \"$@\" --yes ;;\nesac\nexec '{program}' \"$@\"\n"
    )
}
