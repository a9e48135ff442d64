//! The blocks of the manual that need no nodes, run in a simulated zone. docs/contributing/manual.md describes their marks.

use std::{
    fs,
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

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Lists the pages in a folder and its subfolders.
fn pages(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let files = entries.flat_map(|path| if path.is_dir() { pages(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

#[test]
fn each_command_prints_what_its_page_shows() {
    let mut tested = 0;
    for page in pages(&repository().join("docs")) {
        let text = fs::read_to_string(&page).unwrap();
        if ["```sh\n", "```console\n", "```sh simulator", "```console simulator"]
            .iter()
            .any(|fence| text.contains(fence))
        {
            let zone = TestZone::at(Limits::CLOUDSTACK, 19);
            Reader::of(page.file_name().unwrap().to_str().unwrap(), &zone).run(&page, &zone);
            tested += 1;
        }
    }
    assert!(tested >= 3, "{tested}");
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
        let file = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"192.0.2.1\"]\n[cluster]\nmasters = 1\nagents = 1\n";
        match page {
            "adopting.md" => {
                reader
                    .write("mesostack.toml", &file.replace("[cluster]", "key_pair = \"ubuntu\"\n[cluster]"));
                reader.build_foreign_cluster(&zone.client());
            }
            "coming-from-packer-and-terraform.md" => {
                let example = repository().join("examples/from-2015");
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

    fn run(&self, page: &Path, zone: &TestZone) {
        let programs = Path::new(env!("CARGO_BIN_EXE_mesostack")).parent().unwrap();
        let home = self.home.path();
        let path = std::env::var("PATH").unwrap_or_default();
        let output = Command::new("python3")
            .arg("-B")
            .arg(repository().join("tests/manual/run_page.py"))
            .arg(page)
            .arg("simulator")
            .args(["--replace", "zone-1", "devcloud"])
            .args(["--replace", "https://cloud.example.org", zone.url.trim_end_matches("/client/api")])
            .current_dir(home)
            .env_clear()
            .env("HOME", home)
            .env("TERM", "dumb")
            .env("PATH", format!("{}:{path}", programs.display()))
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .output()
            .unwrap();
        let texts = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
        assert!(output.status.success(), "{}\n{}", texts[0], texts[1]);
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
